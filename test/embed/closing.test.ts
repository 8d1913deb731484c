/** What the files of an embedded store hold, in whatever order and way its handles end. */
import assert from "node:assert/strict";
import { once } from "node:events";
import fs, { existsSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import type { StoreThread } from "../../src/embed/store-thread.ts";
import { open, type Store, type StoreHandle } from "../../src/entries/index.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";
import { newWords, resultOf, wordReaches } from "./support.ts";

const INDEX: string = JSON.stringify(STORE_URL);

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

/** A worker whose program has `store`, `words` and `post`. */
function inWorker(t: TestContext, options: object, program: string, words = newWords(1)): Worker {
  const source = `import(${INDEX}).then(async ({ open }) => {
    const { parentPort, workerData: { options, words } } = require("node:worker_threads");
    const post = (value) => parentPort.postMessage(value);
    const store = open(options);
    ${program} })`;
  const worker = new Worker(source, { eval: true, workerData: { options, words } });
  t.after(() => worker.terminate());
  return worker;
}

async function kept(options: object, ...keys: string[]): Promise<unknown> {
  const store = open({ ...options, save: "" });
  const values = store.call("MGET", ...keys);
  await store.close();
  return values;
}

test("handles that close at the same time save the writes of all", async (t) => {
  const dir = folder(t);
  const store = open({ dir, appendonly: false });
  const words = newWords(2);
  // Each stops where it has decided whether to save and still has its row, until both are there.
  const program = `post(); Atomics.wait(words, 0, 0);
    store.incr("n");
    const { node } = store.thread;
    const close = node.close.bind(node);
    node.close = () => {
      Atomics.add(words, 1, 1); Atomics.notify(words, 1); Atomics.wait(words, 1, 1); close();
    };
    await store.close(); post();`;
  const workers = [1, 2].map(() => inWorker(t, { handle: store.handle }, program, words));
  await Promise.all(workers.map(resultOf));
  await store.close();
  Atomics.store(words, 0, 1);
  Atomics.notify(words, 0);
  await Promise.all(workers.map(resultOf));
  assert.deepEqual(await kept({ dir }, "n"), ["2"]);
});

async function exitAfterSwitch(dir: string, options: object, end: string): Promise<void> {
  const source = `import { open } from ${INDEX};
    process.chdir(${JSON.stringify(dir)});
    const store = open(${JSON.stringify(options)});
    store.set("before", "1");
    open({ handle: store.handle }).call("CONFIG", "SET", "appendonly", "yes");
    store.set("after", "2"); ${end}`;
  const { stderr } = await runProgram(process.execPath, ["--input-type=module", "-e", source]);
  assert.equal(stderr, "");
  assert.deepEqual(await kept({ dir, appendonly: true }, "before", "after"), ["1", "2"]);
}

test("an exit right after appendonly is switched on leaves a whole log", async (t) => {
  for (const end of ["", "process.exit();"])
    await exitAfterSwitch(folder(t), { dir: ".", save: "" }, end);
});

test("so it does in a store that was opened without dir", async (t) => {
  await exitAfterSwitch(folder(t), {}, "");
});

test("each close() tries again to write the first base", async (t) => {
  const dir = folder(t);
  const store = open({ dir, appendonly: false, save: "" });
  writeFileSync(path.join(dir, "appendonlydir"), "no folder");
  store.call("CONFIG", "SET", "appendonly", "yes");
  store.set("k", "v");
  await assert.rejects(store.close(), /has no base/);
  await assert.rejects(store.close(), /has no base/);
  assert.match(String(store.call("INFO", "persistence")), /aof_rewrites_consecutive_failures:2/);
  assert.equal(store.call("CONFIG", "SET", "appendonly", "yes"), "OK");
  rmSync(path.join(dir, "appendonlydir"));
  await store.close();
  assert.deepEqual(await kept({ dir, appendonly: true }, "k"), ["v"]);
});

test("each close() tries again to append to the log", async (t) => {
  const options = { dir: folder(t), appendonly: true, save: "" };
  const store = open(options);
  const full = t.mock.method(fs, "writeSync", () => {
    throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
  });
  syncBuiltinESMExports();
  try {
    assert.throws(() => store.set("k", "v"), { code: "MISCONF" });
    await assert.rejects(store.close(), { code: "DATA" });
  } finally {
    full.mock.restore();
    syncBuiltinESMExports();
  }
  await store.close();
  assert.deepEqual(await kept(options, "k"), ["v"]);
});

const REFUSED: RegExp = /'appendonly'.* the handle that made this store/;
/** Waits outside of any call, where a worker can be terminated without harm. */
const IDLE = "post(store.handle); Atomics.wait(words, 0, 0);";

/** A handle of a store whose creator has set `k` and was terminated. */
async function orphan(t: TestContext, options: object, program = ""): Promise<Store> {
  const worker = inWorker(t, options, `store.set("k", "v"); ${program} ${IDLE}`);
  const store = open({ handle: (await resultOf(worker)) as StoreHandle });
  await worker.terminate();
  return store;
}

test("once the creator is closed, appendonly is refused, and save and dir work", async (t) => {
  const dir = folder(t);
  const store = open({
    dir: folder(t),
    appendonly: false,
    save: "",
    enableProtectedConfigs: "yes",
  });
  const program = `post(); await new Promise((go) => parentPort.once("message", go));
    let answer;
    try { answer = store.call("CONFIG", "SET", "appendonly", "yes"); }
    catch (error) { answer = error.message; }
    store.call("CONFIG", "SET", "save", "900 1", "dir", ${JSON.stringify(dir)});
    store.set("k", "v");
    await store.close(); post(answer);`;
  const worker = inWorker(t, { handle: store.handle }, program);
  await once(worker, "message");
  await store.close();
  worker.postMessage(null);
  assert.match(String(await resultOf(worker)), REFUSED);
  assert.deepEqual(await kept({ dir }, "k"), ["v"]);
});

test("a handle that is opened after the creator's close is refused appendonly too", async (t) => {
  const store = open({ dir: folder(t), appendonly: true });
  const other = open({ handle: store.handle });
  await store.close();
  const late = open({ handle: other.handle });
  assert.throws(() => late.call("CONFIG", "SET", "appendonly", "yes"), REFUSED);
  await Promise.all([late.close(), other.close()]);
});

test("the creator's close() writes a log that another thread is just switching on", async (t) => {
  const dir = folder(t);
  const store = open({ dir, appendonly: false, save: "" });
  store.set("k", "v");
  const words = newWords(1);
  // It stops between the check and the change, until the creator waits or has closed.
  const program = `const { settings } = store.thread.server;
    const publish = settings.publishConfig.bind(settings);
    settings.publishConfig = (changes) => {
      Atomics.store(words, 0, 1); Atomics.notify(words, 0); Atomics.wait(words, 0, 1);
      publish(changes);
    };
    const answer = store.call("CONFIG", "SET", "appendonly", "yes");
    await store.close(); post(answer);`;
  const answer = resultOf(inWorker(t, { handle: store.handle }, program, words));
  await wordReaches(words, 0, 1);
  const resume = (): void => {
    Atomics.store(words, 0, 2);
    Atomics.notify(words, 0);
  };
  (store as unknown as { thread: StoreThread }).thread.soon(resume);
  await store.close();
  resume();
  assert.equal(await answer, "OK");
  assert.deepEqual(await kept({ dir, appendonly: true }, "k"), ["v"]);
});

test("appendonly is refused once the creator is terminated", async (t) => {
  const store = await orphan(t, { dir: folder(t), appendonly: false });
  assert.throws(() => store.call("CONFIG", "SET", "appendonly", "yes"), REFUSED);
  await store.close();
});

test("writes are refused if the creator is terminated before it begins the log", async (t) => {
  const program = `store.call("CONFIG", "SET", "appendonly", "yes");`;
  const store = await orphan(t, { dir: folder(t) }, program);
  assert.throws(() => store.set("k", "lost"), { code: "MISCONF" });
  await store.close();
});

test("a later handle leaves the log of a terminated creator as it is", async (t) => {
  const options = { dir: folder(t), appendonly: true, save: "" };
  const store = await orphan(t, options);
  const late = open({ handle: store.handle });
  // Tasks run in the order of their times, so this one follows the handle's first housekeeping.
  let hasKeptHouse = false;
  const { thread } = late as unknown as { thread: StoreThread };
  thread.after(100, () => (hasKeptHouse = true));
  thread.hurry(() => hasKeptHouse);
  await Promise.all([late.close(), store.close()]);
  assert.deepEqual(await kept(options, "k"), ["v"]);
});

for (const writer of ["the creator", "a handle that outlives the creator"]) {
  test(`${writer} saves at close(), though the last handle is terminated`, async (t) => {
    const dir = folder(t);
    const store = open({ dir, appendonly: false });
    const worker = inWorker(t, { handle: store.handle }, IDLE);
    await resultOf(worker);
    const handle = writer === "the creator" ? store : open({ handle: store.handle });
    if (handle !== store) await store.close();
    handle.set("k", "v");
    await handle.close();
    await worker.terminate();
    assert.deepEqual(await kept({ dir }, "k"), ["v"]);
  });
}

test("other handles save neither while the creator is open nor without a change", async (t) => {
  const dir = folder(t);
  const file = path.join(dir, "dump.rdb");
  const store = open({ dir, appendonly: false });
  const [early, late, last] = [1, 2, 3].map(() => open({ handle: store.handle }));
  early!.set("k", "v");
  await early!.close();
  assert.ok(!existsSync(file));
  await store.close();
  rmSync(file);
  await late!.close();
  assert.ok(!existsSync(file));
  await last!.close();
  assert.deepEqual(await kept({ dir }, "k"), ["v"]);
});
