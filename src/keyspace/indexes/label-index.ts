/**
 * Finds values by their labels. Each shard has a table of *terms*, such as "room=hall". The value
 * of a term's row is the first node of a list, and the list's length.
 *
 * A value has one *listing*, from when it gets a key until it is freed. A listing is one block:
 *
 *   head of the value, shard, number of terms, length of the key
 *   for each term a node: row, previous node, next node, listing
 *   the key
 *
 * The index knows nothing of databases. A reader looks the key up, and checks that it still has
 * this value. So flushes, swaps, moves, expiry and eviction need no hooks.
 *
 * Everything runs under the lock of the shard. The index's memory is not attributed to any key.
 */
import type { Args } from "../../base/args.ts";
import { copyLong, latin1Bytes } from "../../base/bytes.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, S_LABELS, shardRow, UNIT_MASK } from "../../memory/layout.ts";
import { Elements } from "../../structures/element.ts";
import { MEMBER } from "../../structures/record.ts";
import { depthOf, eachOfSegment, eachSegment } from "../../structures/table-walks.ts";
import type { StoreContext } from "../context.ts";
import { rangeOf } from "../tables/side-table.ts";
import { setValueWord, valueWord } from "../values/large-value.ts";

const [HEAD, SHARD, TERMS, KEY_BYTES] = [0, 1, 2, 3];
const [ROW, PREVIOUS, NEXT, LISTING] = [0, 1, 2, 3];
/** The size of a node, and also of a listing's header. */
const PART_UNITS = 2;
/** A row's value: the byte offsets of its two fields, and its size. */
const [FIRST, LENGTH, ROW_BYTES] = [0, 4, 8];

export type Term = ReturnType<typeof rangeOf>;

export function termOf(name: string, value: string): Term {
  return rangeOf(latin1Bytes(`${name}=${value}`));
}

/** Records that a listing's value has moved to `head`. Does nothing if `listing` is 0. */
export function setListedHead(heap: Heap, listing: number, head: number): void {
  if (listing !== 0) setValueWord(heap, listing, HEAD, head);
}

function nodeOf(listing: number, n: number): number {
  return (listing + PART_UNITS * (n + 1)) | 0;
}

/**
 * A short-lived accessor of the index. It has its own `Elements`, since a value may be freed while
 * the store's `Elements` is in use.
 */
export class LabelIndex {
  readonly #store: StoreContext;
  readonly #rows: Elements;

  constructor(store: StoreContext) {
    this.#store = store;
    this.#rows = new Elements(store.heap, store.table.segments);
  }

