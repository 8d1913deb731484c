import type { LinkHandler } from "../../env.ts";

const SPARE_BYTES = 16384;

/** A reusable buffer for short input. Null while a handler is reading it. */
let spare: Uint8Array | null = null;

/**
 * Passes a copy of the input to a handler, which needs a plain array at offset 0 of its buffer.
 * Short input reuses one array, since handlers cache their views of it.
 */
export function feedInput(handler: Pick<LinkHandler, "onData">, input: Uint8Array): void {
  const { length } = input;
  const isShort = length <= SPARE_BYTES;
  const chunk = isShort ? (spare ?? new Uint8Array(SPARE_BYTES)) : new Uint8Array(length);
  if (isShort) spare = null;
  chunk.set(input);
  handler.onData(chunk, length);
  if (isShort) spare = chunk;
}
