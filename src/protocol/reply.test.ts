import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1 } from "../base/bytes.ts";
import { Reply } from "./reply.ts";

function written(reply: Reply): string {
  const text = latin1(reply.buffer, 0, reply.length);
  reply.discard();
  return text;
}

test("bulk strings of every length are whole, also where the buffer grows", () => {
  const bytes = Uint8Array.from({ length: 400 }, (_, i) => i);
  const view = new DataView(bytes.buffer);
  const reply = new Reply();
  let expected = "";
  for (let round = 0; round < 5; round++) {
    for (let n = 0; n < 300; n++) {
      reply.bulkFrom(bytes, view, 7, n);
      expected += `$${n}\r\n${latin1(bytes, 7, 7 + n)}\r\n`;
    }
  }
  assert.ok(written(reply) === expected);
});

test("integers are bulk strings of their digits", () => {
  const reply = new Reply();
  const values = [
    0n,
    9n,
    -9n,
    10n,
    123456789n,
    1234567890n,
    -123456789n,
    2n ** 63n - 1n,
    -(2n ** 63n),
  ];
  for (const value of values) {
    reply.bulkInt64(Number(BigInt.asIntN(32, value >> 32n)), Number(BigInt.asUintN(32, value)));
    assert.equal(written(reply), `$${String(value).length}\r\n${value}\r\n`);
  }
});

test("arrays and sets may get their length at the end", () => {
  const reply = new Reply();
  for (const [proto, mark] of [
    [2, "*"],
    [3, "~"],
  ] as const) {
    reply.proto = proto;
    reply.integer(1);
    const at = reply.beginArray();
    reply.integer(2);
    reply.endSet(at, 1);
    assert.equal(written(reply), `:1\r\n${mark}1\r\n:2\r\n`);
    reply.endArray(reply.beginArray(), 0);
    assert.equal(written(reply), "*0\r\n");
  }
});

test("an array that cannot fit overflows before its first element", () => {
  const reply = new Reply();
  reply.array(2 ** 31);
  assert.ok(reply.isOverflown);
});

test("swap exchanges every field", () => {
  const [one, other] = [new Reply(), new Reply()];
  for (const name of Object.keys(one)) Reflect.set(one, name, `the other's ${name}`);
  const before = [{ ...one }, { ...other }];
  one.swap(other);
  assert.deepEqual([{ ...other }, { ...one }], before);
});
