import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded, testSeed } from "../../test/support/random.ts";
import { globMatchText } from "../base/glob.ts";
import { escaped } from "./escapes.ts";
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
  .concat([
    "\u00a0",
    "\u200b",
    "\u200d",
    "\ufeff",
    "\ufffd",
    "語",
    "😀",
    "и",
    "\u0306",
    "\u212b",
    "\u1100",
    "\u1161",
  ])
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

test("spellings that are drawn alike are shown differently", () => {
  for (const twins of [
    ["й", "и\u0306"],
    ["가", "\u1100\u1161"],
    ["Å", "\u212b"],
    ["ệ", "ê\u0323", "ẹ\u0302"],
    ["да", "д\u200dа", "д\ufe0fа"],
  ]) {
    const [first, ...others] = twins.map((text) => shown(Buffer.from(text)));
    assert.equal(first, twins[0]);
    for (const other of others) assert.match(other, /\\x/);
  }
});

test("a pattern matches what KEYS matches with the bytes in place of their escapes", () => {
  const [SYNTAX, BYTES] = [[..."[[]]--^*?\\"], [..."\0\tacz\x7f\x80\x90\xff"]];
  seeded(testSeed(2), (random) => {
    for (let round = 0; round < 5000; round++) {
      const parts = Array.from({ length: 1 + (round % 7) }, () =>
        random.pick(random.pick([SYNTAX, BYTES])),
      );
      // After a backslash, an escape would be read as text.
      if (/\\[^[\]^*?-]/.test(parts.join(""))) continue;
      const typed = parts.map((part) => (BYTES.includes(part) ? escaped(part) : part)).join("");
      for (const first of [...SYNTAX, ...BYTES])
        for (const key of [first, first + random.pick(BYTES)])
          assert.equal(
            globMatchText(globOf(typed), key, false),
            globMatchText(parts.join(""), key, false),
            `${typed} on ${escaped(key)}`,
          );
    }
  });
});

test("an escape in a pattern is never syntax", () => {
  const matches = (pattern: string): string =>
    [..."*-.[\\]^a"].filter((key) => globMatchText(globOf(pattern), key, false)).join("");
  assert.equal(matches("\\x2a"), "*");
  assert.equal(matches("[\\x5e\\x2d\\x5d]"), "-]^");
  assert.equal(matches("[\\x5c-\\x5e]"), "\\]^");
});
