/** A store's handles share one copy of a library's variables: that of the creating handle. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { open, type Store, type StoreHandle } from "../../src/entries/index.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { resultOf } from "./support.ts";

const COUNTER = `#!lua name=ids
  local n = 0
  redis.register_function('id', function(keys)
    n = n + 1
    if keys[1] then redis.call('SET', keys[1], n) end
    return n
  end)`;
const CONSTANT = `#!lua name=shop
  local PRICES = {tea = 3}
  redis.register_function('price', function(keys, args)
    args[1] = PRICES[args[1]]
    return args[1]
  end)`;
/** Creates the store. A message makes it wait on a shared word, or exit if it has none. */
const CREATOR = `import(${JSON.stringify(STORE_URL)}).then(({ open }) => {
  const { parentPort, workerData } = require("node:worker_threads");
  globalThis.store = open(workerData);
  parentPort.postMessage(store.handle);
  parentPort.on("message", (word) => {
    if (word === null) process.exit();
    parentPort.postMessage("waiting");
    Atomics.wait(word, 0, 0);
  });
})`;

async function createdElsewhere(t: TestContext, options = {}): Promise<[Store, Worker]> {
  const worker = new Worker(CREATOR, { eval: true, workerData: { save: "", ...options } });
  const store = open({ handle: (await resultOf(worker)) as StoreHandle });
  t.after(() => store.close().then(() => worker.terminate()));
  for (const library of [COUNTER, CONSTANT]) store.call("FUNCTION", "LOAD", library);
  return [store, worker];
}

test("two handles of one thread count together", async () => {
  await using first = open();
  await using second = open({ handle: first.handle });
  second.call("FUNCTION", "LOAD", COUNTER);
  const ids = [first, second, first, second].map((store) => store.call("FCALL", "id", 0));
  assert.deepEqual(ids, [1, 2, 3, 4]);
});

test("every kind of call on another thread's handle counts on", async (t) => {
  const dir = temporaryFolder();
  const [store] = await createdElsewhere(t, { dir });
  t.after(() => removeFolder(dir));
  assert.equal(store.call("FCALL", "id", 1, "last"), 1);
  assert.equal(await store.callAsync("FCALL", "id", 0), 2);
  assert.deepEqual(store.multi().get("last").call("FCALL", "id", 0).exec(), ["1", 3]);
  const watch = store.watch("last");
  store.set("last", 0);
  assert.equal(watch.multi().call("FCALL", "id", 0).exec(), null);
  assert.throws(() => store.call("FCALL_RO", "id", 0), { code: "ERR" });
  const client = await RespClient.connect({ host: "127.0.0.1", port: (await store.listen()).port });
  assert.equal(show((await client.call("FCALL", "id", 0)).reply), ":4");
  client.close();
});

test("a call that the creating thread does not take is refused, and never runs", async (t) => {
  const [store, worker] = await createdElsewhere(t);
  const word = new Int32Array(new SharedArrayBuffer(4));
  worker.postMessage(word);
  await once(worker, "message");
  assert.equal(store.call("FCALL", "price", 0, "tea"), 3);
  assert.throws(() => store.call("FCALL", "id", 0), { code: "TIMEOUT" });
  Atomics.store(word, 0, 1);
  Atomics.notify(word, 0);
  assert.equal(store.call("FCALL", "id", 0), 1);
});

test("once the creating handle is gone, only a library without state runs", async (t) => {
  const [store, worker] = await createdElsewhere(t);
  assert.equal(store.call("FCALL", "id", 0), 1);
  worker.postMessage(null);
  await once(worker, "exit");
  assert.throws(() => store.call("FCALL", "id", 0), { code: "MISCONF" });
  await using inFirstRow = open({ handle: store.handle });
  assert.throws(() => inFirstRow.call("FCALL", "id", 0), { code: "MISCONF" });
  assert.equal(store.call("FCALL", "price", 0, "tea"), 3);
});
