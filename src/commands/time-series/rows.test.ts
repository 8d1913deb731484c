import assert from "node:assert/strict";
import { test } from "node:test";
import { Reply } from "../../protocol/reply.ts";
import { writeRows } from "./rows.ts";

test("a value of at least 1 has its shortest digits, with any number of decimals", () => {
  const values = [1, 9, 999_999, 1_000_000, 3e9].flatMap((whole) =>
    Array.from({ length: 10_000 }, (_, n) => (whole + n / 10_000) * (n % 3 === 0 ? -1 : 1)),
  );
  const numbers = values.flatMap((value) => [7, value]);
  const reply = new Reply();
  writeRows(reply, numbers, numbers.length, 2);
  const texts = Buffer.from(reply.copy())
    .toString()
    .match(/(?<=\+).*/g);
  assert.deepEqual(texts, values.map(String));
});
