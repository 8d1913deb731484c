/**
 * Makes a change to several series atomic when memory runs out halfway. It records the old content
 * of words and the new blocks, and frees blocks only at `commit`.
 */
import { refuse } from "../../base/refuse.ts";
import type { Database } from "../../keyspace/database.ts";
import { headAt, V_UNITS } from "../../keyspace/values/large-value.ts";
import { OOM } from "../../protocol/errors.ts";
import { wordsOf } from "./blocks.ts";

/** The value that a block counts for. One without a key has the slot -1. */
export type Owner = { readonly head: number; readonly slot: number; readonly shard: number };

const KEPT_WORDS = 1024;
/** An entry of `#blocks`: block, head, slot, shard and units, which are negative for a free. */
const ENTRY_WORDS = 5;

export class UndoLog {
  readonly #db: Database;
  /** Runs of old words, each followed by its block, first word and length. */
  #words = new Int32Array(KEPT_WORDS);
  #wordCount = 0;
  readonly #blocks: number[] = [];

  constructor(db: Database) {
    this.#db = db;
  }

  /** These words of a block are about to change. */
  save(block: number, first: number, count: number): void {
    let at = this.#wordCount;
    if (at + count + 3 > this.#words.length) {
      const larger = new Int32Array(2 * (at + count + 3));
      larger.set(this.#words);
      this.#words = larger;
    }
    const log = this.#words;
    const words = wordsOf(this.#db.store.heap, block);
    const start = headAt(block) + first;
    for (let n = 0; n < count; n++) log[at++] = words[start + n]!;
    log[at++] = block;
    log[at++] = first;
    log[at++] = count;
    this.#wordCount = at;
  }

  set(block: number, word: number, value: number): void {
    this.save(block, word, 1);
    wordsOf(this.#db.store.heap, block)[headAt(block) + word] = value;
  }

  /** A block that is not cleared. Refuses the command when memory runs out. */
  allocate(owner: Owner, bytes: number): number {
    const { heap } = this.#db.store;
    const block = heap.alloc(owner.shard, Math.max(1, (bytes + 7) >>> 3)) || refuse(OOM);
    this.#add(owner, block, heap.blockUnits(block));
    return block;
  }

  /** Ignores 0. */
  free(owner: Owner, block: number): void {
    if (block !== 0) this.#add(owner, block, -this.#db.store.heap.blockUnits(block));
  }

  #add({ head, shard, slot }: Owner, block: number, units: number): void {
    this.#blocks.push(block, head, slot, shard, units);
    this.#count(head, slot, units);
  }

  #count(head: number, slot: number, units: number): void {
    wordsOf(this.#db.store.heap, head)[headAt(head) + V_UNITS]! += units;
    if (slot >= 0) this.#db.tables.addUnits(slot, units);
  }

  commit(): void {
    const blocks = this.#blocks;
    for (let at = 0; at < blocks.length; at += ENTRY_WORDS)
      if (blocks[at + 4]! < 0) this.#db.store.heap.free(blocks[at + 3]!, blocks[at]!);
    this.#clear();
  }

  rollBack(): void {
    const { heap } = this.#db.store;
    const [blocks, log] = [this.#blocks, this.#words];
    for (let at = this.#wordCount; at > 0;) {
      const [block, first, count] = [log[at - 3]!, log[at - 2]!, log[at - 1]!];
      at -= 3 + count;
      wordsOf(heap, block).set(log.subarray(at, at + count), headAt(block) + first);
    }
    for (let at = 0; at < blocks.length; at += ENTRY_WORDS) {
      this.#count(blocks[at + 1]!, blocks[at + 2]!, -blocks[at + 4]!);
      if (blocks[at + 4]! > 0) heap.free(blocks[at + 3]!, blocks[at]!);
    }
    this.#clear();
  }

  #clear(): void {
    this.#wordCount = 0;
    if (this.#blocks.length > 0) this.#blocks.length = 0;
    if (this.#words.length > KEPT_WORDS) this.#words = new Int32Array(KEPT_WORDS);
  }
}
