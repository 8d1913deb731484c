import assert from "node:assert/strict";
import { test } from "node:test";
import { nextTurnBytes, TURN_BYTES_MIN, TURN_BYTES_USUAL } from "./turn-size.ts";

function settled(bytesPerMs: number, isAlone = false): number {
  let size = TURN_BYTES_USUAL;
  for (let turn = 0; turn < 10; turn++)
    size = nextTurnBytes(size, size, size / bytesPerMs, isAlone);
  return size;
}

test("a turn shrinks for costly requests, and grows for long values", () => {
  assert.deepEqual(
    [10, 4096, 100_000, 5_120_000, Number.POSITIVE_INFINITY].map((rate) => settled(rate)),
    [TURN_BYTES_MIN, 8192, TURN_BYTES_USUAL, 512_000, 1 << 20],
  );
  assert.equal(settled(131_072, true), 262_144);
});
