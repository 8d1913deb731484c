/** The normal form of numbers and strings. Strings are binary: one character per byte of UTF-8. */
import { fromBinary, toBinary } from "../base/bytes.ts";
import { escapeText } from "../base/text.ts";

/** The letters that may follow a backslash, except `u`, and the characters they stand for. */
export const ESCAPE_LETTERS = '"\\bfnrt/';
export const ESCAPED = '"\\\b\f\n\r\t/';

let escapes: readonly (string | undefined)[] | undefined;

/** Escapes quotes, backslashes and control characters, and nothing else. */
export function escapeString(text: string): string {
  escapes ??= Array.from({ length: 256 }, (_, byte) => {
    const escaped = JSON.stringify(String.fromCharCode(byte)).slice(1, -1);
    return escaped.length > 1 ? escaped : undefined;
  });
  return escapeText(text, escapes);
}

export function quote(text: string): string {
  return `"${escapeString(text)}"`;
}

/** The shortest text of a finite double, always with a point or an exponent. */
export function floatText(x: number): string {
  if (x === 0) return Object.is(x, -0) ? "-0.0" : "0.0";
  const size = Math.abs(x);
  if (size >= 1e16 || size < 1e-5) return x.toExponential().replace("+", "");
  return Number.isInteger(x) ? `${x}.0` : String(x);
}

/** The length of the multi-byte UTF-8 sequence at `at`, or 0 if it is invalid. */
export function sequenceLength(source: Uint8Array, at: number, end: number): number {
  const first = source[at]!;
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (first < 0xc2 || first > 0xf4 || at + length > end) return 0;
  for (let i = 1; i < length; i++) if ((source[at + i]! & 0xc0) !== 0x80) return 0;
  // The second byte rules out overlong forms, surrogates and code points beyond Unicode.
  const least = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const most = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  return source[at + 1]! >= least && source[at + 1]! <= most ? length : 0;
}

export const NOT_UTF8 = "Couldn't parse as UTF-8 string";

export function isUtf8(binary: string): boolean {
  return !/[\x80-\xff]/.test(binary) || toBinary(fromBinary(binary)) === binary;
}
