import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { open, type Store, StoreError } from "../entries/index.ts";

let store: Store;

beforeEach(() => {
  store = open({ memoryChunk: "16mb", shards: 16 });
});

afterEach(() => store.close());

const BYTES = Uint8Array.of(0, 255, 13, 10);

describe("lists", () => {
  test("grow and shrink at both ends", () => {
    assert.equal(store.rpush("l", "a", "é"), 2);
    assert.equal(store.lpush("l", "1", "2"), 4);
    assert.equal(store.lpushx("l", BYTES), 5);
    assert.equal(store.rpushx("none", "a"), 0);
    assert.deepEqual(store.lpopBuffer("l"), Buffer.from(BYTES));
    assert.deepEqual(store.lrange("l", 0, -1), ["2", "1", "a", "é"]);
    assert.deepEqual(store.lrangeBuffer("l", -1, -1), [Buffer.from("é")]);
    assert.equal(store.rpop("l"), "é");
    assert.deepEqual(store.rpop("l", 2), ["a", "1"]);
    assert.deepEqual(store.rpopBuffer("l", 2), [Buffer.from("2")]);
    assert.equal(store.lpop("l"), null);
    assert.deepEqual(store.lpop("l", 2), []);
    assert.equal(store.rpopBuffer("l"), null);
    assert.deepEqual(store.lpopBuffer("l", 1), []);
    assert.equal(store.llen("l"), 0);
  });

  test("are changed and searched by index", () => {
    store.rpush("l", "a", "b", "a", "c", "a");
    assert.equal(store.lindex("l", -2), "c");
    assert.equal(store.lindex("l", 9), null);
    assert.deepEqual(store.lindexBuffer("l", 0), Buffer.from("a"));
    assert.equal(store.lpos("l", "a"), 0);
    assert.equal(store.lpos("l", "x"), null);
    assert.equal(store.lpos("l", "a", { RANK: 2 }), 2);
    assert.equal(store.lpos("l", "c", { MAXLEN: 2 }), null);
    assert.deepEqual(store.lpos("l", "a", { RANK: -1, COUNT: 2 }), [4, 2]);
    assert.throws(() => store.lpos("l", "a", { rank: 1 } as object), /did you mean RANK/);
    assert.equal(store.lset("l", 1, "B"), "OK");
    assert.throws(() => store.lset("l", 5, "x"), StoreError);
    assert.equal(store.linsert("l", "AFTER", "B", "new"), 6);
    assert.equal(store.linsert("l", "BEFORE", "x", "new"), -1);
    assert.equal(store.lrem("l", -2, "a"), 2);
    assert.equal(store.ltrim("l", 1, -1), "OK");
    assert.deepEqual(store.lrange("l", 0, -1), ["B", "new", "c"]);
  });

  test("give elements to one another", () => {
    store.rpush("a", "1", "2", "3", "4");
    assert.equal(store.lmove("a", "b", "LEFT", "RIGHT"), "1");
    assert.equal(store.rpoplpush("a", "b"), "4");
    assert.deepEqual(store.lmoveBuffer("a", "b", "LEFT", "LEFT"), Buffer.from("2"));
    assert.deepEqual(store.rpoplpushBuffer("a", "b"), Buffer.from("3"));
    assert.equal(store.lmove("a", "b", "LEFT", "LEFT"), null);
    assert.deepEqual(store.lmpop(["a", "b"], "LEFT", 2), { key: "b", elements: ["3", "2"] });
    const rest = store.lmpopBuffer(["b"], "RIGHT");
    assert.deepEqual(rest, { key: Buffer.from("b"), elements: [Buffer.from("1")] });
    assert.equal(store.lmpop(["a"], "LEFT"), null);
  });
});