  #rootOf(shard: number): number {
    return this.#store.control[shardRow(shard) + S_LABELS]!;
  }

  #get(row: number, at: number): number {
    return this.#rows.viewOf(row).getInt32(this.#rows.valueAt(row) + at, true);
  }

  #set(row: number, at: number, value: number): void {
    this.#rows.viewOf(row).setInt32(this.#rows.valueAt(row) + at, value, true);
  }

  isEmpty(shard: number): boolean {
    return this.#rootOf(shard) === 0;
  }

  /** The term's row, or 0. */
  find(shard: number, { source, view, start, end }: Term): number {
    return this.#rows.find(this.#rootOf(shard), source, view, start, end);
  }

  lengthOf(row: number): number {
    return row === 0 ? 0 : this.#get(row, LENGTH);
  }

  /** Calls `visit` with each listing of a row. `visit` must not change the index. */
  eachListing(row: number, visit: (listing: number) => void): void {
    const { heap } = this.#store;
    for (let node = this.#get(row, FIRST); node !== 0; node = valueWord(heap, node, NEXT))
      visit(valueWord(heap, node, LISTING));
  }

  headOf(listing: number): number {
    return valueWord(this.#store.heap, listing, HEAD);
  }

  #keyAt(listing: number): number {
    return (nodeOf(listing, valueWord(this.#store.heap, listing, TERMS)) & UNIT_MASK) << 3;
  }

  keyOf(listing: number): Uint8Array {
    const { heap } = this.#store;
    const start = this.#keyAt(listing);
    const end = start + valueWord(heap, listing, KEY_BYTES);
    return heap.u8[listing >>> CHUNK_SHIFT]!.subarray(start, end);
  }

  /** Lists a value under key `i`. Returns the listing; 0 when memory runs out. */
  add(args: Args, i: number, head: number, terms: readonly Term[]): number {
    const { heap } = this.#store;
    const { balance } = heap;
    const shard = this.#store.shardOf(args.slot[i]!);
    const length = args.length(i);
    let listing = heap.alloc(shard, PART_UNITS * (terms.length + 1) + ((length + 7) >>> 3));
    if (listing === 0) return 0;
    for (const [word, value] of [head, shard, 0, length].entries())
      setValueWord(heap, listing, word, value);
    if (terms.every((term) => this.#addNode(shard, listing, term))) {
      const bytes = heap.u8[listing >>> CHUNK_SHIFT]!;
      copyLong(bytes, this.#keyAt(listing), args.source(i), args.start[i]!, length);
    } else {
      this.remove(listing);
      listing = 0;
    }
    heap.balance = balance;
    return listing;
  }

  #addNode(shard: number, listing: number, term: Term): boolean {
    const { control, heap } = this.#store;
    let row = this.find(shard, term);
    if (row === 0) {
      row = this.#rows.add(shard, control, shardRow(shard) + S_LABELS, MEMBER, ROW_BYTES);
      if (row === 0) return false;
      this.#set(row, FIRST, 0);
      this.#set(row, LENGTH, 0);
    }
    const count = valueWord(heap, listing, TERMS);
    const [node, next] = [nodeOf(listing, count), this.#get(row, FIRST)];
    for (const [word, value] of [row, 0, next, listing].entries())
      setValueWord(heap, node, word, value);
    if (next !== 0) setValueWord(heap, next, PREVIOUS, node);
    this.#set(row, FIRST, node);
    this.#set(row, LENGTH, this.#get(row, LENGTH) + 1);
    setValueWord(heap, listing, TERMS, count + 1);
    return true;
  }

  remove(listing: number): void {
    const { control, heap } = this.#store;
    const { balance } = heap;
    const shard = valueWord(heap, listing, SHARD);
    for (let n = valueWord(heap, listing, TERMS) - 1; n >= 0; n--) {
      const node = nodeOf(listing, n);
      const row = valueWord(heap, node, ROW);
      const [previous, next] = [valueWord(heap, node, PREVIOUS), valueWord(heap, node, NEXT)];
      if (next !== 0) setValueWord(heap, next, PREVIOUS, previous);
      if (previous !== 0) setValueWord(heap, previous, NEXT, next);
      else this.#set(row, FIRST, next);
      this.#set(row, LENGTH, this.#get(row, LENGTH) - 1);
      if (this.#get(row, LENGTH) > 0) continue;
      this.#rows.findAgain(this.#rootOf(shard), row);
      this.#rows.remove(shard, control, shardRow(shard) + S_LABELS, row);
    }
    heap.free(shard, listing);
    heap.balance = balance;
  }
}

/** Calls `visit` once with every block of a shard's index. For checks. */
export function eachLabelBlock(
  store: StoreContext,
  shard: number,
  visit: (block: number) => void,
): void {
  const root = store.control[shardRow(shard) + S_LABELS]!;
  if (root === 0) return;
  const index = new LabelIndex(store);
  const listings = new Set<number>();
  if (depthOf(store.table, root) > 0) visit(root);
  eachSegment(store.table, root, (segment) => {
    visit(segment);
    eachOfSegment(store.table, segment, (row) => {
      visit(row);
      index.eachListing(row, (listing) => listings.add(listing));
    });
  });
  for (const listing of listings) visit(listing);
}
