/** Reads and writes the fields of blocks. A *text* is a block with a length and that many bytes. */
import type { Args } from "../../base/args.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { LinkedKeys } from "../../keyspace/indexes/linked-keys.ts";
import { headAt, valueWord } from "../../keyspace/values/large-value.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";

/** `word` is even. */
export function doubleIn(heap: Heap, block: number, word: number): number {
  return heap.view[block >>> CHUNK_SHIFT]!.getFloat64(4 * (headAt(block) + word), true);
}

export function setDouble(heap: Heap, block: number, word: number, value: number): void {
  heap.view[block >>> CHUNK_SHIFT]!.setFloat64(4 * (headAt(block) + word), value, true);
}

/** The view in which a block begins at `headAt(block)`. */
export function wordsOf(heap: Heap, block: number): Int32Array {
  return heap.i32[block >>> CHUNK_SHIFT]!;
}

function textAt(text: number): number {
  return 4 * (headAt(text) + 1);
}

/** A view, not a copy. */
export function bytesOf(heap: Heap, text: number): Uint8Array {
  const start = textAt(text);
  return heap.u8[text >>> CHUNK_SHIFT]!.subarray(start, start + valueWord(heap, text, 0));
}

/** Whether a text is argument `i`. */
export function spells(heap: Heap, text: number, args: Args, i: number): boolean {
  const start = textAt(text);
  const end = start + valueWord(heap, text, 0);
  const bytes = heap.u8[text >>> CHUNK_SHIFT]!;
  return equalBytes(bytes, start, end, args.source(i), args.start[i]!, args.end[i]!);
}

/** Adds the key that a text names. */
export function addKey(heap: Heap, text: number, into: LinkedKeys): Args {
  const start = textAt(text);
  return into.add(heap.u8[text >>> CHUNK_SHIFT]!, start, start + valueWord(heap, text, 0));
}
