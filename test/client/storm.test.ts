/**
 * Many callers share one client while its servers freeze, restart and fail over. Every call ends,
 * calls keep their order on healthy nodes, and connections, requests and heap are bounded.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterClient } from "../../src/entries/client.ts";
import { startCluster, startServer, type TestServer } from "../../src/entries/testing.ts";
import { collectGarbage } from "../../src/env/system.ts";
import { reportCounts } from "../support/counts.ts";
import { isLong } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { bundledClient, eventually, figureOf, follow } from "./load.ts";
import { deadPort, stableAddress } from "./stable-address.ts";

const CALLERS = 30;
const TIMEOUT_MS = 1500;
/** Several times the longest timeout of a call plus `TIMEOUT_MS`. */
const STUCK_MS = 15_000;
const ROUNDS = isLong ? 5 : 1;
const HEAP_GROWTH_MAX = 64 << 20;
/** The errors that a fault explains. */
const EXPLAINED =
  /^(?:LOST|UNREACHABLE|CLUSTERDOWN|LOADING|READONLY|MOVED|UNBLOCKED)$|replica inst/;

type World = {
  readonly port: number;
  running(): readonly TestServer[];
  /** Each resolves when the nodes are healthy again. */
  readonly faults: readonly (() => Promise<void>)[];
};

class Storm {
  readonly counts = { served: 0, refused: 0, stuck: 0, connections: 0 };
  readonly problems: string[] = [];
  /** The steps that each caller has finished. */
  readonly steps: number[] = Array<number>(CALLERS).fill(0);
  /** Stands for a time without faults. Null during one. */
  calm: object | null = null;
  isOver = false;
  waits = 0;
  orderedBursts = 0;
  readonly #client: ClusterClient;

  constructor(client: ClusterClient) {
    this.#client = client;
  }

  async call(caller: number, random: Random): Promise<void> {
    const key = `{${caller}}`;
    const kinds = [this.#burst, this.#burst, this.#wait, this.#pop, this.#watch];
    while (!this.isOver && this.problems.length === 0) {
      const { calm } = this;
      const kind = random.pick(kinds);
      const limit = new AbortController();
      const outcome = await Promise.race([
        kind.call(this, key, random).catch((error: Error) => error),
        delay(STUCK_MS, "stuck" as const, limit),
      ]);
      limit.abort();
      const isCalm = calm !== null && calm === this.calm;
      if (outcome === "stuck") {
        this.counts.stuck++;
        this.problems.push(`${kind.name} is stuck`);
      } else if (outcome instanceof Error) {
        this.counts.refused++;
        const { code = "", message } = outcome as Error & { code?: string };
        if (isCalm || !(EXPLAINED.test(code) || EXPLAINED.test(message)))
          this.problems.push(`${kind.name}: ${message}`);
      } else {
        this.counts.served++;
        if (isCalm && outcome !== null) this.problems.push(outcome);
        if (isCalm && kind === this.#burst) this.orderedBursts++;
      }
      this.steps[caller]!++;
      await delay(random.below(40));
    }
  }

  /** Each kind of step returns what would be wrong with its result on healthy nodes, or null. */
  async #burst(key: string, random: Random): Promise<string | null> {
    const client = this.#client;
    const script = `return redis.call('INCR', KEYS[1]) + 0 * ${random.below(50)}`;
    const ways: (() => Promise<unknown>)[] = [
      () => client.incr(key),
      () => client.runScript(script, [key]),
      async () => (await client.multi().incr(key).exec())[0],
    ];
    const calls = [client.del(key), ...Array.from({ length: 6 }, () => random.pick(ways)())];
    await Promise.allSettled(calls);
    const numbers = (await Promise.all(calls)).slice(1).join();
    return numbers === "1,2,3,4,5,6" ? null : `calls ran in the order ${numbers}`;
  }

  async #wait(key: string, random: Random): Promise<string | null> {
    const client = this.#client;
    await (random.chance(0.5) ? client.set(`${key}w`, 1) : client.sadd(`${key}s`, 1));
    this.waits++;
    // There is never a second replica.
    const count = await client.call(key, "WAIT", random.between(1, 2), random.between(50, 400));
    return Number(count) <= 1 ? null : `WAIT has counted ${count} replicas`;
  }

  async #pop(key: string, random: Random): Promise<string | null> {
    const client = this.#client;
    const hasJob = random.chance(0.5);
    const [, , job] = await Promise.all([
      client.del(`${key}l`),
      hasJob && client.rpush(`${key}l`, "job"),
      client.blpop(`${key}l`, { timeout: random.between(1, 3) / 10 }),
    ]);
    return (job !== null) === hasJob ? null : `BLPOP has overtaken a call, and got ${job}`;
  }

  async #watch(key: string): Promise<string | null> {
    const results = await (await this.#client.watch(`${key}n`)).multi().incr(`${key}n`).exec();
    return results === null ? "an undisturbed watch has failed" : null;
  }

  /** Resolves when every caller has finished this many more steps. */
  async after(count: number): Promise<void> {
    const goals = this.steps.map((steps) => steps + count);
    const isDone = (): boolean => this.steps.every((steps, i) => steps >= goals[i]!);
    await eventually(() => isDone() || this.problems.length > 0);
  }
}

