/**
 * The term that a cluster node's data belongs to, kept in the notes of its files. Data joins a term
 * once it includes everything the term's primary began with. Until then it keeps its old rank, so
 * entries that a node logs outside a term, such as expiries, never raise its rank.
 */

import { type GroupNote, keyOf } from "../../journal/position-notes.ts";
import { NOTHING, type Position } from "../rank.ts";

export type DataTermHost = {
  logEnd(): number;
  noteGroup(key: string, note: GroupNote): void;
};

export class DataTerm {
  private readonly host: DataTermHost;
  /** Identifies the shard that the data belongs to; empty for none. */
  private key = "";
  private before: Position = NOTHING;
  /** The start of the log's current term. */
  private start: Position | null = null;

  constructor(host: DataTermHost) {
    this.host = host;
  }

  restore(notes: ReadonlyMap<string, GroupNote>): void {
    for (const [key, { extent, generation, next }] of notes) {
      if (typeof extent !== "number" || (generation === 0 && next === undefined)) continue;
      this.key = key;
      this.before = { generation, offset: extent };
      this.start = next ?? null;
    }
    this.leave();
  }

  isOf(shard: string): boolean {
    return this.key === keyOf(shard);
  }

  get position(): Position {
    const { start } = this;
    const offset = this.host.logEnd();
    return start !== null && offset >= start.offset ? { ...start, offset } : this.before;
  }

  /** From now on the log belongs to this term, which began at `offset`. */
  enter(shard: string, term: number, offset: number): void {
    if (!this.isOf(shard)) this.forget();
    this.key = keyOf(shard);
    this.keep(this.position, { generation: term, offset });
  }

  /** Log entries from now on belong to no term. */
  leave(): void {
    if (this.start !== null) this.keep(this.position, null);
  }

  forget(): void {
    if (this.key !== "") this.keep(NOTHING, null);
    this.key = "";
  }

  private keep(before: Position, start: Position | null): void {
    this.before = before;
    this.start = start;
    this.host.noteGroup(this.key, {
      generation: before.generation,
      extent: before.offset,
      ...(start !== null && { next: start }),
    });
  }
}
