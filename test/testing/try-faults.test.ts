/** `tryFaults`: which runs it makes, what it reports, and that it fails where lost packets do. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, type TestContext, test } from "node:test";
import { Redis as Upstash } from "@upstash/redis";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { startServer } from "../../src/testing/server.ts";
import type { FaultRun, TestServer } from "../../src/testing/types.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeeds } from "../support/random.ts";
import { startReference } from "../support/servers.ts";
import { lossyProxy } from "./lossy-proxy.ts";

const PATIENT = { timeoutMs: 60_000 };

async function start(t: TestContext, options = {}, client = {}) {
  const server = await startServer(options);
  const redis = new Redis(server.port, server.host, { retryStrategy: () => 0, ...client });
  t.after(() => {
    redis.disconnect();
    return server.stop();
  });
  await once(
    redis.on("error", () => {}),
    "ready",
  );
  return { redis, server, store: server.store! };
}

function failedRuns(tried: Promise<unknown>): Promise<string[]> {
  return tried.then(
    () => [],
    (error) => error.failed ?? Promise.reject(error),
  );
}

test("names the fault that rejects a call which nobody awaits", async (t) => {
  const { server } = await start(t);
  const socket = { host: server.host, port: server.port, reconnectStrategy: 0 };
  const client = await createClient({ socket })
    .on("error", () => {})
    .connect();
  const tried = server.tryFaults(() => void client.incr("n"), { ...PATIENT, bail: false });
  await assert.rejects(tried, {
    message: /A call that nobody awaits fails if the reply to INCR n is lost: Socket closed/,
    failed: ["INCR #1 request", "INCR #1 reply"],
  });
  client.destroy();
});

test("names the first run that fails or hangs, and repeats it alone", async (t) => {
  const { redis, server, store } = await start(t, { data: { n: 5 } });
  let runs = 0;
  const body = async () => {
    runs++;
    await redis.set("k", "v");
    assert.equal(await redis.incr("n"), 6);
  };
  const found = /if the reply to INCR n is lost: .*only: "INCR #1 reply"/s;
  await assert.rejects(server.tryFaults(body, { timeoutMs: 60_000 }), found);
  assert.deepEqual([runs, store.get("n")], [6, "5"]);
  await assert.rejects(server.tryFaults(body, { only: "INCR #1 reply", timeoutMs: 60_000 }), found);
  assert.equal(runs, 9);
  await assert.rejects(
    server.tryFaults(() => redis.lpop("n")),
    /without any fault: WRONGTYPE/,
  );
  await assert.rejects(
    server.tryFaults(() => {}),
    /sends no command/,
  );
  store.rpush("jobs", "mail");
  await assert.rejects(
    server.tryFaults(() => redis.blpop("jobs", 0), { timeoutMs: 1000 }),
    /reply to BLPOP .* hangs/,
  );
});

test("knows a script again when the client sends its hash instead", async (t) => {
  const { redis, server } = await start(t);
  redis.defineCommand("count", { numberOfKeys: 1, lua: "return redis.call('incr', KEYS[1])" });
  const counter = redis as Redis & { count(key: string): Promise<number> };
  const body = async () => assert.equal(await counter.count("n"), 1);
  for (const only of [undefined, "EVAL #1 reply"])
    await assert.rejects(
      server.tryFaults(body, { only, timeoutMs: 60_000 }),
      /the reply to EVAL.* is lost.*only: "EVAL #1 reply"/s,
    );
});

test("says what it has left out", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const { redis, server } = await start(t);
  const body = async ({ fault }: FaultRun) => {
    if (fault === null) await redis.echo("once");
    await redis.get("a");
  };
  assert.deepEqual(await server.tryFaults(body, { maxRuns: 3, timeoutMs: 60_000 }), {
    runs: 1,
    leftOut: ["ECHO #1 request", "ECHO #1 reply", "GET #1 reply"],
  });
  assert.match(String(mock.calls[0]!.arguments[0]), /left out 3 of 4 runs/);
  await assert.rejects(server.tryFaults(body, { command: "echo" }), /No fault was tried/);
});

test("loses all replies to a batch, and then splits it", async (t) => {
  const { redis, server, store } = await start(t);
  const faults: unknown[] = [];
  const body = async ({ fault }: FaultRun) => {
    faults.push(fault);
    await redis
      .multi()
      .incr("n")
      .exec()
      .catch(() => {});
    assert.ok(Number(store.get("n")) <= 1);
  };
  const tried = server.tryFaults(body, { ...PATIENT, bail: false });
  await assert.rejects(tried, /the replies to MULTI; INCR n; EXEC are lost/);
  assert.deepEqual(await failedRuns(tried), ["MULTI #1 reply"]);
  assert.deepEqual(faults, [
    ...[null, null, "MULTI #1 request", "MULTI #1 reply", "MULTI #1 split"],
    ...["INCR #1 request", "INCR #1 split", "EXEC #1 request", "EXEC #1 split"],
  ]);
  const chosen = server.tryFaults(body, { ...PATIENT, key: "n", bail: false });
  assert.deepEqual(await failedRuns(chosen), ["INCR #1 reply"]);
});

test("starts a run only when the clients of the last one are back and quiet", async (t) => {
  const failsFast = { enableOfflineQueue: false, maxRetriesPerRequest: 0, retryStrategy: () => 30 };
  const fast = await start(t, {}, failsFast);
  const body = () =>
    fast.redis
      .get("a")
      .then(() => fast.redis.get("b"))
      .catch(() => {});
  assert.deepEqual(await fast.server.tryFaults(body, PATIENT), { runs: 4, leftOut: [] });
  const { redis, server, store } = await start(t, {}, { retryStrategy: () => 30 });
  const unawaited = async () => {
    await redis.ping();
    assert.equal(store.get("audit"), null);
    void redis.set("audit", "x");
  };
  assert.deepEqual(await server.tryFaults(unawaited, PATIENT), { runs: 4, leftOut: [] });
});

test("names the command that it has hit, which may differ from the first run's", async (t) => {
  const { redis, server } = await start(t);
  const body = async ({ fault }: FaultRun) =>
    assert.equal(await redis.incr(fault === null ? "learned" : "hit"), 1);
  await assert.rejects(server.tryFaults(body, PATIENT), /the reply to INCR hit is lost/);
});

test("has the server to itself, and ends at a restore that is not the body's", async (t) => {
  const { redis, server, store } = await start(t);
  const cleansUp = () => redis.get("a").then(() => server.restore());
  assert.equal((await server.tryFaults(cleansUp, PATIENT)).runs, 2);
  const recording = server.record();
  const ended = assert.rejects(
    server.tryFaults(() => redis.set("a", "1"), PATIENT),
    /cut short/,
  );
  await recording.next();
  await assert.rejects(server.tryFaults(cleansUp), /an earlier call still runs/);
  await server.restore();
  store.set("mine", "1");
  await ended;
  assert.deepEqual(store.keys("*"), ["mine"]);
});

type Kind = "single" | "pipeline" | "transaction";
type Client = { send(kind: Kind, keys: string[]): Promise<unknown>; ready(): Promise<unknown> };

/** Each sends INCR for the keys, in one packet. `token` is for HTTP. */
const CLIENTS: Record<string, (t: TestContext, port: number, token: string) => Promise<Client>> = {
  async ioredis(t, port) {
    const redis = new Redis(port, "127.0.0.1", { retryStrategy: () => 0 }).on("error", () => {});
    t.after(() => redis.disconnect());
    return {
      ready: () => redis.ping(),
      send(kind, keys) {
        if (kind === "single") return redis.incr(keys[0]!);
        const commands = keys.map((key) => ["incr", key]);
        return (kind === "pipeline" ? redis.pipeline(commands) : redis.multi(commands)).exec();
      },
    };
  },
  async "node-redis"(t, port) {
    const socket = { host: "127.0.0.1", port, reconnectStrategy: 0 };
    const redis = await createClient({ socket })
      .on("error", () => {})
      .connect();
    t.after(() => redis.destroy());
    return {
      ready: () => redis.ping(),
      send(kind, keys) {
        if (kind === "single") return redis.incr(keys[0]!);
        const batch = redis.multi();
        for (const key of keys) batch.incr(key);
        return batch.exec(kind === "pipeline");
      },
    };
  },
  async upstash(_, port, token) {
    const retry = { backoff: () => 0 };
    const redis = new Upstash({ url: `http://127.0.0.1:${port}`, token, retry });
    return {
      ready: () => redis.ping(),
      send(kind, keys) {
        if (kind === "single") return redis.incr(keys[0]!);
        const batch = kind === "pipeline" ? redis.pipeline() : redis.multi();
        for (const key of keys) batch.incr(key);
        return batch.exec();
      },
    };
  },
};

