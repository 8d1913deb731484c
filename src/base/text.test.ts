import assert from "node:assert/strict";
import { test } from "node:test";
import { lowerText, upperText } from "./bytes.ts";
import {
  escapeText,
  hasWhitespaceOrNul,
  reverseText,
  singleLine,
  splitOnWhitespace,
  strip,
} from "./text.ts";

test("bytes above 127 are neither whitespace nor letters", () => {
  assert.equal(strip("\t \xa0a\xa0\r\n"), "\xa0a\xa0");
  assert.deepEqual(splitOnWhitespace(" a\xa0b\tc\r"), ["a\xa0b", "c"]);
  assert.equal(hasWhitespaceOrNul("\xc3\xa0"), false);
  assert.equal(lowerText("A\xc0z"), "a\xc0z");
  assert.equal(upperText("A\xe0\xffz"), "A\xe0\xffZ");
});

test("reverse, escape and single line, also beyond one chunk", () => {
  assert.equal(reverseText("ab\xff\0cdefg"), "gfedc\0\xffba");
  assert.equal(escapeText("a\0".repeat(3000), ["<0>"]), "a<0>".repeat(3000));
  assert.equal(singleLine("a\r\nb"), "a  b");
});
