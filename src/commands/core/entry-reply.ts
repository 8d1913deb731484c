/** Replies with the text of listpack entries, which hold small collections and lists. */

import { int64 } from "../../base/int64.ts";
import { bigStart, pin, unpin } from "../../keyspace/values/big-string.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import type { Reply } from "../../protocol/reply.ts";
import {
  entryInteger,
  entryTextLength,
  isIntegerEntry,
  isReference,
  referenceLength,
  referencePointer,
  shortTextLength,
  textLength,
  textStart,
} from "../../structures/entry.ts";

/** The length and the line ends of a bulk string. */
const FRAME_BYTES_MAX = 16;

/**
 * A bulk string with the text of the entry at `at`. Text in a block of its own stays there and is
 * pinned until it is written out.
 */
export function replyEntry(
  heap: Heap,
  u8: Uint8Array,
  view: DataView,
  at: number,
  reply: Reply,
): void {
  const length = shortTextLength(u8, at);
  if (length >= 0) {
    reply.bulkFrom(u8, view, at + 1, length);
  } else if (isIntegerEntry(u8, at)) {
    entryInteger(u8, at);
    reply.bulkInt64(int64.hi, int64.lo);
  } else if (isReference(u8, at)) {
    replyBlock(heap, referencePointer(u8, at), referenceLength(u8, at), reply);
  } else {
    reply.bulkFrom(u8, view, textStart(u8, at), textLength(u8, at));
  }
}

/** The most bytes that `replyEntry` writes into the reply's buffer. */
export function entryReplyBytes(u8: Uint8Array, at: number): number {
  return FRAME_BYTES_MAX + (isReference(u8, at) ? 0 : entryTextLength(u8, at));
}

function replyBlock(heap: Heap, block: number, length: number, reply: Reply): void {
  const start = bigStart(block);
  pin(heap, block);
  const source = heap.u8[block >>> CHUNK_SHIFT]!;
  reply.bulkShared(source, start, start + length, () => unpin(heap, block));
}
