import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded, testSeed } from "../../test/support/random.ts";
import { bytesShown, globOf, literal, shown, shownLine } from "./shown-text.ts";

const PIECES = [
  "a",
  " ",
  "\n",
  "\t",
  "\r",
  "\\",
  "x",
  "0",
  "A",
  "*",
  "[",
  "\0",
  "\x1b",
  "é",
  "\u0301",
]
  .concat(["\u00a0", "\u200b", "\u200d", "\ufeff", "\ufffd", "語", "😀"])
  .map((text) => Buffer.from(text))
  .concat([0x80, 0xc3, 0xff].map((byte) => Buffer.from([byte])));

test("the shown text gives the bytes back, also as a pattern", () => {
  seeded(testSeed(1), (random) => {
    for (let round = 0; round < 5000; round++) {
      const bytes = Buffer.concat(Array.from({ length: round % 9 }, () => random.pick(PIECES)));
      for (const text of [shown(bytes), shownLine(bytes)]) {
        assert.deepEqual(bytesShown(text), bytes);
        assert.doesNotMatch(text, /^\s|\s$| \n|[\0\t\r\u00a0\u200b\ufeff]/);
        assert.equal(
          globOf(literal(text)).replace(/\\(.)|[*?[]/gs, "$1"),
          bytes.toString("latin1"),
        );
      }
    }
  });
});

test("ordinary text stays as it is, also beside a control character", () => {
  for (const text of ['{"a":"\\"b\\""}', "C:\\temp", "two\nlines", "a  b", "हिन्दी", "👩‍💻", "❤️"])
    assert.equal(shown(Buffer.from(text)), text);
  assert.equal(shown(Buffer.from("\x1b[1mTrès")), "\\x1b[1mTrès");
  assert.equal(shown(Buffer.from("e\u0301")), "e\\xcc\\x81");
});
