/** An embedded store with an append-only file. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { open, type Store } from "../../src/entries/index.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { startWorker } from "./support.ts";

const INDEX = JSON.stringify(STORE_URL);

function logged(t: TestContext): { dir: string; appendonly: true; save: "" } {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return { dir, appendonly: true, save: "" };
}

/** Runs a program on a store in another process, and opens what it has left. */
function after(options: object, program: string): Store {
  const source = `import { open } from ${INDEX}; const store = open(${JSON.stringify(options)}); ${program}`;
  const { error, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", source], {
    timeout: 120_000,
  });
  assert.equal(error ?? String(stderr), "");
  return open(options);
}

test("always: kill -9 right after a call loses nothing", async (t) => {
  const program = `for (let i = 0; i < 20; i++) store.incr("n");
    store.db(3).multi().rpush("l", "a").rpush("l", "b").exec(); process.kill(process.pid, 9);`;
  const store = after({ ...logged(t), appendfsync: "always" }, program);
  assert.equal(store.get("n"), "20");
  assert.deepEqual(store.db(3).lrange("l", 0, -1), ["a", "b"]);
  await store.close();
});

test("an exit without close() loses nothing", async (t) => {
  for (const end of ["", "process.exit();"]) {
    const store = after(logged(t), `for (let i = 0; i < 100; i++) store.incr("n"); ${end}`);
    assert.equal(store.get("n"), "100");
    await store.close();
  }
});

test("a loop that never yields is logged and rewritten, and gets its own replies", async (t) => {
  const options = { ...logged(t), autoAofRewriteMinSize: "1mb" };
  const store = open(options);
  let n = 0;
  while (!/aof_rewrites:([3-9]|\d\d)/.test(String(store.call("INFO", "persistence")))) {
    assert.ok(n < 1_000_000, "the log is not rewritten");
    store.set(`k${n % 50}`, "x".repeat(2000));
    assert.equal(store.incr("n"), ++n);
  }
  store.set("large", Buffer.alloc(20 << 20));
  await store.close();
  const again = open(options);
  assert.equal(again.get("n"), String(n));
  assert.equal(again.strlen("large"), 20 << 20);
  await again.close();
});

test("other handles are logged too, and only read once the first is closed", async (t) => {
  const options = { ...logged(t), appendfsync: "always" } as const;
  const store = open(options);
  const near = open({ handle: store.handle });
  const source = `import(${INDEX}).then(({ open }) => {
    const store = open({ handle: require("node:worker_threads").workerData });
    for (let i = 0; i < 20; i++) store.incr("n");
    store.set("large", Buffer.alloc(20 << 20));
    return store.close(); })`;
  await once(new Worker(source, { eval: true, workerData: store.handle }), "exit");
  assert.equal(near.incr("n"), 21);
  await store.close();
  assert.throws(() => near.incr("n"), { code: "MISCONF" });
  assert.equal(near.get("n"), "21");
  await near.close();
  const again = open(options);
  assert.equal(again.get("n"), "21");
  await again.close();
});

test("a damaged log is refused with its offset", async (t) => {
  const options = logged(t);
  await open(options).close();
  appendFileSync(`${options.dir}/appendonlydir/appendonly.aof.1.incr.aof`, "*1\r\n$4\r\nWHAT\r\n");
  assert.throws(() => open(options), { code: "DATA", message: /incr\.aof: WHAT.* at offset 0$/ });
});

test("a thread that ends while its change waits for room in the journal breaks the store", async (t) => {
  const options = logged(t);
  const store = open(options);
  // With timestamps, only this thread makes room.
  store.call("CONFIG", "SET", "aof-timestamp-enabled", "yes");
  store.set("before", "kept");
  const { handle } = store;
  const seen = new Int32Array(new SharedArrayBuffer(4));
  // A call on this thread would give the journal a turn, and the ring would not stay full.
  const source = `import(${INDEX}).then(async ({ open }) => {
    const { parentPort, workerData: { handle, seen } } = require("node:worker_threads");
    const store = open({ handle });
    parentPort.postMessage("open");
    while (store.exists("long") === 0);
    await store.close();
    Atomics.store(seen, 0, 1);
    Atomics.notify(seen, 0); })`;
  const observer = new Worker(source, { eval: true, workerData: { handle, seen } });
  t.after(() => observer.terminate());
  await once(observer, "message");
  const worker = startWorker({ name: "set-long", handle, count: 6 << 20 });
  assert.notEqual(Atomics.wait(seen, 0, 0, 60_000), "timed-out", "the worker does not write");
  await worker.terminate();
  assert.throws(() => store.set("after", "v"), { name: "StoreBroken", code: "BROKEN" });
  await store.close();
  const again = open(options);
  assert.deepEqual(again.keys("*"), ["before"]);
  await again.close();
});
