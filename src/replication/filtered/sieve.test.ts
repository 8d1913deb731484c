import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1 } from "../../base/bytes.ts";
import { COMMANDS } from "../../commands/all.ts";
import { CommandTable } from "../../commands/core/table.ts";
import { requestBytes } from "../../protocol/request.ts";
import { parseSubscription } from "./filter.ts";
import { changesText } from "./scope-protocol.ts";
import { groupSelection, type Selection, Sieve, slotSelection } from "./sieve.ts";

const TABLE = new CommandTable(COMMANDS);
const PREFIXES = ["", "a:", "c:"];
const MAP = {
  prefixes: PREFIXES.map((prefix) => Buffer.from(prefix)),
  groupOf: (source: Uint8Array, start: number, end: number): number =>
    PREFIXES.findLastIndex((one) => latin1(source, start, end).startsWith(one)),
};

function groups(selected: number[], messagesFrom = Number.POSITIVE_INFINITY): Selection {
  return groupSelection(MAP, selected, messagesFrom);
}

const A = groups([1]);
const SLOT = slotSelection({ kind: "slots", ranges: [[12182, 12182]] });

function bytesOf(lines: string): Buffer {
  return Buffer.concat(
    lines
      .split("; ")
      .filter(Boolean)
      .map((line) => requestBytes(line.split(" "))),
  );
}

/** Sifts a log that begins at offset 100 in database 3, and arrives in two reads. */
function sift(selection: Selection, log: string, cut = 0) {
  const bytes = bytesOf(log);
  const frames: string[] = [];
  const changes: string[] = [];
  const sieve: Sieve = new Sieve(
    TABLE,
    selection,
    { offset: 100, database: 3 },
    {
      sifted(commands, changed) {
        frames.push(latin1(commands, 0, commands.length));
        changes.push(changesText(changed).trim());
      },
    },
  );
  let at = 0;
  for (const end of [cut, bytes.length])
    while (at < end && sieve.obstacle === "") at += sieve.sift(bytes.subarray(at, end));
  return { changes, frames, sieve, end: 100 + bytes.length };
}

const CASES: readonly (readonly [Selection, log: string, picked: string, changes: string])[] = [
  [A, "SET a:1 x; SET a x; PING; PUBLISH a:1 x; FUNCTION FLUSH", "SELECT 3; SET a:1 x", "1"],
  [A, "MSET b 1 a:1 2 a:2 3; DEL a:1 b", "SELECT 3; MSET a:1 2 a:2 3; DEL a:1", "1"],
  [A, "MULTI; INCR b; EXEC; SUNIONSTORE b a:1", "", ""],
  [A, "MULTI; SELECT 1; INCR b; INCR a:1; EXEC", "MULTI; SELECT 1; INCR a:1; EXEC", "1"],
  [A, "XGROUP CREATE a:s g 0; XGROUP CREATE s g 0", "SELECT 3; XGROUP CREATE a:s g 0", "1"],
  [groups([0]), "INCR a:1; INCR b; PING; FUNCTION FLUSH", "SELECT 3; INCR b; FUNCTION FLUSH", "0"],
  [
    groups([0, 1, 2]),
    "MULTI; INCR c:1; INCR a:1; EXEC",
    "MULTI; SELECT 3; INCR c:1; INCR a:1; EXEC",
    "2,1",
  ],
  [groups([1, 2]), "MULTI; INCR b; SWAPDB 0 1; EXEC", "MULTI; SELECT 3; SWAPDB 0 1; EXEC", "1,2"],
  [groups([1, 2]), "FLUSHALL", "SELECT 3; FLUSHALL", "!1,2"],
  [A, "MULTI; DEL a:1 b; PING FLUSHED; EXEC", "MULTI; SELECT 3; DEL a:1; EXEC", "!1"],
  [
    groups([1], 100 + bytesOf("PUBLISH c 1").length),
    "PUBLISH c 1; publish c 2; MULTI; INCR b; spublish c 3; SPUBLISH c 4; EXEC",
    "MULTI; SELECT 3; SPUBLISH c 4; EXEC",
    "",
  ],
  [SLOT, "INCR {foo}1; INCR bar; PUBLISH foo 1", "SELECT 3; INCR {foo}1", "0"],
];

for (const [selection, log, picked, changed] of CASES) {
  test(`sifts "${log}", cut at any byte`, () => {
    const select = bytesOf("SELECT 3").toString();
    const whole = sift(selection, log);
    assert.deepEqual([whole.frames, whole.changes], [[bytesOf(picked).toString()], [changed]]);
    for (let cut = 1; cut < bytesOf(log).length; cut++) {
      const { end, frames, sieve } = sift(selection, log, cut);
      for (const frame of frames) {
        assert.equal(frame.includes("MULTI"), frame.includes("EXEC"));
        assert.equal(frame.includes("SELECT"), frame !== "");
      }
      assert.equal(frames.join("").replaceAll(select, ""), whole.frames[0]!.replace(select, ""));
      assert.deepEqual([sieve.offset, sieve.isWhole], [end, true]);
    }
  });
}

test("stops in front of what a filtered replica cannot run", () => {
  for (const [selection, log] of [
    [SLOT, "FLUSHALL"],
    [A, "SUNIONSTORE a:1 b"],
    [A, "MULTI; INCR a:1; RENAME a:1 b; EXEC"],
  ] as const) {
    const { frames, sieve } = sift(selection, log);
    assert.deepEqual([frames, sieve.offset], [[], 100]);
    assert.notEqual(sieve.obstacle, "");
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
