/**
 * Decides when a thread compacts. A pass finds the sparse spans, and then walks one shard after
 * another. Gaps that a pass could not close do not trigger another pass, so compaction always ends.
 */
import { CHUNKS_MAX, SPAN_BYTES, UNIT_BYTES } from "../../limits.ts";
import { BlockMover, ClosableGaps, gapsOfSpan, ownerOfSpan } from "../../memory/block-mover.ts";
import {
  CHUNK_ROW_WORDS,
  CHUNK_ROWS_AT,
  CHUNK_SHIFT,
  CHUNK_TOP,
  H_SPANS_USED,
  S_SPANS,
  SPAN_UNIT_SHIFT,
  shardRow,
} from "../../memory/layout.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ShardLocks } from "../flush.ts";
import type { Store } from "../store.ts";
import { ShardCompaction } from "./compaction.ts";

/**
 * The reasons to compact, in rising order of effort. Only BACKGROUND is limited to this thread's
 * shards.
 */
export const BACKGROUND = 0;
export const BEFORE_EVICTION = 1;
export const BEFORE_REFUSAL = 2;

/**
 * Indexed by reason. A pass starts once the gaps have grown by `bytes` or by `share` of the data,
 * whichever is larger. A span counts as sparse if its gaps reach `spanGaps` bytes.
 */
const THRESHOLDS = [
  { bytes: 8 << 20, share: 1 / 16, spanGaps: SPAN_BYTES / 5 },
  { bytes: 4 << 20, share: 1 / 16, spanGaps: SPAN_BYTES / 10 },
  { bytes: 2 << 20, share: 1 / 64, spanGaps: SPAN_BYTES / 16 },
] as const;
/** During a pass, a shard may take this many new spans before it has freed any. */
const NEW_SPANS = 16;
const SPANS_PER_STEP = 1024;
const TRIMMED_FREES = 512;
/** How long a pass keeps trying a locked shard: see `meetLock`. */
const LOCKED_MS_MAX = 1000;

type Pass = {
  readonly reason: number;
  readonly gapsBefore: number;
  readonly sparse: Set<number>;
  /** The free bytes in the sparse spans. */
  sparseBytes: number;
  readonly closable: ClosableGaps;
  /** Where the search for sparse spans continues. */
  chunk: number;
  span: number;
  /** The shards still to be compacted, last first. */
  readonly shards: number[];
  walk: ShardCompaction | null;
  /** When the walk last advanced. */
  steppedMs: number;
  closedBytes: number;
  hasSkipped: boolean;
};

const MOVED = statIndex("compaction_moved");
const KEPT = statIndex("compaction_kept");
const TOTAL_MS = statIndex("compaction_ms");
const PASS_MS = statIndex("compaction_pass_ms");

export class Compactor {
  /** The shards that this thread compacts in the background. */
  isOwn: (shard: number) => boolean = () => true;
  private readonly store: Store;
  private readonly locks: ShardLocks;
  private pass: Pass | null = null;
  /** By reason: bytes of gaps that a pass could not close. */
  private readonly lastingGaps: number[] = THRESHOLDS.map(() => 0);

  constructor(store: Store, locks: ShardLocks) {
    this.store = store;
    this.locks = locks;
  }

  /** Takes one short step, under at most one lock. */
  step(reason: number, locks: ShardLocks = this.locks): "stepped" | "locked" | "idle" {
    if ((this.pass?.reason ?? -1) < reason && !this.begin(reason)) return "idle";
    const pass = this.pass!;
    if (pass.chunk < CHUNKS_MAX) this.findSparseSpans(pass);
    else if (pass.shards.length === 0 || pass.sparseBytes < this.growth(pass.reason) / 2)
      this.end(pass);
    else if (!this.moveBlocks(pass, locks)) return this.meetLock(pass);
    return "stepped";
  }

  private get gaps(): number {
    const { control, heap } = this.store;
    return control[H_SPANS_USED]! * SPAN_BYTES - heap.usedUnits() * UNIT_BYTES;
  }

  private growth(reason: number): number {
    const { bytes, share } = THRESHOLDS[reason]!;
    return Math.max(bytes, this.store.heap.usedUnits() * UNIT_BYTES * share);
  }

