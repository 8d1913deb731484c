/** The own writes of a replica that several handles share. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { Redis } from "ioredis";
import { open, openReplica, type StoreHandle } from "../../src/entries/index.ts";
import { until } from "../replication/support.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { resultOf } from "./support.ts";

const INDEX: string = JSON.stringify(STORE_URL);
const CREATOR = `import(${INDEX}).then(({ open }) => {
  const { parentPort } = require("node:worker_threads");
  const store = open();
  parentPort.postMessage(store.handle);
  parentPort.on("message", async (end) => {
    if (end === "closes") await store.close();
    process.exit();
  });
})`;

async function primaryPort(t: TestContext): Promise<number> {
  const primary = open();
  t.after(() => primary.close());
  primary.set("synced", "1");
  return (await primary.listen()).port;
}

test("the log has the writes of handles that were opened after the sync", async (t) => {
  const options = { dir: temporaryFolder(), appendonly: true, save: "" };
  t.after(() => removeFolder(options.dir));
  const replica = await openReplica(`redis://127.0.0.1:${await primaryPort(t)}`, options);
  await until("the log has its base", async () =>
    /aof_rewrite_in_progress:0/.test(String(replica.call("INFO", "persistence"))),
  );
  const early = open({ handle: replica.handle });
  replica.call("CONFIG", "SET", "replica-read-only", "no");
  const late = open({ handle: early.handle });
  for (const handle of [replica, early, late]) handle.incr("n");
  for (const handle of [late, early, replica]) await handle.close();
  const store = open(options);
  const kept = store.get("n");
  await store.close();
  assert.equal(kept, "3");
});

for (const end of ["closes", "exits"]) {
  test(`without a log, writes go on after the creator ${end}`, async (t) => {
    const worker = new Worker(CREATOR, { eval: true });
    t.after(() => worker.terminate());
    const store = open({ handle: (await resultOf(worker)) as StoreHandle });
    const client = new Redis((await store.listen()).port, "127.0.0.1", { commandTimeout: 10_000 });
    t.after(() => client.disconnect());
    t.after(() => store.close());
    await client.config("SET", "replica-read-only", "no");
    await client.replicaof("127.0.0.1", await primaryPort(t));
    await until("the sync", async () => (await client.get("synced").catch(() => null)) === "1");
    worker.postMessage(end);
    await once(worker, "exit");
    const successor = open({ handle: store.handle });
    t.after(() => successor.close());
    for (const handle of [store, successor]) handle.set("more than a ring", "x".repeat(16 << 20));
    assert.equal(await client.incr("n"), 1);
  });
}
