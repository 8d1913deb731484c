import assert from "node:assert/strict";
import { test } from "node:test";
import { ProtocolError } from "../base/element-reader.ts";
import { ReplyReader, type ServerReply } from "./reply-reader.ts";

/** Short forms: text with its mark, null, arrays with their mark first. */
function short(reply: ServerReply): unknown {
  if (reply.mark === "nil") return null;
  if ("bytes" in reply) return reply.mark + reply.bytes.toString("latin1");
  return [reply.mark, ...reply.items.map(short)];
}

function readAll(pieces: readonly string[]): unknown[] {
  const reader = new ReplyReader();
  const found: unknown[] = [];
  for (const piece of pieces) {
    reader.push(Buffer.from(piece, "latin1"));
    for (let reply = reader.next(); reply !== null; reply = reader.next()) found.push(short(reply));
  }
  return found;
}

const SENT =
  "+OK\r\n-ERR no\r\n:-12\r\n$0\r\n\r\n$4\r\n\r\n\xff\0\r\n$-1\r\n*-1\r\n_\r\n*0\r\n" +
  "*3\r\n*2\r\n:1\r\n$-1\r\n*0\r\n$1\r\na\r\n%1\r\n+k\r\n*1\r\n,1.5\r\n~1\r\n#t\r\n" +
  ">2\r\n+message\r\n(123\r\n=6\r\ntxt:hi\r\n|1\r\n+ttl\r\n:9\r\n*1\r\n|1\r\n+a\r\n+b\r\n:7\r\n";

const EXPECTED: unknown[] = [
  "+OK",
  "-ERR no",
  ":-12",
  "$",
  "$\r\n\xff\0",
  null,
  null,
  null,
  ["*"],
  ["*", ["*", ":1", null], ["*"], "$a"],
  ["%", "+k", ["*", ",1.5"]],
  ["~", "#t"],
  [">", "+message", "(123"],
  "=txt:hi",
  ["*", ":7"],
];

test("replies of both protocols, whole and in single bytes", () => {
  assert.deepEqual(readAll([SENT]), EXPECTED);
  assert.deepEqual(readAll([...SENT]), EXPECTED);
});

test("replies cut in two anywhere", () => {
  for (let cut = 1; cut < SENT.length; cut++) {
    assert.deepEqual(readAll([SENT.slice(0, cut), SENT.slice(cut)]), EXPECTED, `cut at ${cut}`);
  }
});

test("what is no reply is an error", () => {
  for (const sent of ["HTTP/1.1 400 Bad Request\r\n", "$x\r\n", "*-2\r\n", "\r\n"]) {
    assert.throws(() => readAll([sent]), ProtocolError, sent);
  }
});
