import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1Bytes } from "../base/bytes.ts";
import { sha1Hex } from "../env/sha1.ts";
import { lastSaved } from "./nodes-file.ts";

const BASE = "base\n";

function record(text: string): string {
  return `${text.length} ${sha1Hex(latin1Bytes(BASE + text))}\n${text}`;
}

test("the last whole record counts, whatever is damaged before it or torn after it", () => {
  const [first, second, third] = ["first\n", "second\n", "third\n"].map(record);
  assert.equal(lastSaved(BASE, first! + second + third!.slice(0, -2)), "second\n");
  for (const damaged of [
    second!.replace("second", "sec0nd"),
    second!.replace("7 ", "700 "),
    "\0\0",
  ])
    assert.equal(lastSaved(BASE, first! + damaged + third), "third\n");
  assert.equal(lastSaved("another base\n", first!), "another base\n");
});
