import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { open, type Store, StoreError } from "../entries/index.ts";

let store: Store;

beforeEach(() => {
  store = open({ memoryChunk: "16mb", shards: 16 });
});

afterEach(() => store.close());

const BYTES = Uint8Array.of(0, 255, 13, 10);

function fields(object: Record<string, string>): Record<string, string> {
  return Object.assign(Object.create(null) as Record<string, string>, object);
}

/** Three entries: 1-0, 2-0 and 3-0. */
function fill(): void {
  for (const n of [1, 2, 3]) store.xadd("s", { n: String(n) }, { ID: `${n}-0` });
}

describe("streams", () => {
  test("have entries in the order of their IDs", () => {
    assert.match(store.xadd("now", { a: "é", b: "" })!, /^\d{13}-0$/);
    fill();
    assert.equal(store.xlen("s"), 3);
    assert.deepEqual(store.xrange("s", "2"), [
      { id: "2-0", fields: fields({ n: "2" }) },
      { id: "3-0", fields: fields({ n: "3" }) },
    ]);
    const ids = store.xrevrange("s", "+", "-", { COUNT: 2 }).map(({ id }) => id);
    assert.deepEqual(ids, ["3-0", "2-0"]);
    store.xadd("bytes", [["a", BYTES]], { ID: "1-1" });
    const [entry] = store.xrangeBuffer("bytes");
    assert.deepEqual([...entry!.fields], [[Buffer.from("a"), Buffer.from(BYTES)]]);
    assert.deepEqual(store.xrevrangeBuffer("bytes"), store.xrangeBuffer("bytes"));
    assert.deepEqual(store.xrange("none"), []);
  });

  test("are read after an ID", () => {
    fill();
    const read = store.xread({ s: "2-0", none: "0" });
    assert.deepEqual([...read], [["s", [{ id: "3-0", fields: fields({ n: "3" }) }]]]);
    assert.equal(store.xread({ s: "0" }, { COUNT: 1 }).get("s")!.length, 1);
    assert.equal(store.xreadBuffer({ s: "0" }).get("s")!.length, 3);
    assert.equal(store.xread({ s: "$" }).size, 0);
  });

  test("lose entries", () => {
    fill();
    assert.equal(store.xdel("s", "2-0", "9-0"), 1);
    assert.equal(store.xadd("s", { a: "1" }, { ID: "4-*", MAXLEN: 2 }), "4-0");
    assert.equal(store.xtrim("s", { MINID: "4" }), 1);
    assert.equal(store.xtrim("s", { MAXLEN: 0, APPROXIMATE: true, LIMIT: 10 }), 1);
    assert.equal(store.xadd("none", { a: "1" }, { NOMKSTREAM: true }), null);
    assert.equal(store.xsetid("s", "9-0", { ENTRIESADDED: 20, MAXDELETEDID: "5-0" }), "OK");
    assert.deepEqual(store.xinfoStream("s"), {
      length: 0,
      lastId: "9-0",
      firstId: "0-0",
      maxDeletedId: "5-0",
      entriesAdded: 20,
      groups: 0,
    });
  });

  test("refuse what makes no sense", () => {
    fill();
    assert.throws(() => store.xadd("s", { a: "1" }, { ID: "3-0" }), StoreError);
    assert.throws(
      () => store.xadd("s", { a: "1" }, { MAXLEM: 3 } as object),
      /did you mean MAXLEN/,
    );
    assert.throws(() => store.get("s"), /WRONGTYPE/);
  });
});

