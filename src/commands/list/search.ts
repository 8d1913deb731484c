/**
 * Searches the open run for an argument. Call `want` first, once per command. Strings over 64 KiB
 * are compared in place.
 */
import type { Args } from "../../base/args.ts";
import { equalBytes } from "../../base/bytes.ts";
import { bigStart } from "../../keyspace/values/big-string.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import {
  Entry,
  entryEnd,
  isReference,
  referenceLength,
  referencePointer,
} from "../../structures/entry.ts";
import { run } from "./blocks.ts";

const wanted = new Entry();

export function want(args: Args, j: number): void {
  if (args.length(j) > BIG_STRING_BYTES) return;
  wanted.encode(args.source(j), args.viewOf(j), args.start[j]!, args.end[j]!);
}

/** True if the element at `at` is equal to argument `j`. */
export function isWanted(heap: Heap, args: Args, j: number, at: number): boolean {
  const { source, view } = run;
  if (args.length(j) <= BIG_STRING_BYTES) return wanted.equals(source, view, at);
  if (!isReference(source, at)) return false;
  const block = referencePointer(source, at);
  const start = bigStart(block);
  const end = start + referenceLength(source, at);
  const text = heap.u8[block >>> CHUNK_SHIFT]!;
  return equalBytes(text, start, end, args.source(j), args.start[j]!, args.end[j]!);
}

/** Position of the first element from `from` on that is equal to argument `j`; -1 if none is. */
export function findWanted(heap: Heap, args: Args, j: number, from: number): number {
  const { end, source, view } = run;
  if (args.length(j) <= BIG_STRING_BYTES) return wanted.find(source, view, from, end, 1);
  let at = from;
  while (at < end && !isWanted(heap, args, j, at)) at = entryEnd(source, at);
  return at < end ? at : -1;
}
