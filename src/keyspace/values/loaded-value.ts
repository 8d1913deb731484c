/**
 * A value read from an RDB object, before it has a key. A type's `load` fills it in steps, as bytes
 * arrive. `linkLoaded` (link-loaded.ts) then stores it under a key.
 */
import { BIG_STRING_BYTES } from "../../limits.ts";
import type { RdbReader } from "../../rdb/reader.ts";

/** The value is whole. */
export const LOADED = 0;
/** The reader has run out of bytes: call again with the bytes from `next` onward. */
export const LOAD_MORE = 1;
/** The bytes are not a valid value. */
export const LOAD_BAD = 2;
export const LOAD_NO_MEMORY = 3;
/** The value may be sound, but is above the limit that `LoadedValue.limit` names. */
export const LOAD_ABOVE_LIMIT = 4;

/** The result of `load` when its reader has failed. */
export function loadFailure(from: RdbReader): number {
  if (from.problem === "short") return LOAD_MORE;
  return from.problem === "full" ? LOAD_NO_MEMORY : LOAD_BAD;
}

export class LoadedValue {
  /** After `LOAD_ABOVE_LIMIT`, names the limit, such as "64 MiB for a JSON document". */
  limit = "";
  /** Kind of the record; 0 before the first step. */
  kind = 0;
  /** Value area of a small value. */
  readonly small: Uint8Array = new Uint8Array(BIG_STRING_BYTES);
  readonly view: DataView = new DataView(this.small.buffer);
  length = 0;
  /** The head of a large value, or the block of a big string of `length` bytes. */
  block = 0;
  /** Elements that are still to come; -1 before their number was read. */
  left = -1;
  /** The type's own state between steps; null at first. */
  own: unknown = null;
  /** A number that precedes the elements, and that the type needs for each of them. */
  base = 0;
  /** The reader's position up to which the input has been consumed. */
  next = 0;

  /** Resets this object for the next value. */
  begin(): void {
    this.kind = 0;
    this.length = 0;
    this.block = 0;
    this.left = -1;
    this.own = null;
    this.base = 0;
    this.next = 0;
  }
}
