import assert from "node:assert/strict";
import { test } from "node:test";
import { xxh3Hex } from "./xxh3.ts";

/** What DIGEST of Redis 8.8 answers for so many bytes, at both ends of each of the hash's cases. */
const DIGESTS: readonly (readonly [number, string])[] = [
  [0, "2d06800538d394c2"],
  [1, "4a4139caf4136257"],
  [3, "505118c313121c0e"],
  [4, "3f6889ef166b4ad1"],
  [8, "93f1200f9be82671"],
  [9, "05b2fd4d97edcdae"],
  [16, "2e4359e2a04a5e32"],
  [17, "f60c53684bbc489d"],
  [128, "5c6ab7b5b2360539"],
  [129, "45fabbd183de7649"],
  [240, "c0796428068cd12e"],
  [241, "859dc8ab6dd85c7c"],
  [1024, "7df7f049c0c1ad73"],
  [1025, "29adcfcac5492652"],
  [5000, "3be1ff1b0768cfb2"],
];

test("the digests of Redis, wherever the range lies", () => {
  const bytes = Uint8Array.from({ length: 5010 }, (_, i) => (i - 3) * 37 + 11);
  for (const [length, digest] of DIGESTS) assert.equal(xxh3Hex(bytes, 3, 3 + length), digest);
});
