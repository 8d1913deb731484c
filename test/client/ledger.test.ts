/**
 * Seeded programs of calls that are not awaited run through restarts, failovers, moves, detached
 * replicas and addresses that pass to other servers. The data must be that of a model which ran the
 * acknowledged calls in order, plus any that were lost. A call may overtake another only if it was
 * already on the connection that refused the other. No stranger gets a write.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterClient } from "../../src/entries/client.ts";
import { startCluster, startServer, type TestServer } from "../../src/entries/testing.ts";
import { isLong } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { bundledClient, eventually, follow } from "./load.ts";
import { Wiretap } from "./wiretap.ts";

const TAGS = ["a", "b", "c", "d"];
const ROUNDS = isLong ? 5 : 1;
const PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])";
/** It writes, and then returns an error that reads like a refusal. */
const FEIGN = "redis.call('RPUSH', KEYS[1], ARGV[1]) return redis.error_reply(ARGV[2])";
const OWN_ERRORS = ["TRYAGAIN in a minute", "STALE version 3", "READONLY document", "NOSCRIPT x"];

type Entry = { readonly tag: string; fate: "pending" | "ran" | "lost" | "refused" };

class Ledger {
  readonly entries: Entry[] = [];
  readonly wiretap: Wiretap = new Wiretap(() => this.entries.length);
  readonly problems: string[] = [];
  readonly #reused = Buffer.alloc(32);

  write(client: ClusterClient, random: Random): void {
    const entry: Entry = { tag: random.pick(TAGS), fate: "pending" };
    const word = `call:${this.entries.push(entry) - 1}`;
    const [key, ownError] = [`{${entry.tag}}log`, random.pick(OWN_ERRORS)];
    const bytes = this.#reused.subarray(0, this.#reused.write(word));
    const ways = [
      () => client.rpush(key, word),
      () => client.rpush(key, bytes),
      () => client.callAny("RPUSH", key, bytes),
      () => client.multi().rpush(key, bytes).exec(),
      () => client.runScript(PUSH, [key], [bytes]),
      () => client.runScript(FEIGN, [key], [word, ownError]),
    ];
    random
      .pick<() => Promise<unknown>>(ways)()
      .then(
        () => (entry.fate = "ran"),
        (error: Error & { code?: string }) => {
          entry.fate =
            error.message === ownError ? "ran" : error.code === "LOST" ? "lost" : "refused";
          // Every outage is far shorter than the client's timeout.
          if (entry.fate === "refused") this.problems.push(`${word}: ${error.message}`);
        },
      );
    if (random.chance(0.1)) client.get(key.replace("log", "none")).catch(() => {});
  }

  /** Runs `during` while a server belongs to somebody else. */
  async whileForeign({ port }: TestServer, during: () => Promise<unknown>): Promise<void> {
    const from = this.wiretap.attempts.length;
    await during();
    const strays = this.wiretap.attempts.slice(from).filter((each) => each.port === port);
    if (strays.length > 0) this.problems.push(`${strays.length} writes went to a stranger`);
  }

  /** Resolves when this many further calls have been made and have ended. */
  async progress(count: number): Promise<void> {
    const goal = this.entries.length + count;
    await eventually(() => this.entries.findIndex(isPending) >= goal || this.#hasEnded(goal));
  }

  #hasEnded(goal: number): boolean {
    return this.entries.length >= goal && !this.entries.some(isPending);
  }

  check(tag: string, log: readonly string[]): void {
    const ran = log.map((word) => Number(word.slice("call:".length)));
    const attempts = Map.groupBy(this.wiretap.attempts, ({ call }) => call);
    const present = new Set(ran);
    if (present.size < ran.length) this.problems.push(`${tag}: a call ran twice`);
    this.entries.forEach((entry, call) => {
      if (
        entry.tag === tag &&
        entry.fate !== "lost" &&
        (entry.fate === "ran") !== present.has(call)
      )
        this.problems.push(`call ${call} ${entry.fate}, but the data says otherwise`);
    });
    const mayOvertake = (later: number, earlier: number): boolean =>
      attempts
        .get(earlier)!
        .some(
          ({ connection, refusedAt }) =>
            later < (refusedAt ?? 0) && connection === attempts.get(later)!.at(-1)!.connection,
        );
    let highest = -1;
    ran.forEach((call, place) => {
      if (call < highest)
        for (const before of ran.slice(0, place))
          if (before > call && !mayOvertake(before, call))
            this.problems.push(`call ${before} ran before call ${call}`);
      highest = Math.max(highest, call);
    });
  }
}