function heapUsed(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

async function run(t: TestContext, seed: number, random: Random, world: World): Promise<void> {
  t.diagnostic(seedText(seed));
  const Client = await bundledClient();
  const client = await Client.connect("127.0.0.1", world.port, { timeoutMs: TIMEOUT_MS });
  const storm = new Storm(client);
  const { counts, problems } = storm;
  const heapBefore = heapUsed();
  const callers = storm.steps.map((_, i) => storm.call(i, new Random(seed * 100 + i)));
  const total = (label: string): number =>
    world.running().reduce((sum, server) => sum + figureOf(server, label), 0);
  const calm = async (): Promise<void> => {
    // The client learns of the new roles, and the calls of the fault's time end.
    await eventually(() => client.callAll("PING").then(Boolean, () => problems.length > 0));
    await storm.after(3);
    for (const { store } of world.running()) store!.call("CONFIG", "RESETSTAT");
    storm.waits = 0;
    storm.calm = {};
    await storm.after(6);
    storm.calm = null;
    const [open, opened] = [total("connected_clients:"), total("total_connections_received:")];
    const asked = total("cmdstat_wait:calls=");
    counts.connections = Math.max(counts.connections, open);
    if (Math.max(open, opened) > 4 * CALLERS)
      problems.push(`${open} connections are open, and ${opened} are new`);
    if (asked > 10 * (storm.waits + CALLERS))
      problems.push(`${storm.waits} waits have sent ${asked} requests`);
  };
  const checkHeap = (): void => {
    const growth = heapUsed() - heapBefore;
    if (growth <= HEAP_GROWTH_MAX) return;
    problems.unshift(`the heap has grown by ${growth >> 20} MiB`);
    client.close();
  };
  // Ends a client that would exhaust the heap.
  const guard = setInterval(() => {
    if (problems.length === 0 && process.memoryUsage().heapUsed > heapBefore + 2 * HEAP_GROWTH_MAX)
      checkHeap();
  }, 50);
  try {
    await calm();
    for (let round = 0; round < ROUNDS; round++)
      for (const fault of random.shuffled(world.faults)) {
        if (problems.length > 0) break;
        await fault();
        await calm();
      }
    checkHeap();
  } finally {
    clearInterval(guard);
    storm.isOver = true;
    await Promise.all(callers);
    client.close();
    reportCounts(t, counts);
  }
  assert.deepEqual([...new Set(problems)].slice(0, 10), [], seedText(seed));
  assert.ok(storm.orderedBursts > CALLERS, `${storm.orderedBursts} bursts were checked`);
}

/** The freeze is the fault, so its length is drawn: shorter or longer than the client waits. */
async function freeze(server: TestServer, random: Random): Promise<void> {
  server.pause();
  await delay(random.between(200, 1.5 * TIMEOUT_MS));
  server.resume();
}

test("one server behind a stable address", async (t) => {
  const seed = testSeed(52_000);
  const random = new Random(seed);
  const start = async (): Promise<TestServer> => {
    // Clients cannot reach a node at the address that it announces.
    const server = await startServer({ save: "", replicaAnnouncePort: await deadPort(t) });
    t.after(() => server.kill());
    return server;
  };
  let [primary, replica] = [await start(), await start()];
  await follow(replica, primary);
  const address = await stableAddress(t, primary.port);
  const promote = async (nextReplica: TestServer): Promise<void> => {
    await replica.store!.callAsync("REPLICAOF", "NO", "ONE");
    [primary, replica] = [replica, nextReplica];
    address.to = primary.port;
    await follow(replica, primary);
  };
  const faults = [
    () => freeze(primary, random),
    () => freeze(replica, random),
    () => primary.restart().then(() => follow(replica, primary)),
    () => promote(primary),
    async () => {
      // Its machine is gone, and closes no connection.
      primary.pause();
      await promote(await start());
    },
  ];
  await run(t, seed, random, { port: address.port, running: () => [primary, replica], faults });
});

test("a cluster", async (t) => {
  const seed = testSeed(53_000);
  const random = new Random(seed);
  const cluster = await startCluster({ replicas: 1, clusterNodeTimeout: 1000 });
  t.after(() => cluster.stop());
  const anyKey = (): string => String(random.below(CALLERS));
  const events = [
    () => freeze(cluster.primaryOf(anyKey()), random),
    () => cluster.failover(cluster.replicasOf(anyKey())[0]!),
    () => cluster.primaryOf(anyKey()).restart(),
    async () => {
      const key = anyKey();
      const gone = cluster.primaryOf(key);
      gone.pause();
      await eventually(() => cluster.primaryOf(key) !== gone);
      await gone.restart();
    },
  ];
  const faults = events.map((event) => () => event().then(() => cluster.settled()));
  await run(t, seed, random, {
    port: cluster.seeds[0]!.port,
    running: () => cluster.nodes,
    faults,
  });
});
