/** What a write to a large value costs during a snapshot. test/snapshots has the random test. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { RdbLoader } from "../../journal/load/rdb-loader.ts";
import { Snapshot } from "../../journal/snapshot/snapshot.ts";
import { SPAN_BYTES } from "../../limits.ts";
import { H_SPANS_LIMIT, H_SPANS_USED } from "../../memory/layout.ts";
import { writeFileEnd, writeFileHead } from "../../rdb/file.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { checkHeap } from "../check/heap-check.ts";
import { HELD_LOCKS } from "../flush.ts";
import { ANY_SHARE } from "../hooks.ts";
import { usedBytes } from "../tables/roots.ts";
import { isKeyHeld } from "../watch/migrating-keys.ts";
import { keptUnits } from "./kept-limit.ts";
import { SpillFile } from "./spill-file.ts";

const ELEMENTS = 20_000;
const BATCH = 1000;
/** A few blocks of a list or stream. Each of the values has over 200 KB. */
const FEW_BYTES = 16_000;

const each = (line: (n: number) => string) => Array.from({ length: ELEMENTS }, (_, n) => line(n));
/** Like `each`, with many elements in one command. */
function batched(head: string, words: (n: number) => string): string[] {
  const all = each(words);
  return each((n) =>
    n % BATCH === 0 ? `${head} ${all.slice(n, n + BATCH).join(" ")}` : "",
  ).filter(Boolean);
}

const VALUES = {
  hash: {
    fill: batched("HSET k", (n) => `field:${n} ${n}`),
    writes: [
      "HINCRBY k field:7 1",
      "HDEL k field:8",
      "HSET k new 1",
      "HEXPIRE k 9 FIELDS 1 field:9",
    ],
  },
  set: { fill: batched("SADD k", (n) => `member:${n}`), writes: ["SADD k new", "SPOP k 3"] },
  "sorted set": {
    fill: batched("ZADD k", (n) => `${n} member:${n}`),
    writes: ["ZINCRBY k 9000 member:7", "ZPOPMIN k", "ZPOPMAX k", "ZADD k 500 new"],
  },
  list: {
    fill: batched("RPUSH k", (n) => `element:${n}`),
    writes: ["LPUSH k new", "RPOP k", "LSET k 9000 new", "LREM k 1 element:15000"],
  },
  stream: {
    fill: [
      ...each((n) => `XADD k ${n + 1} field ${n}`),
      "XGROUP CREATE k g 0",
      "XREADGROUP GROUP g a STREAMS k >",
    ],
    writes: [
      "XADD k * field new",
      "XDEL k 9000",
      "XTRIM k MINID 3",
      "XACK k g 15000",
      "XCLAIM k g b 0 16000",
      "XREADGROUP GROUP g b STREAMS k >",
    ],
  },
};

const newStore = () => new TestStore({ commands: COMMANDS, shards: 4, chunkBytes: 64 << 20 });
const assertSound = (t: TestStore) => assert.deepEqual(checkHeap(t.store.databases), []);
const keptBytes = (t: TestStore) => keptUnits(t.heap.control) * 8;

/** The state of key "k". A digest leaves out a stream's groups. */
function stateOf(t: TestStore): string[] {
  return t.calls("DEBUG DIGEST", "XPENDING k g - + 100000").map((s) => s.replace(/:\d+\r\n:/g, ""));
}

function begin(t: TestStore, limit = Infinity) {
  const state = stateOf(t);
  const snapshot = new Snapshot(t.store, HELD_LOCKS);
  const to = new RdbWriter();
  writeFileHead(to, 14);
  snapshot.begin(limit);
  const finish = (): void => {
    for (; !snapshot.isDone; assert.equal(snapshot.problem, "")) snapshot.step(to);
    writeFileEnd(to);
    assert.equal(keptBytes(t), 0);
    assertSound(t);
    const loaded = newStore();
    const ignored = { auxField: () => {}, library: () => null, indexes: () => null };
    const loader = new RdbLoader(loaded.store, { ...ignored, databases: loaded.store.databases });
    assert.equal(loader.take(to.bytes, new DataView(to.bytes.buffer), 0, to.length), to.length);
    assert.equal(loader.problem, "");
    assert.deepEqual(stateOf(loaded), state);
  };
  return { snapshot, to, finish };
}

function filled(lines: string[]): TestStore {
  const t = newStore();
  for (const line of lines) t.calls(line);
  return t;
}

