/**
 * A snapshot that is taken while others write has every key as it was when it began, whatever is
 * done to the keys meanwhile and however the steps fall.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import type { ShardCompaction } from "../../keyspace/compaction/compaction.ts";
import { compactionsOf } from "../../keyspace/compaction/test-compaction.ts";
import { expireSlice } from "../../keyspace/expiry/expiry.ts";
import {
  emptyDatabase,
  freeGarbageSlice,
  keysInScope,
  type ShardLocks,
} from "../../keyspace/flush.ts";
import { SLOTS } from "../../limits.ts";
import { writeFileEnd, writeFileHead } from "../../rdb/file.ts";
import { RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { RdbLoader } from "../load/rdb-loader.ts";
import { WriteCalls } from "../replay/test-write-calls.ts";
import { Snapshot } from "./snapshot.ts";
import { SnapshotThreads, type ThreadsHost } from "./snapshot-threads.ts";
import { snapshotWalker } from "./snapshot-walker.ts";

const SNAPSHOTS = 18;
const LARGE = ["large:h", "large:s", "large:z", "large:l", "large:text"];

const ALWAYS: ShardLocks = {
  tryShard(_shard, run) {
    run();
    return true;
  },
};

/** What a store with the keys of a file has for a digest. */
function digestOf(writer: RdbWriter, unixMs: number): string {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  t.clock.unixMs = unixMs;
  t.store.setApplying(true);
  const loader = new RdbLoader(t.store, {
    auxField: () => {},
    library: () => null,
    indexes: () => null,
    databases: t.store.databases,
  });
  const { bytes, length } = writer;
  loader.take(bytes, new DataView(bytes.buffer), 0, length);
  assert.equal(loader.problem, "");
  assert.ok(loader.isDone);
  const digest = t.call("DEBUG", "DIGEST");
  t.check();
  return digest;
}

/** Values that take many steps, and one that is pinned. */
function grow(t: TestStore, random: Random): void {
  for (let n = random.below(1500); n > 0; n--) {
    const member = `member ${random.below(5000)}`;
    t.call("HSET", "large:h", member, "v");
    t.call("SADD", "large:s", member);
    t.call("ZADD", "large:z", String(random.below(100)), member);
    t.call("RPUSH", "large:l", member);
  }
  if (random.chance(0.3)) t.call("SET", "large:text", "x".repeat(70_000 + random.below(100_000)));
  if (random.chance(0.3)) t.call("APPEND", "large:text", "more");
  if (random.chance(0.2)) t.call("DEL", random.pick(["large:h", "large:s", "large:z", "large:l"]));
}

/** FLUSHDB as the owner of a range of slots runs it. */
function flushSomeSlots(t: TestStore, random: Random): void {
  const db = t.store.databases[random.below(2)]!;
  db.firstVisibleSlot = random.below(SLOTS);
  db.lastVisibleSlot = random.between(db.firstVisibleSlot, SLOTS - 1);
  db.changes.allKeys(keysInScope(db));
  emptyDatabase(db);
  [db.firstVisibleSlot, db.lastVisibleSlot] = [0, SLOTS - 1];
}

/** Does what a write does before it waits, so that the snapshot takes the value out of order. */
function askFor(t: TestStore, key: string, database: number): void {
  const args = new Args();
  args.reserve(2);
  args.buffer = latin1Bytes(key);
  args.view = new DataView(args.buffer.buffer);
  args.end[1] = key.length;
  args.slot[1] = keySlot(args.buffer, 0, key.length);
  args.hash[1] = t.store.table.hash(args.view, 0, key.length);
  t.store.kept.mustWait(database, args, 1, { replacesKeys: true, copiedShare: () => 0 });
}

/** Threads whose starts, walks and replies are events, which the test runs in any order. */
function threadsHost(
  t: TestStore,
  locks: ShardLocks,
  random: Random,
  events: (() => void)[],
  walkers: ReturnType<typeof snapshotWalker>[],
): ThreadsHost {
  // The walkers of the last snapshot are used again, as a kept thread is.
  const kept = walkers.splice(0);
  return {
    store: t.store,
    pieceBytes: random.pick([500, 5000, 50_000]),
    wanted: () => random.between(1, 4),
    joined() {},
    share() {},
    start() {
      const fill =
        kept.pop() ?? snapshotWalker({ store: t.store, locks, sleep: () => t.advance(10) });
      walkers.push(fill);
      const thread: ReturnType<ThreadsHost["start"]> & { isReady: boolean } = {
        isReady: false,
        ask(request, answered) {
          const copy = structuredClone(request);
          events.push(() => {
            assert.ok(thread.isReady, "it was ended with a request under way");
            const reply = fill(copy);
            events.push(() => answered(reply));
          });
        },
        end: () => (thread.isReady = false),
      };
      events.push(() => (thread.isReady = true));
      return thread;
    },
  };
}

const seed = testSeed(3);

