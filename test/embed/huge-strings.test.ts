/**
 * Strings of megabytes in an embedded store, which are copied while no lock is held: several
 * threads append to the same ones, and a thread that is terminated in the middle of a copy leaves
 * nothing.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { open, type Store, StoreBroken } from "../../src/entries/index.ts";
import { isLong } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { BASE, BASE_BYTES, checkPieces, PIECE_BYTES, piece } from "../support/pieces.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { APPENDED, newWords, resultOf, startWorker, wordReaches } from "./support.ts";

const MB = 2 ** 20;
const WORKERS = 3;
const PIECES = isLong ? 1000 : 100;
const ROUNDS = isLong ? 200 : 15;
const LONG_BYTES = 8 * MB;
/** Of what is left when all keys are gone. */
const REST_BYTES = 100_000;

function used(store: Store): number {
  return Number(/^used_memory:(\d+)/m.exec(String(store.call("INFO", "memory")))?.[1]);
}

test("threads append to the same strings at once, and no byte is lost", async () => {
  const seed = testSeed(21);
  const store = open({ memoryChunk: "64mb", shards: 4, enableDebugCommand: "yes" });
  for (const key of APPENDED) store.set(key, BASE);
  const words = newWords(2);
  const { handle } = store;
  const workers = Array.from({ length: WORKERS }, (_, i) =>
    startWorker({ name: "append-pieces", handle, seed: seed + i, count: PIECES, words }),
  );
  const results = workers.map(resultOf);
  await wordReaches(words, 0, WORKERS);
  Atomics.store(words, 1, 1);
  Atomics.notify(words, 1);
  const lengths = new Set<number>();
  const [key = ""] = APPENDED;
  for (let n = 0; n < PIECES; n++) lengths.add(store.append(key, piece(key, 0, n)));
  assert.deepEqual(await Promise.all(results), new Array(WORKERS).fill("appended"));
  assert.equal(lengths.size, PIECES);
  for (const each of APPENDED) {
    const value = store.get(each) ?? "";
    const found = checkPieces(value, each);
    const writers = each === key ? WORKERS + 1 : WORKERS;
    assert.equal(value.length, BASE_BYTES + writers * PIECES * PIECE_BYTES, seedText(seed));
    assert.deepEqual(
      [...found.values()].map(({ count }) => count),
      new Array(writers).fill(PIECES),
    );
    for (let i = 0; i < WORKERS; i++) {
      checkPieces(store.get(`{${each}}copy:${seed + i}`) ?? "", each);
    }
  }
  assert.equal(store.call("DEBUG", "HEAP-CHECK"), "OK");
  store.flushall();
  assert.ok(used(store) < REST_BYTES, `${used(store)} bytes`);
  await store.close();
});

/** Terminates a worker once `moment` has come, and checks that it leaves nothing behind. */
async function terminate(
  task: { name: string; count?: number },
  moment: (words: Int32Array) => Promise<void>,
): Promise<void> {
  const store = open({ memoryChunk: "64mb", shards: 4, enableDebugCommand: "yes" });
  store.set("long", Buffer.alloc(LONG_BYTES, "long"));
  const words = newWords(2);
  const worker = startWorker({ ...task, handle: store.handle, words });
  await moment(words).finally(() => worker.terminate());
  try {
    assert.equal(store.append("long", "!"), LONG_BYTES + 1);
    store.call("DEL", "long", "copy");
    await until("it is given back", () => used(store) < REST_BYTES);
    assert.equal(store.call("DEBUG", "HEAP-CHECK"), "OK");
  } finally {
    await store.close();
  }
}

for (const name of ["copy-for-ever", "read-for-ever"]) {
  test(`${name} holds no lock while it copies: terminated there, it breaks nothing`, async () => {
    for (const copies of [0.5, 1.5, 2.5]) {
      await terminate({ name, count: copies * LONG_BYTES }, (words) => wordReaches(words, 1, 1));
    }
  });

  test(`${name} is terminated at any moment, and nothing stays pinned`, async (t) => {
    const seed = testSeed(22);
    const random = new Random(seed);
    t.diagnostic(seedText(seed));
    // The scheduler decides how often the worker ends with a lock, which leaves nothing to check.
    for (let round = 0, checked = 0; round < ROUNDS || checked <= ROUNDS / 2; round++) {
      assert.ok(round < 10 * ROUNDS, `only ${checked} of ${round} rounds left the store whole`);
      try {
        await terminate({ name }, async (words) => {
          await wordReaches(words, 0, 1 + random.below(4));
          // The worker signals just before it takes a lock; this spreads the moments over its work.
          await delay(random.below(20));
        });
        checked++;
      } catch (error) {
        if (!(error instanceof StoreBroken)) throw error;
      }
    }
  });
}
