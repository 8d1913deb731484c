/** `tryRaces`: what it finds, what it reports, and that its orders are those of Redis. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Cluster, Redis } from "ioredis";
import { createClient } from "redis";
import { Mutex } from "redis-semaphore";
import { startCluster } from "../../src/testing/cluster.ts";
import { startServer } from "../../src/testing/server.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeed, testSeeds } from "../support/random.ts";
import { startReference } from "../support/servers.ts";
import { classicRaces } from "./classic-races.ts";

/** Only the search. */
const PATIENT = { timeoutMs: 60_000, drawMs: 0 };
/** Hardly any search, and drawn runs until one fails. */
const DRAWN = { timeoutMs: 60_000, drawMs: 60_000, maxInterruptions: 0, seed: testSeed(1) };

async function start(t: TestContext) {
  const server = await startServer();
  const [a, b] = [new Redis(server), new Redis(server)];
  t.after(() => {
    a.disconnect();
    b.disconnect();
    return server.stop();
  });
  return { a, b, server, store: server.store! };
}

type Counter = {
  get(key: string): Promise<unknown>;
  set(key: string, value: string): Promise<unknown>;
};

async function increment(redis: Counter, read = "n", written = "n"): Promise<void> {
  await redis.set(written, String(Number(await redis.get(read)) + 1));
}

test("finds five classic races, and passes their corrections", async (t) => {
  const { a, b, server, store } = await start(t);
  for (let round = 0; round < (isLong ? 100 : 1); round++)
    for (const isFixed of [false, true])
      for (const [name, race] of Object.entries(classicRaces(a, b, store, isFixed))) {
        const check = (results: unknown[]) => assert.ok(race.isRight(results), name);
        const tried = server.tryRaces(race.actors, check, {
          ...race.options,
          ...PATIENT,
          drawMs: 50,
        });
        await (isFixed ? tried : assert.rejects(tried, new RegExp(`check fails: ${name}`)));
      }
});

test("prints the order, and repeats it", async (t) => {
  const { a, b, server, store } = await start(t);
  const actors = { ada: () => increment(a), bob: () => increment(b) };
  const check = () => assert.ok(store.get("n") === "2", "lost");
  const message = [
    "The check fails: lost",
    "  1. ada starts",
    "  2. ada: GET n → nil",
    "  3. bob starts",
    "  4. bob: GET n → nil",
    "  5. bob: SET n 1 → OK",
    "  6. ada: SET n 1 → OK",
    'Repeat this run by adding the option { only: "s1 c1 s2" }',
  ].join("\n");
  await assert.rejects(server.tryRaces(actors, check, PATIENT), { message });
  await assert.rejects(server.tryRaces(actors, check, { ...PATIENT, only: "s1 c1 s2" }), {
    message,
  });
  await assert.rejects(server.tryRaces(actors, check, { only: "c7" }), /cannot take the order/);
  assert.equal(store.dbsize(), 0);
});

test("says what it has covered", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const { a, b, server } = await start(t);
  const covered = (options: object) =>
    server.tryRaces([() => a.incr("n"), () => b.incr("n")], () => {}, { ...PATIENT, ...options });
  assert.deepEqual(await covered({}), { runs: 6, drawnRuns: 0, interruptions: 2, leftOut: 0 });
  const bounded = { runs: 2, drawnRuns: 0, interruptions: 0, leftOut: 0 };
  assert.deepEqual(await covered({ maxInterruptions: 0 }), bounded);
  assert.deepEqual(await covered({ maxRuns: 2 }), { ...bounded, leftOut: 2 });
  assert.match(String(mock.calls[0]!.arguments[0]), /2 are beyond maxRuns/);
  assert.ok((await covered({ drawMs: undefined })).drawnRuns > 0);
});

test("makes its drawn runs on a machine that hardly serves it", async (t) => {
  const { a, server } = await start(t);
  // The thread neither computes nor runs its timers.
  const stall = () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60);
  const { drawnRuns } = await server.tryRaces([() => a.incr("n")], stall, { timeoutMs: 60_000 });
  assert.ok(drawnRuns > 10, `${drawnRuns} runs`);
});

test("finds a race of actors that share a client", async (t) => {
  const { a, server, store } = await start(t);
  const other = await createClient(server).connect();
  for (const redis of [a, other]) {
    const actor = () => increment(redis);
    const tried = server.tryRaces([actor, actor], () => assert.equal(store.get("n"), "2"), PATIENT);
    await assert.rejects(
      tried,
      /actor 1: GET n → nil.*actor 2: GET n → nil.*actor 1: SET.*actor 2: SET/s,
    );
  }
  other.destroy();
});

