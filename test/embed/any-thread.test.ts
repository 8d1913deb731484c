/** A worker commits by itself while the creating thread blocks, and may end within a commit. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { open, openReplica, type Store, type StoreHandle } from "../../src/entries/index.ts";
import { until } from "../replication/support.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { resultOf } from "./support.ts";

const INDEX: string = JSON.stringify(STORE_URL);
const INCR = "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n";
const SELECT = "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n";

function logged(t: TestContext, options: object = {}): { store: Store; file(): string } {
  const dir = temporaryFolder();
  const store = open({ dir, appendonly: true, shutdownTimeout: 0, ...options });
  t.after(() => store.close().then(() => removeFolder(dir)));
  const file = () => readFileSync(`${dir}/appendonlydir/appendonly.aof.1.incr.aof`, "latin1");
  return { store, file };
}

/** Blocks this thread until the code calls `stop`, which never returns. */
function blockFor(t: TestContext, { handle }: Store, code: string): Worker {
  const flag = new Int32Array(new SharedArrayBuffer(4));
  const source = `import(${INDEX}).then(async ({ open }) => {
    const { handle, flag } = require("node:worker_threads").workerData;
    const stop = () =>
      (Atomics.store(flag, 0, 1), Atomics.notify(flag, 0), Atomics.wait(flag, 0, 1));
    const store = open({ handle });
    ${code}
  })`;
  const worker = new Worker(source, { eval: true, workerData: { handle, flag } });
  t.after(() => worker.terminate());
  assert.notEqual(Atomics.wait(flag, 0, 0, 60_000), "timed-out");
  return worker;
}

for (const appendfsync of ["everysec", "always"]) {
  test(`${appendfsync}: a worker's writes are in the file when they return`, (t) => {
    const { file, store } = logged(t, { appendfsync });
    const long = `store.set("long", "x".repeat(9 << 20));`;
    blockFor(t, store, `store.incr("n"); ${long} await store.callAsync("INCR", "n"); stop();`);
    const set = `*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n$${9 << 20}\r\n${"x".repeat(9 << 20)}\r\n`;
    assert.ok(file() === SELECT + INCR + set + INCR);
  });
}

// The sockets of the portable I/O path have no descriptors.
for (const sink of process.env["ZEROHOP_IO"] === "portable" ? [] : ["File", "Socket"]) {
  test(`a worker that ends within its write to a ${sink.toLowerCase()} damages no copy`, async (t) => {
    const { file, store } = logged(t);
    const replica = await openReplica((await store.listen()).url);
    t.after(() => replica.close());
    store.incr("n");
    await store.callAsync("WAIT", 1, 0);
    const code = `
      const fs = require("node:fs"), { writeSync } = fs;
      fs.writeSync = (descriptor, bytes, at, length) => {
        if (!fs.fstatSync(descriptor).is${sink}()) return writeSync(descriptor, bytes, at, length);
        writeSync(descriptor, bytes, at, length >> 1);
        stop();
      };
      require("node:module").syncBuiltinESMExports();
      store.incr("n");`;
    await blockFor(t, store, code).terminate();
    assert.equal(store.incr("n"), 3);
    assert.equal(file(), SELECT + INCR.repeat(3));
    await until("the replica has all writes", async () => replica.get("n") === "3");
    assert.match(String(store.call("INFO", "stats")), /sync_full:1\r/);
  });
}

test("replicas lag while a worker that has made the store blocks, and then catch up", async (t) => {
  const listen = `127.0.0.1:${await freePort()}`;
  const flag = new Int32Array(new SharedArrayBuffer(4));
  const source = `import(${INDEX}).then(({ open }) => {
    const { parentPort, workerData: { flag, listen } } = require("node:worker_threads");
    parentPort.postMessage(open({ listen }).handle);
    parentPort.on("message", () => (parentPort.postMessage(0), Atomics.wait(flag, 0, 0)));
  })`;
  const creator = new Worker(source, { eval: true, workerData: { flag, listen } });
  const store = open({ handle: (await resultOf(creator)) as StoreHandle });
  const replica = await openReplica(`redis://${listen}`);
  t.after(() => Promise.all([replica.close(), store.close(), creator.terminate()]));
  store.incr("n");
  await store.callAsync("WAIT", 1, 0);
  creator.postMessage(0);
  await resultOf(creator);
  for (let n = 2; n < 100; n++) store.incr("n");
  assert.equal(await store.callAsync("INCR", "n"), 100);
  Atomics.store(flag, 0, 1);
  Atomics.notify(flag, 0);
  await until("the replica has all writes", async () => replica.get("n") === "100");
});

test("replicas lag while the creator blocks and only it could commit", async (t) => {
  const store = open();
  const replica = await openReplica((await store.listen()).url);
  t.after(() => replica.close().then(() => store.close()));
  store.incr("n");
  await store.callAsync("WAIT", 1, 0);
  // Other threads go by the creator's count of replicas for a second.
  store.call("CONFIG", "SET", "min-replicas-to-write", 1, "min-replicas-max-lag", 100);
  const code = `try {
      for (const end = Date.now() + 1500; Date.now() < end; Atomics.wait(flag, 0, 0, 10))
        store.incr("n");
      await store.callAsync("SET", "end", "reached");
    } finally { stop(); }`;
  blockFor(t, store, code);
  assert.equal(store.get("end"), "reached");
  await until("the replica has all writes", async () => replica.get("end") === "reached");
  assert.equal(replica.get("n"), store.get("n"));
});
