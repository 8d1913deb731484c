/**
 * Operations on binary strings (one character per byte) whose length a client decides.
 *
 * The built-in ones do not suit such strings. `trim`, `\s` and `toLowerCase` treat some bytes of
 * UTF-8 text as Unicode characters, a pattern like `/\n+$/` takes quadratic time, and `split("")`
 * or a global `replace` with 100 million matches aborts the process.
 */

import { latin1, latin1Bytes, translate, writeLatin1 } from "./bytes.ts";

/** The whitespace of C's `isspace`. */
const WHITESPACE = " \t\n\v\f\r";
const PARTS_PER_CHUNK = 1024;
const SINGLE_LINE = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte === 10 || byte === 13 ? 32 : byte,
);

/** Joins many short strings. With `+=`, each of them costs 32 bytes until the result is read. */
export class TextBuilder {
  #chunks = "";
  #parts: string[] = [];

  add(part: string): void {
    if (this.#parts.push(part) < PARTS_PER_CHUNK) return;
    this.#chunks += this.#parts.join("");
    this.#parts = [];
  }

  text(): string {
    return this.#chunks + this.#parts.join("");
  }
}

export function reverseText(text: string): string {
  return latin1(latin1Bytes(text).reverse(), 0, text.length);
}

/** Two buffers for text that is rewritten byte by byte, a piece at a time. */
const PIECE_BYTES = 4096;
const source = new Uint8Array(PIECE_BYTES);
const target = new Uint8Array(PIECE_BYTES);

/** Replaces each byte that has an entry in `escapes` with that entry, which must be short. */
export function escapeText(text: string, escapes: readonly (string | undefined)[]): string {
  let plain = 0;
  while (plain < text.length && escapes[text.charCodeAt(plain)] === undefined) plain++;
  if (plain === text.length) return text;
  let result = text.slice(0, plain);
  let at = 0;
  for (let first = plain; first < text.length; first += PIECE_BYTES) {
    const length = writeLatin1(source, 0, text.slice(first, first + PIECE_BYTES));
    for (let i = 0; i < length; i++) {
      const byte = source[i]!;
      const escaped = escapes[byte];
      if (at + (escaped === undefined ? 1 : escaped.length) > PIECE_BYTES) {
        result += latin1(target, 0, at);
        at = 0;
      }
      if (escaped === undefined) target[at++] = byte;
      else for (let k = 0; k < escaped.length; k++) target[at++] = escaped.charCodeAt(k);
    }
  }
  return result + latin1(target, 0, at);
}

/** Replaces CR and LF with spaces. */
export function singleLine(text: string): string {
  return /[\r\n]/.test(text) ? translate(text, SINGLE_LINE) : text;
}

/** Removes any of `characters` from the end. */
export function stripEnd(text: string, characters: string = WHITESPACE): string {
  let end = text.length;
  while (end > 0 && characters.includes(text[end - 1]!)) end--;
  return text.slice(0, end);
}

/** Removes any of `characters` from both ends. */
export function strip(text: string, characters: string = WHITESPACE): string {
  let start = 0;
  while (start < text.length && characters.includes(text[start]!)) start++;
  return stripEnd(text.slice(start), characters);
}

export function splitOnWhitespace(text: string): string[] {
  return text.split(/[ \t-\r]+/).filter((word) => word !== "");
}

export function hasWhitespaceOrNul(text: string): boolean {
  return /[ \t-\r\0]/.test(text);
}

/** Some editors put this mark of UTF-8 at the start of a file. */
export function withoutByteOrderMark(text: string): string {
  return text.startsWith("\xef\xbb\xbf") ? text.slice(3) : text;
}