function mustWait(t: TestStore, replacesKeys: boolean, share = 0): boolean {
  const args = new Args();
  args.reserve(2);
  args.buffer = latin1Bytes("k");
  args.view = new DataView(args.buffer.buffer);
  args.end[1] = 1;
  args.slot[1] = keySlot(args.buffer, 0, 1);
  args.hash[1] = t.store.table.hash(args.view, 0, 1);
  return isKeyHeld(t.db, args, 1, { replacesKeys, copiedShare: () => share });
}

for (const [type, { fill, writes }] of Object.entries(VALUES)) {
  describe(`a large ${type}`, () => {
    for (const written of [0, 30_000]) {
      test(`writes keep only what they change, with ${written} bytes saved`, () => {
        const t = filled(fill);
        const { snapshot, to, finish } = begin(t, 4 * FEW_BYTES);
        while (to.length < written) snapshot.step(to);
        assert.deepEqual([mustWait(t, false), mustWait(t, true)], [false, true]);
        for (const reply of t.calls(...writes, "EXPIRE k 100")) assert.doesNotMatch(reply, /^-/);
        assert.ok(keptBytes(t) > 0 && keptBytes(t) < FEW_BYTES, `${keptBytes(t)} bytes are kept`);
        assert.deepEqual([mustWait(t, false), mustWait(t, true)], [false, true]);
        assertSound(t);
        finish();
      });
    }

    for (const line of ["DEL k", "SET k v", "PEXPIRE k 1"]) {
      test(`${line} hands it to the snapshot, where it counts as kept`, () => {
        const t = filled(fill);
        const [used, units] = [usedBytes(t.heap), t.heap.usedUnits()];
        const { finish } = begin(t);
        t.calls(line);
        t.advance(2);
        t.calls("EXISTS k");
        assert.ok((t.heap.usedUnits() - units) * 8 < FEW_BYTES, "it was copied");
        assert.ok(usedBytes(t.heap) < FEW_BYTES && keptBytes(t) > used - FEW_BYTES);
        assertSound(t);
        finish();
      });
    }

    test("in checked mode, a change that is not reported fails the snapshot", (context) => {
      const t = filled(fill);
      const { finish } = begin(t);
      t.calls("EXPIRE k 100");
      const { deltas } = t.store.kept;
      for (const report of [
        "keepElement",
        "addedElement",
        "keepRange",
        "inserted",
        "removed",
      ] as const)
        context.mock.method(deltas, report, () => {});
      t.calls(writes.find((line) => /^(HINCRBY|SADD|ZINCRBY|LSET|XDEL) /.test(line))!);
      assert.throws(finish, { name: "AssertionError", message: /without a report/ });
    });

    test("it may move to another database or shard after a write", () => {
      for (const line of ["MOVE k 1", "RENAME k {k}2", "RENAME k a"]) {
        const t = filled(fill);
        const { finish } = begin(t);
        t.calls(...writes, line, "FLUSHALL");
        finish();
      }
    });

    test("a delta becomes plain bytes before it can fill the heap", () => {
      const t = filled(fill);
      const { finish } = begin(t);
      t.calls("EXPIRE k 100");
      t.heap.control[H_SPANS_LIMIT] = t.heap.control[H_SPANS_USED]! + (1 << 19) / SPAN_BYTES;
      t.calls(...writes);
      assert.ok(keptBytes(t) > 10 * FEW_BYTES);
      t.heap.control[H_SPANS_LIMIT] = 0;
      finish();
    });

    test("a snapshot that is given up leaves nothing behind", () => {
      for (const last of ["EXISTS k", "DEL k"]) {
        const t = filled(fill);
        const { snapshot } = begin(t);
        t.calls(...writes, last);
        while (!snapshot.giveUp()) t.calls(writes[0]!);
        assert.equal(keptBytes(t), 0);
        assertSound(t);
        begin(t).finish();
      }
    });
  });
}

for (const [type, add, remove] of [
  ["hash", (n: number) => `HSET k job:${n} 1`, "HDEL"],
  ["set", (n: number) => `SADD k job:${n}`, "SREM"],
] as const) {
  test(`elements that come and go in a large ${type} leave nothing to keep`, () => {
    const t = filled(VALUES[type].fill);
    const { finish } = begin(t);
    for (let n = 0; n < ELEMENTS; n++) t.calls(add(n), `${remove} k job:${n}`);
    assert.ok(keptBytes(t) < FEW_BYTES, `${keptBytes(t)} bytes are kept`);
    finish();
  });
}

