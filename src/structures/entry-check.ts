/**
 * Validates untrusted listpack entries from RDB files and DUMP payloads. If `countEntries` and
 * `areCanonical` both pass, the bytes can be copied unchanged. If only the first passes, each
 * element must be read (`EntryText`) and re-encoded.
 */
import { int64 } from "../base/int64.ts";
import { BIG_STRING_BYTES } from "../limits.ts";
import {
  entryBytes,
  entryEnd,
  entryInteger,
  integerEntryBytes,
  isIntegerEntry,
  textLength,
  textStart,
} from "./entry.ts";

/** The highest valid first byte of a Redis entry. */
const FIRST_MAX = 0xf4;

/** Counts the entries from `start` to `end`; -1 if they are malformed. */
export function countEntries(u8: Uint8Array, start: number, end: number): number {
  let count = 0;
  for (let at = start; at < end; count++) {
    at = soundEnd(u8, at, end);
    if (at < 0) return -1;
  }
  return count;
}

/** The offset after an entry; -1 if it overruns `end` or its back-length is wrong. */
function soundEnd(u8: Uint8Array, at: number, end: number): number {
  if (u8[at]! > FIRST_MAX) return -1;
  let size = 0;
  if (!isIntegerEntry(u8, at)) {
    const start = textStart(u8, at);
    if (start > end) return -1;
    const length = textLength(u8, at);
    if (length < 0 || length > end - start) return -1;
    size = start - at + length;
  }
  const next = entryEnd(u8, at);
  if (next > end) return -1;
  let rest = size === 0 ? next - at - 1 : size;
  const first = at + rest;
  for (let i = next - 1; i > first; i--) {
    if (u8[i] !== ((rest & 127) | 128)) return -1;
    rest >>>= 7;
  }
  return u8[first] === rest ? next : -1;
}

/** True if the entries, already validated by `countEntries`, use this server's encoding. */
export function areCanonical(u8: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end;) {
    const next = entryEnd(u8, at);
    if (isIntegerEntry(u8, at)) {
      entryInteger(u8, at);
      if (integerEntryBytes(int64.hi, int64.lo) !== next - at) return false;
    } else {
      const text = textStart(u8, at);
      const length = textLength(u8, at);
      if (length > BIG_STRING_BYTES) return false;
      if (entryBytes(u8, text, text + length) !== next - at) return false;
    }
    at = next;
  }
  return true;
}
