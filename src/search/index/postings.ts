/**
 * The documents that have a term, in the order of their numbers.
 *
 * A term with one document holds that posting itself. Any other has a chain of blocks, one for each
 * range of 65,536 numbers and the highest first, so a write moves a bounded number of postings.
 *
 *   block     next block; range and count; the postings
 *   posting   the number within the range, above 16 bits for its positions; fields and frequency
 *
 * Bit n is set if the term has a position that is n modulo 16. That rules out most documents for a
 * phrase. The exact positions are in the document.
 */
import { assert } from "../../base/assert.ts";
import { copyLong } from "../../base/bytes.ts";
import { firstWord, type IndexMemory, T_COUNT, T_LIST } from "./index-memory.ts";

const B_NEXT = 0;
const B_SIZE = 1;
const B_POSTINGS = 2;
const RANGE_BITS = 16;
const COUNT_BITS = RANGE_BITS + 1;
const COUNT_MASK = (1 << COUNT_BITS) - 1;
export const ANY_POSITION = 0xffff;

export function positionBit(position: number): number {
  return 1 << (position & 15);
}

/** The bits of the positions that follow these. */
export function nextPositions(bits: number): number {
  return ((bits << 1) | (bits >> 15)) & ANY_POSITION;
}

/** T_COUNT has the count, or the complement of the only document's number. */
export function countIn(word: number): number {
  return word < 0 ? 1 : word;
}

export function postingCount(memory: IndexMemory, term: number): number {
  return countIn(memory.termWord(term, T_COUNT));
}

function firstBlock(memory: IndexMemory, term: number): number {
  return memory.termWord(term, T_COUNT) > 0 ? memory.termWord(term, T_LIST) : 0;
}

/** `visit` may free the block. */
export function eachPostingBlock(
  memory: IndexMemory,
  term: number,
  visit: (block: number) => void,
): void {
  for (let block = firstBlock(memory, term); block !== 0;) {
    const next = memory.word(block, B_NEXT);
    visit(block);
    block = next;
  }
}

/** Writes the numbers of the term's documents in ascending order. Returns where they end. */
export function listNumbers(memory: IndexMemory, term: number, to: Int32Array, at: number): number {
  const word = memory.termWord(term, T_COUNT);
  if (word < 0) {
    to[at] = ~word;
    return at + 1;
  }
  let end = at + word;
  for (let block = firstBlock(memory, term); block !== 0; block = memory.word(block, B_NEXT)) {
    const cells = memory.cells(block);
    const size = memory.word(block, B_SIZE);
    const base = (size >>> COUNT_BITS) << RANGE_BITS;
    const first = firstWord(block) + B_POSTINGS;
    for (let cell = first + 2 * (size & COUNT_MASK) - 2; cell >= first; cell -= 2)
      to[--end] = base | (cells[cell]! >>> RANGE_BITS);
  }
  return at + word;
}

/** The first cell from `from` on whose number is at least `low`, or `end`. */
function search(cells: Int32Array, from: number, end: number, low: number): number {
  let start = from;
  for (let stop = end; start < stop;) {
    const middle = start + (((stop - start) >> 2) << 1);
    if (cells[middle]! >>> RANGE_BITS < low) start = middle + 2;
    else stop = middle;
  }
  return start;
}

const NO_CELLS = new Int32Array(0);

/** Finds documents among one term's postings: in any order, but fastest in ascending order. */
export class PostingCursor {
  /** The position bits of the posting that was found last. */
  positions = 0;
  private readonly memory: IndexMemory;
  private word = 0;
  private list = 0;
  private range = -1;
  private cells: Int32Array = NO_CELLS;
  private start = 0;
  private end = 0;
  /** The postings before this cell have numbers below `low`. */
  private at = 0;
  private low = 0;

  constructor(memory: IndexMemory) {
    this.memory = memory;
  }

  /** Valid until the index changes. */
  open(term: number): this {
    this.word = this.memory.termWord(term, T_COUNT);
    this.list = this.memory.termWord(term, T_LIST);
    this.range = -1;
    this.positions = ANY_POSITION;
    return this;
  }

  /** The document's fields and frequency; 0 if it lacks the term. */
  find(number: number): number {
    if (this.word < 0) return number === ~this.word ? this.list : 0;
    if (number >> RANGE_BITS !== this.range) this.enter(number >> RANGE_BITS);
    const { cells, end } = this;
    const low = number & 0xffff;
    let at = low < this.low ? this.start : this.at;
    const near = Math.min(at + 8, end);
    while (at < near && cells[at]! >>> RANGE_BITS < low) at += 2;
    if (at === near) at = search(cells, at, end, low);
    this.at = at;
    this.low = low;
    if (at === end || cells[at]! >>> RANGE_BITS !== low) return 0;
    this.positions = cells[at]! & ANY_POSITION;
    return cells[at + 1]!;
  }

  private enter(range: number): void {
    const { memory } = this;
    let block = this.list;
    while (block !== 0 && rangeOf(memory, block) > range) block = memory.word(block, B_NEXT);
    const count = block !== 0 && rangeOf(memory, block) === range ? countOf(memory, block) : 0;
    this.range = range;
    this.cells = memory.cells(block);
    this.at = this.start = firstWord(block) + B_POSTINGS;
    this.end = this.start + 2 * count;
  }
}