function isPending({ fate }: Entry): boolean {
  return fate === "pending";
}

type World = {
  readonly seed: TestServer;
  readonly servers: readonly TestServer[];
  primaryOf(key: string): TestServer;
  faults(ledger: Ledger, outage: () => Promise<void>): (() => Promise<unknown>)[];
};

async function run(t: TestContext, seed: number, random: Random, world: World): Promise<void> {
  t.diagnostic(seedText(seed));
  const ledger = new Ledger();
  const { addressMap } = ledger.wiretap;
  for (const { port } of world.servers) await ledger.wiretap.add(t, port);
  const client = await (await bundledClient()).connect("127.0.0.1", world.seed.port, {
    addressMap,
  });
  t.after(() => client.close());
  let isOver = false;
  const program = async (random: Random): Promise<void> => {
    for (; !isOver; await delay(random.below(12)))
      for (let left = random.between(1, 5); left > 0; left--) ledger.write(client, random);
  };
  const running = program(new Random(seed + 1));
  // The length of an outage is part of the fault.
  const outage = (): Promise<void> => delay(random.between(100, 500));
  const loading = async (): Promise<void> => {
    const tap = ledger.wiretap.at(world.primaryOf(random.pick(TAGS)));
    tap.isLoading = true;
    if (random.chance(0.5)) tap.cut();
    await outage();
    tap.isLoading = false;
  };
  try {
    for (let round = 0; round < ROUNDS; round++)
      for (const fault of random.shuffled([loading, loading, ...world.faults(ledger, outage)])) {
        await ledger.progress(20);
        await fault();
      }
    await ledger.progress(20);
  } finally {
    isOver = true;
    await running;
  }
  await ledger.progress(0);
  for (const tag of TAGS)
    ledger.check(tag, world.primaryOf(tag).store!.lrange(`{${tag}}log`, 0, -1));
  assert.deepEqual(ledger.problems.slice(0, 10), [], seedText(seed));
  const refusals = ledger.wiretap.attempts.filter(({ refusedAt }) => refusedAt !== null).length;
  const lost = ledger.entries.filter(({ fate }) => fate === "lost").length;
  assert.ok(refusals > 0 && lost < ledger.entries.length / 2, `${refusals} refusals, ${lost} lost`);
}

async function start(t: TestContext): Promise<TestServer> {
  const server = await startServer({ appendonly: true, replDisklessSyncDelay: 0 });
  t.after(() => server.kill());
  return server;
}

test("a primary and its replica", async (t) => {
  const seed = testSeed(54_000);
  const random = new Random(seed);
  const servers = [await start(t), await start(t)] as const;
  const stranger = await start(t);
  let [primary, replica] = servers;
  await follow(replica, primary);
  const faults: World["faults"] = (ledger, outage) => {
    const restart = async (): Promise<void> => {
      await primary.kill();
      await outage();
      await primary.restart();
      await ledger.progress(20);
    };
    const failOver = async (): Promise<void> => {
      await primary.store!.callAsync("FAILOVER");
      [primary, replica] = [replica, primary];
      await eventually(() => /link_status:up/.test(String(replica.store!.call("INFO"))));
      await ledger.progress(20);
    };
    const passing = (server: TestServer, during: () => Promise<void>): Promise<void> =>
      ledger.whileForeign(stranger, async () => {
        const tap = ledger.wiretap.at(server);
        tap.to = stranger.port;
        tap.cut();
        await during();
        tap.to = server.port;
      });
    return [
      () => restart().then(() => follow(replica, primary)),
      failOver,
      async () => {
        if (primary !== servers[0]) await failOver();
        await replica.store!.callAsync("REPLICAOF", "NO", "ONE");
        await ledger.whileForeign(replica, async () => {
          await restart();
          ledger.wiretap.at(primary).cut();
          await ledger.progress(20);
        });
        await follow(replica, primary);
      },
      // The address that the program gave stands for the deployment, so only the other one passes.
      async () => {
        if (primary !== servers[0]) await failOver();
        await passing(replica, restart);
        await follow(replica, primary);
        await failOver();
        await passing(primary, outage);
      },
    ];
  };
  await run(t, seed, random, { seed: servers[0], servers, primaryOf: () => primary, faults });
});

