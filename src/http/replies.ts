/**
 * Replies of RESP2 from this server, which stay bytes: as objects, the millions of elements that
 * one reply may have would not fit a thread's heap.
 */
import { ElementReader } from "../base/element-reader.ts";

export function itemsOf(array: Buffer): Buffer[] {
  const reader = new ElementReader().open(array);
  reader.read();
  return Array.from({ length: reader.children }, () => {
    const { at } = reader;
    reader.skip(1);
    return array.subarray(at, reader.at);
  });
}

/** Of a reply that is no array. */
export function textOf(reply: Buffer): string {
  const reader = new ElementReader().open(reply);
  reader.read();
  return reply.toString("utf8", reader.start, reader.end);
}
