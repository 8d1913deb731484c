import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../../test/support/random.ts";
import { renewWriteBuffer, viewToWrite, WRITE_BUFFER_BYTES } from "./write-buffer.ts";

const source = Uint8Array.from({ length: 40_000 }, (_, i) => i % 251);

test("a view has exactly the bytes asked for, whatever was written before", () => {
  const lengths = [0, 5, 80, 81, 2053, WRITE_BUFFER_BYTES, WRITE_BUFFER_BYTES + 1];
  seeded(1, (random) => {
    for (let round = 0; round < 2000; round++) {
      const start = random.below(1000);
      const end = start + random.pick(lengths);
      assert.deepEqual(viewToWrite(source, start, end), source.subarray(start, end));
    }
  });
});

test("a length that repeats needs no new view", () => {
  viewToWrite(source, 0, 5);
  assert.equal(viewToWrite(source, 1, 6), viewToWrite(source, 2, 7));
});

test("an unfinished write keeps its bytes", () => {
  const view = viewToWrite(source, 0, 7);
  renewWriteBuffer();
  viewToWrite(source, 1, 8);
  assert.deepEqual(view, source.subarray(0, 7));
});
