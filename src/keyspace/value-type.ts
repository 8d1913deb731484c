/** The interface between the keyspace and the data types. */

import type { Args } from "../base/args.ts";
import type { RdbReader } from "../rdb/reader.ts";
import type { RdbWriter } from "../rdb/writer.ts";
import type { Database } from "./database.ts";
import type { Digest } from "./digest.ts";
import type { LoadedValue } from "./loaded-value.ts";

/** What `ValueType.save` returns at the end. */
export const SAVED = -1;

/**
 * What the server must know of a type of values: how to name, measure, copy and free one.
 * Everything runs under the lock of the value's shard. Small values are the bytes of their records,
 * so that copying and freeing is about large ones only.
 */
export type ValueType = ValueBasics & Partial<ValueAsRdb>;

/** How a value is saved and loaded. */
export type ValueAsRdb = {
  /** RDB types that `load` reads. */
  readonly rdbTypes: readonly number[];
  /** The oldest RDB type that says all of the value. */
  rdbType(db: Database, p: number): number;
  /**
   * Writes the object that follows the type. `from` is 0 first, then what the last call returned,
   * and SAVED at the end: a large value takes a step for some hundred elements, and stands still
   * meanwhile.
   */
  save(db: Database, p: number, to: RdbWriter, from: number): number;
  /**
   * Reads an object of one of `rdbTypes` into a value for `shard`. Returns LOADED, or LOAD_MORE and
   * so on; see `LoadedValue`. After a failure `into.block` is freed by the caller.
   */
  load(db: Database, shard: number, type: number, from: RdbReader, into: LoadedValue): number;
  /** Writes what `rdbType` cannot hold, if anything. It follows the value in a payload. */
  saveAppendix?(db: Database, p: number, to: RdbWriter): void;
  /** So many bytes follow a value that was loaded. They are ignored if they are no appendix. */
  loadAppendix?(db: Database, head: number, from: RdbReader, bytes: number): void;
};

export type TextVisitor = (source: Uint8Array, start: number, end: number) => void;

export type ValueBasics = {
  /** As TYPE and SCAN TYPE say it. */
  readonly name: string;
  /** Its kinds of records. */
  readonly kinds: readonly number[];
  /** As OBJECT ENCODING says it. */
  encoding(db: Database, p: number): string;
  /** Number of elements; of a string, of bytes. */
  length(db: Database, p: number): number;
  /** Mixes the value into Redis's digest of a dataset. */
  digest(db: Database, p: number, into: Digest): void;
  /**
   * Calls `visit` with the text of elements `from` to `to` (excluded), in their order, for SORT; it
   * is good until the next one. Types without it cannot be sorted.
   */
  eachElement?(db: Database, p: number, from: number, to: number, visit: TextVisitor): void;
  /**
   * Makes a large value for `shard` that is equal to the one with this head. Returns its head; 0
   * when memory is out, with nothing left of the copy.
   */
  copy?(db: Database, head: number, shard: number): number;
  /**
   * Frees up to `most` elements of a large value that no key has any more, and the rest of it
   * except the head once none are left. Returns how many; fewer than `most` when all is gone.
   * `eachBlock` must find what is left after any call.
   */
  free?(db: Database, shard: number, head: number, most: number): number;
  /** Unix milliseconds before which no element expires, 0 if none does. */
  due?(db: Database, p: number): number;
  /**
   * Removes up to `most` elements whose time has passed from the value of the key in argument 1,
   * which was found last, and the key with the last one. Returns how many.
   */
  expire?(db: Database, args: Args, p: number, most: number): number;
  /** Calls `visit` with every block of a large value except its head. For checks. */
  eachBlock?(db: Database, head: number, visit: (block: number) => void): void;
};
