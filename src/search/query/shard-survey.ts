/**
 * Counts a query's terms in every shard without taking the locks, so that a selective query locks
 * only the shards that can have matches.
 *
 * A thread notes each shard's table of terms under the lock, with the shard's stamp. A writer
 * changes the stamp before anything else. So if the stamp is still the same after a lookup, that
 * lookup has met no write. Otherwise it may have read anything, and its result is dropped.
 */
import { fence } from "../../env/memory-order.ts";
import { S_INDEX_EPOCH, S_INDEX_STAMP, shardRow } from "../../memory/layout.ts";
import { segmentOf } from "../../structures/directory.ts";
import { FLAG_LONG, isLong } from "../../structures/record.ts";
import { probeUnlocked, UNSURE } from "../../structures/unlocked-probe.ts";
import type { Index } from "../definitions/index-catalog.ts";
import { type IndexMemory, T_COUNT, X_TERMS } from "../index/index-memory.ts";
import { countIn } from "../index/postings.ts";
import type { Term } from "./query-tree.ts";
import type { TermNames } from "./shard-terms.ts";

/** A query with more terms locks every shard. */
export const SURVEYED_MAX = 16;

export class ShardSurvey {
  /** By shard: the number of its documents, and the sum of their lengths. */
  readonly documents: Int32Array;
  readonly lengths: Float64Array;
  /** By shard, after `run`: a bit for each term that it has, or -1 if only its lock can tell. */
  readonly present: Int32Array;
  /** At `SURVEYED_MAX * shard` plus the number of a term that is present: its documents. */
  readonly counts: Int32Array;
  private readonly memory: IndexMemory;
  /** By shard. A noted stamp is odd, and the shard's own is even. */
  private readonly stamps: Int32Array;
  private readonly epochs: Int32Array;
  private readonly roots: Int32Array;
  private readonly segments: Int32Array;

  constructor(memory: IndexMemory, shards: number) {
    this.memory = memory;
    this.documents = new Int32Array(shards);
    this.lengths = new Float64Array(shards);
    this.present = new Int32Array(shards);
    this.counts = new Int32Array(shards * SURVEYED_MAX);
    this.stamps = new Int32Array(shards);
    this.epochs = new Int32Array(shards);
    this.roots = new Int32Array(shards);
    this.segments = new Int32Array(shards);
  }

  private isCurrent(shard: number): boolean {
    const { control } = this.memory.heap;
    const row = shardRow(shard);
    return (
      this.stamps[shard] === (control[row + S_INDEX_STAMP]! | 1) &&
      this.epochs[shard] === control[row + S_INDEX_EPOCH]
    );
  }

  /** The shard is locked, and its index is built. */
  note(shard: number, head: number): void {
    if (this.isCurrent(shard)) return;
    const { memory } = this;
    const { control } = memory.heap;
    this.stamps[shard] = control[shardRow(shard) + S_INDEX_STAMP]! | 1;
    this.epochs[shard] = control[shardRow(shard) + S_INDEX_EPOCH]!;
    this.roots[shard] = memory.word(head, X_TERMS);
    this.documents[shard] = memory.indexedCount(head);
    this.lengths[shard] = memory.totalLength(head);
  }

  run(terms: readonly Term[], names: TermNames): void {
    const { memory, present, roots, segments } = this;
    const { i32 } = memory.heap;
    present.fill(terms.some(({ name }) => isLong(name.length, 0)) ? -1 : 0);
    for (const { name, number } of terms) {
      const hash = names.hashes[number]!;
      let seen = 0;
      // These loads do not wait for one another, so their cache misses overlap.
      for (let shard = 0; shard < roots.length; shard++) {
        const root = roots[shard]!;
        segments[shard] = root && segmentOf(i32, root, hash);
        seen ^= memory.word(segments[shard]!, 0);
      }
      memory.rows.table.seen = seen;
      const isSought = (term: number): boolean => this.hasName(term, name);
      for (let shard = 0; shard < roots.length; shard++) {
        const term =
          segments[shard]! && probeUnlocked(memory.heap, segments[shard]!, hash, isSought);
        if (term === UNSURE) present[shard] = -1;
        else if (term !== 0) {
          present[shard]! |= 1 << number;
          this.counts[SURVEYED_MAX * shard + number] = this.countOf(term, name);
        }
      }
    }
    // The loads above must not pass those of the stamps.
    fence();
    for (let shard = 0; shard < roots.length; shard++)
      if (!this.isCurrent(shard)) present[shard] = -1;
  }

  /** The element may be garbage, so no read here can throw. */
  private hasName(term: number, name: string): boolean {
    const { memory } = this;
    if ((memory.word(term, 0) & (FLAG_LONG | 0xff00)) !== name.length << 8) return false;
    const bytes = memory.rows.bytesOf(term);
    const at = memory.rows.nameAt(term);
    for (let i = 0; i < name.length; i++) if (bytes[at + i] !== name.charCodeAt(i)) return false;
    return true;
  }

  /** Like `postingCount`, but it cannot throw either. */
  private countOf(term: number, name: string): number {
    const bytes = this.memory.rows.bytesOf(term);
    const at = this.memory.rows.nameAt(term) + name.length + T_COUNT;
    return countIn(
      bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24),
    );
  }
}

const surveys = new WeakMap<Index, ShardSurvey>();

export function surveyOf(index: Index, memory: IndexMemory, shards: number): ShardSurvey {
  let survey = surveys.get(index);
  if (survey === undefined) surveys.set(index, (survey = new ShardSurvey(memory, shards)));
  return survey;
}
