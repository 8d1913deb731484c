import assert from "node:assert/strict";
import { after, test } from "node:test";
import { open } from "../entries/index.ts";

const store = open({ memoryChunk: "16mb", shards: 16 });
after(() => store.close());

test("documents go in and come out as values", () => {
  assert.equal(store.jsonSet("a", "$", { name: "Zoë", old: 1 }), "OK");
  assert.equal(store.jsonSet("a", "$", 1, { NX: true }), null);
  assert.equal(store.jsonMset(["a", "$.n", 1], ["b", "$", "12"]), "OK");
  assert.equal(store.jsonMerge("a", "$", { old: null }), "OK");
  assert.deepEqual(store.jsonMget(["a", "b", "none"]), [{ name: "Zoë", n: 1 }, "12", null]);
  assert.deepEqual(store.jsonGet("a", "$.name"), ["Zoë"]);
  assert.deepEqual([store.jsonType("a"), store.jsonType("none")], [["object"], null]);
  assert.deepEqual([store.jsonObjKeys("a"), store.jsonObjLen("a")], [[["name", "n"]], [2]]);
  assert.deepEqual([store.jsonClear("a"), store.jsonDel("a"), store.jsonGet("a")], [1, 1, null]);
  assert.throws(() => store.jsonGet("b", "name"), /must be JSONPath/);
  assert.throws(() => store.jsonSet("b", "$", undefined), /the value is undefined/);
});

test("a result has an entry for each match", () => {
  store.jsonSet("k", "$", { n: 1, on: true, s: "é", l: [] });
  assert.deepEqual(store.jsonNumIncrBy("k", "$.*", 0.5), [1.5, null, null, null]);
  assert.deepEqual(store.jsonNumMultBy("k", "$.n", 2), [3]);
  assert.deepEqual(store.jsonToggle("k", "$.*"), [null, false, null, null]);
  assert.deepEqual(
    [store.jsonStrAppend("k", "$.s", '"'), store.jsonStrLen("k", "$.s")],
    [[3], [3]],
  );
  assert.deepEqual(store.jsonArrAppend("k", "$.l", "a", { b: 1 }), [2]);
  assert.deepEqual(store.jsonArrInsert("k", "$.l", 0, null), [3]);
  assert.deepEqual(store.jsonArrIndex("k", "$.l", "a"), [1]);
  assert.deepEqual(store.jsonArrPop("k", "$.l"), [{ b: 1 }]);
  assert.deepEqual([store.jsonArrTrim("k", "$.l", 1, 1), store.jsonArrLen("k", "$.l")], [[1], [1]]);
});

test("scripts call the commands, and clients find the module", () => {
  const script = `redis.call('JSON.SET', KEYS[1], '$', '[1.0]') return redis.call('JSON.GET', KEYS[1])`;
  assert.equal(store.call("EVAL", script, 1, "s"), "[1.0]");
  assert.match(String(store.call("INFO", "modules")), /^module:name=ReJSON,ver=80800,/m);
  assert.match(String(store.call("COMMAND", "LIST", "FILTERBY", "MODULE", "ReJSON")), /json\.get/);
});
