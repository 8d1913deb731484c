/** Upstash's client and its rate limiter, unchanged. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Ratelimit } from "@upstash/ratelimit";
import { Redis } from "@upstash/redis";
import { startServer } from "../../src/entries/testing.ts";

const server = await startServer({ http: true, requirepass: "secret" });
const redis = new Redis(server.http);
after(() => server.stop());

test("commands, pipelines, transactions and scripts", async () => {
  const user = { name: "Ada ✓", tags: ["OK"] };
  assert.equal(await redis.set("user", user, { ex: 60 }), "OK");
  assert.deepEqual(await Promise.all([redis.get("user"), redis.ttl("user")]), [user, 60]);
  assert.deepEqual(await redis.pipeline().rpush("l", "OK", "2").lrange("l", 0, -1).exec(), [
    2,
    ["OK", 2],
  ]);
  assert.deepEqual(await redis.multi().incr("n").hset("h", { a: 1 }).hgetall("h").exec(), [
    1,
    1,
    { a: 1 },
  ]);
  assert.equal(await redis.createScript("return ARGV[1]").exec([], ["echo"]), "echo");
  await assert.rejects(redis.incr("user"), /not an integer/);
  await assert.rejects(new Redis({ ...server.http, token: "wrong" }).get("user"), /WRONGPASS/);
});

test("JSON documents", async () => {
  assert.equal(await redis.json.set("doc", "$", { name: "Ada ✓", n: 1, tags: [] }), "OK");
  assert.deepEqual(await redis.json.numincrby("doc", "$.n", 2), [3]);
  assert.deepEqual(await redis.json.arrappend("doc", "$.tags", { a: 1 }), [1]);
  assert.deepEqual(await redis.json.get("doc"), { name: "Ada ✓", n: 3, tags: [{ a: 1 }] });
  assert.deepEqual(await redis.json.mget(["doc", "none"], "$..a"), [[1], null]);
});

test("a subscription", async () => {
  const subscriber = redis.psubscribe("news.*");
  await new Promise((resolve) => subscriber.on("psubscribe", resolve));
  const received = new Promise((resolve) => subscriber.on("pmessage", resolve));
  await redis.publish("news.tech", { a: "b,c" });
  assert.deepEqual(await received, {
    pattern: "news.*",
    channel: "news.tech",
    message: { a: "b,c" },
  });
  await subscriber.unsubscribe();
});

for (const [prefix, limiter] of Object.entries({
  fixed: Ratelimit.fixedWindow(2, "1000 d"),
  sliding: Ratelimit.slidingWindow(2, "1000 d"),
  bucket: Ratelimit.tokenBucket(2, "1000 d", 2),
})) {
  test(`the ${prefix} rate limiter`, async () => {
    const limit = new Ratelimit({ redis, limiter, prefix, ephemeralCache: false, timeout: 0 });
    const passes = async (): Promise<boolean> => (await limit.limit("ada")).success;
    assert.deepEqual([await passes(), await passes(), await passes()], [true, true, false]);
    await limit.resetUsedTokens("ada");
    assert.equal(await passes(), true);
  });
}

test("an undefined argument fails only its own call", async () => {
  const calls = [redis.set("a", 1), redis.hset("h", { f: undefined }), redis.incrby("a", 2)];
  const [good, bad, later] = await Promise.allSettled(calls);
  assert.deepEqual(
    [good, later],
    ["OK", 3].map((value) => ({ status: "fulfilled", value })),
  );
  assert.match(String((bad as PromiseRejectedResult).reason), /null/);
  await assert.rejects(redis.multi().incr("a").hset("h", { f: undefined }).exec(), /null/);
  assert.equal(await redis.get("a"), 3);
});

test("Upstash's extensions work over HTTP, and only there", async () => {
  await server.restore();
  await redis.pipeline().set("t:s", "v").sadd("t:m", "v").set("other", "v").exec();
  const [, found] = await redis.scan(0, { withType: true, match: "t:*", count: 1000 });
  assert.deepEqual(found.map(({ key, type }) => `${key} ${type}`).sort(), [
    "t:m set",
    "t:s string",
  ]);
  assert.throws(() => server.store.call("SCAN", 0, "WITHTYPE"), /syntax error/);
  const code = `#!lua name=lib
    redis.register_function{function_name='run', flags={'allow-key-locking'},
      callback=function(keys, args) return redis.call(args[1], keys[1]) end}`;
  assert.throws(() => server.store.call("FUNCTION", "LOAD", code), /unknown flag given/);
  assert.equal(await redis.functions.load({ code }), "lib");
  await server.restore(await server.snapshot());
  assert.equal(await redis.functions.callRo("run", ["t:s"], ["GET"]), "v");
  await assert.rejects(redis.functions.callRo("run", ["t:s"], ["DEL"]), /Write commands/);
  assert.throws(() => server.store.call("FCALL_RO", "run", 1, "t:s", "GET"), /write flag/);
});

test("a password beyond ASCII logs in, and is the token if a header can hold it", async (t) => {
  for (const requirepass of ["pässword", "Ã¤", "пароль"]) {
    const own = await startServer({ http: true, requirepass });
    t.after(() => own.stop());
    assert.equal(await new Redis(own.http).ping(), "PONG");
    if (requirepass !== "пароль") assert.equal(own.http.token, requirepass);
    await assert.rejects(new Redis({ ...own.http, token: "pàssword" }).ping(), /WRONGPASS/);
  }
});