  private begin(reason: number): boolean {
    const { gaps, lastingGaps } = this;
    for (let n = 0; n < lastingGaps.length; n++) lastingGaps[n] = Math.min(lastingGaps[n]!, gaps);
    if (gaps - lastingGaps[reason]! < this.growth(reason)) return false;
    const all = Array.from({ length: this.store.shards }, (_, shard) => shard);
    this.pass = {
      reason,
      gapsBefore: gaps,
      sparse: new Set(),
      sparseBytes: 0,
      closable: new ClosableGaps(),
      chunk: 0,
      span: 0,
      shards: reason === BACKGROUND ? all.filter(this.isOwn) : all,
      walk: null,
      steppedMs: this.store.clock.monotonicMs(),
      closedBytes: 0,
      hasSkipped: false,
    };
    return true;
  }

  /**
   * Scans the next batch of spans for sparse ones. Includes every shard's spans, since a renamed
   * value keeps its blocks in the shard of its old key.
   */
  private findSparseSpans(pass: Pass): void {
    const { control, heap } = this.store;
    const top = control[CHUNK_ROWS_AT + pass.chunk * CHUNK_ROW_WORDS + CHUNK_TOP]!;
    for (const end = Math.min(top, pass.span + SPANS_PER_STEP); pass.span < end; pass.span++) {
      const span = (pass.chunk << (CHUNK_SHIFT - SPAN_UNIT_SHIFT)) | pass.span;
      if (ownerOfSpan(heap, span) < 0) continue;
      pass.closable.add(heap, span);
      const gaps = gapsOfSpan(heap, span);
      if (gaps < THRESHOLDS[pass.reason]!.spanGaps) continue;
      pass.sparse.add(span);
      pass.sparseBytes += gaps;
    }
    if (pass.span < top) return;
    pass.chunk++;
    pass.span = 0;
    if (pass.chunk === CHUNKS_MAX && pass.reason === BACKGROUND)
      pass.sparseBytes = Math.min(pass.sparseBytes, pass.closable.bytes);
  }

  /** Runs one compaction step in the current shard. Returns false if the shard's lock is busy. */
  private moveBlocks(pass: Pass, locks: ShardLocks): boolean {
    const { store } = this;
    const { control, heap } = store;
    const shard = pass.shards.at(-1)!;
    // Allow half of the idle spans too. New spans come from the lowest free positions, so moving
    // into them leaves room for large blocks higher up.
    const newSpans = NEW_SPANS + heap.pool.idleSpans() / 2;
    pass.walk ??= new ShardCompaction(store, new BlockMover(heap, shard, pass.sparse, newSpans));
    const { walk } = pass;
    const isLocked = locks.tryShard(shard, () => {
      const before = control[shardRow(shard) + S_SPANS]!;
      walk.step();
      store.stats.add(MOVED, walk.mover.moves);
      store.stats.add(KEPT, walk.mover.visits - walk.mover.moves);
      if (walk.isDone) heap.trim(shard, TRIMMED_FREES);
      pass.closedBytes += (before - control[shardRow(shard) + S_SPANS]!) * SPAN_BYTES;
    });
    const nowMs = store.clock.monotonicMs();
    if (isLocked) {
      store.stats.add(TOTAL_MS, nowMs - pass.steppedMs);
      store.stats.add(PASS_MS, nowMs - pass.steppedMs);
      pass.steppedMs = nowMs;
    }
    if (walk.isDone) {
      pass.shards.pop();
      pass.walk = null;
    }
    return isLocked;
  }

  /** After a long wait, a background pass pauses until the next tick; others skip the shard. */
  private meetLock(pass: Pass): "locked" | "idle" {
    if (this.store.clock.monotonicMs() - pass.steppedMs <= LOCKED_MS_MAX) return "locked";
    if (pass.reason === BACKGROUND) return "idle";
    pass.shards.pop();
    pass.walk = null;
    pass.hasSkipped = true;
    return "locked";
  }

  private end({ closedBytes, gapsBefore, hasSkipped, reason }: Pass): void {
    this.pass = null;
    this.store.stats.set(PASS_MS, 0);
    if (closedBytes >= this.growth(reason) / 4) return;
    // The gaps of a skipped shard are left to the background.
    const first = hasSkipped ? BEFORE_EVICTION : BACKGROUND;
    this.lastingGaps.fill(Math.min(gapsBefore, this.gaps), first, reason + 1);
  }
}
