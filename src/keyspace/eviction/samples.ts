/**
 * Keys of one shard that are drawn for eviction: their places, and the first words of their
 * records.
 *
 * Cache misses dominate the cost of reading the keys. So each field is read for all keys in a short
 * loop of its own, where the misses overlap.
 */
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { ExpiryMarks } from "../../structures/expiry-marks.ts";
import {
  drawExpiring,
  drawRecord,
  makeSamples,
  randomRun,
  type Samples,
} from "../../structures/table-samples.ts";
import type { Database } from "../database.ts";
import type { Store } from "../store.ts";
import { ACCESS_MASK } from "./last-use.ts";
import type { KeyWeights } from "./weights.ts";

/** At most an eighth of a shard's keys is drawn at once. */
const SHARD_PART_SHIFT = 3;
/** About half of a slot's keys are drawn at once. */
const SLOT_PART_SHIFT = 1;
const SLOT_PART = 10;
/** The most slots that one draw scans, and how many slots' key counts it reads together. */
const SLOTS_MAX = 64;
const SLOTS_AT_ONCE = 4;
/** It reads more of them if most slots have no key to offer. */
const SPARSE_SLOTS_AT_ONCE = 16;

export class EvictionSamples {
  /** The number of drawn keys in the arrays below. */
  count = 0;
  /** Their records, and the segments and places that they were found at. */
  found: Samples = makeSamples(0);
  slots: Int32Array = new Int32Array(0);
  /** The records' first words, and their access values. */
  heads: Int32Array = new Int32Array(0);
  accesses: Int32Array = new Int32Array(0);
  private readonly store: Store;
  private readonly weights: KeyWeights;
  private readonly below: (n: number) => number;
  private isExpiring = false;
  /** The key counts of the slots that are being examined. */
  private readonly counts: Float64Array = new Float64Array(SPARSE_SLOTS_AT_ONCE);

  constructor(store: Store, weights: KeyWeights, below: (n: number) => number) {
    this.store = store;
    this.weights = weights;
    this.below = below;
  }

  /**
   * Makes room for `limit` keys. With `isExpiring`, only keys with an expiry are drawn from now on.
   */
  configure(limit: number, isExpiring: boolean): void {
    const { segments } = this.store.table;
    segments.marks = isExpiring ? (segments.marks ?? new ExpiryMarks()) : null;
    this.isExpiring = isExpiring;
    this.count = 0;
    if (this.slots.length >= limit) return;
    this.found = makeSamples(limit);
    this.slots = new Int32Array(limit);
    this.heads = new Int32Array(limit);
    this.accesses = new Int32Array(limit);
  }

  /**
   * Draws up to `limit` neighboring keys, starting at a random slot. Neighbors are cheaper to read,
   * but keys with one hash tag may be used together, which would bias the sample. So only some keys
   * of each slot are taken. Returns the number of keys that the draw counts for.
   */
  drawRun(db: Database, limit: number): number {
    const { store, weights, found, slots, counts } = this;
    this.count = 0;
    const slot = weights.drawSlot();
    if (slot < 0) return 0;
    const first = store.firstSlot(weights.shard);
    const end = store.firstSlot(weights.shard + 1);
    const wanted = Math.min(limit, Math.max(1, weights.keysOfShard >>> SHARD_PART_SHIFT));
    const slotsMax = Math.min(SLOTS_MAX, end - first);
    const atOnce = weights.keysOfShard < end - first ? SPARSE_SLOTS_AT_ONCE : SLOTS_AT_ONCE;
    let drawn = 0;
    let at = slot;
    let left = wanted;
    let passed = 0;
    while (left > 0 && passed < slotsMax) {
      const group = Math.min(atOnce, slotsMax - passed, end - at);
      weights.countSlots(db, at, group, counts);
      for (let n = 0; n < group && left > 0; n++, passed++) {
        const keys = counts[n]! | 0;
        if (keys > 0) {
          const part = Math.min(left, Math.max((keys + 1) >>> SLOT_PART_SHIFT, SLOT_PART), keys);
          const root = db.tables.rootOf(at);
          const run = randomRun(store.table, root, this.isExpiring, this.below, part, found, drawn);
          for (const to = drawn + run; drawn < to; drawn++) slots[drawn] = at;
          left -= part;
        }
        if (++at === end) at = first;
      }
    }
    store.heap.work.visited(passed);
    this.count = drawn;
    if (drawn === 0) weights.forgetSlots();
    this.readRecords();
    // A sparse part of a dense shard gives too few keys to choose from, so more are drawn.
    return 2 * drawn < wanted ? drawn : wanted;
  }

  /** Draws up to `limit` keys, each with the same chance as every other of the shard. */
  drawEach(db: Database, limit: number): void {
    const { store, weights, slots, found } = this;
    this.count = 0;
    for (let n = 0; n < limit; n++) {
      const slot = weights.drawSlot();
      if (slot < 0) return;
      slots[n] = slot;
    }
    let drawn = 0;
    for (let n = 0; n < limit; n++) {
      const slot = slots[n]!;
      const root = db.tables.rootOf(slot);
      const isFound = this.isExpiring
        ? drawExpiring(store.table, root, this.below, found, drawn)
        : drawRecord(store.table, root, this.below, found, drawn);
      if (isFound) slots[drawn++] = slot;
      else weights.forgetSlots();
    }
    store.heap.work.visited(limit);
    this.count = drawn;
    this.readRecords();
  }

  private readRecords(): void {
    readHeads(this.store.heap.i32, this.found.records, this.count, this.heads, this.accesses);
  }
}

function readHeads(
  i32: Int32Array[],
  records: Int32Array,
  count: number,
  heads: Int32Array,
  accesses: Int32Array,
): void {
  for (let n = 0; n < count; n++) {
    const p = records[n]!;
    const m = i32[p >>> CHUNK_SHIFT]!;
    const at = (p & UNIT_MASK) << 1;
    heads[n] = m[at]!;
    accesses[n] = m[at + 1]! & ACCESS_MASK;
  }
}
