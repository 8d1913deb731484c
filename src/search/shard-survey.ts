/**
 * Counts a query's terms in every shard without taking the locks, so that a selective query locks
 * only the shards that can have matches.
 *
 * A thread notes each shard's table of terms under the lock, with the shard's stamp. A writer
 * changes the stamp before anything else. So if the stamp is still the same after a lookup, that
 * lookup has met no write. Otherwise it may have read anything, and its result is dropped.
 */
import { S_INDEX_EPOCH, S_INDEX_STAMP, shardRow } from "../memory/layout.ts";
import { segmentOf } from "../structures/directory.ts";
import { FLAG_LONG } from "../structures/record.ts";
import { OVERFLOW } from "../structures/segment.ts";
import type { Index } from "./index-catalog.ts";
import { type IndexMemory, T_COUNT, X_TERMS } from "./index-memory.ts";
import { countIn } from "./postings.ts";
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
  private readonly near: Int32Array;
  private readonly hashes: Int32Array;
  private readonly places: Int32Array;

  constructor(memory: IndexMemory, shards: number) {
    this.memory = memory;
    this.documents = new Int32Array(shards);
    this.lengths = new Float64Array(shards);
    this.present = new Int32Array(shards);
    this.counts = new Int32Array(shards * SURVEYED_MAX);
    this.stamps = new Int32Array(shards);
    this.epochs = new Int32Array(shards);
    this.roots = new Int32Array(shards);
    this.near = new Int32Array(shards);
    this.hashes = new Int32Array(shards);
    this.places = new Int32Array(shards);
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
    const { hashes, memory, near, places, present, roots } = this;
    present.fill(0);
    for (const { name, number } of terms) {
      const hash = names.hashes[number]!;
      near.set(roots);
      memory.rows.table.warm(near, hashes.fill(hash), places, roots.length);
      for (let shard = 0; shard < roots.length; shard++) {
        const found = near[shard]!;
        const count = found === 0 ? this.countOfAbsent(shard, hash) : this.countOf(found, name);
        if (count === 0) continue;
        present[shard]! |= count > 0 ? 1 << number : -1;
        this.counts[SURVEYED_MAX * shard + number] = count;
      }
    }
    // A fence: the loads above must not pass those of the stamps.
    Atomics.store(places, 0, Atomics.load(memory.heap.control, shardRow(0) + S_INDEX_STAMP));
    Atomics.load(places, 0);
    for (let shard = 0; shard < roots.length; shard++)
      if (!this.isCurrent(shard)) present[shard] = -1;
  }

  /** 0, or -1 if the term may be in an overflow chain. */
  private countOfAbsent(shard: number, hash: number): number {
    const root = this.roots[shard]!;
    if (root === 0) return 0;
    return this.memory.word(segmentOf(this.memory.heap.i32, root, hash), 0) & OVERFLOW ? -1 : 0;
  }

  /** -1 if the element is another term. It may be garbage, so no read here can throw. */
  private countOf(term: number, name: string): number {
    const { rows } = this.memory;
    const bytes = rows.bytesOf(term);
    if ((this.memory.word(term, 0) & (FLAG_LONG | 0xff00)) !== name.length << 8) return -1;
    let at = rows.nameAt(term);
    for (let i = 0; i < name.length; i++) if (bytes[at++] !== name.charCodeAt(i)) return -1;
    at += T_COUNT;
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
