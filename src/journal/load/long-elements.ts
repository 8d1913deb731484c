/**
 * Loads a value whose elements may be too long to hold in memory twice.
 *
 * A type's `load` reads an element as a whole, and starts it over when the input ends. So the
 * reader stops at a long string, which is then decoded into the heap as its bytes arrive.
 * Afterwards the element is read again, from a copy in which one byte stands for that string.
 */
import { assert } from "../../base/assert.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { bigStart, makeBigBlock } from "../../keyspace/values/big-string.ts";
import {
  LOAD_BAD,
  LOAD_MORE,
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import type { StagedString } from "../../memory/staged-strings.ts";
import { DISPUTED_BYTES_MIN } from "../../rdb/back-lengths.ts";
import { PartialString } from "../../rdb/partial-string.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { STRING_MAX } from "../../rdb/strings.ts";

/**
 * Room beside a string: for an element's header and value, for a JSON document's table, and for
 * the padding of a listpack.
 */
const SPARE_BYTES: number = 1 << 17;
assert(SPARE_BYTES > STRING_MAX / DISPUTED_BYTES_MIN, "a listpack has no room for its padding");
const SPARE_SHARE = 16;
const NO_BYTES = new Uint8Array(0);

type Staged = StagedString & ViewedRange;

export class LongElements {
  private readonly heap: Heap;
  /** The start of the current element, up to and including its last long string. */
  private head: Uint8Array = NO_BYTES;
  /** The element's long strings, by their offsets in `head`. */
  private readonly strings: Map<number, Staged> = new Map();
  /** The last long string, while it is incomplete. */
  private partial: PartialString | null = null;

  constructor(heap: Heap) {
    this.heap = heap;
  }

  /** Has the same contract as `ValueAsRdb.load`. `read` must call that method. */
  load(from: RdbReader, into: LoadedValue, read: (from: RdbReader) => number): number {
    for (;;) {
      const decoded = this.decode(from);
      into.next = from.at;
      if (decoded !== LOADED) return decoded;
      const { head } = this;
      const reader = head.length === 0 ? from : this.joinedWith(from);
      // Adding `shift` converts an offset in `reader` to an offset in `from`.
      const shift = reader === from ? 0 : from.at - head.length;
      into.next = reader.at;
      reader.longStrings = this.strings;
      const outcome = read(reader);
      reader.longStrings = null;
      const { at, longAt } = reader;
      const { next } = into;
      if (outcome !== LOAD_MORE || next >= head.length) this.release();
      into.next = Math.max(next, head.length) + shift;
      if (outcome === LOADED) from.rewind(at + shift);
      if (outcome !== LOAD_MORE || longAt < 0) return outcome;
      from.rewind(longAt + shift);
      const partial = new PartialString(from);
      if (from.problem !== "none") return loadFailure(from);
      if (!this.stage(partial, reader.copy(next, longAt + 1))) return LOAD_NO_MEMORY;
    }
  }

  private joinedWith(from: RdbReader): RdbReader {
    const bytes = new Uint8Array(this.head.length + from.bytesLeft);
    bytes.set(this.head);
    bytes.set(from.copy(from.at, from.at + from.bytesLeft), this.head.length);
    const reader = new RdbReader();
    reader.open(bytes, new DataView(bytes.buffer), 0, bytes.length);
    return reader;
  }

  private stage(partial: PartialString, head: Uint8Array): boolean {
    const { heap } = this;
    const { length } = partial;
    const block =
      makeBigBlock(heap, length + length / SPARE_SHARE + SPARE_BYTES) ||
      makeBigBlock(heap, length + SPARE_BYTES);
    if (block === 0) return false;
    const [chunk, start] = [block >>> CHUNK_SHIFT, bigStart(block)];
    const [source, view] = [heap.u8[chunk]!, heap.view[chunk]!];
    const string = { block, source, view, start, end: start + length };
    heap.staged.add(string);
    this.strings.set(head.length - 1, string);
    this.head = head;
    this.partial = partial;
    return true;
  }

  /** Continues the incomplete string. Returns LOADED once no string is incomplete. */
  private decode(from: RdbReader): number {
    if (this.partial === null) return LOADED;
    const { source, view, start } = this.strings.get(this.head.length - 1)!;
    const outcome = this.partial.take(from, source, view, start);
    if (outcome !== "whole") return outcome === "bad" ? LOAD_BAD : LOAD_MORE;
    this.partial = null;
    return LOADED;
  }

  /** Frees the strings that no value has taken. */
  release(): void {
    if (this.head.length === 0) return;
    for (const string of this.strings.values()) this.heap.staged.free(string);
    this.strings.clear();
    this.head = NO_BYTES;
    this.partial = null;
  }
}
