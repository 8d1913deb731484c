/** The string commands of Redis 8 and Valkey, and the older words in which they are replicated. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedStore } from "../test-recorder.ts";

/** Each step is a command, its reply, and what the journal is told. */
function play(...steps: (readonly [string, string, string?])[]): void {
  const t = new RecordedStore();
  for (const [line, reply, journal = ""] of steps) {
    const answer = t
      .call(...line.split(" "))
      .trim()
      .replaceAll("\r\n", " ");
    const told = t.takeTold().map((words) => words.join(" "));
    assert.deepEqual([answer, told.join(", ")], [reply, journal], line);
  }
  t.check();
}

const DIGEST_OF_1 = "65cd25028f98f158";

test("SET with a comparison", () => {
  play(
    ["SET k 1 IFEQ 1", "$-1"],
    ["SET k 1 IFNE 1", "+OK", "SET k 1"],
    ["DIGEST k", `$16 ${DIGEST_OF_1}`],
    [`SET k 2 IFDNE ${DIGEST_OF_1} GET`, "$1 1"],
    ["SET k 2 IFDEQ x GET", "-ERR must be exactly 16 hexadecimal characters"],
    [`SET k 2 IFDEQ ${DIGEST_OF_1.toUpperCase()} KEEPTTL`, "+OK", "SET k 2 KEEPTTL"],
    ["SET k 3 IFEQ 2 IFNE 1", "-ERR syntax error"],
    ["RPUSH l a", ":1"],
    ["SET l 1 IFNE a", "-WRONGTYPE Operation against a key holding the wrong kind of value"],
  );
});

test("DELEX and DELIFEQ", () => {
  play(
    ["MSET a 1 b 1 c 1", "+OK"],
    ["DELEX a IFEQ 2", ":0"],
    ["DELEX a IFNE 2", ":1", "DEL a"],
    ["DELEX a IFNE 2", ":0"],
    ["DELEX b", ":1", "DEL b"],
    ["DELIFEQ c 2", ":0"],
    ["DELIFEQ c 1", ":1", "DEL c"],
  );
});

test("MSETEX sets all of its keys or none", () => {
  const at = "PXAT 9000000000000";
  play(
    [`MSETEX 3 a 1 b 2 c 3 NX ${at}`, ":1", `SET a 1 ${at}, SET b 2 ${at}, SET c 3 ${at}`],
    ["MSETEX 2 d 1 c 4 NX", ":0"],
    ["MSETEX 1 c 4 XX KEEPTTL", ":1", "SET c 4 KEEPTTL"],
    ["PEXPIRETIME c", ":9000000000000"],
    ["MSETEX 2 a 1", "-ERR wrong number of key-value pairs"],
    ["MGET c d", "*2 $1 4 $-1"],
  );
});

test("the newer operations of BITOP", () => {
  // The low four bits are 1100, 1010 and 0011.
  play(
    ["MSET x L y \n z \x03", "+OK"],
    ["BITOP DIFF d x y z", ":1", "SET d D"],
    ["BITOP DIFF1 d x y z", ":1", "SET d \x03"],
    ["BITOP ANDOR d x y z", ":1", "SET d \x08"],
    ["BITOP ONE d x y z", ":1", "SET d E"],
    ["BITOP ONE d none", ":0", "DEL d"],
    ["BITOP DIFF d x", "-ERR BITOP DIFF must be called with at least two source keys."],
  );
});
