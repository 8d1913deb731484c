import assert from "node:assert/strict";
import { test } from "node:test";
import { resultJson } from "./encoding.ts";
import { ReplySplitter } from "./replies.ts";

const REPLIES = new Map([
  ["+OK\r\n", '{"result":"OK"}'],
  ['-ERR "no"\r\n', '{"error":"ERR \\"no\\""}'],
  ["$4\r\n\r\n*1\r\n", '{"result":"\\r\\n*1"}'],
  ["*-1\r\n", '{"result":null}'],
  ["*3\r\n*0\r\n*2\r\n$-1\r\n*1\r\n:-7\r\n$0\r\n\r\n", '{"result":[[],[null,[-7]],""]}'],
]);

test("replies are found in pieces of any length, and become JSON", () => {
  const bytes = Buffer.from([...REPLIES.keys()].join(""));
  for (let length = 1; length <= bytes.length; length++) {
    const splitter = new ReplySplitter();
    const found = new Map<string, string>();
    for (let at = 0; at < bytes.length; at += length) {
      splitter.push(bytes.subarray(at, at + length));
      for (let reply = splitter.next(); reply !== null; reply = splitter.next())
        found.set(String(reply), resultJson(reply, false));
    }
    assert.deepEqual(found, REPLIES, `pieces of ${length}`);
  }
});

test("a reply may be nested deeper than the stack allows", () => {
  const json = resultJson(Buffer.from(`${"*1\r\n".repeat(50_000)}:1\r\n`), false);
  assert.equal(json, `{"result":${"[".repeat(50_000)}1${"]".repeat(50_000)}}`);
});
