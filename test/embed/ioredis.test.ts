/** ioredis and BullMQ without a socket, on a store and on a server of the kit. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, type TestContext, test } from "node:test";
import { Queue, QueueEvents, Worker } from "bullmq";
import { Redis } from "ioredis";
import { type IoredisOptions, open } from "../../src/entries/index.ts";
import { startServer } from "../../src/entries/testing.ts";

function client(
  t: TestContext,
  options: IoredisOptions & { db?: number; password?: string },
): Redis {
  const redis = new Redis(options).on("error", () => {});
  t.after(() => redis.disconnect());
  return redis;
}

const HOSTS = {
  "a store": async (t: TestContext) => {
    const store = open();
    t.after(() => store.close());
    return { store, options: store.ioredisOptions() };
  },
  "a server of the kit": async (t: TestContext) => {
    const server = await startServer();
    t.after(() => server.stop());
    return { store: server.store, options: server.ioredisOptions() };
  },
};

for (const [name, start] of Object.entries(HOSTS)) {
  describe(name, () => {
    test("serves commands, transactions and long values on the same data", async (t) => {
      const { options, store } = await start(t);
      const redis = client(t, { ...options, db: 1 });
      const long = Buffer.alloc(9 << 20, "zerohop");
      await redis.set("long", long);
      for (const value of await Promise.all([redis.getBuffer("long"), redis.getBuffer("long")]))
        assert.ok(long.equals(value!));
      assert.deepEqual(await redis.multi().incr("n").exec(), [[null, 1]]);
      assert.equal(store.db(1).get("n"), "1");
      assert.equal(await redis.quit(), "OK");
      await once(redis, "end");
    });

    test("serves pub/sub and blocking commands on duplicates", async (t) => {
      const { options, store } = await start(t);
      const redis = client(t, options);
      const [subscriber, waiter] = [redis.duplicate(), redis.duplicate()];
      await subscriber.subscribe("news");
      const message = once(subscriber, "message");
      await redis.publish("news", "hello");
      assert.deepEqual(await message, ["news", "hello"]);
      subscriber.disconnect();
      assert.equal(await waiter.blpop("q", 0.01), null);
      const popped = waiter.blpop("q", 0);
      store.rpush("q", "a");
      assert.deepEqual(await popped, ["q", "a"]);
      const left = assert.rejects(waiter.blpop("q", 0));
      waiter.disconnect();
      store.rpush("q", "b");
      await left;
      assert.equal(store.llen("q"), 1);
    });

    test("lets timers run between awaited commands", async (t) => {
      const redis = client(t, (await start(t)).options);
      await redis.ping();
      let hasRun = false;
      setTimeout(() => (hasRun = true), 1);
      while (!hasRun) assert.equal(await redis.ping(), "PONG");
    });

    test("asks for the password, and reconnects after CLIENT KILL", async (t) => {
      const { options, store } = await start(t);
      store.call("CONFIG", "SET", "requirepass", "secret");
      const [error] = await once(client(t, options), "error");
      assert.match(error.message, /NOAUTH/);
      const redis = client(t, { ...options, password: "secret" });
      const id = await redis.client("ID");
      store.call("CLIENT", "KILL", "ID", id);
      assert.notEqual(await redis.client("ID"), id);
    });

    test("runs BullMQ", async (t) => {
      const { options: connection } = await start(t);
      const queue = new Queue("mail", { connection });
      const events = new QueueEvents("mail", { connection, lastEventId: "0" });
      const worker = new Worker("mail", async ({ data }) => data.n * 2, { connection });
      const job = await queue.add("double", { n: 21 }, { delay: 5 });
      assert.equal(await job.waitUntilFinished(events), 42);
      await Promise.all([worker.close(), events.close(), queue.close()]);
    });
  });
}

test("a client ends with its store", async (t) => {
  const store = open();
  const redis = client(t, store.ioredisOptions());
  await redis.ping();
  const waiting = assert.rejects(redis.blpop("q", 0), /closed/);
  await store.close();
  await waiting;
  assert.equal(redis.status, "end");
  assert.throws(() => store.ioredisOptions(), /CLOSED/);
});

test("a client sees a server of the kit pause, die and come back", async (t) => {
  const server = await startServer({ appendonly: true });
  t.after(() => server.stop());
  const redis = client(t, server.ioredisOptions());
  await redis.set("k", "v");
  server.pause();
  const paused = redis.get("k");
  const turns = new Promise((resolve) => setImmediate(() => setImmediate(resolve, "no reply")));
  assert.equal(await Promise.race([paused, turns]), "no reply");
  server.resume();
  assert.equal(await paused, "v");
  await server.kill();
  const [error] = await once(redis, "error");
  assert.equal(error.code, "ECONNREFUSED");
  await server.restart();
  assert.equal(await redis.get("k"), "v");
});
