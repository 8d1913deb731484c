import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../../commands/all.ts";
import { CommandTable } from "../../commands/core/table.ts";
import { requestBytes } from "../../protocol/request.ts";
import { type Filter, FLUSHED_NOTE, parseSubscription } from "./filter.ts";
import { Sieve } from "./sieve.ts";

const TABLE = new CommandTable(COMMANDS);
const A: Filter = { kind: "prefixes", prefixes: ["a:"], isInverse: false };

function bytesOf(lines: string): Buffer {
  return Buffer.concat(
    lines
      .split("; ")
      .filter(Boolean)
      .map((line) => requestBytes(line.split(" "))),
  );
}

const CASES: readonly (readonly [Filter, log: string, picked: string])[] = [
  [A, "SET a:1 x; SET a x; PING; PUBLISH a:1 x; FUNCTION FLUSH", "SELECT 3; SET a:1 x"],
  [A, "MSET b 1 a:1 2 a:2 3; DEL a:1 b", "SELECT 3; MSET a:1 2 a:2 3; DEL a:1"],
  [A, "MULTI; INCR b; EXEC; SUNIONSTORE b a:1", ""],
  [A, "MULTI; SELECT 1; INCR b; INCR a:1; EXEC", "MULTI; SELECT 1; INCR a:1; EXEC"],
  [A, "XGROUP CREATE a:s g 0; XGROUP CREATE s g 0", "SELECT 3; XGROUP CREATE a:s g 0"],
  [
    { ...A, isInverse: true },
    "INCR a:1; INCR b; PING; FUNCTION FLUSH",
    "SELECT 3; INCR b; FUNCTION FLUSH",
  ],
  [{ kind: "slots", ranges: [[12182, 12182]] }, "INCR {foo}1; INCR bar", "SELECT 3; INCR {foo}1"],
];

for (const [filter, log, picked] of CASES) {
  test(`sifts "${log}", cut at any byte`, () => {
    const bytes = bytesOf(log);
    for (let cut = 0; cut < bytes.length; cut++) {
      const sieve = new Sieve(TABLE, filter, 100, 3);
      const first = Buffer.from(sieve.sift(bytes.subarray(0, cut))).toString();
      assert.equal(first.includes("MULTI"), first.includes("EXEC"));
      assert.equal(
        first + Buffer.from(sieve.sift(bytes.subarray(cut))),
        bytesOf(picked).toString(),
      );
      assert.equal(sieve.offset, 100 + bytes.length);
    }
  });
}

test("stops in front of what a filtered replica cannot run", () => {
  for (const [filter, log] of [
    [{ kind: "slots", ranges: [[0, 0]] }, "FLUSHALL"],
    [A, "SUNIONSTORE a:1 b"],
    [A, "MULTI; INCR a:1; RENAME a:1 b; EXEC"],
  ] as const) {
    const sieve = new Sieve(TABLE, filter, 0, 0);
    assert.equal(sieve.sift(bytesOf(log)).length, 0);
    assert.equal(sieve.offset, 0);
    assert.notEqual(sieve.obstacle, "");
  }
});

test("a FLUSHALL whose keys were named becomes a note", () => {
  const picked = new Sieve(TABLE, A, 0, 0).sift(bytesOf("MULTI; DEL a:1 b; PING FLUSHED; EXEC"));
  const wanted = `${bytesOf("MULTI; SELECT 0; DEL a:1")}${FLUSHED_NOTE}${bytesOf("EXEC")}`;
  assert.equal(Buffer.from(picked).toString(), wanted);
});

test("passes commands on whole databases to a scope, with their offset unless in a transaction", () => {
  const sieve = new Sieve(TABLE, A, 100, 3);
  const picked = sieve.sift(bytesOf("FLUSHALL; MULTI; INCR b; SWAPDB 0 1; EXEC"));
  const flush = `${bytesOf("SELECT 3")}#EVERYWHERE 100\r\n${bytesOf("FLUSHALL")}${FLUSHED_NOTE}`;
  assert.equal(Buffer.from(picked).toString(), flush + bytesOf("MULTI; SWAPDB 0 1; EXEC"));
});

test("sets the source's own messages apart on request, a transaction's only at its end", () => {
  const head = "PUBLISH c 1; publish c 2; MULTI; INCR b; spublish c 3; SPUBLISH c 4";
  const entry = (upTo: string, command: string): string =>
    `${100 + bytesOf(upTo).length} ${bytesOf(command).length}\r\n${bytesOf(command)}`;
  for (const filter of [A, { ...A, isInverse: true }]) {
    const sieve = new Sieve(TABLE, filter, 100, 0, true);
    const take = (): string => Buffer.from(sieve.takeMessages() ?? []).toString();
    sieve.sift(bytesOf(head));
    assert.equal(take(), entry("PUBLISH c 1", "PUBLISH c 1"));
    assert.equal(take(), "");
    assert.doesNotMatch(Buffer.from(sieve.sift(bytesOf("EXEC"))).toString(), /publish/i);
    assert.equal(take(), entry(head, "SPUBLISH c 4"));
  }
});

test("a malformed subscription is none", () => {
  const beyond = JSON.stringify({
    name: "",
    from: null,
    filter: { kind: "slots", ranges: [[0, 16384]] },
  });
  for (const text of ["", "null", "{}", beyond]) assert.equal(parseSubscription(text), null);
});