test("a cluster", async (t) => {
  const seed = testSeed(55_000);
  const random = new Random(seed);
  const cluster = await startCluster({ replicas: 1, appendonly: true });
  const other = await startCluster({ primaries: 1, replicas: 0 });
  t.after(() => Promise.all([cluster.stop(), other.stop()]));
  const strangers = [await start(t), other.nodes[0]!];
  const anyPrimary = () => cluster.primaryOf(random.pick(TAGS));
  const faults: World["faults"] = (ledger, outage) =>
    [
      async () => {
        const node = anyPrimary();
        await node.kill();
        await outage();
        await node.restart();
      },
      () => cluster.failover(cluster.replicasOf(random.pick(TAGS))[0]!),
      async () => {
        const key = `{${random.pick(TAGS)}}log`;
        const to = cluster.nodes.find((node) => node.isPrimary && node !== cluster.primaryOf(key))!;
        for (const stage of ["migrating", "half", "done"] as const) {
          await cluster.move(key, to, stage);
          await ledger.progress(20);
        }
      },
      ...strangers.map(
        (stranger) => () =>
          ledger.whileForeign(stranger, async () => {
            const node = anyPrimary();
            const tap = ledger.wiretap.at(node);
            tap.to = stranger.port;
            tap.cut();
            await outage();
            tap.to = node.port;
          }),
      ),
    ].map((fault) => () => fault().then(() => cluster.settled()));
  const primaryOf = (key: string): TestServer => cluster.primaryOf(key);
  await run(t, seed, random, {
    seed: cluster.nodes[0]!,
    servers: cluster.nodes,
    primaryOf,
    faults,
  });
});

test("arguments of every type and size read back as they were at the call", async (t) => {
  const seed = testSeed(56_000);
  const random = new Random(seed);
  t.diagnostic(seedText(seed));
  const server = await start(t);
  const client = await (await bundledClient()).connect(server.url);
  t.after(() => client.close());
  const memory = Buffer.from(new SharedArrayBuffer(3 << 20));
  const draw = (): string | number | bigint | Uint8Array => {
    const size = random.pick([0, 1, 24, 25, 4096, 65_536, 65_537, 1 << 20]) + random.below(2);
    const at = random.below(100);
    return random.pick<() => string | number | bigint | Uint8Array>([
      () => memory.subarray(at, at + size).fill(random.bytes(7)),
      () => new Uint8Array(memory.fill(random.bytes(5), at, at + size).buffer, at, size),
      () => random.pick(["x", "é", "€", "😀", "\r\n", "\0"]).repeat(size >> random.below(3)),
      () => random.pick([0, -1, 0.1, 2 ** 53, -(2 ** 60), 1e21]),
      () => BigInt(random.below(1000)) ** 9n,
    ])();
  };
  const ways = [
    (key: string, word: ReturnType<typeof draw>) => client.set(key, word),
    (key: string, word: ReturnType<typeof draw>) => client.call(key, "SET", key, word),
    (key: string, word: ReturnType<typeof draw>) => client.multi().set(key, word).exec(),
    (key: string, word: ReturnType<typeof draw>) =>
      client.runScript("return redis.call('SET', KEYS[1], ARGV[1])", [key], [word]),
  ];
  // On an open connection, and while calls wait for one.
  for (const isDown of [false, true]) {
    if (isDown)
      await server
        .kill()
        .then(() => client.ping({ signal: AbortSignal.timeout(50) }))
        .catch(() => {});
    const expected: Buffer[] = [];
    const calls = Array.from({ length: 80 }, (_, i) => {
      const word = draw();
      const exact = Number.isInteger(word) ? BigInt(word as number) : word;
      expected.push(Buffer.from(typeof exact === "object" ? exact : String(exact)));
      return random.pick(ways)(`key:${i}`, word);
    });
    if (isDown) await server.restart();
    await Promise.all(calls);
    for (const [i, bytes] of expected.entries())
      assert.ok(bytes.equals((await client.getBuffer(`key:${i}`))!), `${i}, ${seedText(seed)}`);
  }
});
