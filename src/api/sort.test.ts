import assert from "node:assert/strict";
import { test } from "node:test";
import { open } from "../entries/index.ts";

test("sort has all options of SORT", async () => {
  const store = open({ memoryChunk: "16mb", shards: 16 });
  store.sadd("s", "3", "1", "10");
  store.mset({ w3: "c", w1: "b", w10: "a", n1: "one" });
  assert.deepEqual(store.sort("s"), ["1", "3", "10"]);
  assert.deepEqual(store.sort("s", { DESC: true, LIMIT: [0, 2] }), ["10", "3"]);
  assert.deepEqual(store.sort("s", { ALPHA: true }), ["1", "10", "3"]);
  assert.deepEqual(store.sort("s", { BY: "w*", ALPHA: true }), ["10", "1", "3"]);
  assert.deepEqual(store.sort("s", { GET: "n*" }), ["one", null, null]);
  assert.deepEqual(store.sort("s", { GET: ["#", "n*"], LIMIT: [0, 1] }), ["1", "one"]);
  assert.deepEqual(store.sortBuffer("s", { LIMIT: [1, 1] }), [Buffer.from("3")]);
  assert.equal(store.sortStore("to", "s", { DESC: true }), 3);
  assert.deepEqual(store.call("LRANGE", "to", 0, -1), ["10", "3", "1"]);
  assert.throws(() => store.sort("s", { STORE: "x" } as object), /unknown option STORE/);
  await store.close();
});
