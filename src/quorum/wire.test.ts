import assert from "node:assert/strict";
import { test } from "node:test";
import { requestBytes } from "../protocol/request.ts";
import type { GroupMessage } from "./message.ts";
import { messageWords, parseMessage, WordReader } from "./wire.ts";

test("messages arrive as they were sent, wherever the stream is cut", () => {
  const rank = { generation: 3, offset: 2 ** 52 };
  const messages: GroupMessage[] = [
    { verb: "HB", epoch: 7, answers: -1, rank, isEligible: true },
    { verb: "WRITER", epoch: 2, writer: "", from: "a" },
    { verb: "COPY" },
  ];
  const text = Buffer.concat(messages.map((one) => requestBytes(messageWords(5, one)))).toString();
  for (let at = 0; at <= text.length; at++) {
    const reader = new WordReader();
    const arrays = [...reader.read(text.slice(0, at))!, ...reader.read(text.slice(at))!];
    assert.deepEqual(
      arrays.map(parseMessage),
      messages.map((message) => ({ group: 5, message })),
    );
  }
});

test("a history cannot begin before its base", () => {
  assert.notEqual(parseMessage("ORIGIN 0 id 2 12 2 12 0".split(" ")), null);
  assert.equal(parseMessage("ORIGIN 0 id 1 12 2 12 0".split(" ")), null);
});

test("anything else is refused", () => {
  for (const line of ["GET 0", "toString 0", "COPY", "COPY 0 0", "SUCCEED 0 NaN", "WRITER 0 1 a"]) {
    assert.equal(parseMessage(line.split(" ")), null, line);
  }
  for (const text of [
    "PING\r\n",
    "*0\r\n",
    "*1\r\n$2\r\nabc\r\n",
    `*1\r\n$9999\r\n${"x".repeat(5000)}`,
  ]) {
    assert.equal(new WordReader().read(text), null);
  }
});
