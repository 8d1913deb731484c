import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1 } from "../base/bytes.ts";
import { EXPIRY_MS_MAX } from "../limits.ts";
import { RequestText } from "./request-text.ts";

test("an integer is written exactly, up to the largest that a command takes", () => {
  for (const [value, digits] of [
    [-1, "-1"],
    [Number.MAX_SAFE_INTEGER, "9007199254740991"],
    [9e18, "9000000000000000000"],
    [EXPIRY_MS_MAX, "9223372036854774784"],
    [2 ** 63, "9223372036854775807"],
  ] as const) {
    const text = new RequestText();
    text.integer(value);
    assert.equal(latin1(text.bytes, 0, text.length), `$${digits.length}\r\n${digits}\r\n`);
  }
});

test("a string is written as UTF-8, at every length", () => {
  const text = new RequestText();
  for (const end of ["", "a", "é", "\u0141", "😀", "\ud800"])
    for (const length of [0, 8, 9, 30, 31, 32, 98, 5000]) {
      const word = "x".repeat(length) + end;
      text.utf8(word);
      const wanted = Buffer.from(`$${Buffer.byteLength(word)}\r\n${word}\r\n`);
      assert.deepEqual(Buffer.concat(text.take()), wanted);
    }
});
