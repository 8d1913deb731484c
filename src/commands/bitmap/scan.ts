/** Counts and finds bits in a range of a string, a word of 32 at a time where there are many. */
import type { ByteRange } from "../../base/byte-range.ts";

const WORD_BYTES = 4;
/** Fewer bytes are not worth a view of words. */
const VIEWED_BYTES_MIN = 32;
const BLOCK_WORDS = 1024;

function bitsOf(word: number): number {
  let n = word - ((word >>> 1) & 0x55555555);
  n = (n & 0x33333333) + ((n >>> 2) & 0x33333333);
  return Math.imul((n + (n >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

/** Harley and Seal's method: carry-save adders leave one word of every eight to be counted. */
function bitsOfWords(words: Int32Array): number {
  const whole = words.length & ~7;
  let count = 0;
  for (let i = whole; i < words.length; i++) count += bitsOf(words[i]!);
  for (let i = 0; i < whole; i += BLOCK_WORDS) {
    count += bitsOfBlock(words, i, Math.min(i + BLOCK_WORDS, whole));
  }
  return count;
}

function bitsOfBlock(words: Int32Array, start: number, end: number): number {
  let ones = 0;
  let twos = 0;
  let fours = 0;
  let eights = 0;
  for (let i = start; i < end; i += 8) {
    const twosA = carry(ones, words[i]!, words[i + 1]!);
    ones ^= words[i]! ^ words[i + 1]!;
    const twosB = carry(ones, words[i + 2]!, words[i + 3]!);
    ones ^= words[i + 2]! ^ words[i + 3]!;
    const foursA = carry(twos, twosA, twosB);
    twos ^= twosA ^ twosB;
    const twosC = carry(ones, words[i + 4]!, words[i + 5]!);
    ones ^= words[i + 4]! ^ words[i + 5]!;
    const twosD = carry(ones, words[i + 6]!, words[i + 7]!);
    ones ^= words[i + 6]! ^ words[i + 7]!;
    const foursB = carry(twos, twosC, twosD);
    twos ^= twosC ^ twosD;
    eights = (eights + bitsOf(carry(fours, foursA, foursB))) | 0;
    fours ^= foursA ^ foursB;
  }
  return 8 * eights + 4 * bitsOf(fours) + 2 * bitsOf(twos) + bitsOf(ones);
}

/** The bits that are set in at least two of the words. */
function carry(a: number, b: number, c: number): number {
  return (a & (b ^ c)) | (b & c);
}

/** The byte that holds bit `at`, without bits outside `from..to`. */
function byteWithin({ source, start }: ByteRange, byte: number, from: number, to: number): number {
  let bits = source[start + byte]!;
  const first = byte * 8;
  if (from > first) bits &= 0xff >> (from - first);
  if (to < first + 8) bits &= 0xff << (first + 8 - to);
  return bits;
}

/** Whole bytes from `first` on, up to `end`, that are words of the memory: how many words. */
function wordsIn({ source, start }: ByteRange, first: number, end: number): Int32Array | null {
  const at = source.byteOffset + start + first;
  if (at % WORD_BYTES !== 0 || end - first < VIEWED_BYTES_MIN) return null;
  return new Int32Array(source.buffer, at, Math.floor((end - first) / WORD_BYTES));
}

/** How many bits are set from bit `from` up to bit `to`. */
export function countBits(range: ByteRange, from: number, to: number): number {
  let count = 0;
  let byte = Math.floor(from / 8);
  const end = Math.ceil(to / 8);
  while (byte < end) {
    const isWhole = byte * 8 >= from;
    const words = isWhole ? wordsIn(range, byte, Math.floor(to / 8)) : null;
    if (words === null) {
      count += bitsOf(byteWithin(range, byte++, from, to));
    } else {
      count += bitsOfWords(words);
      byte += words.length * WORD_BYTES;
    }
  }
  return count;
}

/** How many words at the start are `word`. */
function leading(words: Int32Array, word: number): number {
  const { length } = words;
  let i = 0;
  for (; i + 3 < length; i += 4) {
    const other = (words[i]! ^ word) | (words[i + 1]! ^ word) | (words[i + 2]! ^ word);
    if ((other | (words[i + 3]! ^ word)) !== 0) break;
  }
  while (i < length && words[i] === word) i++;
  return i;
}

/** The first bit that is `bit` from bit `from` up to bit `to`, or -1. */
export function findBit(range: ByteRange, from: number, to: number, bit: number): number {
  const { source, start } = range;
  const none = bit === 1 ? 0 : -1;
  let byte = Math.floor(from / 8);
  const end = Math.ceil(to / 8);
  while (byte < end) {
    const words = byte * 8 >= from ? wordsIn(range, byte, Math.floor(to / 8)) : null;
    if (words !== null) {
      byte += leading(words, none) * WORD_BYTES;
      if (byte >= end) break;
    }
    const bits = source[start + byte]!;
    for (let at = Math.max(byte * 8, from); at < Math.min(byte * 8 + 8, to); at++) {
      if (((bits >> (7 - (at % 8))) & 1) === bit) return at;
    }
    byte++;
  }
  return -1;
}
