/**
 * Producers and consumers on four threads: no element is lost or doubled, and all see one order.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { until } from "../replication/support.ts";
import { isLong } from "../support/environment.ts";
import { startZeroHop } from "../support/servers.ts";

const EACH = isLong ? 20_000 : 200;
const SIDES = 8;

async function connections(t: TestContext, count: number): Promise<Redis[]> {
  const server = await startZeroHop({ threads: 4, "enable-debug-command": "yes" });
  const clients = Array.from(
    { length: count },
    () => new Redis({ host: "127.0.0.1", port: server.port, protocol: 2 }),
  );
  t.after(() => {
    for (const client of clients) client.disconnect();
    return server.stop();
  });
  return [...clients];
}

type Queue = {
  put(redis: Redis, key: string, n: number): Promise<unknown>;
  take(redis: Redis, seconds: number, own: number): Promise<readonly string[] | undefined>;
};

const push: Queue["put"] = (redis, key, n) => redis.rpush(key, n);
const QUEUES: Record<string, Queue> = {
  BLPOP: {
    put: push,
    take: async (redis, seconds) => (await redis.blpop("a", "b", seconds))?.slice(1),
  },
  BLMOVE: {
    put: push,
    take: async (redis, seconds, own) =>
      (await redis.blmove("ab"[own % 2]!, `taken${own}`, "LEFT", "LEFT", seconds))?.split(" "),
  },
  BZPOPMIN: {
    put: (redis, key, n) => redis.zadd(key, n, n),
    take: async (redis, seconds) => (await redis.bzpopmin("a", "b", seconds))?.slice(1, 2),
  },
  XREADGROUP: {
    put: (redis, key, n) => redis.xadd(key, "*", "n", n),
    async take(redis, seconds, own) {
      const reply = await redis.xreadgroup(
        "GROUP",
        "g",
        `${own}`,
        "BLOCK",
        seconds * 1000,
        "STREAMS",
        "a",
        "b",
        ">",
        ">",
      );
      return (reply as [string, [string, string[]][]][] | null)?.flatMap(([, entries]) =>
        entries.map(([, fields]) => fields[1]!),
      );
    },
  },
};

for (const [name, { put, take }] of Object.entries(QUEUES)) {
  test(`${name}: each element arrives once while waits run out and are unblocked`, async (t) => {
    const [admin, ...others] = (await connections(t, 2 * SIDES + 1)) as [Redis, ...Redis[]];
    const consumers = others.splice(SIDES);
    for (const key of name === "XREADGROUP" ? "ab" : "")
      await admin.xgroup("CREATE", key, "g", "$", "MKSTREAM");
    const ids = await Promise.all(consumers.map((redis) => redis.client("ID")));
    const taken: number[] = [];
    let isOver = false;
    const consuming = consumers.map(async (redis, own) => {
      while (!isOver)
        taken.push(...((await take(redis, own < 4 ? 0.001 : 0.2, own)) ?? []).map(Number));
    });
    const producing = others.map(async (redis, own) => {
      for (let n = own; n < EACH * SIDES; n += SIDES) {
        await put(redis, "ab"[own % 2]!, n);
        await redis.call("CLIENT", "UNBLOCK", ids[(n >> 3) % SIDES]!);
      }
    });
    await Promise.all(producing);
    await until("all elements", async () => taken.length >= EACH * SIDES).finally(
      () => (isOver = true),
    );
    await Promise.all(consuming);
    assert.deepEqual(
      taken.sort((a, b) => a - b),
      Array.from({ length: EACH * SIDES }, (_, n) => n),
    );
    await until("no waiter", async () => (await admin.info()).includes("total_blocking_keys:0\r"));
    assert.equal(await admin.call("DEBUG", "HEAP-CHECK"), "OK");
  });
}

test("a client that was killed takes nothing", async (t) => {
  const [admin, ...waiters] = (await connections(t, 9)) as [Redis, ...Redis[]];
  for (const redis of waiters) {
    redis.options.retryStrategy = null;
    redis.blpop("a", 0).catch(() => {});
  }
  await until("all wait", async () => (await admin.info()).includes("blocked_clients:8\r"));
  await admin.pipeline().call("CLIENT", "KILL", "TYPE", "normal").rpush("a", "kept").exec();
  assert.equal(await admin.llen("a"), 1);
});

test("WATCH loses no increment", async (t) => {
  const clients = await connections(t, 4);
  const counting = clients.map(async (redis) => {
    for (let done = 0; done < 100;) {
      const [, value] = await Promise.all([redis.watch("n"), redis.get("n")]);
      if (
        (await redis
          .multi()
          .set("n", Number(value) + 1)
          .exec()) !== null
      )
        done++;
    }
  });
  await Promise.all(counting);
  assert.equal(await clients[0]!.get("n"), "400");
});

test("subscribers of all threads hear two publishers in one order", async (t) => {
  const subscribers = await connections(t, SIDES + 2);
  const publishers = subscribers.splice(SIDES);
  const heard = subscribers.map((): string[] => []);
  for (const [own, redis] of subscribers.entries()) {
    await redis.on("message", (channel, n) => heard[own]!.push(channel + n)).subscribe("a", "b");
  }
  await Promise.all(
    Array.from({ length: 10 * EACH }, (_, n) => publishers[n % 2]!.publish("ab"[n % 2]!, `${n}`)),
  );
  await until("all messages", async () => heard.every(({ length }) => length === 10 * EACH));
  for (const sequence of heard) assert.deepEqual(sequence, heard[0]);
});
