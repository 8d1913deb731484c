import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { open, type Store, StoreError } from "../entries/index.ts";

let store: Store;

beforeEach(() => {
  store = open({ memoryChunk: "16mb", shards: 16 });
});

afterEach(() => store.close());

const BYTES = Uint8Array.of(0, 255, 13, 10);

describe("sets", () => {
  test("have members", () => {
    assert.equal(store.sadd("s", "a", "é", "1", "a"), 3);
    assert.equal(store.sadd("s", BYTES), 1);
    assert.equal(store.scard("s"), 4);
    assert.equal(store.sismember("s", "é"), true);
    assert.equal(store.sismember("s", "b"), false);
    assert.deepEqual(store.smismember("s", "a", "b", BYTES), [true, false, true]);
    assert.equal(store.srem("s", "a", "b", BYTES), 2);
    assert.deepEqual(store.smembers("s"), ["é", "1"]);
    assert.deepEqual(store.smembersBuffer("s"), [Buffer.from("é"), Buffer.from("1")]);
    assert.deepEqual(store.smembers("none"), []);
    assert.equal(store.scard("none"), 0);
    assert.equal(store.smove("s", "t", "1"), true);
    assert.equal(store.smove("s", "t", "1"), false);
  });

  test("give members by chance", () => {
    store.sadd("s", "a");
    assert.equal(store.srandmember("s"), "a");
    assert.deepEqual(store.srandmember("s", -3), ["a", "a", "a"]);
    assert.deepEqual(store.srandmemberBuffer("s"), Buffer.from("a"));
    assert.deepEqual(store.srandmemberBuffer("s", 5), [Buffer.from("a")]);
    assert.equal(store.spop("s"), "a");
    assert.equal(store.spop("s"), null);
    assert.equal(store.srandmember("s"), null);
    assert.deepEqual(store.spop("s", 2), []);
    store.sadd("s", BYTES);
    assert.deepEqual(store.spopBuffer("s", 2), [Buffer.from(BYTES)]);
    assert.equal(store.spopBuffer("s"), null);
  });

  test("are combined", () => {
    store.sadd("a", "1", "2", "3");
    store.sadd("b", "2", "3", "4");
    assert.deepEqual(store.sinter("a", "b"), ["2", "3"]);
    assert.deepEqual(store.sunion("a", "b"), ["1", "2", "3", "4"]);
    assert.deepEqual(store.sdiff("a", "b"), ["1"]);
    assert.deepEqual(store.sinterBuffer("a", "b"), [Buffer.from("2"), Buffer.from("3")]);
    assert.equal(store.sunionBuffer("a", "b").length, 4);
    assert.deepEqual(store.sdiffBuffer("a", "b"), [Buffer.from("1")]);
    assert.equal(store.sintercard(["a", "b"]), 2);
    assert.equal(store.sintercard(["a", "b"], 1), 1);
    assert.equal(store.sinterstore("to", "a", "b"), 2);
    assert.equal(store.sunionstore("to", "a", "b"), 4);
    assert.equal(store.sdiffstore("to", "a", "b"), 1);
    assert.deepEqual(store.smembers("to"), ["1"]);
  });

  test("are walked over in pages", () => {
    const all = Array.from({ length: 1000 }, (_, i) => `member:${i}`);
    store.sadd("s", ...all);
    const page = store.sscan("s", 0, { COUNT: 5 });
    assert.notEqual(page.cursor, "0");
    assert.ok(page.elements.length >= 5 && page.elements.length < 1000);
    assert.deepEqual([...store.sscanIterator("s")].sort(), all.sort());
    const some = [...store.sscanBufferIterator("s", { MATCH: "*:99?", COUNT: 100 })];
    assert.equal(some.length, 10);
    assert.ok(Buffer.isBuffer(some[0]));
    const options = { TYPE: "set" } as object;
    assert.throws(() => store.sscan("s", 0, options), /unknown option TYPE/);
  });

  test("are no strings", () => {
    store.set("k", "v");
    assert.throws(() => store.sadd("k", "a"), StoreError);
    store.sadd("s", "a");
    assert.throws(() => store.get("s"), /WRONGTYPE/);
    assert.equal(store.objectEncoding("s"), "listpack");
  });
});
