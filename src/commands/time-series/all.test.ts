import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { freeGarbageSlice } from "../../keyspace/flush.ts";
import { payloadOf } from "../../rdb/payload.ts";
import { COMMANDS } from "../all.ts";
import { TestStore } from "../test-store.ts";

function newStore(...lines: string[]): TestStore {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  for (const line of lines) assert.doesNotMatch(say(t, line), /^-/, line);
  return t;
}

function say(t: TestStore, line: string): string {
  return t.call(...line.split(" "));
}

function check(t: TestStore): void {
  const locks = { tryShard: (_shard: number, run: () => void) => run() === undefined };
  while (freeGarbageSlice(t.store, locks, 7) > 0);
  t.check();
}

function samplesOf(t: TestStore, line: string): [number, number][] {
  return Array.from(say(t, line).matchAll(/:(\d+)\r\n\+(\S+)/g), ([, time, value]) => [
    Number(time),
    Number(value),
  ]);
}

function keysOf(t: TestStore, filter: string): string[] {
  return Array.from(
    say(t, `TS.QUERYINDEX ${filter}`).matchAll(/\$\d+\r\n(\S+)/g),
    ([, key]) => key!,
  );
}

for (const encoding of ["COMPRESSED", "UNCOMPRESSED"]) {
  test(`${encoding}: a write and its rules happen together, or not at all without memory`, () => {
    seeded(1, (random) => {
      const t = newStore(
        ...["k", "sum", "max"].map(
          (key) => `TS.CREATE ${key} CHUNK_SIZE 48 ENCODING ${encoding} LABELS a b`,
        ),
        ...["sum", "max"].map((key) => `TS.CREATERULE k ${key} AGGREGATION ${key} 20 7`),
      );
      const model = new Map<number, number>();
      let end = 0;
      for (let step = 0; step < 900; step++) {
        const time = random.chance(0.6) ? (end += random.between(1, 9)) : random.below(end + 1);
        const [value, to] = [random.between(-99, 99) / 8, time + random.pick([0, 5, 60])];
        const isRemoval = random.chance(0.04);
        t.heap.refuseEvery = random.between(2, 20);
        const reply = say(
          t,
          isRemoval ? `TS.DEL k ${time} ${to}` : `TS.ADD k ${time} ${value} ON_DUPLICATE LAST`,
        );
        // There and back, so that a rename which fails halfway leaves the rule broken.
        const isRenamed = step % 9 === 0 && say(t, "RENAME max other") === "+OK\r\n";
        t.heap.refuseEvery = 0;
        if (isRenamed) say(t, "RENAME other max");
        if (reply.startsWith("-")) assert.match(reply, /^-OOM/);
        else if (!isRemoval) model.set(time, value + 0);
        else for (let n = time; n <= to; n++) model.delete(n);
        if (step % 30 !== 0) continue;
        assert.deepEqual(
          samplesOf(t, "TS.RANGE k - +"),
          [...model].sort(([a], [b]) => a - b),
        );
        for (const key of ["sum", "max"]) {
          const expected = samplesOf(t, `TS.RANGE k - + ALIGN 7 AGGREGATION ${key} 20`);
          assert.deepEqual(samplesOf(t, `TS.RANGE ${key} - + LATEST`), expected);
        }
        check(t);
      }
      assert.ok(t.heap.refusals > 50);
      assert.deepEqual(keysOf(t, "a=b"), ["k", "max", "sum"]);
      say(t, "COPY k copy");
      assert.equal(say(t, "TS.RANGE copy - +"), say(t, "TS.RANGE k - +"));
      say(t, "DEL k sum max copy");
      check(t);
    });
  });
}

