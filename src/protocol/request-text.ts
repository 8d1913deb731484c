/** Commands as requests of RESP, in a buffer that is used again and again. */

import {
  copyBytes,
  copyLong,
  decimalDigits,
  writeAscii,
  writeDecimal,
  writeLatin1,
  writeUtf8,
} from "../base/bytes.ts";
import { LARGE_BYTES, type MemoryBudget, UNLIMITED_MEMORY } from "../base/memory-budget.ts";
import type { CommandWriter } from "../keyspace/effects.ts";

const INITIAL_BYTES = 4096;
const KEPT_BYTES = 1 << 17;
/** A marker, a number and the end of its line. */
const HEAD_BYTES = 16;
const PART_BYTES = 1 << 20;
/** Up to this length, a loop is cheaper than a call into Node. */
const LOOP_CHARS_MAX = 24;
const STAR = 42;
const DOLLAR = 36;

export class RequestText implements CommandWriter {
  bytes: Uint8Array = new Uint8Array(INITIAL_BYTES);
  view: DataView = new DataView(this.bytes.buffer);
  length = 0;
  /** Words that the command under way still lacks. */
  missing = 0;
  /**
   * Longer words stay out of `bytes`, in pieces that can be freed one by one. The owner must then
   * read the text with `take`, and shorten it with `truncate`.
   */
  private readonly wordMax: number;
  private readonly longWords: { readonly at: number; readonly pieces: Uint8Array[] }[] = [];
  private readonly budget: MemoryBudget;

  constructor(budget: MemoryBudget = UNLIMITED_MEMORY, wordMax: number = 2 ** 30 - 1) {
    this.budget = budget;
    this.wordMax = wordMax;
  }

  clear(): void {
    this.length = 0;
    if (this.bytes.length > KEPT_BYTES) this.setBuffer(new Uint8Array(INITIAL_BYTES));
  }

  /** Removes the first bytes; the others move up. */
  dropFirst(bytes: number): void {
    if (bytes === 0) return;
    this.bytes.copyWithin(0, bytes, this.length);
    this.length -= bytes;
    if (this.length === 0) this.clear();
  }

  /** The text is long enough to be handed over rather than copied. */
  get isLong(): boolean {
    return this.length > PART_BYTES || this.longWords.length > 0;
  }

  /** Hands the text over in parts, and goes on with an empty buffer. */
  take(): Uint8Array[] {
    const parts: Uint8Array[] = [];
    let from = 0;
    for (const { at, pieces } of this.longWords.splice(0)) {
      parts.push(this.bytes.slice(from, at), ...pieces);
      from = at;
    }
    const isHanded = this.bytes.length > KEPT_BYTES;
    parts.push(
      isHanded ? this.bytes.subarray(from, this.length) : this.bytes.slice(from, this.length),
    );
    this.clear();
    return parts;
  }

  /** Like `take` for a text without long words, but goes on in `spare`, and copies nothing. */
  swap(spare: Uint8Array): Uint8Array {
    const text = this.bytes.subarray(0, this.length);
    this.setBuffer(spare);
    this.length = 0;
    return text;
  }

  /** Removes the text from `start` on. */
  truncate(start: number): void {
    const { longWords } = this;
    while (longWords.length > 0 && longWords.at(-1)!.at > start) longWords.pop();
    this.length = start;
  }

  /** Like `truncate`, but returns a function that appends the text again. */
  cut(start: number): () => void {
    const bytes = this.bytes.slice(start, this.length);
    const words = this.longWords.filter(({ at }) => at > start);
    this.truncate(start);
    return () => {
      for (const { at, pieces } of words)
        this.longWords.push({ at: at - start + this.length, pieces });
      this.raw(bytes);
    };
  }

  private putAside(source: Uint8Array, start: number, end: number): void {
    this.head(end - start);
    const pieces: Uint8Array[] = [];
    for (let at = start; at < end; at += PART_BYTES)
      pieces.push(new Uint8Array(source.subarray(at, Math.min(end, at + PART_BYTES))));
    this.longWords.push({ at: this.length, pieces });
    this.endWord(0);
  }

  /** Begins a word, of which `room` bytes will be in `bytes`. `endWord` follows those. */
  head(length: number, room = 0): void {
    this.reserve(room + HEAD_BYTES);
    this.number(DOLLAR, length);
  }

  private setBuffer(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }

  reserve(bytes: number): void {
    const wanted = this.length + bytes;
    if (wanted <= this.bytes.length) return;
    // The write was admitted, but it may need the room of the buffers that it has outgrown.
    if (this.length >= LARGE_BYTES) this.budget.reclaim(this.length);
    const more = new Uint8Array(Math.max(wanted, 2 * this.bytes.length));
    more.set(this.bytes.subarray(0, this.length));
    this.setBuffer(more);
    if (this.length >= LARGE_BYTES) this.budget.reclaim(this.length);
  }

