/**
 * Prefetches the memory for the lookups of a few keys, all at once, so that their cache misses
 * overlap: one miss alone costs more than the rest of a GET.
 *
 * It takes no lock, so a pointer that it follows may be stale. It therefore reads typed arrays
 * only, which never throw, and its results are hints.
 */
import type { Args } from "../../base/args.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { FLAG_LONG, HASH, keyOffset, SET, TYPE_MASK, ZSET } from "../../structures/record.ts";
import type { Database } from "../database.ts";
import { headAt, V_TABLE } from "../values/large-value.ts";

export const PREFETCHED_MAX = 16;

export class Prefetch {
  /** The keys' slots; -1 for no key. */
  readonly slots: Int32Array;
  readonly hashes: Int32Array;
  /** Where each key seems to be in its segment, for `Table.hint`. */
  readonly places: Int32Array;
  private readonly records: Int32Array;
  private readonly elementRoots: Int32Array;
  private readonly elementHashes: Int32Array;
  private readonly elementPlaces: Int32Array;
  private elementCount = 0;

  constructor(capacity: number = PREFETCHED_MAX) {
    this.slots = new Int32Array(capacity);
    this.hashes = new Int32Array(capacity);
    this.places = new Int32Array(capacity);
    this.records = new Int32Array(capacity);
    this.elementRoots = new Int32Array(capacity);
    this.elementHashes = new Int32Array(capacity);
    this.elementPlaces = new Int32Array(capacity);
  }

  /** Prefetches the first `count` keys of `slots` and `hashes`. */
  keys(db: Database, count: number): void {
    db.tables.rootsOf(this.slots, this.records, count);
    db.store.table.warm(this.records, this.hashes, this.places, count);
  }

  /** Prefetches the keys of a request at the first `count` of these positions. */
  keysOf(db: Database, args: Args, positions: ArrayLike<number>, count: number): void {
    const most = Math.min(count, PREFETCHED_MAX);
    for (let k = 0; k < most; k++) {
      this.slots[k] = args.slot[positions[k]!]!;
      this.hashes[k] = args.hash[positions[k]!]!;
    }
    this.keys(db, most);
  }

  /** The kind of key `k` if it seems to be a large hash, set or sorted set; else 0. */
  collectionKind(db: Database, k: number): number {
    const p = this.records[k]!;
    const kind = p === 0 ? 0 : db.head(p) & (TYPE_MASK | FLAG_LONG);
    return kind === HASH || kind === SET || kind === ZSET ? kind : 0;
  }

  /** Queues an element of key `k`, given by its hash, for `elements` to prefetch. */
  addElement(db: Database, k: number, hash: number): void {
    const p = this.records[k]!;
    const word = db.head(p);
    const u8 = db.bytesOf(p);
    const at = ((p & UNIT_MASK) << 3) + keyOffset(word) + ((word >>> 8) & 0xff);
    const head = u8[at]! | (u8[at + 1]! << 8) | (u8[at + 2]! << 16) | (u8[at + 3]! << 24);
    const cells = db.store.heap.i32[head >>> CHUNK_SHIFT]!;
    this.elementRoots[this.elementCount] = cells[headAt(head) + V_TABLE]!;
    this.elementHashes[this.elementCount++] = hash;
  }

  /** Prefetches the elements that were noted. */
  elements(db: Database): void {
    const { elementCount, elementHashes, elementPlaces, elementRoots } = this;
    this.elementCount = 0;
    if (elementCount < 2) return;
    db.store.elements.table.warm(elementRoots, elementHashes, elementPlaces, elementCount);
  }
}
