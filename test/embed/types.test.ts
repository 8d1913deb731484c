/** The types of the store and the client accept what runs. The compiler checks this file too. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { allMethods } from "../../scripts/generate-embed-docs.ts";
import { METHOD_NAMES, prepare } from "../../src/api/methods.ts";
import { ClusterClient, type ReplyError } from "../../src/entries/client.ts";
import {
  type Multi,
  open,
  type Store,
  type StoreError,
  type Text,
} from "../../src/entries/index.ts";

interface User {
  name: string;
  visits: number;
  nick?: string;
}

interface Nested {
  user: User;
}

const user: User = { name: "ada", visits: 1 };
const nested: Nested = { user };
const keys: readonly string[] = ["a", "b"];

test("numbers, interfaces and chains in a loop, in the store", async () => {
  const store = open();
  store.set("n", 1);
  store.mset({ a: 1n, b: 2.5 });
  store.zadd("z", [[7, 1]]);
  const counts: number[] = [store.hset("h", user), store.hset("h", { 5: 6 }), store.sadd("s", 1)];
  assert.deepEqual([counts, store.hget("h", 5), store.zscore("z", 7)], [[2, 1, 1], "6", 1]);
  // @ts-expect-error: a field is no object.
  assert.throws(() => store.hset("h", nested), TypeError);
  // @ts-expect-error: nor in a transaction.
  assert.throws(() => store.multi().hset("h", nested), TypeError);
  // @ts-expect-error: a list is no hash.
  assert.throws(() => store.hset("h", ["a", "b"]), TypeError);

  let empty = store.multi();
  for (const key of keys) empty = empty.get(key).publish(key, 1);
  assert.deepEqual(empty.exec(), ["1", 0, "2.5", 0]);
  let begun = store.multi().hset("h", user);
  for (const key of keys) begun = begun.runScript("return KEYS[1]", [key]);
  const results: [number | StoreError] = begun.exec();
  assert.deepEqual(results, [0, "a", "b"]);
  // @ts-expect-error: the first result differs.
  begun = store.multi().get("a");
  // @ts-expect-error: a watched transaction may give null.
  const unwatched: Multi = store.watch(keys).multi();
  assert.deepEqual(unwatched.exec(), []);
  await store.close();
});

test("the same in the client", async () => {
  const store = open();
  const client = await ClusterClient.connect(await store.listen());
  const count: number = await client.hset("h", user);
  await client.mset({ a: 1, b: 2 });
  // @ts-expect-error: a field is no object.
  await assert.rejects(client.hset("h", nested), TypeError);
  let chain = (await client.watch(keys)).multi();
  for (const key of keys) chain = chain.incr(key);
  assert.deepEqual([count, (await chain.exec())?.[1]], [2, 3]);
  const [, text]: [string | null, string | null] = await client
    .multi()
    .xadd("x", user)
    .get("a")
    .exec();
  assert.deepEqual([text, await client.mget(keys)], ["2", ["2", "3"]]);
  client.close();
  await store.close();
});

test("wrappers and mocks that know no array form compile", async () => {
  const store = open();
  const client = await ClusterClient.connect(await store.listen());
  assert.equal(store.sadd.bind(store, "s")("a", "b"), 2);
  assert.equal(await client.srem.bind(client, "s")("a", "b"), 2);
  const first = (...args: Parameters<Store["mget"]>): Text | undefined => args[0];
  const mock: Pick<ClusterClient, "del"> = { del: async (...all: Text[]) => all.length };
  const own: Pick<Store, "del"> = { del: (...all) => all.length };
  const spied: (...args: Parameters<Store["del"]>) => number = (...all: Text[]) => all.length;
  assert.equal(spied("a"), 1);
  const narrow: Pick<Store, "setnx"> = { setnx: (_, value: Text) => value.length > 0 };
  assert.equal(narrow.setnx("k", "v"), true);
  assert.deepEqual([first("a"), await mock.del("a", "b"), own.del("a")], ["a", 2, 1]);
  client.close();
  await store.close();
});

test("every method with many arguments takes one array, of any length", async () => {
  const many = allMethods().filter(({ signature }) => signature.includes(": Many<"));
  const names = METHOD_NAMES.filter((name) => many.some((method) => method.name === name));
  assert.ok(names.length > 60, `${names.length}`);
  for (const name of names) {
    const { signature } = many.find((method) => method.name === name)!;
    const before = signature
      .split("...")[0]!
      .split(",")
      .slice(1)
      .map((_, i) => `w${i}`);
    const wordsOf = (...list: unknown[]): unknown => prepare(name, [...before, ...list]).words;
    const rest = name === "jsonMset" ? ["$", 1] : name.endsWith("IncrBy") ? [1] : null;
    const [a, b, c] = ["a", "b", "c"].map((word) => (rest ? [word, ...rest] : word));
    assert.deepEqual(wordsOf([a, b, c]), wordsOf(a, b, c), name);
    // As `forEach` would call it: the index must not become a key.
    assert.deepEqual(wordsOf(a, 0, [a]), wordsOf(a), name);
    assert.throws(() => wordsOf(a, 0, [b]), TypeError, name);
  }
  assert.deepEqual(prepare("lmpop", ["key", "LEFT"]).words.slice(1, 3), [1, "key"]);
  const store = open();
  const members = Array.from({ length: 200_000 }, (_, i) => i);
  assert.deepEqual([store.sadd("s", members), store.rpush("l", members)], [200_000, 200_000]);
  await store.close();
});

test("so do the methods whose items are tuples", async () => {
  const store = open();
  store.jsonMset(keys.map((key) => [key, "$", [key]] as const));
  store.multi().jsonMset(["c", "$", 1]).exec();
  assert.deepEqual([store.jsonGet("b"), store.jsonGet("c")], [["b"], 1]);
  store.cmsInitByDim("s", 100, 2);
  assert.deepEqual([store.cmsIncrBy("s", [["7", 2]]), store.cmsIncrBy("s", ["7", 1])], [[2], [3]]);
  await store.close();
});

test("a surplus argument is refused and changes nothing, but those of a callback pass", async () => {
  const store = open();
  const loose = store as unknown as Record<string, (...args: unknown[]) => unknown>;
  keys.map(store.get, store);
  keys.forEach(store.incr, store);
  keys.map(store.ttl.bind(store));
  keys.map(store.hget.bind(store, "h"));
  new Set(keys).forEach(store.type, store);
  loose["get"]!("a", undefined);

  store.set("n", "1");
  const multi = store.multi();
  const refused: [() => unknown, string][] = [
    [() => loose["incr"]!("n", 50), "incr() takes 1 argument, not 2; did you mean incrby()?"],
    [
      () => loose["mset"]!({ n: 2 }, { EX: 1 }),
      "mset() takes 1 argument, not 2; did you mean msetex()?",
    ],
    ...[0, 1, 2].map((amount): [() => unknown, string] => [
      () => loose["incr"]!("n", amount),
      "incr() takes 1 argument, not 2; did you mean incrby()?",
    ]),
    [() => Array.from(keys, store.strlen), "strlen() takes 1 argument, not 2"],
    [() => loose["ttl"]!("n", { signal: 2 }), "ttl() takes 1 argument, not 2"],
    [() => loose["flushdb"]!(0), "flushdb() takes 0 arguments, not 1"],
    [() => Reflect.apply(multi.flushdb, multi, [3]), "flushdb() takes 0 arguments, not 1"],
  ];
  for (const [call, message] of refused) assert.throws(call, { name: "TypeError", message });
  assert.deepEqual([multi.exec(), store.get("n")], [[], "1"]);
  await store.close();
});

test("wrappers, fakes and callbacks that know no signal compile, and so do signals", async () => {
  const store = open();
  const client = await ClusterClient.connect(await store.listen());
  const view: Pick<ClusterClient, "sadd" | "del" | "set" | "callAny"> = {
    sadd: (key, ...members) => client.sadd(`app:${key}`, ...members),
    del: async (...all) => store.del(...all),
    set: async (key: Text, value: Text) => assert.fail(`${key} ${value}`),
    callAny: async (name) => name,
  };
  assert.deepEqual([await view.sadd("s", 1, 2), await view.del("app:s")], [2, 1]);
  assert.equal(await client.incr("n").then(client.ping.bind(client)), "PONG");
  const fake: ReplyError = Object.assign(new Error("OOM"), { code: "OOM" });
  assert.equal(fake.command, undefined);
  const { signal } = new AbortController();
  const results: [number, number, string | null, string[] | null, string | null] = [
    await client.rpush("l", ...keys, { signal }),
    await client.exists("l", "n", { signal }),
    await client.lpop("l", { signal }),
    await client.lpop("l", 1, { signal }),
    await client.set("n", 2, { GET: true, signal }),
  ];
  assert.deepEqual(results, [2, 2, "a", ["b"], "1"]);
  // @ts-expect-error: the signal comes last.
  await assert.rejects(client.rpush("l", { signal }, "a"), TypeError);
  await client.quit({ signal });
  await store.close();
});

test("a large integer has its exact digits, in the store and in the client", async () => {
  const store = open();
  const client = await ClusterClient.connect(await store.listen());
  const numbers = [2 ** 60, -(2 ** 62), 2 ** 70, 0.1, 1e-7, Infinity];
  const texts = [...[2n ** 60n, -(2n ** 62n), 2n ** 70n].map(String), "0.1", "1e-7", "Infinity"];
  store.rpush("direct", numbers);
  store.multi().rpush("queued", numbers).exec();
  await store.callAsync("RPUSH", "waiting", ...numbers);
  await client.rpush("typed", numbers);
  await client.callAny("RPUSH", "any", ...numbers);
  for (const key of ["direct", "queued", "waiting", "typed", "any"])
    assert.deepEqual(store.lrange(key, 0, -1), texts, key);
  client.close();
  await store.close();
});
