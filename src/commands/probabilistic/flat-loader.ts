/** Builds a filter or sketch in its final place as its fields arrive, so it is never held twice. */
import { assert } from "../../base/assert.ts";
import { makeBigBlock } from "../../keyspace/values/big-string.ts";
import {
  LOAD_BAD,
  LOAD_MORE,
  LOAD_NO_MEMORY,
  type LoadedValue,
} from "../../keyspace/values/loaded-value.ts";
import { blockBytes, TAG_BYTES } from "../../keyspace/values/module-value.ts";
import { BIG_STRING_BYTES, FLAT_VALUE_BYTES_MAX } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { FIELD_END, FIELD_STRING } from "../../rdb/module-value.ts";
import { PartialString } from "../../rdb/partial-string.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { MODULE_BIG, MODULE_SMALL } from "../../structures/record.ts";
import { FlatBytes } from "../core/flat-value.ts";
import { FieldReader, LoadFailure } from "../core/module-type.ts";

/** Yields when it needs more input, and throws a `LoadFailure`. */
export type Reading<Result> = Generator<void, Result, void>;

const SMALL_BYTES_MAX = BIG_STRING_BYTES - TAG_BYTES;
const LIMIT = `${FLAT_VALUE_BYTES_MAX >> 20} MiB for a filter or sketch`;

/** A guess of the length may be this high, and still costs no copy. */
export function withSlack(bytes: number): number {
  return bytes + Math.floor(bytes / 128);
}

export class FlatLoader {
  /** The value so far. */
  readonly value: FlatBytes = new FlatBytes();
  /** The likely length of the whole value. A wrong guess costs a copy. */
  expectedBytes = 0;
  readonly #heap: Heap;
  readonly #from: RdbReader;
  readonly #fields: FieldReader;
  readonly #into: LoadedValue;
  #capacity = 0;

  constructor(heap: Heap, from: RdbReader, into: LoadedValue) {
    this.#heap = heap;
    this.#from = from;
    this.#fields = new FieldReader(from);
    this.#into = into;
    this.#move(SMALL_BYTES_MAX);
  }

  check(isSound: boolean): void {
    if (!isSound) throw new LoadFailure(LOAD_BAD);
  }

  /** Reads some fields. If the input ends among them, `read` is called anew once there is more. */
  *fields<Result>(read: (from: FieldReader) => Result): Reading<Result> {
    for (;;) {
      const { at } = this.#from;
      try {
        return read(this.#fields);
      } catch (error) {
        if (!(error instanceof LoadFailure && error.outcome === LOAD_MORE)) throw error;
      }
      this.#from.rewind(at);
      yield;
    }
  }

  /** Extends the value with zeros up to `at`, and then with a string field of `length` bytes. */
  *string(at: number, length: number): Reading<void> {
    const { value } = this;
    const from = this.#from;
    if (length <= BIG_STRING_BYTES) {
      const bytes = yield* this.fields((fields) => fields.bytes(length));
      this.extend(at + length).put(at, bytes);
      return;
    }
    const partial = yield* this.fields((fields) => {
      fields.check(from.count() === FIELD_STRING && from.peekLength() === length);
      const begun = new PartialString(from);
      fields.check(from.problem === "none");
      return begun;
    });
    this.#reserve(at + length);
    this.extend(at).end += length;
    for (;;) {
      const outcome = partial.take(from, value.source, value.view, value.start + at);
      if (outcome === "whole") return;
      this.check(outcome === "short");
      yield;
    }
  }

  /** Extends the value with zeros. */
  extend(length: number): FlatBytes {
    const { value } = this;
    assert(length >= value.length, "a loaded value shrinks");
    this.#reserve(length);
    value.source.fill(0, value.end, value.start + length);
    value.end = value.start + length;
    return value;
  }

  *finish(tag: number): Reading<void> {
    const { value } = this;
    yield* this.fields((fields) => fields.check(this.#from.count() === FIELD_END));
    const most = value.length > SMALL_BYTES_MAX ? withSlack(value.length) : SMALL_BYTES_MAX;
    if (this.#capacity > most && !this.#move(value.length)) throw new LoadFailure(LOAD_NO_MEMORY);
    value.source[value.end] = tag;
    this.#into.length = value.length + TAG_BYTES;
  }

  #reserve(length: number): void {
    if (length <= this.#capacity) return;
    this.#fields.checkLimit(length <= FLAT_VALUE_BYTES_MAX, LIMIT);
    const { expectedBytes } = this;
    const expectsMore = expectedBytes > length && expectedBytes <= FLAT_VALUE_BYTES_MAX;
    if (expectsMore && this.#move(expectedBytes)) return;
    if (!this.#move(length)) throw new LoadFailure(LOAD_NO_MEMORY);
  }

  /** Gives the value a new place. False if there is no memory for it. */
  #move(capacity: number): boolean {
    const { value } = this;
    const { source, start, end } = value;
    const [heap, into] = [this.#heap, this.#into];
    const isBig = capacity > SMALL_BYTES_MAX;
    const block = isBig ? makeBigBlock(heap, capacity + TAG_BYTES) : 0;
    if (isBig && block === 0) return false;
    if (isBig) Object.assign(value, blockBytes(heap, block, end - start + TAG_BYTES));
    else Object.assign(value, { source: into.small, view: into.view, start: 0, end: end - start });
    value.put(0, source, start, end);
    if (into.block !== 0) heap.freeLarge(into.block);
    into.block = block;
    into.kind = isBig ? MODULE_BIG : MODULE_SMALL;
    this.#capacity = capacity;
    return true;
  }
}
