/** The methods of the store and the client as callbacks, and apart from their objects. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ClusterClient } from "../../src/entries/client.ts";
import { open, type Store } from "../../src/entries/index.ts";
import { startServer } from "../../src/entries/testing.ts";

type Method = (...args: unknown[]) => unknown;
/** TypeScript refuses most of these calls. */
type Loose = Record<keyof Store, Method>;

async function client(t: TestContext): Promise<ClusterClient> {
  const server = await startServer();
  const connected = await ClusterClient.connect(server.url);
  t.after(() => server.stop());
  t.after(() => connected.close());
  return connected;
}

function store(t: TestContext) {
  const opened = open();
  t.after(() => opened.close());
  return opened;
}

const OWNERS: Record<string, (t: TestContext) => Promise<unknown>> = {
  "a store": async (t) => store(t),
  "a database": async (t) => store(t).db(1),
  "a client": client,
  "a session": async (t) => (await client(t)).session(),
};
const all = (results: Iterable<unknown>): Promise<unknown[]> => Promise.all(results);
const keys = ["a", "b"];

for (const [kind, make] of Object.entries(OWNERS))
  test(`the methods of ${kind} serve as callbacks`, async (t) => {
    const { mock } = t.mock.method(process, "emitWarning", () => {});
    const db = (await make(t)) as Loose;
    const { del, get, mset, rpush } = db;
    const fill = () => mset({ a: "x", b: "y", 0: "zero", 1: "one" });
    await fill();
    assert.deepEqual(await all(keys.map(get)), ["x", "y"]);
    assert.deepEqual(await all(keys.map(db.ttl)), [-1, -1]);
    assert.deepEqual(await all(keys.map(db.exists, db)), [1, 1]);
    assert.equal(await { get }.get("a"), "x");
    assert.deepEqual(await db.mget("a", 0), ["x", "zero"], "a number is a key");
    for (const remove of [
      () => keys.map(del),
      () => keys.forEach(db.del.bind(db)),
      () => new Set(keys).forEach(del),
      () => [keys].map(del),
      () => {
        const multi = db.multi() as Loose & { exec: Method };
        keys.forEach(multi.del, multi);
        return multi.exec();
      },
    ]) {
      await fill();
      await remove();
      assert.deepEqual(await all([...keys, "0", "1"].map(get)), [null, null, "zero", "one"]);
    }
    await all([7, 8, 9].map(rpush.bind(db, "a")));
    await all([7, 8].map(rpush.bind(db, "b")));
    assert.deepEqual(await db.lrange("a", 0, -1), ["7", "8", "9"]);
    assert.deepEqual(await all(keys.map(db.lpop)), ["7", "7"]);
    assert.deepEqual((await all(keys.map(db.blpop))).flat(), ["a", "8", "b", "8"]);
    await all(keys.map(db.sadd.bind(db, "s")));
    assert.deepEqual([...((await db.smembers("s")) as string[])].sort(), keys);
    await all([{ 0: "x" }].map(db.hset.bind(db, "h")));
    await all(["v"].map(db.hset.bind(db, "h", "f")));
    await assert.rejects(async () => all(["h"].map(db.hget)), TypeError);
    const fields = [];
    for await (const pair of ["h"].map(db.hscanIterator)[0] as Iterable<unknown>) fields.push(pair);
    assert.equal(fields.length, 2);
    assert.equal(mock.callCount(), 0);
  });

test("arguments that only look like an index and its array are kept", (t) => {
  const db = store(t);
  db.hset("h", { f: "v", h: "v" });
  assert.deepEqual(db.hexpire("h", 1, ["f", "h"]), [1, 1]);
  db.arset("a", 0, ["a"]);
  assert.equal(db.arget("a", 0), "a");
  db.jsonSet("j", "$", []);
  assert.deepEqual(db.jsonArrAppend("j", "$", 1, 0, [1]), [3]);
  db.mset({ 5: "v", 0: "v" });
  assert.equal((db as unknown as Loose).del(5, 0), 2);
});

test("a method belongs to its own store and database, unless it is called on another", (t) => {
  const [one, two] = [store(t), store(t)];
  const view = one.db(1);
  for (const [i, db] of [one, two, view, one.db(2), one.db(3)].entries()) db.set("k", i);
  assert.deepEqual(
    [one.get, two.get, view.get].map((get) => get("k")),
    ["0", "1", "2"],
  );
  assert.equal(one.get.call(two, "k"), "1");
  view.call("SELECT", 2);
  assert.deepEqual([...["k"].map(view.get), ...["k"].map(one.db(1).get)], ["3", "2"]);
  view.multi().call("SELECT", 3).exec();
  assert.deepEqual(["k"].map(view.get), ["4"]);
});

test("tests can still replace methods", async (t) => {
  const [db, remote] = [store(t), await client(t)];
  t.mock.method(db, "get", () => "own");
  assert.deepEqual(keys.map(Object.freeze(db.db(1)).get), [null, null]);
  assert.equal(db.del, db.del);
  t.mock.method(ClusterClient.prototype, "get", async () => "inherited");
  assert.deepEqual([db.get("k"), await remote.get("k")], ["own", "inherited"]);
});

test("a subclass reaches a method through super, and keeps its own", (t) => {
  const db = store(t);
  const plain = Object.getPrototypeOf(db) as Store;
  const shouting = {
    __proto__: plain,
    get(key: string): unknown {
      return super.get(key).toUpperCase();
    },
  };
  Object.setPrototypeOf(db, Object.create(shouting));
  db.set("k", "v");
  assert.deepEqual([db.get("k"), db.get("k")], ["V", "V"]);
});

test("messages, scripts, transactions and blocking calls refuse a surplus argument", async (t) => {
  const [db, remote] = [store(t), await client(t)] as unknown as [Loose, Loose];
  const refusal = (name: string, arity: number) => ({
    name: "TypeError",
    message: `${name}() takes ${arity} arguments, not ${arity + 1}`,
  });
  assert.throws(() => db.publish("c", "m", "more"), refusal("publish", 2));
  assert.throws(() => db.set("k", "v", undefined, 60), refusal("set", 3));
  // As with ioredis.
  assert.throws(() => remote.multi([["set", "k", "v"]]), refusal("multi", 0));
  const rejected = [
    [(remote.multi() as { exec: Method }).exec(() => {}), refusal("exec", 0)],
    [remote.publish("c", "m", "more"), refusal("publish", 2)],
    [remote.runScript("return 1", [], [], 4), refusal("runScript", 3)],
    [remote.blpop("l", { timeout: 0.001 }, 5), refusal("blpop", 2)],
    [remote.set("k", "v", undefined, 60), refusal("set", 3)],
  ] as const;
  await Promise.all(rejected.map(([call, error]) => assert.rejects(call as Promise<void>, error)));
  assert.deepEqual([db.get("k"), await remote.get("k")], [null, null]);
});
