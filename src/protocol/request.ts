import { RequestText } from "./request-text.ts";

const text = new RequestText();

/** A request as clients send it. Texts have one character per byte. */
export function requestBytes(words: readonly (Uint8Array | string)[]): Uint8Array {
  text.request(words);
  const parts = text.take();
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
}
