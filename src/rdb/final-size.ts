/**
 * The appendix of a payload that holds the first elements of a hash, set or sorted set: a tag, and
 * the number of elements that the value will have once the following commands have run. It is only
 * a hint, which other servers ignore.
 */
import { latin1, latin1Bytes } from "../base/bytes.ts";
import type { RdbReader } from "./reader.ts";
import type { RdbWriter } from "./writer.ts";

const TAG = "size";

export function writeFinalSize(to: RdbWriter, elements: number): void {
  to.raw(latin1Bytes(TAG), 0, TAG.length);
  to.count(elements);
}

/** Reads the `bytes` that follow a value. Returns 0 if they are not this appendix. */
export function readFinalSize(from: RdbReader, bytes: number): number {
  const end = from.at + bytes;
  if (!from.raw(TAG.length) || latin1(from.source, from.start, from.end) !== TAG) return 0;
  const elements = from.count();
  return from.problem === "none" && from.at === end ? elements : 0;
}
