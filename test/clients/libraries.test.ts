/**
 * Transactions, waiting and messages through real clients, and the packages that are built on them.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, describe, type TestContext, test } from "node:test";
import { createAdapter } from "@socket.io/redis-adapter";
import { RedisStore } from "connect-redis";
import { Redis } from "ioredis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { createClient } from "redis";
import { Mutex } from "redis-semaphore";
import { Server as SocketServer } from "socket.io";
import { io } from "socket.io-client";
import { until } from "../replication/support.ts";
import { type Server, startZeroHop } from "../support/servers.ts";

let server: Server;

function ioredis(t: TestContext, protocol: 2 | 3 = 2): Redis {
  const client = new Redis({ host: "127.0.0.1", port: server.port, protocol });
  t.after(() => client.disconnect());
  return client;
}

async function nodeRedis(t: TestContext, options: object = {}) {
  const client = createClient({ url: `redis://127.0.0.1:${server.port}`, ...options });
  t.after(() => client.destroy());
  return client.on("error", () => {}).connect();
}

describe("with four threads", () => {
  before(async () => {
    server = await startZeroHop({ threads: 4 });
  });

  after(() => server.stop());

  for (const protocol of [2, 3] as const) {
    test(`ioredis in RESP${protocol}: transactions, waiting, and a subscriber that comes back`, async (t) => {
      const [a, b] = [ioredis(t, protocol), ioredis(t, protocol)];
      await a.watch("n");
      assert.deepEqual(await b.pipeline().set("n", 1).incr("n").exec(), [
        [null, "OK"],
        [null, 2],
      ]);
      assert.equal(await a.multi().incr("n").exec(), null);
      const popped = a.blpop("queue", 0);
      await b.multi().lpush("queue", "1").lpush("queue", "2").rpop("queue").exec();
      assert.deepEqual(await popped, ["queue", "2"]);
      const channel = `ioredis${protocol}`;
      await a.subscribe(channel);
      const heard = new Promise((resolve) => a.on("message", (_, message) => resolve(message)));
      await Promise.all([
        new Promise((resolve) => a.once("ready", resolve)),
        b.call("CLIENT", "KILL", "TYPE", "pubsub"),
      ]);
      await until("a subscriber", async () => (await b.publish(channel, "again")) === 1);
      assert.equal(await heard, "again");
    });

    test(`node-redis in RESP${protocol}: transactions, waiting, and a subscriber that comes back`, async (t) => {
      const [a, b] = [
        await nodeRedis(t, { RESP: protocol }),
        await nodeRedis(t, { RESP: protocol }),
      ];
      await a.watch("n");
      assert.deepEqual(await b.multi().set("n", 1).incr("n").execAsPipeline(), ["OK", 2]);
      await assert.rejects(a.multi().incr("n").exec(), /watched keys/);
      const popped = a.bzPopMin("ranks", 0);
      await b.multi().zAdd("ranks", { value: "x", score: 1.5 }).exec();
      assert.deepEqual(await popped, { key: "ranks", value: "x", score: 1.5 });
      const heard: string[] = [];
      await a.pSubscribe("node*", (message) => heard.push(message));
      await Promise.all([
        new Promise((resolve) => a.once("ready", resolve)),
        b.sendCommand(["CLIENT", "KILL", "TYPE", "pubsub"]),
      ]);
      await until(
        "a message",
        async () => (await b.publish("node-redis", "again")) > 0 && heard.length > 0,
      );
    });
  }

  test("the client-side cache of node-redis is invalidated before the next reply", async (t) => {
    const caching = await nodeRedis(t, { RESP: 3, clientSideCache: {} });
    const writers = [ioredis(t), ioredis(t)];
    for (let n = 0; n < 200; n++) {
      await writers[n % 2]!.set("cached", n);
      await caching.ping();
      assert.deepEqual(
        [await caching.get("cached"), await caching.get("cached")],
        [`${n}`, `${n}`],
      );
    }
    assert.equal(caching.clientSideCache?.stats().hitCount, 200);
  });

  test("connect-redis keeps sessions", async (t) => {
    const client = await nodeRedis(t);
    const store = new RedisStore({ client, ttl: 600 });
    const session = { cookie: { originalMaxAge: null }, user: "ada" };
    await store.set("one", session);
    await store.touch("one", session);
    assert.deepEqual([await store.get("one"), await store.ids()], [session, ["one"]]);
    assert.ok((await client.ttl("sess:one")) > 0);
    await store.clear();
    assert.equal(await store.length(), 0);
  });

  test("socket.io reaches the clients of another server", async (t) => {
    const servers: SocketServer[] = [];
    t.after(() => Promise.all(servers.map((one) => one.close())));
    for (let n = 0; n < 2; n++) {
      const [publisher, subscriber] = [ioredis(t), ioredis(t)];
      const http = createServer().listen(0, "127.0.0.1");
      servers.push(new SocketServer(http, { adapter: createAdapter(publisher, subscriber) }));
      await Promise.all([once(http, "listening"), subscriber.ping()]);
    }
    const { port } = servers[0]!.httpServer.address() as AddressInfo;
    const socket = io(`http://127.0.0.1:${port}`, { transports: ["websocket"] });
    t.after(() => socket.close());
    const heard = new Promise((resolve) => socket.on("news", resolve));
    await new Promise<void>((resolve) => socket.on("connect", resolve));
    servers[1]!.emit("news", 42);
    assert.equal(await heard, 42);
    assert.equal((await servers[1]!.fetchSockets())[0]?.id, socket.id);
  });

  test("the mutex of redis-semaphore loses no update", async (t) => {
    const count = async (redis: Redis): Promise<void> => {
      const mutex = new Mutex(redis, "guard", {
        retryInterval: 1,
        acquireTimeout: 120_000,
        lockTimeout: 120_000,
      });
      for (let n = 0; n < 20; n++) {
        await mutex.acquire();
        await redis.set("guarded", Number(await redis.get("guarded")) + 1);
        await mutex.release();
      }
    };
    await Promise.all([1, 2, 3, 4].map(() => count(ioredis(t))));
    assert.equal(await ioredis(t).get("guarded"), "80");
  });

  test("rate-limiter-flexible lets exactly its points through", async (t) => {
    const limiters = [1, 2, 3, 4].map(
      () => new RateLimiterRedis({ storeClient: ioredis(t), points: 25, duration: 600 }),
    );
    const tries = await Promise.allSettled(
      Array.from({ length: 100 }, (_, n) => limiters[n % 4]!.consume("user")),
    );
    assert.equal(tries.filter(({ status }) => status === "fulfilled").length, 25);
  });
});
