/**
 * Validates untrusted listpack entries from RDB files and DUMP payloads. If `countEntries` and
 * `areCanonical` both pass, the bytes can be copied unchanged. If only the first passes, each
 * element must be read (`EntryText`) and re-encoded.
 */
import { equalBytes } from "../base/bytes.ts";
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

/** A hash table of entries' offsets from the first, plus 1. */
let seen = new Int32Array(0);

/**
 * Whether two of `count` canonical entries are equal. They begin at `start`, and `stride` is as for
 * `Entry.find`. The hash is not keyed: at worst, every pair is compared.
 */
export function hasDuplicate(
  u8: Uint8Array,
  start: number,
  count: number,
  stride: number,
): boolean {
  const shift = Math.clz32(count) - 1;
  const size = 1 << (32 - shift);
  if (seen.length < size) seen = new Int32Array(size);
  else seen.fill(0, 0, size);
  for (let n = 0, at = start; n < count; n++) {
    const end = entryEnd(u8, at);
    let hash = 0;
    for (let i = at; i < end; i++) hash = Math.imul(hash ^ u8[i]!, 0x9e3779b1);
    let k = hash >>> shift;
    for (; seen[k] !== 0; k = (k + 1) & (size - 1)) {
      const other = start + seen[k]! - 1;
      if (equalBytes(u8, at, end, u8, other, entryEnd(u8, other))) return true;
    }
    seen[k] = at - start + 1;
    for (let left = stride; left > 0; left--) at = entryEnd(u8, at);
  }
  return false;
}
