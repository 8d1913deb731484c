import { HEAD_BYTES, RequestText } from "./request-text.ts";

type Words = readonly (Uint8Array | string)[];

const text = new RequestText();

/** A request as clients send it. Texts have one character per byte. */
export function requestBytes(words: Words): Uint8Array {
  return pipelineBytes([words]);
}

export function pipelineBytes(requests: readonly Words[]): Uint8Array {
  let bytes = HEAD_BYTES * requests.length;
  for (const words of requests) for (const word of words) bytes += word.length + HEAD_BYTES;
  text.reserve(bytes);
  for (const words of requests) {
    text.begin(words.length);
    for (const word of words) {
      if (typeof word === "string") text.text(word);
      else text.word(word, 0, word.length);
    }
  }
  const parts = text.take();
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
}
