/** Writes that race with the `close()` of a store that others follow. */
import assert from "node:assert/strict";
import { mkdirSync, rmSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { open, openReplica, type Store, type StoreOptions } from "../../src/entries/index.ts";
import { planTrio } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { memberOptions } from "./member-options.ts";
import { resultOf } from "./support.ts";

const INDEX: string = JSON.stringify(STORE_URL);
const COUNTER = `import(${INDEX}).then(({ open }) => {
  const { parentPort, workerData } = require("node:worker_threads");
  const store = open({ handle: workerData });
  let last = 0;
  try {
    for (;;) last = store.incr("n");
  } catch ({ message }) {
    store.close();
    parentPort.postMessage({ last, message });
  }
})`;
const REFUSED = { code: "CLOSED", message: /is closing/ };

async function followed(t: TestContext, options: StoreOptions = {}): Promise<[Store, Store]> {
  const store = open(options);
  t.after(() => store.close());
  const replica = await openReplica((await store.listen()).url);
  t.after(() => replica.close());
  store.set("n", "1");
  await store.callAsync("WAIT", 1, 0);
  return [store, replica];
}

test("a primary refuses the writes of all handles while it closes", async (t) => {
  const [store, replica] = await followed(t);
  const other = open({ handle: store.handle });
  t.after(() => other.close());
  other.incr("n");
  const closed = store.close();
  for (const handle of [store, other]) {
    assert.throws(() => handle.incr("n"), REFUSED);
    assert.throws(() => handle.multi().incr("n").exec(), /is closing/);
    assert.throws(() => handle.call("EVAL", "redis.call('INCR', 'n')", 0), /is closing/);
    assert.equal(handle.get("n"), "2");
  }
  await assert.rejects(other.callAsync("INCR", "n"), REFUSED);
  await closed;
  assert.equal(replica.get("n"), "2");
  assert.equal(other.incr("n"), 3);
});

test("a handle that serves no replicas takes writes while it closes", async (t) => {
  const [primary] = await followed(t);
  for (const store of [open(), open({ handle: primary.handle })]) {
    await store.listen();
    const closed = store.close();
    assert.equal(store.set("k", "v"), "OK");
    await closed;
  }
});

test("after a failed close, writes are refused if the replicas are cut off", async (t) => {
  const dir = temporaryFolder();
  const [store] = await followed(t, { dir });
  store.call("CONFIG", "SET", "stop-writes-on-bgsave-error", "no");
  t.after(() => removeFolder(dir));
  const file = path.join(dir, "dump.rdb");
  rmSync(file, { force: true });
  mkdirSync(file);
  try {
    assert.throws(() => store[Symbol.dispose](), { code: "DATA" });
    assert.equal(store.incr("n"), 2);
    await assert.rejects(store.close(), { code: "DATA" });
    assert.throws(() => store.incr("n"), REFUSED);
  } finally {
    rmSync(file, { recursive: true });
  }
});

for (const end of [Symbol.asyncDispose, Symbol.dispose] as const) {
  test(`a follower has exactly a worker's acknowledged writes: ${end.description}`, async (t) => {
    let owner: Store | undefined;
    t.after(() => owner?.close());
    const [a, b] = await planTrio(t, { scopes: "=a|b" });
    const store = open({ ...memberOptions(a), save: "" });
    owner = store;
    await b.start();
    await until("a writes", () => store.callAsync("SET", "n", 0).then(Boolean, () => false));
    await store.callAsync("WAIT", 1, 0);
    const worker = new Worker(COUNTER, { eval: true, workerData: store.handle });
    t.after(() => worker.terminate());
    const result = resultOf(worker);
    await until("the worker writes", async () => Number(store.get("n")) > 20);
    await store[end]();
    const { last, message } = (await result) as { last: number; message: string };
    assert.match(message, /^(CLOSED The store is closing|MISCONF The handle that made)/);
    await b.untilSays("GET n", String(last));
  });
}