test("consumers with few pending entries cost no more than their bytes", () => {
  const reads = each((n) => `XREADGROUP GROUP g c${n} COUNT 1 STREAMS k >`).slice(0, 2000);
  const t = filled([...VALUES.stream.fill.slice(0, -1), ...reads]);
  const { finish } = begin(t);
  t.calls("XACK k g 7");
  assert.ok(keptBytes(t) < 100 * reads.length, `${keptBytes(t)} bytes are kept`);
  finish();
});

test("a write to a value that has no room for a copy waits, unless there is a spill file", () => {
  for (const descriptor of [0, 7]) {
    const t = filled(VALUES.hash.fill);
    const { control } = t.heap;
    const [works, fails] = [() => descriptor, () => assert.fail("nothing is spilled")];
    const files = { open: works, close: works, write: fails, read: fails, freeBytes: fails };
    t.store.kept.spillFile = new SpillFile(control, files, () => "");
    const { finish } = begin(t, 1 << 30);
    assert.equal(mustWait(t, false), false);
    control[H_SPANS_LIMIT] = control[H_SPANS_USED]! + (1 << 20) / SPAN_BYTES;
    assert.equal(mustWait(t, false), descriptor === 0);
    assert.ok(mustWait(t, false, ANY_SHARE) && mustWait(t, false, 0.9), "the disk may be full");
    finish();
  }
});

test("what is kept of a growing set is bounded by its old size", () => {
  const t = filled(VALUES.set.fill);
  const { finish } = begin(t);
  const used = usedBytes(t.heap);
  for (let round = 0; round < 10; round++) {
    t.calls(...batched("SADD k", (n) => `new:${round}:${n}`));
    assert.ok(keptBytes(t) < 2 * used, `${keptBytes(t)} bytes are kept of ${used}`);
  }
  finish();
});

const WIDE = "x".repeat(40);
const LONG_VALUES = {
  ...Object.fromEntries(
    Object.entries(VALUES).map(([type, { fill, writes }]) => [
      type,
      {
        fill: fill.map((line) => line.replace(/\b(?:field|member|element)\b/g, `$&${WIDE}`)),
        writes,
      },
    ]),
  ),
  array: { fill: batched("ARINSERT k", (n) => `${WIDE}${n}`), writes: ["ARSET k 19000 new"] },
  "vector set": {
    fill: each((n) => `VADD k VALUES 2 ${n % 50} ${n} ${WIDE}${n} EF 4`).slice(0, 2500),
    writes: ["VADD k VALUES 2 1 1 new"],
  },
};

for (const [type, { fill, writes }] of Object.entries(LONG_VALUES)) {
  test(`a long copy of a ${type} takes many turns, between any steps of the snapshot`, (context) => {
    const seed = testSeed(1);
    context.diagnostic(seedText(seed));
    const random = new Random(seed);
    const t = filled(fill);
    let endTurn = (): void => {};
    t.store.kept.inNextTurn = (run) => (endTurn = run);
    const isWaiting = (): boolean => {
      endTurn();
      return mustWait(t, false, 1);
    };

    const alone = begin(t);
    let turns = 0;
    for (let before = 0; isWaiting(); before = keptBytes(t), turns++) {
      const kept = keptBytes(t);
      assert.ok(kept - before < 300_000, `a turn has copied ${kept - before} bytes`);
      assert.ok(mustWait(t, false, 1) && keptBytes(t) === kept, "a turn copies once");
    }
    const kept = keptBytes(t);
    t.calls(...writes);
    assert.ok(turns > 3 && keptBytes(t) === kept, `${turns} turns`);
    alone.finish();

    for (const last of ["EXISTS k", ...writes.slice(0, 1), "RENAME k a", "giveUp", "FLUSHALL"]) {
      const { snapshot, to, finish } = begin(t);
      for (let n = random.between(2, 12); n > 0 && !snapshot.isDone; n--) {
        if (random.chance(0.4)) isWaiting();
        else snapshot.step(to);
      }
      assertSound(t);
      if (last === "giveUp") {
        while (!snapshot.giveUp()) isWaiting();
        assert.equal(keptBytes(t), 0);
        continue;
      }
      t.calls(last);
      finish();
      t.calls("RENAME a k");
    }
  });
}
