/**
 * Arrays of rows of one size, each in one block that a word of the head points to.
 *
 *   block   the number of rows; a word for the array's owner; the rows
 */
import { copyLong } from "../../base/bytes.ts";
import { firstWord, type IndexMemory } from "./index-memory.ts";

const A_COUNT = 0;
export const A_OWN = 1;
const A_ROWS = 2;

export class RowArray {
  private readonly word: number;
  private readonly rowWords: number;

  /** `rowWords` is even. */
  constructor(word: number, rowWords: number) {
    this.word = word;
    this.rowWords = rowWords;
  }

  /** 0 if there are no rows. */
  block(memory: IndexMemory, head: number): number {
    return memory.word(head, this.word);
  }

  count(memory: IndexMemory, head: number): number {
    const block = this.block(memory, head);
    return block === 0 ? 0 : memory.word(block, A_COUNT);
  }

  cellOf(block: number, row: number): number {
    return firstWord(block) + A_ROWS + row * this.rowWords;
  }

  private units(rows: number): number {
    return (A_ROWS + rows * this.rowWords) / 2;
  }

  /** Adds a row at the end, which is not written yet. False when memory is out. */
  push(memory: IndexMemory, shard: number, head: number): boolean {
    const count = this.count(memory, head);
    const isFull =
      count === 0 || this.units(count + 1) > memory.heap.blockUnits(this.block(memory, head));
    if (isFull && !this.resize(memory, shard, head)) return false;
    memory.setWord(this.block(memory, head), A_COUNT, count + 1);
    return true;
  }

  /** Keeps the first so many rows. Needs no memory. */
  truncate(memory: IndexMemory, shard: number, head: number, count: number): void {
    const block = this.block(memory, head);
    if (block === 0) return;
    memory.setWord(block, A_COUNT, count);
    if (count === 0) {
      memory.heap.free(shard, block);
      memory.setWord(head, this.word, 0);
    } else if (3 * this.units(count + 2) < memory.heap.blockUnits(block))
      this.resize(memory, shard, head);
  }

  private resize(memory: IndexMemory, shard: number, head: number): boolean {
    const { heap, rows } = memory;
    const old = this.block(memory, head);
    const count = this.count(memory, head);
    const block = heap.alloc(shard, this.units(count + (count >> 3) + 2));
    if (block === 0) return false;
    memory.setWord(head, this.word, block);
    memory.setWord(block, A_OWN, 0);
    if (old === 0) return true;
    const bytes = 8 * this.units(count);
    copyLong(
      rows.bytesOf(block),
      4 * firstWord(block),
      rows.bytesOf(old),
      4 * firstWord(old),
      bytes,
    );
    heap.free(shard, old);
    return true;
  }
}
