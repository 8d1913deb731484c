/**
 * Orders the copies of a cluster shard. Offsets compare only within one history: a primary that
 * was deposed, or has gone on from older files, leaves copies that are further in a history which
 * it has abandoned. So a primary begins a generation whenever it names a new history, and the name
 * tells the replicas:
 *
 *   8 first digits of the shard's ID | 14 config epoch | 11 Unix milliseconds | 7 random
 *
 * The epoch orders the primaries of a shard, and the time the starts of one of them. The history of
 * a primary that names it otherwise, as Redis does, counts as of its epoch and time 0.
 */
import type { JournalDeps } from "../journal/journal-deps.ts";
import type { Generation, PositionNotes } from "../journal/position-notes.ts";
import type { Topic } from "../server/threads/rpc.ts";
import { newHistoryId } from "./history.ts";

const [SHARD_END, EPOCH_END, TIME_END] = [8, 22, 33];

/** The shard of this node, and the epoch and address of its primary: null if it is that itself. */
export type ShardFacts = {
  readonly shard: number;
  readonly epoch: number;
  readonly primary: { readonly host: string; readonly port: number } | null;
};

/**
 * How a node goes on after its start. A primary is "alone" in its shard, or its data may differ
 * from that of its peers and is of a "new" generation, or it is known not to and of the "same".
 */
export type Recovered = "replica" | "alone" | "new" | "same";

export const SHARD: Topic<ShardFacts, null> = { name: "shard" };

export function shardOf(id: string): number {
  return Number.parseInt(id.slice(0, SHARD_END), 16);
}

function hex(n: number, start: number, end: number): string {
  return n.toString(16).padStart(end - start, "0");
}

export class Generations {
  private readonly parts: JournalDeps;
  private readonly notes: () => PositionNotes | null;
  /** Null outside of a cluster. */
  private facts: ShardFacts | null = null;
  private current: Generation | null = null;
  /** False for a replica, and for a restarted primary that has yet to hear from its replicas. */
  isLeading = false;

  constructor(parts: JournalDeps, notes: () => PositionNotes | null) {
    this.parts = parts;
    this.notes = notes;
  }

  told(facts: ShardFacts): void {
    this.facts = facts;
    if (this.parts.context.replication.primary?.state === "connected") this.joined();
  }

  restore(generation: Generation | null): void {
    this.current = generation;
    this.show();
  }

  /** Names a new history. That of a cluster's primary begins a generation, unless told not to. */
  newId(isNew = true): string {
    const { random, store } = this.parts.context;
    const id = newHistoryId(random);
    if (this.facts === null || !this.isLeading) return id;
    const { shard } = this.facts;
    const last = this.current?.shard === shard ? this.current : null;
    const epoch = Math.max(this.facts.epoch, last?.epoch ?? 0);
    const ms = Math.max(Math.floor(store.clock.unixMs), (last?.ms ?? 0) + 1);
    const next = isNew || last === null ? { shard, epoch, ms } : last;
    this.set(next);
    const head = hex(shard, 0, SHARD_END) + hex(next.epoch, SHARD_END, EPOCH_END);
    return head + hex(next.ms, EPOCH_END, TIME_END) + id.slice(TIME_END);
  }

  /** The data is a part of the history of the primary that this server follows. */
  joined(): void {
    const { id, primary } = this.parts.context.replication;
    const { facts } = this;
    if (facts === null) return;
    const { shard } = facts;
    const part = (start: number, end: number): number => Number.parseInt(id.slice(start, end), 16);
    if (shardOf(id) === shard)
      this.set({ shard, epoch: part(SHARD_END, EPOCH_END), ms: part(EPOCH_END, TIME_END) });
    else if (facts.primary?.host === primary?.host && facts.primary?.port === primary?.port)
      this.set({ shard, epoch: facts.epoch, ms: 0 });
  }

  emptied(): void {
    this.set(null);
  }

  private set(next: Generation | null): void {
    const last = this.current;
    if (last?.shard === next?.shard && last?.epoch === next?.epoch && last?.ms === next?.ms) return;
    this.current = next;
    this.notes()?.noteGeneration(next);
    this.show();
  }

  private show(): void {
    const { replicationFacts: facts } = this.parts.context;
    facts.set("generation_ms", this.current?.ms ?? 0);
    facts.set("generation_epoch", this.current?.epoch ?? 0);
    facts.set("generation_shard", (this.current?.shard ?? -1) + 1);
  }
}
