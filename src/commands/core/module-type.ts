/** What module types share: their defaults, and how they read and write their fields in files. */
import { tryBytes } from "../../base/allocate.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { int64 } from "../../base/int64.ts";
import type { ValueType } from "../../keyspace/database.ts";
import {
  LOAD_ABOVE_LIMIT,
  LOAD_NO_MEMORY,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import type { Heap } from "../../memory/heap.ts";
import {
  FIELD_DOUBLE,
  FIELD_STRING,
  FIELD_UNSIGNED,
  RDB_MODULE_VALUE,
} from "../../rdb/module-value.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import { FlatBytes } from "./flat-value.ts";

/** Redis's number for the values of modules, as its digests have it. */
export const TYPE_NUMBER: Uint8Array = Uint8Array.of(0, 0, 0, 5);

export const MODULE_DEFAULTS: Pick<ValueType, "encoding" | "kinds" | "rdbType" | "rdbTypes"> = {
  kinds: [],
  encoding: () => "raw",
  rdbTypes: [RDB_MODULE_VALUE],
  rdbType: () => RDB_MODULE_VALUE,
};

export class LoadFailure {
  readonly outcome: number;
  readonly limit: string;

  constructor(outcome: number, limit = "") {
    this.outcome = outcome;
    this.limit = limit;
  }
}

/** Reads fields for `readFields`. A failure throws, and so does the end of the input. */
export class FieldReader {
  readonly #from: RdbReader;

  constructor(from: RdbReader) {
    this.#from = from;
  }

  check(isSound: boolean): void {
    if (!isSound) throw new LoadFailure(loadFailure(this.#from));
  }

  /** For a bound that Redis does not have. */
  checkLimit(isWithin: boolean, limit: string): void {
    if (!isWithin) throw new LoadFailure(LOAD_ABOVE_LIMIT, limit);
  }

  /** Leaves an unsigned field of 64 bits in `int64`. */
  halves(): void {
    this.check(this.#from.count() === FIELD_UNSIGNED && this.#from.uint64());
  }

  unsigned(min = 0, max: number = Number.MAX_SAFE_INTEGER): number {
    this.halves();
    const number = (int64.hi >>> 0) * 2 ** 32 + (int64.lo >>> 0);
    this.check(number >= min && number <= max);
    return number;
  }

  doubleOrNaN(): number {
    const from = this.#from;
    this.check(from.count() === FIELD_DOUBLE && from.raw(8));
    return from.view.getFloat64(from.start, true);
  }

  double(): number {
    this.check(this.#from.count() === FIELD_DOUBLE);
    const number = this.#from.double();
    this.check(!Number.isNaN(number));
    return number;
  }

  /** Like `bytes`, but a staged string stays where it is. */
  element(heap: Heap): ViewedRange {
    const from = this.#from;
    this.check(from.count() === FIELD_STRING && from.element());
    const { source, view, start, end } = from;
    return heap.staged.around(from) ? { source, view, start, end } : FlatBytes.of(this.#copy());
  }

  /** A copy of a string, which must have `length` bytes if that is given. */
  bytes(length?: number): Uint8Array {
    const from = this.#from;
    this.check(from.count() === FIELD_STRING && from.string());
    this.check(length === undefined || length === from.end - from.start);
    return this.#copy();
  }

  #copy(): Uint8Array {
    const from = this.#from;
    const source = tryBytes(from.end - from.start);
    if (source === null) throw new LoadFailure(LOAD_NO_MEMORY);
    copyLong(source, 0, from.source, from.start, source.length);
    return source;
  }
}

export class FieldWriter {
  readonly #to: RdbWriter;

  constructor(to: RdbWriter) {
    this.#to = to;
  }

  unsigned(...numbers: number[]): void {
    for (const number of numbers) {
      this.#to.count(FIELD_UNSIGNED);
      this.#to.count(number);
    }
  }

  halves(hi: number, lo: number): void {
    this.#to.count(FIELD_UNSIGNED);
    this.#to.uint64(hi, lo >>> 0);
  }

  double(...numbers: number[]): void {
    for (const number of numbers) {
      this.#to.count(FIELD_DOUBLE);
      this.#to.double(number);
    }
  }

  bytes({ source, start }: FlatBytes, at: number, length: number): void {
    this.#to.count(FIELD_STRING);
    this.#to.string(source, start + at, start + at + length);
  }

  range({ source, start, end }: ViewedRange): void {
    this.#to.count(FIELD_STRING);
    this.#to.string(source, start, end);
  }
}

/** Returns the outcome of `read`, or that of the field which has failed it. */
export function readFields(
  from: RdbReader,
  into: LoadedValue,
  read: (fields: FieldReader) => number,
): number {
  try {
    return read(new FieldReader(from));
  } catch (error) {
    if (!(error instanceof LoadFailure)) throw error;
    into.limit = error.limit;
    return error.outcome;
  }
}
