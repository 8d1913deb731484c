/**
 * Schedules compaction of a thread's shards. A pass visits all spans from highest to lowest. New
 * slabs take the lowest free spans, so the freed spans are contiguous and can hold long values. If
 * too many gaps remain, the pass continues with the elements of hashes and sets.
 */
import { ownerIfSparse, vacateSpan } from "../../keyspace/compaction.ts";
import { ElementCompaction } from "../../keyspace/element-compaction.ts";
import type { ShardLocks } from "../../keyspace/flush.ts";
import type { Store } from "../../keyspace/store.ts";
import { CHUNKS_MAX, SPAN_BYTES, UNIT_BYTES } from "../../limits.ts";
import {
  CHUNK_ROW_WORDS,
  CHUNK_ROWS_AT,
  CHUNK_SHIFT,
  CHUNK_TOP,
  H_SNAPSHOT,
  H_SPANS_USED,
  S_SPANS,
  SPAN_UNIT_SHIFT,
  shardRow,
} from "../../memory/layout.ts";

/** A pass starts once the gaps have grown by both this much and 1/16 of the memory in use. */
const GROWTH_BYTES_MIN = 8 << 20;
const GROWTH_SHARE = 16;
/** A pass that frees fewer spans has met gaps that it cannot close. */
const USEFUL_SPANS = 16;
const SPANS_BETWEEN_CLOCKS = 256;

export class Compactor {
  private readonly store: Store;
  private readonly locks: ShardLocks;
  private readonly isOwn: (shard: number) => boolean;
  /** The pass goes on below this span of this chunk; -1 between passes. */
  private chunk = -1;
  private span = 0;
  /** This pass's remaining element walks; null while it is still visiting spans. */
  private walks: ElementCompaction[] | null = null;
  private freedSpans = 0;
  /** Bytes of gaps that a pass could not close. */
  private lastingGaps = 0;

  constructor(store: Store, locks: ShardLocks, isOwn: (shard: number) => boolean) {
    this.store = store;
    this.locks = locks;
    this.isOwn = isOwn;
  }

  /** Works for about `budgetMs`. True if more work is ready. */
  run(budgetMs: number): boolean {
    const { clock, control } = this.store;
    // Nothing moves during a snapshot, and a pass without effect would put the next one off.
    if (control[H_SNAPSHOT] !== 0 || (this.chunk < 0 && !this.begin())) return false;
    const endMs = clock.monotonicMs() + budgetMs;
    while (this.span > 0 || this.chunk > 0) {
      if (this.span === 0) {
        this.span = control[CHUNK_ROWS_AT + --this.chunk * CHUNK_ROW_WORDS + CHUNK_TOP]!;
        continue;
      }
      const isVisited = this.visit((this.chunk << CHUNK_SHIFT) | (--this.span << SPAN_UNIT_SHIFT));
      const readsClock = isVisited || this.span % SPANS_BETWEEN_CLOCKS === 0;
      if (readsClock && clock.monotonicMs() > endMs) return true;
    }
    this.walks ??= this.hasManyGaps() ? this.newWalks() : [];
    while (this.walks.length > 0) {
      const walk = this.walks.at(-1)!;
      if (!this.underLock(walk.shard, () => walk.step())) return false;
      if (walk.isDone) this.walks.pop();
      if (clock.monotonicMs() > endMs) return true;
    }
    this.walks = null;
    this.chunk = -1;
    if (this.freedSpans < USEFUL_SPANS) this.lastingGaps = this.gaps;
    return this.begin();
  }

  private get gaps(): number {
    const { control, heap } = this.store;
    return control[H_SPANS_USED]! * SPAN_BYTES - heap.usedUnits() * UNIT_BYTES;
  }

  private newWalks(): ElementCompaction[] {
    const shards = Array.from({ length: this.store.shards }, (_, shard) => shard);
    return shards.filter(this.isOwn).map((shard) => new ElementCompaction(this.store, shard));
  }

  private hasManyGaps(): boolean {
    const { gaps } = this;
    const used = this.store.heap.usedUnits() * UNIT_BYTES;
    this.lastingGaps = Math.min(this.lastingGaps, gaps);
    return gaps - this.lastingGaps >= Math.max(GROWTH_BYTES_MIN, used / GROWTH_SHARE);
  }

  private begin(): boolean {
    if (!this.hasManyGaps()) return false;
    this.chunk = CHUNKS_MAX;
    this.freedSpans = 0;
    return true;
  }

  /** False unless the span is sparse and belongs to this thread. */
  private visit(span: number): boolean {
    const { store } = this;
    const shard = ownerIfSparse(store, span);
    if (shard < 0 || shard >= store.shards || !this.isOwn(shard)) return false;
    this.underLock(shard, () => vacateSpan(store, shard, span));
    return true;
  }

  /** Counts the spans that `move` frees. False if the shard is busy. */
  private underLock(shard: number, move: () => void): boolean {
    const { control } = this.store;
    return this.locks.tryShard(shard, () => {
      const before = control[shardRow(shard) + S_SPANS]!;
      move();
      this.freedSpans += before - control[shardRow(shard) + S_SPANS]!;
    });
  }
}
