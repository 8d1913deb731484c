/** Threads that load a file through the queue, in any order, make the same store as one alone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { documents, everyType } from "../../../test/support/every-type.ts";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { freeGarbageSlice, hasGarbage, type ShardLocks } from "../../keyspace/flush.ts";
import { writeFileEnd, writeFileHead } from "../../rdb/file.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { saveAll } from "../snapshot/rdb-saver.ts";
import { BatchLoader } from "./batch-loader.ts";
import { RdbLoader } from "./rdb-loader.ts";

const seed = testSeed(1);
const KEYS = 1500;

function source(): { file: Buffer; digest: string } {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  for (const database of [0, 1]) {
    t.select(database);
    for (const words of [...everyType("typed:", 300, 20), ...documents("typed:")]) t.call(...words);
    for (let n = 0; n < KEYS; n++) t.call("SET", `key:${n}`, "v".repeat(n % 50));
    t.call("HSETEX", "timed", "EX", "100000", "FIELDS", "1", "a", "b");
    t.call("SET", "long".repeat(2000), "name");
    t.call("SET", "soon", "gone", "PX", "10");
  }
  const writer = new RdbWriter();
  writeFileHead(writer, 12);
  saveAll(t.store, writer, () => {});
  writeFileEnd(writer);
  const file = Buffer.from(writer.bytes.slice(0, writer.length).buffer);
  return { file, digest: t.call("DEBUG", "DIGEST") };
}

/** Feeds `file` in random pieces, a second later, with locks that are often taken. */
function load(file: Buffer, random: Random, keepsExpired = true) {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  const locks: ShardLocks = {
    tryShard(_shard, run) {
      const isFree = random.chance(0.8);
      if (isFree) run();
      return isFree;
    },
  };
  const { store } = t;
  const buffer = new SharedArrayBuffer(random.pick([1 << 17, 1 << 20, 1 << 23]));
  const threads = [0, 1, 2].map(
    () => new BatchLoader(store, locks, { buffer, isStaged: false, keepsExpired }),
  );
  const loader = new RdbLoader(store, {
    auxField() {},
    library: () => null,
    indexes: () => null,
    databases: store.databases,
  });
  const view = new DataView(file.buffer, file.byteOffset, file.length);
  const piece = random.pick([30, 3000, 300_000]);
  t.clock.unixMs += 1000;
  store.setApplying(keepsExpired);
  let end = random.below(2000);
  let at = loader.take(file, view, 0, end);
  loader.share(threads[0]!.queue, locks);
  while (loader.problem === "" && (loader.isWaiting || end < file.length)) {
    if (loader.isWaiting || random.chance(0.1)) random.pick(threads).loadOne();
    else end = Math.min(end + random.between(1, piece), file.length);
    at = loader.take(file, view, at, end);
  }
  return { loader, locks, t, threads };
}

const { digest, file } = source();

test(`every key arrives, whatever the pieces and batches are (${seedText(seed)})`, () => {
  const random = new Random(seed);
  for (let round = 0; round < 12; round++) {
    const { loader, t } = load(file, random);
    assert.deepEqual([loader.problem, loader.isDone], ["", true]);
    assert.equal(t.call("DEBUG", "DIGEST"), digest);
    assert.equal(t.call("DBSIZE"), `:${loader.keys / 2}\r\n`);
    t.check();
  }
});

test(`expired keys are counted and left out (${seedText(seed)})`, () => {
  const { loader, t } = load(file, new Random(seed), false);
  assert.equal(loader.expired, 2);
  assert.equal(t.call("DBSIZE"), `:${loader.keys / 2}\r\n`);
});

test(`a damaged value is named, also without a check sum (${seedText(seed)})`, () => {
  const damaged = Buffer.from(file).fill(0, file.length - 8);
  // The width of the integers, after the name and the value's length.
  damaged[damaged.lastIndexOf("typed:ints") + 11] = 3;
  const { loader, t } = load(damaged, new Random(seed));
  assert.equal(loader.problem, 'it has a value that makes no sense: "typed:ints"');
  loader.release();
  t.check();
});

test(`no key arrives after a load has broken off (${seedText(seed)})`, () => {
  const random = new Random(seed);
  for (let round = 0; round < 12; round++) {
    const { loader, locks, t, threads } = load(
      file.subarray(0, random.between(2000, file.length - 1)),
      random,
    );
    assert.equal(loader.isDone, false);
    loader.release();
    assert.ok(threads.every((thread) => !thread.loadOne()));
    // A cut within a large value leaves it to be freed later.
    while (hasGarbage(t.store)) freeGarbageSlice(t.store, locks, 1000);
    t.check();
  }
});