test("waits for an actor that awaits something else between its commands", async (t) => {
  const { a, b, server, store } = await start(t);
  const actor = (redis: Redis, name: string) => async () => {
    await redis.rpush("log", name);
    await delay(5);
    await redis.rpush("log", name);
  };
  const logs = new Set<string>();
  const check = () => logs.add(store.lrange("log", 0, -1).join(""));
  await server.tryRaces([actor(a, "a"), actor(b, "b")], check, { ...PATIENT, waitMs: 10_000 });
  assert.deepEqual([...logs].sort(), ["aabb", "abab", "abba", "baab", "baba", "bbaa"]);
});

test("on a shared client, runs others both before and after the end of such a wait", async (t) => {
  const { a, server, store } = await start(t);
  const slow = async () => {
    await a.rpush("log", "a");
    await delay(10);
    await a.rpush("log", "a");
  };
  const quick = () => a.rpush("log", "b").then(() => a.rpush("log", "b"));
  const logs = new Set<string>();
  // It fails once it has seen five orders.
  const check = () => logs.add(store.lrange("log", 0, -1).join("")).size < 5;
  await assert.rejects(server.tryRaces([slow, quick], check, DRAWN), /returns false/);
  assert.deepEqual([...logs].sort(), ["aabb", "abab", "abba", "baba", "bbaa"]);
});

test("a check that returns false fails", async (t) => {
  const { a, b, server, store } = await start(t);
  const actors = [() => increment(a), () => increment(b)];
  const tried = server.tryRaces(actors, async () => store.get("n") === "2", PATIENT);
  await assert.rejects(tried, /The check fails: it returns false/);
  await assert.rejects(
    server.tryFaults(async () => (await a.incr("n")) === 1, { timeoutMs: 60_000 }),
    /the reply to INCR n is lost: it returns false/,
  );
});

test("finds a race behind a pause that is longer than waitMs, also on a rare path", async (t) => {
  const { a, b, server, store } = await start(t);
  const options = { ...DRAWN, maxInterruptions: 2, waitMs: 10 };
  const signUp = (redis: Redis) => () => delay(40).then(() => increment(redis));
  for (const actors of [[a, b].map(signUp), [a, a].map(signUp)])
    await assert.rejects(
      server.tryRaces(actors, () => store.get("n") === "2", options),
      /SET n 1.*SET n 1/s,
    );
  const late = async () => {
    if (!(await a.exists("open"))) return null;
    await delay(40);
    return await a.get("n");
  };
  const count = () =>
    b
      .set("open", 1)
      .then(() => b.incr("n"))
      .then(() => b.incr("n"));
  await assert.rejects(
    server.tryRaces([late, count], ([seen]) => seen !== "1", options),
    /actor 1: GET n → "1"/,
  );
});

test("lets pauses overlap, as those behind a broken lock", async (t) => {
  const { a, b, server } = await start(t);
  let balance = 0;
  const deposit = (redis: Redis) => async () => {
    while (await redis.exists("lock")) await delay(1);
    await redis.set("lock", 1);
    balance = (await delay(50, balance)) + 1;
    await redis.del("lock");
  };
  const options = { ...DRAWN, beforeEach: () => (balance = 0) };
  const run = (only?: string) =>
    server.tryRaces([a, b].map(deposit), () => balance === 2, { ...options, only });
  const { message } = await run().catch((error) => error);
  const [, only] = /only: "(drawn [\d:]+|.* overlap)"/.exec(message) ?? assert.fail(message);
  await assert.rejects(run(only), /The check fails/);
});

test("repeats the search's orders with pauses that overlap", async (t) => {
  const { a, b, server } = await start(t);
  let balance = 0;
  const deposit = (redis: Redis) => async () => {
    await redis.get("session");
    balance = (await delay(100, balance)) + 1;
  };
  const run = (options: object) =>
    server.tryRaces([a, b].map(deposit), () => balance === 2, {
      ...DRAWN,
      beforeEach: () => (balance = 0),
      ...options,
    });
  await run({ drawMs: 0 });
  await assert.rejects(run({}), /only: "(.* overlap|drawn .*)"/);
  await assert.rejects(run({ only: "s1 c1 overlap" }), /only: "s1 c1 overlap"/);
});

