/**
 * A snapshot that is taken while others write has every key as it was when it began, whatever is
 * done to the keys meanwhile and however the steps fall.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../test/support/random.ts";
import { COMMANDS } from "../commands/all.ts";
import { TestStore } from "../commands/test-store.ts";
import { expireSlice } from "../keyspace/expiry.ts";
import { freeGarbageSlice, type ShardLocks } from "../keyspace/flush.ts";
import { writeFileEnd, writeFileHead } from "../rdb/file.ts";
import { RdbWriter } from "../rdb/writer.ts";
import { RdbLoader } from "./rdb-loader.ts";
import { Snapshot } from "./snapshot.ts";
import { WriteCalls } from "./test-write-calls.ts";

const SNAPSHOTS = 12;
const KEPT_MAX = 1e9;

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
    fact: () => {},
    library: () => null,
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

const seed = testSeed(3);

test(`snapshots among random writes are of one moment (${seedText(seed)})`, () => {
  const random = new Random(seed);
  const calls = new WriteCalls(random);
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  const locks: ShardLocks = {
    tryShard(shard, run) {
      if (random.chance(0.1)) return false;
      t.store.enterShard(shard);
      run();
      return true;
    },
  };
  const write = (): void => {
    if (random.chance(0.02)) t.select(random.below(2));
    if (random.chance(0.01)) t.advance(random.between(1, 3_000_000));
    if (random.chance(0.01)) expireSlice(t.store, random.below(4), 512, true);
    if (random.chance(0.002)) grow(t, random);
    else t.call(...calls.next(t.clock.unixMs));
  };
  let failed = 0;
  for (let n = 0; n < SNAPSHOTS; n++) {
    for (let k = 0; k < 200; k++) write();
    const before = t.call("DEBUG", "DIGEST");
    const { unixMs } = t.clock;
    const writer = new RdbWriter();
    writeFileHead(writer, 12);
    const snapshot = new Snapshot(t.store, locks);
    snapshot.begin(KEPT_MAX);
    const writes = random.pick([0, 1, 5, 50]);
    while (!snapshot.isDone && snapshot.problem === "") {
      for (let k = random.below(writes + 1); k > 0; k--) write();
      snapshot.step(writer);
    }
    if (snapshot.problem === "") {
      writeFileEnd(writer);
      assert.equal(digestOf(writer, unixMs), before, `snapshot ${n}`);
    } else {
      assert.equal(snapshot.problem, "the data was flushed");
      while (!snapshot.giveUp());
      failed++;
    }
    while (freeGarbageSlice(t.store, ALWAYS, 512) > 0);
    t.check();
  }
  assert.ok(failed < SNAPSHOTS / 2, `${failed} snapshots have failed`);
});