function rangeOf(memory: IndexMemory, block: number): number {
  return memory.word(block, B_SIZE) >>> COUNT_BITS;
}

function countOf(memory: IndexMemory, block: number): number {
  return memory.word(block, B_SIZE) & COUNT_MASK;
}

/** Changes the postings of one shard. A posting is one unit of the heap, and so is a header. */
export class PostingWriter {
  private readonly memory: IndexMemory;
  private readonly shard: number;
  /** Where `seek` has stopped: the block before it in the chain, or 0. */
  private previous = 0;

  constructor(memory: IndexMemory, shard: number) {
    this.memory = memory;
    this.shard = shard;
  }

  /** The document must be absent. False when memory is out: the term is then only good to free. */
  add(term: number, number: number, posting: number, positions: number): boolean {
    const { memory } = this;
    const word = memory.termWord(term, T_COUNT);
    if (word === 0) {
      this.setOnly(term, number, posting);
      return true;
    }
    if (word < 0) {
      const only = memory.termWord(term, T_LIST);
      memory.setTermWord(term, T_COUNT, 1);
      memory.setTermWord(term, T_LIST, 0);
      if (!this.insert(term, ~word, only, ANY_POSITION)) return false;
    }
    memory.setTermWord(term, T_COUNT, countIn(word) + 1);
    return this.insert(term, number, posting, positions);
  }

  private setOnly(term: number, number: number, posting: number): void {
    this.memory.setTermWord(term, T_COUNT, ~number);
    this.memory.setTermWord(term, T_LIST, posting);
  }

  /** The first block whose range is not above the number's, or 0. */
  private seek(term: number, number: number): number {
    const { memory } = this;
    let block = memory.termWord(term, T_LIST);
    this.previous = 0;
    while (block !== 0 && rangeOf(memory, block) > number >> RANGE_BITS) {
      this.previous = block;
      block = memory.word(block, B_NEXT);
    }
    return block;
  }

  private link(term: number, block: number): void {
    if (this.previous === 0) this.memory.setTermWord(term, T_LIST, block);
    else this.memory.setWord(this.previous, B_NEXT, block);
  }

  /** Moves the postings to a block with room for a quarter more. 0 when memory is out. */
  private resize(term: number, old: number): number {
    const { heap, rows } = this.memory;
    const count = countOf(this.memory, old);
    const block = heap.alloc(this.shard, count + (count >> 2) + 3);
    if (block === 0) return 0;
    const to = 4 * firstWord(block);
    copyLong(rows.bytesOf(block), to, rows.bytesOf(old), 4 * firstWord(old), 8 * (count + 1));
    heap.free(this.shard, old);
    this.link(term, block);
    return block;
  }

  private insert(term: number, number: number, posting: number, positions: number): boolean {
    const { memory } = this;
    let block = this.seek(term, number);
    if (block === 0 || rangeOf(memory, block) !== number >> RANGE_BITS) {
      const next = block;
      block = memory.heap.alloc(this.shard, 3);
      if (block === 0) return false;
      memory.setWord(block, B_NEXT, next);
      memory.setWord(block, B_SIZE, (number >> RANGE_BITS) << COUNT_BITS);
      this.link(term, block);
    } else if (countOf(memory, block) + 1 === memory.heap.blockUnits(block)) {
      block = this.resize(term, block);
      if (block === 0) return false;
    }
    const cells = memory.cells(block);
    const start = firstWord(block) + B_POSTINGS;
    const end = start + 2 * countOf(memory, block);
    const low = number & 0xffff;
    const isLast = start === end || cells[end - 2]! >>> RANGE_BITS < low;
    const at = isLast ? end : search(cells, start, end, low);
    if (!isLast) cells.copyWithin(at + 2, at, end);
    cells[at] = (low << RANGE_BITS) | positions;
    cells[at + 1] = posting;
    memory.addToWord(block, B_SIZE, 1);
    return true;
  }

  /** Needs no memory. True if the term has no documents left. */
  remove(term: number, number: number): boolean {
    const { memory, shard } = this;
    const word = memory.termWord(term, T_COUNT);
    if (word < 0) {
      assert(word === ~number, "a posting is missing");
      return true;
    }
    const block = this.seek(term, number);
    const cells = memory.cells(block);
    const count = countOf(memory, block) - 1;
    const start = firstWord(block) + B_POSTINGS;
    const last = start + 2 * count;
    const at = search(cells, start, last, number & 0xffff);
    assert(cells[at]! >>> RANGE_BITS === (number & 0xffff), "a posting is missing");
    if (at < last) cells.copyWithin(at, at + 2, last + 2);
    memory.addToWord(block, B_SIZE, -1);
    memory.setTermWord(term, T_COUNT, word - 1);
    if (count === 0) {
      this.link(term, memory.word(block, B_NEXT));
      memory.heap.free(shard, block);
    } else if (3 * (count + 2) < memory.heap.blockUnits(block)) this.resize(term, block);
    if (word === 2) this.inline(term);
    return false;
  }

  private inline(term: number): void {
    const { memory } = this;
    const block = memory.termWord(term, T_LIST);
    const low = memory.word(block, B_POSTINGS) >>> RANGE_BITS;
    const number = (rangeOf(memory, block) << RANGE_BITS) | low;
    this.setOnly(term, number, memory.word(block, B_POSTINGS + 1));
    memory.heap.free(this.shard, block);
  }
}
