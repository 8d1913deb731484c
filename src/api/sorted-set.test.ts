import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { open, type Store, StoreError } from "../entries/index.ts";

let store: Store;

beforeEach(() => {
  store = open({ memoryChunk: "16mb", shards: 16 });
});

afterEach(() => store.close());

const BYTES = Uint8Array.of(0, 255, 13, 10);

describe("sorted sets", () => {
  test("have members with scores", () => {
    assert.equal(store.zadd("z", { a: 1, b: 2.5 }), 2);
    assert.equal(store.zadd("z", new Map([["é", Number.POSITIVE_INFINITY]])), 1);
    assert.equal(store.zadd("z", [[BYTES, -1]]), 1);
    assert.equal(store.zadd("z", { a: 5, c: 1 }, { NX: true }), 1);
    assert.equal(store.zadd("z", { a: 5 }, { XX: true, CH: true }), 1);
    assert.equal(store.zadd("z", { a: 2 }, { INCR: true }), 7);
    assert.equal(store.zadd("z", { a: -2 }, { INCR: true, GT: true }), null);
    assert.equal(store.zincrby("z", 0.5, "b"), 3);
    assert.equal(store.zscore("z", "b"), 3);
    assert.equal(store.zscore("z", "é"), Number.POSITIVE_INFINITY);
    assert.equal(store.zscore("z", "x"), null);
    assert.deepEqual(store.zmscore("z", "a", "x", BYTES), [7, null, -1]);
    assert.equal(store.zcard("z"), 5);
    assert.equal(store.zrank("z", "b"), 2);
    assert.equal(store.zrevrank("z", "b"), 2);
    assert.equal(store.zrank("z", "x"), null);
    assert.equal(store.zrem("z", "a", "x", BYTES), 2);
    assert.throws(() => store.zadd("z", { a: Number.NaN }), /not a valid float/);
    assert.throws(() => store.zadd("z", { a: 1 }, { IF: 1 } as object), /unknown option IF/);
  });

  test("have ranges by index, score and name", () => {
    store.zadd("z", { a: 1, b: 2, c: 3, d: 4 });
    assert.deepEqual(store.zrange("z", 0, -1), ["a", "b", "c", "d"]);
    assert.deepEqual(store.zrange("z", 0, 1, { REV: true }), ["d", "c"]);
    assert.deepEqual(store.zrange("z", 2, "+inf", { BYSCORE: true, LIMIT: [1, 1] }), ["c"]);
    const pairs = store.zrange("z", "(1", 3, { BYSCORE: true, WITHSCORES: true });
    assert.deepEqual(Object.fromEntries(pairs), { b: 2, c: 3 });
    assert.deepEqual(store.zrangeBuffer("z", 0, 0), [Buffer.from("a")]);
    assert.equal(store.zcount("z", 2, 3), 2);
    assert.equal(store.zrangestore("to", "z", 1, 2), 2);
    assert.deepEqual(store.zrange("to", 0, -1), ["b", "c"]);
    assert.equal(store.zremrangebyrank("z", 0, 0), 1);
    assert.equal(store.zremrangebyscore("z", 4, 9), 1);
    store.zadd("n", { a: 0, b: 0, c: 0 });
    assert.deepEqual(store.zrange("n", "(a", "+", { BYLEX: true }), ["b", "c"]);
    assert.equal(store.zlexcount("n", "-", "[b"), 2);
    assert.equal(store.zremrangebylex("n", "[a", "(c"), 2);
  });

  test("lose their lowest and highest members", () => {
    store.zadd("z", { a: 1, b: 2, c: 3, d: 4, e: 5 });
    assert.deepEqual(store.zpopmin("z"), ["a", 1]);
    assert.deepEqual(store.zpopmax("z", 2), [
      ["e", 5],
      ["d", 4],
    ]);
    assert.deepEqual(store.zmpop(["none", "z"], "MAX"), ["z", [["c", 3]]]);
    assert.deepEqual(store.zpopminBuffer("z"), [Buffer.from("b"), 2]);
    assert.equal(store.zpopmin("z"), null);
    assert.deepEqual(store.zpopmin("z", 2), []);
    assert.equal(store.zmpop(["z"], "MIN", 3), null);
  });

  test("give members by chance", () => {
    store.zadd("z", { a: 1 });
    assert.equal(store.zrandmember("z"), "a");
    assert.deepEqual(store.zrandmember("z", -2), ["a", "a"]);
    assert.deepEqual(store.zrandmember("z", 5, { WITHSCORES: true }), [["a", 1]]);
    assert.deepEqual(store.zrandmemberBuffer("z"), Buffer.from("a"));
    assert.equal(store.zrandmember("none"), null);
  });

  test("are combined, with sets, too", () => {
    store.zadd("a", { x: 1, y: 2 });
    store.zadd("b", { y: 10, z: 20 });
    store.sadd("s", "y");
    assert.deepEqual(store.zunion(["a", "b"]), ["x", "y", "z"]);
    const options = { WEIGHTS: [2, 1, 0], AGGREGATE: "MAX", WITHSCORES: true } as const;
    assert.deepEqual(store.zinter(["a", "b", "s"], options), [["y", 10]]);
    assert.deepEqual(store.zdiff(["a", "b"], { WITHSCORES: true }), [["x", 1]]);
    assert.equal(store.zintercard(["a", "b"], 5), 1);
    assert.equal(store.zunionstore("to", ["a", "b"], { WEIGHTS: [1, 2] }), 3);
    assert.equal(store.zscore("to", "y"), 22);
    assert.equal(store.zinterstore("to", ["a", "b"]), 1);
    assert.equal(store.zdiffstore("to", ["a", "s"]), 1);
  });

  test("are walked over in pages", () => {
    const all = new Map(Array.from({ length: 1000 }, (_, i) => [`member:${i}`, i / 3]));
    store.zadd("z", all);
    store.zadd("z", { last: Number.NEGATIVE_INFINITY });
    const page = store.zscan("z", 0, { COUNT: 5 });
    assert.notEqual(page.cursor, "0");
    assert.deepEqual(new Map(store.zscanIterator("z", { MATCH: "m*" })), all);
    assert.deepEqual(
      new Set(store.zscanNoScoresIterator("z", { MATCH: "m*" })),
      new Set(all.keys()),
    );
    assert.deepEqual(
      [...store.zscanNoScoresBufferIterator("z", { MATCH: "last" })],
      [Buffer.from("last")],
    );
    const [last] = store.zscanBufferIterator("z", { MATCH: "last" });
    assert.deepEqual(last, [Buffer.from("last"), Number.NEGATIVE_INFINITY]);
  });

  test("are no strings", () => {
    store.set("k", "v");
    assert.throws(() => store.zadd("k", { a: 1 }), StoreError);
    store.zadd("z", { a: 1 });
    assert.throws(() => store.get("z"), /WRONGTYPE/);
    assert.equal(store.type("z"), "zset");
  });
});
