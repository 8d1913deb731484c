/** The thread that keeps a journal for replicas ends without `close`. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, rmSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import type { StoreThread } from "../../src/embed/store-thread.ts";
import { open, openReplica, type Store, type StoreHandle } from "../../src/entries/index.ts";
import { planTrio } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { memberOptions } from "./member-options.ts";
import { resultOf } from "./support.ts";

const INDEX: string = JSON.stringify(STORE_URL);
const CREATOR = `import(${INDEX}).then(({ open }) => {
  const { parentPort, workerData } = require("node:worker_threads");
  parentPort.postMessage(open(workerData).handle);
  parentPort.on("message", () => process.exit());
})`;
const MORE_THAN_A_RING: string = "x".repeat(16 << 20);

type Shared = { readonly store: Store; endCreator(): Promise<unknown> };

async function share(t: TestContext, options: object): Promise<Shared> {
  const worker = new Worker(CREATOR, { eval: true, workerData: { save: "", ...options } });
  t.after(() => worker.terminate());
  const store = open({ handle: (await resultOf(worker)) as StoreHandle });
  t.after(() => store.close());
  const endCreator = (): Promise<unknown> => {
    worker.postMessage(null);
    return once(worker, "exit");
  };
  return { store, endCreator };
}

async function onceFollowed(t: TestContext): Promise<Shared & { readonly dir: string }> {
  const dir = temporaryFolder();
  const listen = `127.0.0.1:${await freePort()}`;
  const shared = await share(t, { dir, listen, appendonly: false });
  t.after(() => removeFolder(dir));
  await (await openReplica(`redis://${listen}`)).close();
  return { ...shared, dir };
}

function threadOf(store: Store): StoreThread {
  return (store as unknown as { thread: StoreThread }).thread;
}

test("writes and save points go on", async (t) => {
  const { dir, endCreator, store } = await onceFollowed(t);
  await endCreator();
  store.set("k", MORE_THAN_A_RING);
  const file = path.join(dir, "dump.rdb");
  rmSync(file, { force: true });
  store.call("CONFIG", "SET", "save", "1 1");
  await until("a snapshot", async () => existsSync(file));
});

const NEEDS_PROC = { skip: process.platform !== "linux" };

test("a write that waits for room in the ring succeeds", NEEDS_PROC, async (t) => {
  const { endCreator, store } = await onceFollowed(t);
  const ended = endCreator();
  const { members } = threadOf(store);
  while (members.creator !== "gone") store.set("k", MORE_THAN_A_RING);
  await ended;
  assert.equal(store.incr("n"), 1);
});

test("a later handle in the first row keeps the journal of its own replicas", async (t) => {
  const { endCreator, store } = await onceFollowed(t);
  await endCreator();
  const late = open({ handle: store.handle });
  t.after(() => late.close());
  const port = await freePort();
  await late.listen({ port });
  const replica = await openReplica(`redis://127.0.0.1:${port}`);
  t.after(() => replica.close());
  for (const handle of [store, late]) threadOf(handle).reap();
  store.set("k", "v");
  await until("the replica has the write", async () => replica.get("k") === "v");
});

test("a member refuses writes at once, though its lease still holds", async (t) => {
  const [a, b, c] = await planTrio(t, { "replica-priority": 0 });
  const { endCreator, store } = await share(t, { ...memberOptions(a), replicaPriority: 100 });
  await Promise.all([b.start(), c.start()]);
  await until("a writes", () => store.callAsync("SET", "k", "v").then(Boolean, () => false));
  await endCreator();
  assert.throws(() => store.set("k", "lost"), { code: /^(MISCONF|NOREPLICAS)$/ });
});