/** Redis has no HTTP, so there the proxy leads to a second server of the kit, without rules. */
async function startBackend(t: TestContext, isHttp: boolean) {
  const server = await (isHttp ? startServer({ http: true }) : startReference());
  const { port } = "address" in server ? (server.address as { port: number }) : server;
  const witness = new Redis(port, "127.0.0.1");
  t.after(() => {
    witness.disconnect();
    return server.stop();
  });
  return { witness, ...("address" in server ? { port, token: "" } : httpOf(server)) };
}

function httpOf({ http }: TestServer) {
  return { port: Number(new URL(http.url).port), token: http.token };
}

describe("gives the outcomes of a proxy to Redis that loses one packet", needs("redis-8"), () => {
  for (const [name, connect] of Object.entries(CLIENTS))
    test(name, async (t) => {
      const isHttp = name === "upstash";
      const { port, token, witness } = await startBackend(t, isHttp);
      const proxy = await lossyProxy(t, port);
      const theirs = await connect(t, proxy.port, token);
      const { server, store } = await start(t, { http: true });
      const door = isHttp ? httpOf(server) : { port: server.port, token: "" };
      const ours = await connect(t, door.port, door.token);
      for (const seed of testSeeds(isLong ? 50 : 2)) {
        const random = new Random(seed);
        const kinds = random.shuffled<Kind>(["single", "pipeline", "transaction"]);
        const steps = kinds.map((kind) => ({
          kind,
          keys: random.shuffled(["a", "b", "c"]).slice(1),
        }));
        const run = async (client: Client, read: () => unknown): Promise<string> => {
          const results: string[] = [];
          for (const { keys, kind } of steps)
            results.push(
              await client.send(kind, keys).then(
                () => "ok",
                () => "error",
              ),
            );
          return `${results} ${await read()}`;
        };
        const expected = new Set<string>();
        for (let packet = 0; packet < 2 * steps.length; packet++) {
          await Promise.all([witness.flushall(), theirs.ready()]);
          proxy.lose(packet % 2 === 0 ? "request" : "reply", packet >> 1);
          expected.add(await run(theirs, () => witness.mget("a", "b", "c")));
        }
        const found = new Set<string>();
        const body = async ({ fault }: FaultRun) => {
          const outcome = await run(ours, () => store.mget("a", "b", "c"));
          if (fault !== null) found.add(outcome);
        };
        await server.tryFaults(body, { ...PATIENT, split: false });
        assert.deepEqual(found, expected, seedText(seed));
      }
    });
});
