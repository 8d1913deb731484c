import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { open, type Store, StoreError } from "../../src/entries/index.ts";

let store: Store;
/** To the engine a second handle is another thread. */
let other: Store;

beforeEach(() => {
  store = open({ memoryChunk: "16mb", shards: 16 });
  other = open({ handle: store.handle });
});

afterEach(async () => {
  await other.close();
  await store.close();
});

describe("a transaction", () => {
  test("returns what its methods return, and errors as values", () => {
    const multi = store.multi().hset("h", { a: "é" }).hgetall("h").hgetBuffer("h", "a").incr("h");
    assert.equal(store.exists("h"), 0);
    const [added, all, bytes, failed, type] = multi.call("TYPE", "h").exec();
    assert.deepEqual([added, all, bytes, type], [1, store.hgetall("h"), Buffer.from("é"), "hash"]);
    assert.ok(failed instanceof StoreError && failed.code === "WRONGTYPE");
  });

  test("runs nothing if a command cannot be queued", () => {
    assert.throws(() => store.multi().set("a", "1").call("GET").exec(), /wrong number/);
    assert.equal(store.get("a"), null);
  });

  test("takes long values", () => {
    const long = "x".repeat(200_000);
    assert.deepEqual(store.multi().set("a", long).get("a").exec(), ["OK", long]);
  });

  test("has watches of its own", () => {
    const a = store.watch("a");
    const b = store.watch("b");
    other.set("a", "1");
    assert.deepEqual(store.multi().incr("n").exec(), [1]);
    assert.deepEqual(b.multi().incr("n").exec(), [2]);
    assert.equal(a.multi().incr("n").exec(), null);
    assert.throws(() => a.multi().incr("n").exec(), /watch has ended/);
  });

  test("has bitmaps and HyperLogLogs", () => {
    const bits = store.multi().setbit("b", 7, 1).getbit("b", 7).bitcount("b", 0, 6, "BIT");
    const more = bits.bitpos("b", 1).bitop("NOT", "c", "b").bitfield("c", ["GET", "u8", 0]);
    assert.deepEqual(more.exec(), [0, 1, 0, 7, 1, [254]]);
    const counts = store.multi().pfadd("p", "x", "y").pfmerge("q", "p").pfcount("q");
    assert.deepEqual(counts.exec(), [true, "OK", 2]);
  });
});

describe("a call that waits", () => {
  test("is served in the order of coming, over handles", async () => {
    const waits = [
      store.blpop("q"),
      other.brpop(["p", "q"]),
      store.blmove("q", "r", "LEFT", "LEFT"),
    ];
    store.rpush("q", "1", "2", "3");
    assert.deepEqual(await Promise.all(waits), [["q", "1"], ["q", "3"], "2"]);
  });

  test("has the results of its plain form, in its own database", async () => {
    const db = store.db(3);
    db.xgroupCreate("s", "g", "$", { MKSTREAM: true });
    const waits = [
      db.blmpop(["l"], "LEFT", 2),
      db.bzpopmin("z"),
      db.bzmpop(["z"], "MAX"),
      db.xreadBlock({ s: "$" }),
      db.xreadgroupBlock("g", "c", { s: ">" }, { COUNT: 1, timeout: 60 }),
    ];
    db.multi().rpush("l", "a").zadd("z", { a: 1, b: 2 }).call("XADD", "s", "*", "f", "v").exec();
    const entries = db.xread({ s: "0" });
    const popped = [{ key: "l", elements: ["a"] }, ["z", "a", 1], ["z", [["b", 2]]]];
    assert.deepEqual(await Promise.all(waits), [...popped, entries, entries]);
  });

  test("ends by time, error, abort and close, and takes nothing afterwards", async () => {
    assert.equal(await store.blpop("q", { timeout: 0.001 }), null);
    store.set("text", "x");
    await assert.rejects(store.blpop("text"), { code: "WRONGTYPE" });
    const controller = new AbortController();
    const aborted = assert.rejects(store.blpop("q", { signal: controller.signal }), {
      name: "AbortError",
    });
    const closed = assert.rejects(other.blpop("q"), { code: "CLOSED" });
    controller.abort();
    const closing = other.close();
    store.rpush("q", "kept");
    await Promise.all([aborted, closed, closing]);
    assert.equal(store.llen("q"), 1);
  });

  test("keeps an element that it took just before an abort or a close", async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const waits = [store.blpop("q", { signal }), other.blpop("q", { signal }), other.blpop("q")];
    store.rpush("q", "1", "2", "3");
    controller.abort();
    await other.close();
    assert.deepEqual(
      (await Promise.all(waits)).map((popped) => popped?.[1]),
      ["1", "2", "3"],
    );
  });

  test("needs no password", async () => {
    const before = store.blpop("q");
    store.call("ACL", "SETUSER", "default", "off", "-@all");
    const after = store.blpop("q");
    store.rpush("q", "1", "2");
    assert.deepEqual(
      [await before, await after],
      [
        ["q", "1"],
        ["q", "2"],
      ],
    );
  });
});

test("listeners hear messages in order until they stop", async () => {
  const heard: string[] = [];
  const stop = store.subscribe("a", (message) => {
    heard.push(message);
    stop();
  });
  store.psubscribe("b*", (message, channel) => heard.push(`${channel} ${message}`));
  const ended = new Promise((resolve) => store.ssubscribe("end", resolve));
  assert.equal(other.publish("a", "é"), 1);
  store.publish("b1", "2");
  other.publish("a", "3");
  other.spublish("end", "");
  assert.deepEqual(heard, []);
  await ended;
  assert.deepEqual(heard, ["é", "b1 2"]);
  assert.equal(other.publish("a", "4"), 0);
});
