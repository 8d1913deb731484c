import assert from "node:assert/strict";
import { test } from "node:test";
import { ElementSplitter } from "./element-splitter.ts";

test("the elements are the same however the bytes are cut", () => {
  const bytes = Buffer.from(">2\r\n$4\r\na\r\nb\r\n$0\r\n\r\n-ERR no\r\n=5\r\ntxt:x\r\n$-1\r\n");
  for (let size = 1; size <= bytes.length; size++) {
    const reader = new ElementSplitter();
    const found: string[] = [];
    for (let at = 0; at < bytes.length; at += size)
      for (const one of reader.take(bytes.subarray(at, at + size)))
        found.push(one.mark + one.bytes);
    assert.deepEqual(found, [">2", "$a\r\nb", "$", "-ERR no", "=txt:x", "$-1"]);
  }
});
