/**
 * Reads the values of a document, which is text in normal form (see text.ts). A value is named by
 * the offset of its first byte in `doc.source`. Nothing here checks the syntax.
 */
import type { ByteRange } from "../base/byte-range.ts";
import { latin1 } from "../base/bytes.ts";
import { claim, claimObjects } from "../base/working-memory.ts";
import {
  BACKSLASH,
  COMMA,
  closes,
  isDigit,
  LETTER_E,
  LETTER_F,
  LETTER_N,
  LETTER_T,
  MINUS,
  OPEN_ARRAY,
  OPEN_OBJECT,
  opens,
  POINT,
  QUOTE,
  ZERO,
} from "./characters.ts";

export type JsonType = "object" | "array" | "string" | "integer" | "number" | "boolean" | "null";

/** The offset of a value that does not exist. */
export const NONE = -1;

/** A decimal number of up to this many digits survives the trip through a double. */
export const EXACT_DIGITS = 15;

/** The working memory for an entry of a growing array, and of a map by name. */
const OFFSET_BYTES = 32;
const MEMBER_BYTES = 128;

export function typeAt(doc: ByteRange, at: number): JsonType {
  const { source } = doc;
  const first = source[at];
  if (first === QUOTE) return "string";
  if (first === OPEN_OBJECT) return "object";
  if (first === OPEN_ARRAY) return "array";
  if (first === LETTER_T || first === LETTER_F) return "boolean";
  if (first === LETTER_N) return "null";
  const end = valueEnd(doc, at);
  for (let i = at; i < end; i++) if (source[i] === POINT || source[i] === LETTER_E) return "number";
  return "integer";
}

export function stringEnd(source: Uint8Array, at: number): number {
  for (let i = at + 1; ; i++) {
    const byte = source[i]!;
    if (byte === QUOTE) return i + 1;
    if (byte === BACKSLASH) i++;
  }
}

export function valueEnd({ source, start, end }: ByteRange, at: number): number {
  if (at === start) return end;
  const first = source[at]!;
  if (first === QUOTE) return stringEnd(source, at);
  let i = at + 1;
  if (!opens(first)) {
    while (source[i] !== COMMA && !closes(source[i]!)) i++;
    return i;
  }
  for (let depth = 1; depth > 0;) {
    const byte = source[i++]!;
    if (byte === QUOTE) i = stringEnd(source, i - 1);
    else if (opens(byte)) depth++;
    else if (closes(byte)) depth--;
  }
  return i;
}

/** A value as a document of its own, in the same bytes. */
export function valueAt(doc: ByteRange, at: number): ByteRange {
  return { source: doc.source, start: at, end: valueEnd(doc, at) };
}

export function isNumberAt({ source }: ByteRange, at: number): boolean {
  return source[at] === MINUS || isDigit(source[at]!);
}

/** Of an array or object. */
export function isEmpty({ start, end }: ByteRange): boolean {
  return end - start === 2;
}

/** The JSON text of a value, as a binary string. */
export function textAt(doc: ByteRange, at: number): string {
  const end = valueEnd(doc, at);
  claim(end - at);
  return latin1(doc.source, at, end);
}

/** The content of a string or a member's name, as a binary string. */
export function stringAt({ source }: ByteRange, at: number): string {
  const end = stringEnd(source, at);
  claim(end - at);
  const text = latin1(source, at + 1, end - 1);
  // The normal form escapes only ASCII, so the other bytes pass through.
  return text.includes("\\") ? JSON.parse(`"${text}"`) : text;
}

export function numberAt(doc: ByteRange, at: number): number {
  const { source } = doc;
  const end = valueEnd(doc, at);
  // Most numbers are short integers without a sign, which need no string.
  let n = 0;
  let i = at;
  for (; i < end && isDigit(source[i]!); i++) n = 10 * n + (source[i]! - ZERO);
  return i === end && end - at <= EXACT_DIGITS ? n : Number(latin1(source, at, end));
}

/** The first element of an array, or the value of an object's first member; else NONE. */
export function firstChild({ source }: ByteRange, parent: number): number {
  if (!opens(source[parent]!) || closes(source[parent + 1]!)) return NONE;
  return source[parent] === OPEN_ARRAY ? parent + 1 : stringEnd(source, parent + 1) + 1;
}

export function nextChild(doc: ByteRange, parent: number, child: number): number {
  const { source } = doc;
  const end = valueEnd(doc, child);
  if (source[end] !== COMMA) return NONE;
  return source[parent] === OPEN_ARRAY ? end + 1 : stringEnd(source, end + 1) + 1;
}

export function childrenAt(doc: ByteRange, parent: number): number[] {
  const children: number[] = [];
  for (let at = firstChild(doc, parent); at !== NONE; at = nextChild(doc, parent, at)) {
    claimObjects(OFFSET_BYTES);
    children.push(at);
  }
  return children;
}

export function countAt(doc: ByteRange, parent: number): number {
  let count = 0;
  for (let at = firstChild(doc, parent); at !== NONE; at = nextChild(doc, parent, at)) count++;
  return count;
}

export function elementAt(doc: ByteRange, array: number, index: number): number {
  let at = index < 0 ? NONE : firstChild(doc, array);
  for (let i = 0; i < index && at !== NONE; i++) at = nextChild(doc, array, at);
  return at;
}

/** The value of the member whose name has the JSON text `quoted`, or NONE. */
export function memberAt(doc: ByteRange, object: number, quoted: string): number {
  const { source } = doc;
  if (source[object] !== OPEN_OBJECT || closes(source[object + 1]!)) return NONE;
  for (let at = object; !closes(source[at]!);) {
    at++;
    let same = 0;
    while (same < quoted.length && source[at + same] === quoted.charCodeAt(same)) same++;
    if (same === quoted.length) return at + same + 1;
    at = valueEnd(doc, stringEnd(source, at) + 1);
  }
  return NONE;
}

/** The offset of the name of the member whose value is at `at`. */
export function nameOf({ source }: ByteRange, at: number): number {
  let i = at - 3;
  while (source[i] !== QUOTE || source[i - 1] === BACKSLASH) i--;
  return i;
}

/** An object's values by the JSON text of their names. Of repeated names, the last value counts. */
export function membersAt(doc: ByteRange, object: number): Map<string, number> {
  const members = new Map<string, number>();
  for (let at = firstChild(doc, object); at !== NONE; at = nextChild(doc, object, at)) {
    const name = nameOf(doc, at);
    claimObjects(MEMBER_BYTES + at - name);
    members.set(latin1(doc.source, name, at - 1), at);
  }
  return members;
}

/** Levels of arrays and objects. */
export function depthOf({ source, start, end }: ByteRange): number {
  let deepest = 0;
  for (let i = start, depth = 0; i < end;) {
    const byte = source[i++]!;
    if (byte === QUOTE) i = stringEnd(source, i - 1);
    else if (opens(byte)) deepest = Math.max(deepest, ++depth);
    else if (closes(byte)) depth--;
  }
  return deepest;
}
