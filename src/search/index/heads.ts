/** The list of heads in each shard: see index-memory.ts. The shard must be locked. */
import { INDEXED } from "../../keyspace/indexes/index-hooks.ts";
import {
  S_INDEX_EPOCH,
  S_INDEX_STAMP,
  S_INDEXES,
  S_INDEXES_FREED,
  S_INTEREST,
  shardRow,
} from "../../memory/layout.ts";
import type { Index } from "../definitions/index-catalog.ts";
import {
  firstWord,
  type IndexMemory,
  treeWord,
  X_EPOCH,
  X_FIELD_COUNT,
  X_ID,
  X_NEXT,
  X_SLOT,
} from "./index-memory.ts";

/** What a thread knows of a shard's list. New heads go in front, so it reads only those. */
type Known = { freed: number; first: number; readonly byId: Map<number, number> };

export class Heads {
  private readonly memory: IndexMemory;
  private readonly control: Int32Array;
  private readonly known: (Known | undefined)[] = [];

  constructor(memory: IndexMemory) {
    this.memory = memory;
    this.control = memory.heap.control;
  }

  /** The shard's index, complete or not; 0 if there is none. */
  find(shard: number, { id }: Index): number {
    const { control, memory } = this;
    const row = shardRow(shard);
    const known = (this.known[shard] ??= { freed: 0, first: 0, byId: new Map() });
    if (known.first !== control[row + S_INDEXES] || known.freed !== control[row + S_INDEXES_FREED])
      this.read(shard, known);
    const head = known.byId.get(id) ?? 0;
    return head !== 0 && memory.word(head, X_ID) === id && this.isCurrent(shard, head) ? head : 0;
  }

  private read(shard: number, known: Known): void {
    const freed = this.control[shardRow(shard) + S_INDEXES_FREED]!;
    if (known.freed !== freed) {
      known.freed = freed;
      known.first = 0;
      known.byId.clear();
    }
    // Of several heads with one id, only the newest can be current.
    for (const head of this.list(shard, known.first).reverse())
      known.byId.set(this.memory.word(head, X_ID), head);
    known.first = this.control[shardRow(shard) + S_INDEXES]!;
  }

  /** False once the shard's keys have changed wholesale. */
  isCurrent(shard: number, head: number): boolean {
    return this.memory.word(head, X_EPOCH) === this.control[shardRow(shard) + S_INDEX_EPOCH];
  }

  /** The newest first, up to `end`. */
  list(shard: number, end = 0): number[] {
    const heads: number[] = [];
    const first = this.control[shardRow(shard) + S_INDEXES]!;
    for (let head = first; head !== end; head = this.memory.word(head, X_NEXT)) heads.push(head);
    return heads;
  }

  /** Its first pass begins at `slot`. Returns 0 when memory is out. */
  add(shard: number, { definition, id }: Index, slot: number): number {
    const { control, memory } = this;
    const row = shardRow(shard);
    const words = treeWord(definition.fields.length);
    const head = memory.heap.alloc(shard, words / 2);
    if (head === 0) return 0;
    memory.cells(head).fill(0, firstWord(head), firstWord(head) + words);
    memory.setWord(head, X_NEXT, control[row + S_INDEXES]!);
    memory.setWord(head, X_ID, id);
    memory.setWord(head, X_EPOCH, control[row + S_INDEX_EPOCH]!);
    memory.setWord(head, X_SLOT, slot);
    memory.setWord(head, X_FIELD_COUNT, definition.fields.length);
    control[row + S_INDEXES] = head;
    // The head may lie where a query has seen another.
    Atomics.add(control, row + S_INDEX_STAMP, 2);
    control[row + S_INTEREST]! |= INDEXED;
    return head;
  }

  /** Frees an empty head. `previous` is the one before it in the list, or 0. */
  remove(shard: number, head: number, previous: number): void {
    const { control, memory } = this;
    const row = shardRow(shard);
    if (previous === 0) control[row + S_INDEXES] = memory.word(head, X_NEXT);
    else memory.setWord(previous, X_NEXT, memory.word(head, X_NEXT));
    memory.heap.free(shard, head);
    control[row + S_INDEXES_FREED]!++;
    if (control[row + S_INDEXES] === 0) control[row + S_INTEREST]! &= ~INDEXED;
  }
}