test("a creation, copy or change of labels that runs out of memory leaves nothing behind", () => {
  for (const line of ["TS.ADD n 1 1 LABELS a b c d", "TS.ALTER k LABELS c d e f", "COPY k n"]) {
    for (let nth = 1, reply = "-"; reply.startsWith("-"); nth++) {
      const t = newStore("TS.ADD k 1 1 LABELS a b");
      [t.heap.allocations, t.heap.refuseEvery] = [0, nth];
      reply = say(t, line);
      t.heap.refuseEvery = 0;
      if (reply.startsWith("-"))
        assert.deepEqual(
          [keysOf(t, "a=b"), keysOf(t, "c=d"), say(t, "DBSIZE")],
          [["k"], [], ":1\r\n"],
        );
      check(t);
    }
  }
});

test("a query by label follows its keys through every way in which they come and go", () => {
  const t = newStore(...["a", "b", "c", "d", "e"].map((key) => `TS.ADD ${key} 1 1 LABELS x y`));
  const payload = /\n(.*)\r\n$/s.exec(say(t, "DUMP a"))![1]!;
  t.call("RESTORE", "f", "0", payload);
  for (const line of ["SET a 1", "PEXPIRE b 5", "MOVE c 1", "RENAME d g"]) say(t, line);
  t.advance(6);
  assert.deepEqual(keysOf(t, "x=y"), ["e", "f", "g"]);
  say(t, "SWAPDB 0 1");
  assert.deepEqual(keysOf(t, "x=y"), ["c"]);
  say(t, "FLUSHDB ASYNC");
  assert.deepEqual(keysOf(t, "x=y"), []);
  check(t);
});

test("retention frees old chunks", () => {
  const t = newStore("TS.CREATE k RETENTION 100 CHUNK_SIZE 48");
  for (let time = 0; time < 3000; time++) say(t, `TS.ADD k ${time} ${time / 3}`);
  assert.equal(samplesOf(t, "TS.RANGE k - +").length, 101);
  assert.ok(Number(say(t, "MEMORY USAGE k").slice(1)) < 4000);
  check(t);
});

test("what is above a limit is refused", () => {
  const t = newStore("TS.ADD k 0 1", "TS.ADD k 9007199254740991 2");
  assert.deepEqual(samplesOf(t, "TS.REVRANGE k - + COUNT 1"), [[2 ** 53 - 1, 2]]);
  for (const line of [
    "TS.ADD k 9007199254740992 1",
    "TS.RANGE k - + AGGREGATION max 1 EMPTY",
    `TS.ALTER k LABELS a ${"b".repeat(1 << 20)}`,
  ])
    assert.match(say(t, line), /^-ERR TSDB: above the limit of/);
});

test("a damaged payload is refused, or is a series that works", () => {
  for (const encoding of ["COMPRESSED", "UNCOMPRESSED"]) {
    const t = newStore(`TS.CREATE k CHUNK_SIZE 48 ENCODING ${encoding} LABELS a b`);
    for (let n = 1; n < 9; n++) say(t, `TS.ADD k ${n ** 3} ${n / 7}`);
    t.store.rdbFormat.isCompressing = false;
    const value = latin1Bytes(/\n(.*)\r\n$/s.exec(say(t, "DUMP k"))![1]!).slice(1, -10);
    let refused = 0;
    for (let at = 0; at < value.length; at++) {
      for (const damaged of [
        value.slice(0, at),
        ...[1, 0x40, 0xff].map((mask) => value.with(at, value[at]! ^ mask)),
      ]) {
        const payload = payloadOf(7, damaged);
        const reply = t.call("RESTORE", "copy", "0", latin1(payload, 0, payload.length), "REPLACE");
        if (reply.startsWith("-")) {
          assert.match(reply, /^-ERR (Bad data format|the value is above the limit)/);
          refused++;
          continue;
        }
        say(t, "TS.ADD copy 30 1");
        const times = samplesOf(t, "TS.RANGE copy - +").map(([time]) => time);
        assert.ok(times.every((time, n) => n === 0 || time > times[n - 1]!));
      }
    }
    assert.ok(refused > value.length);
    check(t);
  }
});
