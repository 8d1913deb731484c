import assert from "node:assert/strict";
import { test } from "node:test";
import { formatsFor, looksLikeFloats, numbersOf } from "./vector-text.ts";

const bytesOf = ({ buffer }: { buffer: ArrayBufferLike }) => new Uint8Array(buffer);

test("each format reads its numbers", () => {
  for (const [format, stored, numbers] of [
    ["FLOAT32", Float32Array.of(0.1, -3e-7, Number.NaN), [0.1, -3e-7, Number.NaN]],
    ["FLOAT64", Float64Array.of(0.1, 1 / 3), [0.1, 1 / 3]],
    [
      "FLOAT16",
      Uint16Array.of(0x3c00, 0xc100, 0x7bff, 1, 0xfc00),
      [1, -2.5, 65504, 5.9605e-8, -Infinity],
    ],
    ["BFLOAT16", Uint16Array.of(0x3f80, 0xc020), [1, -2.5]],
    ["INT8", Uint8Array.of(1, 255), [1, -1]],
    ["UINT8", Uint8Array.of(1, 255), [1, 255]],
  ] as const)
    assert.deepEqual(numbersOf(bytesOf(stored), format), numbers, format);
  assert.deepEqual(formatsFor(6), ["FLOAT16", "BFLOAT16", "INT8", "UINT8"]);
});

test("an embedding looks like floats, and other bytes do not", () => {
  assert.ok(looksLikeFloats(bytesOf(Float32Array.from({ length: 8 }, (_, i) => Math.sin(i)))));
  assert.ok(!looksLikeFloats(new Uint8Array(64)));
  assert.ok(!looksLikeFloats(new Uint8Array(64).fill(0x40, 63)), "a bitmap with one bit");
  assert.ok(!looksLikeFloats(Uint8Array.from({ length: 64 }, (_, i) => i)));
});