describe("groups", () => {
  test("give each entry to one consumer, until it is acknowledged", () => {
    fill();
    assert.equal(store.xgroupCreate("s", "g", "0"), "OK");
    const read = store.xreadgroup("g", "c", { s: ">" }, { COUNT: 2 }).get("s")!;
    assert.deepEqual(read, store.xrange("s", "-", "2"));
    assert.equal(store.xreadgroupBuffer("g", "d", { s: ">" }).get("s")!.length, 1);
    assert.equal(store.xreadgroup("g", "d", { s: ">" }, { NOACK: true }).size, 0);
    assert.deepEqual(store.xpending("s", "g"), {
      count: 3,
      firstId: "1-0",
      lastId: "3-0",
      consumers: new Map([
        ["c", 2],
        ["d", 1],
      ]),
    });
    assert.equal(store.xack("s", "g", "1-0", "9-0"), 1);
    store.xdel("s", "2-0");
    const again = store.xreadgroup("g", "c", { s: "0" }).get("s");
    assert.deepEqual(again, [{ id: "2-0", fields: null }]);
    const [pending] = store.xpendingRange("s", "g", { CONSUMER: "d", IDLE: 0, COUNT: 5 });
    assert.deepEqual(
      { ...pending, idleMs: 0 },
      { ...pending, id: "3-0", idleMs: 0, deliveries: 1 },
    );
    assert.equal(store.xgroupDelconsumer("s", "g", "d"), 1);
  });

  test("give entries to others", () => {
    fill();
    store.xgroupCreate("s", "g", "0");
    store.xreadgroup("g", "c", { s: ">" });
    const claimed = store.xclaim("s", "g", "d", 0, ["1-0"], { RETRYCOUNT: 5 });
    assert.deepEqual(claimed, store.xrange("s", "1", "1"));
    assert.deepEqual(store.xclaimJustid("s", "g", "d", 0, ["2-0"], { FORCE: true }), ["2-0"]);
    store.xdel("s", "2-0");
    assert.deepEqual(store.xautoclaim("s", "g", "e", 0, "0-0", { COUNT: 2 }), {
      next: "3-0",
      entries: claimed,
      deletedIds: ["2-0"],
    });
    assert.deepEqual(store.xautoclaimJustid("s", "g", "e", 0, "3-0").entries, ["3-0"]);
  });

  test("are described", () => {
    assert.equal(store.xgroupCreate("s", "g", "$", { MKSTREAM: true, ENTRIESREAD: 0 }), "OK");
    assert.equal(store.xgroupCreateconsumer("s", "g", "c"), true);
    assert.equal(store.xgroupCreateconsumer("s", "g", "c"), false);
    fill();
    assert.equal(store.xgroupSetid("s", "g", "1-0"), "OK");
    assert.deepEqual(store.xinfoGroups("s"), [
      { name: "g", consumers: 1, pending: 0, lastId: "1-0", entriesRead: null, lag: 2 },
    ]);
    const [consumer] = store.xinfoConsumers("s", "g");
    assert.deepEqual(
      { ...consumer, idleMs: 0 },
      { name: "c", pending: 0, idleMs: 0, inactiveMs: -1 },
    );
    assert.equal(store.xgroupDestroy("s", "g"), true);
    assert.equal(store.xgroupDestroy("s", "g"), false);
  });
});

test("idempotent adds, released entries and bounded counters have methods", () => {
  const id = store.xadd("i", { a: "1" }, { IDMP: ["p", "x"] });
  assert.equal(store.xadd("i", { a: "2" }, { IDMP: ["p", "x"] }), id);
  assert.equal(store.xcfgset("i", { DURATION: 5 }), "OK");
  assert.equal(
    store.xadd("i", { a: "2" }, { IDMPAUTO: "p" }),
    store.xadd("i", { a: "2" }, { IDMPAUTO: "p" }),
  );
  fill();
  store.xgroupCreate("s", "g", "0");
  store.xreadgroup("g", "c", { s: ">" });
  assert.equal(store.xtrim("s", { MAXLEN: 0, POLICY: "ACKED" }), 0);
  assert.equal(store.xnack("s", "g", "FAIL", ["2-0"], { RETRYCOUNT: 7 }), 1);
  const claimed = store.xreadgroup("g", "d", { s: ">" }, { CLAIM: 1e9 }).get("s")!;
  assert.deepEqual(
    claimed.map(({ id, deliveries }) => [id, deliveries]),
    [["2-0", 7]],
  );
  assert.deepEqual(store.increx("n", { BY: 5, UBOUND: 3, SATURATE: true, EX: 60 }), {
    value: 3,
    applied: 3,
  });
  assert.deepEqual(store.increxFloat("n", { BY: 0.5 }), { value: 3.5, applied: 0.5 });
  assert.equal(store.hsetex("h", { a: "1" }, { XX: true }), false);
});
