import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../test/support/random.ts";
import { ReplySplitter } from "../base/reply-splitter.ts";
import { requestBytes } from "../protocol/request.ts";
import { PIECE_BYTES, resultJson, resultsJson } from "./encoding.ts";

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
      for (let reply = splitter.take(); reply !== null; reply = splitter.take())
        found.set(String(reply), [...resultJson(reply, false)].join(""));
    }
    assert.deepEqual(found, REPLIES, `pieces of ${length}`);
  }
});

test("a reply may be nested deeper than the stack allows", () => {
  const json = resultJson(Buffer.from(`${"*1\r\n".repeat(50_000)}:1\r\n`), false);
  assert.equal([...json].join(""), `{"result":${"[".repeat(50_000)}1${"]".repeat(50_000)}}`);
});

test("a long string is cut between characters, wherever the piece ends", () => {
  const middle = Buffer.from([
    ...Buffer.from('é€😀"\n'),
    0xf0,
    0x9f,
    0x41,
    0x80,
    0x80,
    0x80,
    0x80,
    0x80,
  ]);
  for (let before = PIECE_BYTES - middle.length; before <= PIECE_BYTES; before++) {
    const value = Buffer.concat([Buffer.alloc(before, "a"), middle, Buffer.alloc(PIECE_BYTES, 1)]);
    const reply = Buffer.concat([
      Buffer.from(`*2\r\n$${value.length}\r\n`),
      value,
      Buffer.from("\r\n:1\r\n"),
    ]);
    for (const isBase64 of [false, true]) {
      const result = [value.toString(isBase64 ? "base64" : "utf8"), 1];
      const pieces = [...resultsJson([reply, reply], isBase64)];
      assert.ok(pieces.length > 2);
      assert.ok(pieces.join("") === JSON.stringify([{ result }, { result }]), `after ${before}`);
    }
  }
});

test("strings of any bytes give what Node's own conversions give", () => {
  const odd = [0, 10, 31, 34, 92, 127, 0x80, 0xc3, 0xa9, 0xe2, 0x82, 0xac, 0xf0, 0x9f, 0xff];
  seeded(3, (random) => {
    const values = Array.from({ length: 2000 }, () => {
      const bytes = Buffer.from(random.bytes(random.below(random.pick([5, 140]))));
      return random.chance(0.1) ? bytes.fill(0) : bytes.map((byte) => odd[byte % 32] ?? byte);
    }) as Buffer[];
    const reply = Buffer.from(requestBytes(values));
    for (const isBase64 of [false, true]) {
      const result = values.map((bytes) => bytes.toString(isBase64 ? "base64" : "utf8"));
      // Two responses are written in turns.
      const other = resultJson(reply, !isBase64)[Symbol.iterator]();
      const pieces = Array.from(resultJson(reply, isBase64), (piece) => other.next() && piece);
      assert.ok(pieces.join("") === JSON.stringify({ result }));
    }
  });
});