  /** Begins a command of so many words. */
  begin(words: number): void {
    this.reserve(HEAD_BYTES);
    this.number(STAR, words);
    this.missing = words;
  }

  /** A whole command. Texts have one character per byte. */
  request(words: readonly (Uint8Array | string)[]): void {
    this.reserve(words.reduce((bytes, word) => bytes + word.length + HEAD_BYTES, HEAD_BYTES));
    this.begin(words.length);
    for (const word of words) {
      if (typeof word === "string") this.text(word);
      else this.word(word, 0, word.length);
    }
  }

  private number(marker: number, value: number): void {
    const { bytes } = this;
    let at = this.length;
    bytes[at++] = marker;
    if (value < 10) bytes[at++] = 48 + value;
    else if (value < 100) {
      const tens = (value / 10) | 0;
      bytes[at++] = 48 + tens;
      bytes[at++] = 48 + value - 10 * tens;
    } else at = writeDecimal(bytes, at, value);
    bytes[at] = 13;
    bytes[at + 1] = 10;
    this.length = at + 2;
  }

  /** A word that was written before, with its length. */
  named(text: Uint8Array): void {
    const { length } = text;
    this.reserve(length);
    const { bytes } = this;
    const at = this.length;
    for (let i = 0; i < length; i++) bytes[at + i] = text[i]!;
    this.length = at + length;
    if (--this.missing === 0) this.ended();
  }

  /** Like `named`, for the words in the first `length` bytes of a buffer. */
  encoded(source: Uint8Array, view: DataView, length: number, words = 1): void {
    this.reserve(length);
    copyBytes(this.bytes, this.view, this.length, source, view, 0, length);
    this.length += length;
    this.missing -= words;
    if (this.missing === 0) this.ended();
  }

  /** Bytes as they are. */
  raw(source: Uint8Array): void {
    this.reserve(source.length);
    this.bytes.set(source, this.length);
    this.length += source.length;
  }

  put(source: Uint8Array, view: DataView, start: number, end: number): void {
    const length = end - start;
    if (length > this.wordMax) {
      this.putAside(source, start, end);
      return;
    }
    this.reserve(length + HEAD_BYTES);
    this.number(DOLLAR, length);
    copyBytes(this.bytes, this.view, this.length, source, view, start, length);
    this.endWord(length);
  }

  /** Ends the command with words that have the form of a request already. */
  rest(source: Uint8Array, view: DataView, start: number, end: number): void {
    this.reserve(end - start);
    copyBytes(this.bytes, this.view, this.length, source, view, start, end - start);
    this.length += end - start;
    this.missing = 0;
    this.ended();
  }

  endWord(length: number): void {
    const at = this.length + length;
    this.bytes[at] = 13;
    this.bytes[at + 1] = 10;
    this.length = at + 2;
    if (--this.missing === 0) this.ended();
  }

  /** A command is whole. */
  protected ended(): void {}

  word(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length > this.wordMax) {
      this.putAside(source, start, end);
      return;
    }
    this.reserve(length + HEAD_BYTES);
    this.number(DOLLAR, length);
    copyLong(this.bytes, this.length, source, start, length);
    this.endWord(length);
  }

  text(word: string): void {
    const { length } = word;
    this.reserve(length + HEAD_BYTES);
    this.number(DOLLAR, length);
    writeLatin1(this.bytes, this.length, word);
    this.endWord(length);
  }

  /** Like `text`, for any characters. */
  utf8(word: string): void {
    const start = this.length;
    this.head(word.length, word.length);
    // The room is too large for a longer text to be cut off at just this length.
    const isAscii =
      word.length <= LOOP_CHARS_MAX
        ? writeAscii(this.bytes, this.length, word)
        : writeUtf8(this.bytes, this.length, word) === word.length;
    if (isAscii) {
      this.endWord(word.length);
      return;
    }
    this.length = start;
    const length = Buffer.byteLength(word);
    this.head(length, length);
    this.endWord(writeUtf8(this.bytes, this.length, word));
  }

  integer(value: number): void {
    // Far expiries and the counters of streams. The largest int64 rounds up to 2^63 as a number.
    if (value > Number.MAX_SAFE_INTEGER) {
      this.text(String(value < 2 ** 63 ? BigInt(value) : 2n ** 63n - 1n));
      return;
    }
    const digits = value < 0 ? 1 + decimalDigits(-value) : decimalDigits(value);
    this.reserve(digits + HEAD_BYTES);
    this.number(DOLLAR, digits);
    writeDecimal(this.bytes, this.length, value);
    this.endWord(digits);
  }
}
