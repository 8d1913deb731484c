/** Puts elements into arrays. A command's writes all happen, or none does. */
import type { Args } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY, NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { dropEntry, linkEntry, takeArgument, takeText } from "../../keyspace/values/big-entry.ts";
import { makeValue, settleValue } from "../../keyspace/values/large-value.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { Entry } from "../../structures/entry.ts";
import { ARRAY } from "../../structures/record.ts";
import type { Index } from "./indexes.ts";
import { entryAt, find, freeElement, insert, makeElement, unlinkHere } from "./value.ts";

/** The undo lists are given up once they are longer. */
const KEPT_STEPS_MAX = 1024;

const entry = new Entry();

/** Makes an element of `entry`; 0 when memory runs out. */
function linkedElement({ heap }: StoreContext, shard: number, index: Index): number {
  const element = makeElement(heap, shard, index, entry);
  if (element === 0) dropEntry(heap, entry);
  else linkEntry(heap, heap.u8[element >>> CHUNK_SHIFT]!, entryAt(element));
  return element;
}

/** Adds a copy of a text at a free index of an array without a key. False when memory runs out. */
export function addText(
  store: StoreContext,
  shard: number,
  head: number,
  index: Index,
  text: ViewedRange,
): boolean {
  const { heap } = store;
  const before = heap.balance;
  const element = takeText(heap, text, entry) ? linkedElement(store, shard, index) : 0;
  const isDone = element !== 0 && insert(store, shard, head, index, element);
  if (element !== 0 && !isDone) freeElement(heap, shard, element);
  settleValue(heap, head, before);
  return isDone;
}

/** The writes of one command to the key in argument 1. Replaced elements stay until its end. */
export class Writes {
  /** 0 once memory has run out for a new array. */
  head = 0;
  /** The number of indexes that had no element before. */
  added = 0;
  private shard = 0;
  private before = 0;
  private isWhole = true;
  private steps = 0;
  private indexes: Index[] = [];
  private replaced: number[] = [];

  /** `head` is the key's array, another one that is to replace it, or 0 for a new one. */
  begin({ store }: Database, args: Args, head: number): void {
    this.shard = store.shardOf(args.slot[1]!);
    this.head = head || makeValue(store.heap, this.shard, ARRAY);
    this.before = store.heap.balance;
    this.isWhole = this.head !== 0;
    this.added = 0;
    this.steps = 0;
  }

  /**
   * Sets an index to argument `j`. If the same command may replace it, a long value is copied: the
   * journal still reads the argument afterwards.
   */
  put({ store }: Database, args: Args, j: number, index: Index, mayBeReplaced: boolean): void {
    if (!this.isWhole) return;
    const { heap } = store;
    const { indexTree } = store.ordered;
    const isTaken = mayBeReplaced
      ? takeText(heap, args.range(j), entry)
      : takeArgument(heap, args, j, entry);
    const element = isTaken ? linkedElement(store, this.shard, index) : 0;
    this.isWhole = element !== 0;
    if (element === 0) return;
    const old = find(store, this.head, index);
    if (old !== 0) {
      indexTree.replace(indexTree.key(), element);
    } else if (insert(store, this.shard, this.head, index, element)) {
      this.added++;
    } else {
      freeElement(heap, this.shard, element);
      this.isWhole = false;
      return;
    }
    this.indexes[this.steps] = index;
    this.replaced[this.steps++] = old;
  }

  /** `p` is the key's record, or 0. False if memory has run out; nothing has changed then. */
  end(db: Database, args: Args, p: number): boolean {
    const { head, shard } = this;
    const { heap } = db.store;
    if (head === 0) return false;
    if (!this.isWhole) this.undo(db.store);
    for (let n = 0; n < this.steps; n++)
      if (this.replaced[n] !== 0) freeElement(heap, shard, this.replaced[n]!);
    if (this.indexes.length > KEPT_STEPS_MAX) [this.indexes, this.replaced] = [[], []];
    if (p !== 0 && db.blockOf(p) === head) {
      db.writer.settle(args.slot[1]!, head, this.before);
      return this.isWhole;
    }
    settleValue(heap, head, this.before);
    const expiry = p === 0 ? NO_EXPIRY_MS : KEEP_EXPIRY;
    if (this.isWhole && db.writer.writeValue(args, 1, p, head, expiry) !== 0) return true;
    db.dropUnlinked(shard, head);
    return false;
  }

  private undo(store: StoreContext): void {
    const { heap } = store;
    const { indexTree } = store.ordered;
    while (this.steps > 0) {
      const old = this.replaced[--this.steps]!;
      const element = find(store, this.head, this.indexes[this.steps]!);
      if (old === 0) unlinkHere(store, this.shard, this.head);
      else indexTree.replace(indexTree.key(), old);
      freeElement(heap, this.shard, element);
    }
  }
}

export const writes: Writes = new Writes();
