/** Decodes the bytes of replies as strings. */
import { StoreError } from "./errors.ts";

export const SHORT_TEXT_MAX = 16;
/** Text below this length always fits in a string. */
const LONG_TEXT_BYTES = 1 << 28;

type Utf8Slice = { utf8Slice(this: Uint8Array, start: number, end: number): string };
const { utf8Slice } = Buffer.prototype as unknown as Utf8Slice;
const char = String.fromCharCode;

/** Bytes as text: UTF-8, as `TextDecoder` reads it. */
export function textOf(b: Uint8Array, start: number, end: number): string {
  const n = end - start;
  if (n > SHORT_TEXT_MAX)
    return n > LONG_TEXT_BYTES ? longText(b, start, end) : utf8Slice.call(b, start, end);
  for (let i = start; i < end; i++) {
    if (b[i]! > 127) return utf8Slice.call(b, start, end);
  }
  return shortText(b, start, n);
}

/** Whether the text fits in a string depends on V8 and on its number of characters. */
function longText(b: Uint8Array, start: number, end: number): string {
  try {
    return utf8Slice.call(b, start, end);
  } catch (cause) {
    const { code } = cause as { code?: unknown };
    if (code !== "ERR_STRING_TOO_LONG") throw cause;
    const bytes = `TOOLONG A text of ${end - start} bytes is longer than a string can be`;
    throw new StoreError(`${bytes}; getBuffer and callBuffer return bytes`, { cause });
  }
}

/**
 * Decodes up to SHORT_TEXT_MAX bytes of ASCII. One call with all characters takes half the time of
 * a slice, and allocates only the string. Joining with + would leave garbage and a rope.
 */
function shortText(b: Uint8Array, i: number, n: number): string {
  if (n === 0) return "";
  const c0 = b[i]!;
  if (n === 1) return char(c0);
  const c1 = b[i + 1]!;
  if (n === 2) return char(c0, c1);
  const c2 = b[i + 2]!;
  if (n === 3) return char(c0, c1, c2);
  const c3 = b[i + 3]!;
  if (n === 4) return char(c0, c1, c2, c3);
  const c4 = b[i + 4]!;
  if (n === 5) return char(c0, c1, c2, c3, c4);
  const c5 = b[i + 5]!;
  if (n === 6) return char(c0, c1, c2, c3, c4, c5);
  const c6 = b[i + 6]!;
  if (n === 7) return char(c0, c1, c2, c3, c4, c5, c6);
  const c7 = b[i + 7]!;
  if (n === 8) return char(c0, c1, c2, c3, c4, c5, c6, c7);
  const c8 = b[i + 8]!;
  if (n === 9) return char(c0, c1, c2, c3, c4, c5, c6, c7, c8);
  const c9 = b[i + 9]!;
  if (n === 10) return char(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9);
  const c10 = b[i + 10]!;
  if (n === 11) return char(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10);
  const c11 = b[i + 11]!;
  if (n === 12) return char(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11);
  const c12 = b[i + 12]!;
  if (n === 13) return char(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12);
  const c13 = b[i + 13]!;
  if (n === 14) return char(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12, c13);
  const c14 = b[i + 14]!;
  if (n === 15) return char(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12, c13, c14);
  const c15 = b[i + 15]!;
  return char(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12, c13, c14, c15);
}

/** The same reply with text in place of Buffers. */
export function withText(reply: unknown): unknown {
  if (Buffer.isBuffer(reply)) return textOf(reply, 0, reply.length);
  if (Array.isArray(reply)) return reply.map(withText);
  if (!(reply instanceof Map)) return reply;
  return new Map(Array.from(reply, ([key, value]) => [withText(key), withText(value)]));
}
