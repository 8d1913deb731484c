import { writeLatin1 } from "../base/bytes.ts";

/** A request as clients send it. Texts have one character per byte. */
export function requestBytes(words: readonly (Uint8Array | string)[]): Uint8Array {
  const heads = words.map((word) => `$${word.length}\r\n`);
  let length = `*${words.length}\r\n`.length;
  for (const [i, word] of words.entries()) length += heads[i]!.length + word.length + 2;
  const bytes = new Uint8Array(length);
  let at = writeLatin1(bytes, 0, `*${words.length}\r\n`);
  for (const [i, word] of words.entries()) {
    at = writeLatin1(bytes, at, heads[i]!);
    if (typeof word === "string") writeLatin1(bytes, at, word);
    else bytes.set(word, at);
    at = writeLatin1(bytes, at + word.length, "\r\n");
  }
  return bytes;
}
