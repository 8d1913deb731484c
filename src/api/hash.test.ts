/** The methods of hash commands: what they take and what comes of it. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { open, type Store } from "../entries/index.ts";

let store: Store;

beforeEach(() => {
  store = open({ memoryChunk: "16mb", shards: 16 });
});

afterEach(() => store.close());

test("fields are set and read, one or many", () => {
  assert.equal(store.hset("h", "a", "1"), 1);
  assert.equal(store.hset("h", { a: "2", b: "é" }), 1);
  assert.equal(store.hset("h", new Map([["c", "3"]])), 1);
  assert.equal(store.hget("h", "b"), "é");
  assert.deepEqual(store.hgetBuffer("h", "b"), Buffer.from("é"));
  assert.equal(store.hget("h", "none"), null);
  assert.deepEqual(store.hmget("h", "a", "none"), ["2", null]);
  assert.deepEqual(store.hmgetBuffer("h", "a"), [Buffer.from("2")]);
  assert.deepEqual({ ...store.hgetall("h") }, { a: "2", b: "é", c: "3" });
  assert.deepEqual({ ...store.hgetall("none") }, {});
  assert.deepEqual(store.hkeys("h"), ["a", "b", "c"]);
  assert.deepEqual(store.hvalsBuffer("h")[2], Buffer.from("3"));
  assert.equal(store.hsetnx("h", "a", "9"), false);
  assert.equal(store.hexists("h", "a"), true);
  assert.equal(store.hstrlen("h", "b"), 2);
  assert.equal(store.hdel("h", "a", "b", "none"), 2);
  assert.equal(store.hlen("h"), 1);
});

test("any field has a place in the object of hgetall", () => {
  store.hset("h", "__proto__", "x");
  store.hset("h", "constructor", "y");
  const fields = store.hgetall("h");
  assert.deepEqual(Object.entries(fields), [
    ["__proto__", "x"],
    ["constructor", "y"],
  ]);
  assert.equal("toString" in fields, false);
  assert.deepEqual([...store.hgetallBuffer("h").keys()].map(String), ["__proto__", "constructor"]);
});

test("numbers come as numbers while they are exact", () => {
  assert.equal(store.hincrby("h", "n", 5), 5);
  assert.equal(store.hincrby("h", "n", 2n ** 60n), 2n ** 60n + 5n);
  assert.equal(store.hincrbyfloat("h", "f", "0.1"), "0.1");
});

test("fields are drawn and walked over", () => {
  const all = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`f${i}`, `${i}`]));
  store.hset("h", all);
  assert.deepEqual(Object.fromEntries(store.hscanIterator("h", { COUNT: 50 })), all);
  assert.deepEqual([...store.hscanIterator("h", { MATCH: "f77" })], [["f77", "77"]]);
  assert.equal(new Set([...store.hscanBufferIterator("h")].map(([name]) => `${name}`)).size, 1000);
  assert.ok((store.hrandfield("h") ?? "") in all);
  assert.equal(store.hrandfield("none"), null);
  assert.equal(new Set(store.hrandfield("h", 20)).size, 20);
  for (const [field, value] of store.hrandfieldWithValues("h", -5)) assert.equal(all[field], value);
});

test("fields have times of their own", (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  store.hset("h", { a: "1", b: "2", c: "3" });
  assert.deepEqual(store.hexpire("h", 1000, ["a", "none"]), [1, -2]);
  assert.deepEqual(store.hexpire("h", 10, ["a", "b"], "NX"), [0, 1]);
  assert.deepEqual(store.httl("h", "a", "c", "none"), [1000, -1, -2]);
  assert.deepEqual(store.hpexpireat("h", 4e12, ["c"]), [1]);
  assert.deepEqual(store.hpexpiretime("h", "c"), [4e12]);
  assert.deepEqual(store.hexpiretime("h", "c"), [4e9]);
  assert.deepEqual(store.hpersist("h", "c", "none"), [1, -2]);
  assert.deepEqual(store.hgetex("h", ["c", "none"], { EX: 60 }), ["3", null]);
  assert.deepEqual(store.httl("h", "c"), [60]);
  assert.equal(store.hsetex("h", { c: "4", d: "5" }, { FXX: true, PX: 5000 }), false);
  assert.equal(store.hsetex("h", { c: "4" }, { KEEPTTL: true }), true);
  assert.deepEqual(store.httl("h", "c"), [60]);
  assert.deepEqual(store.hgetdel("h", "c", "none"), ["4", null]);
  assert.throws(() => store.hsetex("h", { a: "1" }, { GT: true } as never), /unknown option GT/);
});