test(`snapshots among random writes are of one moment (${seedText(seed)})`, () => {
  const random = new Random(seed);
  const calls = new WriteCalls(random);
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  const locks: ShardLocks = {
    tryShard(shard, run) {
      if (random.chance(0.1)) return false;
      t.store.shardTimes.enter(shard);
      run();
      return true;
    },
  };
  let compactions: ShardCompaction[] = [];
  const write = (): void => {
    if (random.chance(0.002)) compactions = compactionsOf(t.store, () => random.chance(0.5));
    if (compactions.length > 0 && random.chance(0.1)) random.pick(compactions).step();
    if (random.chance(0.02)) t.select(random.below(2));
    if (random.chance(0.01)) t.advance(random.between(1, 3_000_000));
    if (random.chance(0.01)) expireSlice(t.store, random.below(4), 512, true);
    if (random.chance(0.005)) t.call("SWAPDB", String(random.below(3)), String(random.below(3)));
    if (random.chance(0.003)) flushSomeSlots(t, random);
    if (random.chance(0.05)) askFor(t, random.pick(LARGE), random.below(2));
    if (random.chance(0.002)) grow(t, random);
    else t.call(...calls.next(t.clock.unixMs));
  };
  let keysOfThreads = 0;
  const walkers: ReturnType<typeof snapshotWalker>[] = [];
  for (let n = 0; n < SNAPSHOTS; n++) {
    for (let k = 0; k < 200; k++) write();
    if (n % 2 === 0) grow(t, random);
    const before = t.call("DEBUG", "DIGEST");
    const { unixMs } = t.clock;
    const writer = new RdbWriter();
    writeFileHead(writer, 12);
    const snapshot = new Snapshot(t.store, locks);
    snapshot.begin(random.pick([1000, 1e9]));
    const writes = random.pick([0, 1, 5, 50]);
    const events: (() => void)[] = [];
    const threads = new SnapshotThreads(
      threadsHost(t, locks, random, events, walkers),
      snapshot,
      writer,
    );
    let stepsAlone = n % 3 === 0 ? Number.POSITIVE_INFINITY : random.below(20);
    let isFetching = false;
    while (!snapshot.isDone && snapshot.problem === "") {
      for (let k = random.below(writes + 1); k > 0; k--) write();
      if (isFetching || (stepsAlone-- < 0 && events.length > 0 && random.chance(0.5))) {
        assert.notEqual(events.length, 0, "it waits for nothing");
        events.splice(random.below(events.length), 1)[0]!();
      } else if (threads.isInCharge) {
        isFetching = true;
        threads.fetch(() => (isFetching = false));
      } else snapshot.step(writer);
    }
    keysOfThreads += threads.keys;
    assert.equal(snapshot.problem, "");
    writeFileEnd(writer);
    assert.equal(digestOf(writer, unixMs), before, `snapshot ${n}`);
    while (freeGarbageSlice(t.store, ALWAYS, 512) > 0);
    t.check();
  }
  assert.ok(keysOfThreads > 0);
});

test(`a step ends after its bytes, whatever the values (${seedText(seed)})`, () => {
  const random = new Random(seed);
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  const run = (...words: string[]) => assert.doesNotMatch(t.call(...words), /^-/);
  const add = (name: string): void => {
    const text = name.padEnd(random.pick([70, 60_000, 70_000, STEP_BYTES, STEP_BYTES + 1]), "x");
    run("HSET", "hash", name, text);
    for (let n = 0; n < 10; n++) run("SADD", "set", `${name} ${n}`.padEnd(10_000));
    run("ZADD", "sorted set", name, text);
    run("RPUSH", "list", text);
    run("ARSET", "array", name, text);
    run("XADD", "stream", "*", "f", text);
    run("VADD", "vectors", "VALUES", "2", "1", name, name, "SETATTR", `{"a":"${text}"}`);
    run("SET", `{slot}${name}`, text);
  };
  const newWriter = (): RdbWriter => {
    const writer = Object.assign(new RdbWriter(), { isCompressing: false });
    writeFileHead(writer, 14);
    return writer;
  };
  const assertSteps = (write: (to: RdbWriter, stepped: () => void) => void): void => {
    const [before, writer] = [t.call("DEBUG", "DIGEST"), newWriter()];
    let last = 0;
    write(writer, () => {
      assert.ok(writer.length - last < 2.1 * STEP_BYTES, `${writer.length - last} bytes`);
      last = writer.length;
    });
    writeFileEnd(writer);
    assert.equal(digestOf(writer, t.clock.unixMs), before);
    while (freeGarbageSlice(t.store, ALWAYS, 512) > 0);
    t.check();
  };
  const shortOfMemory = (to: RdbWriter, stepped: () => void): void => {
    const snapshot = Object.assign(new Snapshot(t.store, ALWAYS), { isShortOfMemory: true });
    for (snapshot.begin(1e9); !snapshot.isDone; stepped()) snapshot.step(to);
  };
  for (let n = 0; n < 16; n++) add(String(n));
  run("SETRANGE", "string", "1500000", "x");
  run("CF.INSERT", "cuckoo", "CAPACITY", "500000", "ITEMS", ..."aaaaaaaaabc");
  run("TOPK.RESERVE", "top", "3", "50000", "4", "0.9");
  assertSteps(shortOfMemory);
  // A write keeps the rest of a value from wherever a step has ended.
  assertSteps((to) =>
    shortOfMemory(to, () => {
      if (!random.chance(0.1)) return;
      run("DEL", random.pick(["hash", "set", "sorted set", "list", "array", "stream"]));
      run("CF.ADDNX", "cuckoo", String(to.length));
    }),
  );
});
