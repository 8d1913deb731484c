import assert from "node:assert/strict";
import { test } from "node:test";
import type { Descriptors } from "../../env/files/descriptors.ts";
import { requestBytes } from "../../protocol/request.ts";
import { ACK_APPLIED, ACK_SYNCED } from "./shared-log.ts";
import { NO_ACK, readAcks, UNREADABLE } from "./socket-input.ts";

const ack = (words: string) => Buffer.from(requestBytes(`REPLCONF ${words}`.split(" "))).toString();

function read(text: string) {
  let rest = Buffer.from(text);
  const receive = (_socket: number, into: Uint8Array) => {
    const length = rest.copy(into);
    rest = rest.subarray(length);
    return length;
  };
  const fields = new Float64Array(8).fill(NO_ACK);
  assert.equal(readAcks({ receive } as Descriptors, fields, 0), text !== "");
  assert.equal(rest.length, 0);
  return [fields[ACK_APPLIED], fields[ACK_SYNCED]];
}

test("the last acknowledgement is kept, however many there are", () => {
  assert.deepEqual(read(""), [NO_ACK, NO_ACK]);
  assert.deepEqual(read(`\n${ack("ACK 7")}\n`), [7, -1]);
  assert.deepEqual(read(ack("ACK 7").repeat(500) + ack("ack 9 fack 8")), [9, 8]);
  assert.deepEqual(read(ack("ACK 9 FACK 8 zerohop-heartbeat yes")), [9, 8]);
});

test("any other input, or a part of a request, is reported", () => {
  for (const text of [ack("GETACK *"), ack("ACK 7").slice(0, -1), ack("ACK 7").slice(5)])
    assert.equal(read(text)[0], UNREADABLE);
  assert.equal(read(`PING\r\n${ack("ACK 7")}`)[0], UNREADABLE);
});