test("lets a message overtake a reply, and says what it has held", async (t) => {
  const { a, b, server } = await start(t);
  const subscriber = new Redis(server);
  t.after(() => subscriber.disconnect());
  let cached: unknown;
  await a.set("k", "old");
  await subscriber.on("message", () => (cached = undefined)).subscribe("news");
  const actors = {
    reader: async () => (cached = await a.get("k")),
    writer: () => b.multi().set("k", "new").publish("news", "k").exec(),
  };
  const run = (only?: string) =>
    server.tryRaces(actors, () => cached !== "old", { ...DRAWN, only }).catch((error) => error);
  const { message } = await run();
  assert.match(message, /gets \["message", "news", "k"\].*reader gets "old" \(held for \d+ /s);
  const again = await run(/only: "(.*)"/.exec(message)![1]);
  assert.match(again.message, /reader gets "old"/);
});

test("holds no request until a deadline of a second runs out", async (t) => {
  const { a, b, server } = await start(t);
  let waitedMs = 0;
  const slow = async () => {
    for (let step = 0; step < 4; step++) await delay(300).then(() => a.incr("n"));
  };
  const hurried = async () => {
    const beganMs = performance.now();
    await b.get("n");
    waitedMs = performance.now() - beganMs;
  };
  // The search would let the slow actor go on, and hold the other's request to the end.
  const options = { ...PATIENT, only: "s2 s1 c2" };
  const tried = server.tryRaces([slow, hurried], () => waitedMs < 250, options);
  await assert.rejects(tried, /actor 2: GET n → "\d" \(held for \d{3} ms\)/);
  assert.ok(waitedMs < 1000, `${waitedMs} ms`);
});

test("a report has the requests that are still held", async (t) => {
  const { a, b, server } = await start(t);
  let runs = 0;
  const impatient = () => delay(20).then(() => assert.ok(runs++ === 0, "too late"));
  const actors = { ada: () => a.set("k", 1), bob: () => b.get("k").then(impatient) };
  await assert.rejects(
    server.tryRaces(actors, () => {}, { ...PATIENT, only: "s1 s2 c2" }),
    /too late.*ada: SET k 1 has not run yet \(held for \d+ ms\)/s,
  );
});

test("parts requests that wait together, but not a transaction", async (t) => {
  const { a, b, server, store } = await start(t);
  store.rpush("menu", "tea");
  const run = (replace: () => unknown, options = {}) =>
    server.tryRaces([replace, () => b.llen("menu")], ([, n]) => n === 1, {
      ...PATIENT,
      ...options,
    });
  const loose = () => Promise.all([a.del("menu"), a.rpush("menu", "tea")]);
  await assert.rejects(run(loose), /actor 2: LLEN menu → 0.*only: "s1 c1:1"/s);
  await assert.rejects(run(loose, { only: "s1 c1:1" }), /LLEN menu → 0/);
  await run(loose, { maxInterruptions: 0 });
  await assert.rejects(run(loose, DRAWN), /LLEN menu → 0.*only: "drawn/s);
  await run(() => a.multi().del("menu").rpush("menu", "tea").exec(), { drawMs: 100 });
});

test("a report names scripts, and has the requests that outlive their actor", async (t) => {
  const { a, server } = await start(t);
  const sha = String(await a.script("LOAD", "-- Take the lock.\nreturn 1"));
  const actor = async () => {
    await a.evalsha(sha, 1, "lock");
    await a.multi().incr("n").get("n").exec();
    void a.eval("redis.call('get', KEYS[1]) return redis.call('del', KEYS[1])", 1, "n");
  };
  const { message } = await server.tryRaces({ ada: actor }, () => false).catch((error) => error);
  assert.deepEqual(message.split("\n").slice(2, -1), [
    "  2. ada: EVALSHA (Take the lock.) lock → 1",
    '  3. ada: MULTI; INCR n; GET n; EXEC → [1, "1"]',
    "  4. ada: EVAL (GET, DEL) n → 1",
  ]);
});

test("lets the others run while an actor blocks or polls for a lock", async (t) => {
  const { a, b, server, store } = await start(t);
  const pair = { taken: () => a.blpop("jobs", 0), added: () => b.rpush("jobs", "mail") };
  await server.tryRaces(pair, ({ taken }) => assert.equal(taken?.[1], "mail"), {
    ...PATIENT,
    drawMs: 100,
  });
  const locked = (redis: Redis) => async () => {
    const mutex = new Mutex(redis, "n", { retryInterval: 1 });
    await mutex.acquire();
    await increment(redis);
    await mutex.release();
  };
  const check = () => assert.equal(store.get("n"), "2");
  const options = { ...PATIENT, maxInterruptions: 1, drawMs: 300 };
  const { interruptions } = await server.tryRaces([locked(a), locked(b)], check, options);
  assert.equal(interruptions, 1);
});

test("reports an actor that fails or hangs, and refuses what makes no sense", async (t) => {
  const { a, b, server } = await start(t);
  const run = (actors: unknown, options = {}) => server.tryRaces(actors as [], () => {}, options);
  await assert.rejects(run([() => a.set("k", "v"), () => b.incr("k")]), /actor fails: ERR value/);
  await assert.rejects(run([() => {}]), /send no command/);
  for (const actors of [[], null, [Promise.resolve()]])
    await assert.rejects(run(actors), TypeError);
  for (const options of [
    { maxRuns: 0 },
    { expire: 1 },
    { only: "GET" },
    { expires: true },
    { drawMs: -1 },
    { seed: 0.5 },
  ])
    await assert.rejects(run([() => {}], options), /Type|Range/);
  let polls = true;
  const poll = async () => {
    while (polls) await a.get("k");
  };
  await assert.rejects(run([poll], { timeoutMs: 200 }), /hangs for 200 ms/);
  polls = false;
  await assert.rejects(run([() => a.blpop("k", 0)], { timeoutMs: 500 }), /hangs for 500 ms/);
});

test("orders the nodes of a cluster", async (t) => {
  const cluster = await startCluster({ replicas: 0 });
  const redis = new Cluster(cluster.seeds, { redisOptions: { disconnectTimeout: 0 } });
  t.after(() => {
    redis.disconnect();
    return cluster.stop();
  });
  const actors = [() => increment(redis, "a", "b"), () => increment(redis, "b", "a")];
  const check = async () => assert.notEqual(await redis.get("a"), await redis.get("b"));
  await assert.rejects(
    cluster.tryRaces(actors, check, PATIENT),
    /check fails.*actor 2, connection 2: GET/s,
  );
  await assert.rejects(cluster.tryRaces(actors, check, DRAWN), /only: "drawn/);
});

function interleavings(left: readonly number[]): number[][] {
  if (left.every((count) => count === 0)) return [[]];
  return left.flatMap((count, actor) =>
    count === 0 ? [] : interleavings(left.with(actor, count - 1)).map((rest) => [actor, ...rest]),
  );
}

test(
  "finds the outcomes that all orders have on Redis, and no others",
  needs("redis-8"),
  async (t) => {
    const { a, b, server } = await start(t);
    const reference = await startReference();
    const witness = new Redis(reference.address as { port: number });
    t.after(() => {
      witness.disconnect();
      return reference.stop();
    });
    for (const seed of testSeeds(isLong ? 50 : 2)) {
      const random = new Random(seed);
      const command = (): string[] => {
        const key = random.chance(0.7) ? "x" : "y";
        const all = [
          ["get", key],
          ["incr", key],
          ["append", key, "1"],
          ["getdel", key],
        ];
        return random.shuffled(all)[0]!;
      };
      const batch = () => Array.from({ length: random.between(1, 2) }, command);
      const programs = [[batch(), batch()], [batch()]];
      const expected = new Set<string>();
      for (const order of interleavings(programs.map((batches) => batches.flat().length))) {
        await witness.flushall();
        const replies: unknown[][] = programs.map(() => []);
        for (const actor of order) {
          const [name, ...words] = programs[actor]!.flat()[replies[actor]!.length]!;
          replies[actor]!.push([null, await witness.call(name!, ...words)]);
        }
        expected.add(JSON.stringify(replies));
      }
      const actors = [a, b].map((redis, actor) => async () => {
        const replies: unknown[] = [];
        for (const commands of programs[actor]!)
          replies.push(...(await redis.pipeline(commands).exec())!);
        return replies;
      });
      const found = new Set<string>();
      const check = (replies: unknown) => found.add(JSON.stringify(replies));
      const { leftOut } = await server.tryRaces(actors, check, {
        ...PATIENT,
        maxInterruptions: 99,
        maxRuns: 10_000,
        drawMs: 50,
      });
      assert.deepEqual([found, leftOut], [expected, 0], seedText(seed));
    }
  },
);
