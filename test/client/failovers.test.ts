/**
 * Drawn failovers of ZeroHop, Redis and Valkey, by a real Sentinel or by an operator. Our client
 * writes beside ioredis and the client of 0.12.0, which follows any promoted replica. It may lose
 * no more acknowledged writes than the better of them, and must write again soon after 0.12.0's.
 * A story is excused only by a row of the client's table, which it names.
 */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Redis } from "ioredis";
import type { ClusterClient } from "../../src/entries/client.ts";
import { say } from "../replication/support.ts";
import { needs, needsLong, needsPosix } from "../support/environment.ts";
import { Random, seedText, testSeeds } from "../support/random.ts";
import { needsHistory, withRelease } from "../support/releases.ts";
import { bundledClient } from "./load.ts";
import { at, PRODUCTS, Replicated } from "./replicated.ts";

const STORIES = 24;
const GRACE_MS = 5000;
const LATE_MS = GRACE_MS + 2000;
/** Longer than the client's pause between two looks at the primary. */
const LOOK_MS = 2000;
const WRITE_GAP_MS = 100;
/** The clients notice a change at different moments, within a second. */
const SLACK = 1000 / WRITE_GAP_MS;

type Writer = {
  readonly client: { sadd(key: string, member: string): Promise<unknown> };
  /** By number of the write, when it was acknowledged. */
  readonly acknowledged: Map<number, number>;
};

type Outcome = {
  readonly text: string;
  /** From when there is a primary to write to. */
  readonly servedMs: number;
  /** Why the table allows a loss, or that the client does not write. */
  readonly excuse?: string | undefined;
};

type Result = { readonly lost: number; readonly lateMs: number };

type Stage = { readonly world: Replicated; readonly random: Random; readonly hasSeeds: boolean };

/** Stops the primary, and returns what brings it back as a primary. */
async function stopPrimary({ random, world }: Stage) {
  const node = world.primary;
  const way = random.pick(["restarts", "restarts empty", "thaws"] as const);
  await (way === "thaws" ? node.server!.freeze() : node.kill());
  const back = async (): Promise<unknown> =>
    way === "thaws" ? node.server!.child.kill("SIGCONT") : node.start(way === "restarts");
  return { way, back };
}

// In each story, the pauses are part of the fault.
async function bySentinel(stage: Stage): Promise<Outcome> {
  const { random, world } = stage;
  const { back, way } = await stopPrimary(stage);
  await world.untilSwitched();
  const [servedMs, awayMs] = [performance.now(), random.pick([0, 1000, 8000])];
  await delay(awayMs);
  await back();
  for (const node of world.replicas) await node.untilFollows(world.primary);
  const excuse = way === "thaws" && awayMs === 0 ? "the primary answers as one" : undefined;
  return { text: `Sentinel promotes; after ${awayMs} ms the old one ${way}`, servedMs, excuse };
}

async function promotionAfter(stage: Stage): Promise<Outcome> {
  const { random, world } = stage;
  const { back, way } = await stopPrimary(stage);
  const [gapMs, awayMs] = [random.pick([0, 500, 3000]), random.pick([1000, 8000])];
  await delay(gapMs);
  world.primary = random.pick(world.replicas);
  await world.primary.replicaOf(null);
  const servedMs = performance.now();
  await delay(awayMs);
  await back();
  await delay(LOOK_MS);
  await world.rejoin();
  const isUnseen = gapMs < (way === "thaws" ? LOOK_MS : 100) && gapMs + awayMs < GRACE_MS;
  const excuse = isUnseen ? "the primary is back within the grace" : undefined;
  return { text: `promoted after ${gapMs} ms; ${awayMs} ms later it ${way}`, servedMs, excuse };
}

async function promotionBefore(stage: Stage): Promise<Outcome> {
  const { hasSeeds, random, world } = stage;
  const [successor, gapMs] = [random.pick(world.replicas), random.pick([0, 3000])];
  await successor.replicaOf(null);
  await delay(gapMs);
  const { back, way } = await stopPrimary(stage);
  const servedMs = performance.now();
  world.primary = successor;
  await delay(LATE_MS + 1000);
  await back();
  await world.rejoin();
  const isGiven = hasSeeds || successor === world.nodes[0];
  const excuse = isGiven || gapMs === 0 ? undefined : "a detached copy that is not given";
  return { text: `promoted ${gapMs} ms before the stop; later it ${way}`, servedMs, excuse };
}

async function restart(stage: Stage): Promise<Outcome> {
  const { hasSeeds, random, world } = stage;
  const [hasCopy, awayMs] = [random.chance(0.7), random.pick([300, 2000, 7000])];
  const copy = hasCopy ? random.pick(world.replicas) : null;
  await copy?.replicaOf(null);
  await delay(LOOK_MS);
  const { back, way } = await stopPrimary(stage);
  await delay(awayMs);
  await back();
  const servedMs = performance.now();
  await delay(LATE_MS);
  await world.rejoin();
  const isGiven = copy !== null && (hasSeeds || copy === world.nodes[0]);
  const excuse = isGiven && awayMs > GRACE_MS ? "a given copy, after the grace" : undefined;
  return {
    text: `${hasCopy ? "a copy" : "no copy"}; after ${awayMs} ms it ${way}`,
    servedMs,
    excuse,
  };
}

/** Writes during one fault. Returns each client's losses, and how late it has written again. */
async function measure(key: string, writers: readonly Writer[], stage: Stage) {
  const { random, world } = stage;
  const faults = [promotionAfter, promotionAfter, promotionBefore, restart];
  const fault = world.sentinelPort === null ? random.pick(faults) : bySentinel;
  let count = 0;
  for (const { acknowledged } of writers) acknowledged.clear();
  const writing = setInterval(() => {
    const number = count++;
    writers.forEach(({ acknowledged, client }, i) => {
      const note = (): unknown => acknowledged.set(number, performance.now());
      client.sadd(`${key}:${i}`, String(number)).then(note, () => {});
    });
  }, WRITE_GAP_MS);
  const outcome = await delay(LOOK_MS)
    .then(() => fault(stage))
    .then((result) => delay(LATE_MS, result))
    .finally(() => clearInterval(writing));
  const results = await Array.fromAsync(writers, async ({ acknowledged }, i) => {
    const numbers = [...acknowledged.keys()];
    const found = await at(world.primary.port, (client) =>
      Promise.all(numbers.map((number) => say(client, "SISMEMBER", `${key}:${i}`, number))),
    );
    const times = [...acknowledged.values()].filter((ms) => ms > outcome.servedMs);
    const lateMs = Math.round(Math.min(...times) - outcome.servedMs);
    return { lost: found.filter((text) => !text.includes("1")).length, lateMs };
  });
  return { outcome, results };
}

async function tell(t: TestContext, seed: number, Old: typeof ClusterClient): Promise<void> {
  const random = new Random(seed);
  const [world, product, hasSeeds] = [new Replicated(), random.pick(PRODUCTS), random.chance(0.5)];
  t.after(() => world.stop());
  await world.start(product);
  if (random.chance(0.4)) await world.startSentinel();
  const { primary, replicas, sentinelPort } = world;
  const seeds = hasSeeds ? replicas.map(({ port }) => `127.0.0.1:${port}`) : [];
  const ours = await (await bundledClient()).connect("127.0.0.1", primary.port, { seeds });
  const old = await Old.connect("127.0.0.1", primary.port, { seeds });
  const sentinels = [{ host: "127.0.0.1", port: sentinelPort ?? 0 }];
  const place = sentinelPort === null ? { port: primary.port } : { name: "m", sentinels };
  const peer = new Redis({ ...place, socketTimeout: 5000, maxRetriesPerRequest: 0 });
  peer.on("error", () => {});
  t.after(() => [ours.close(), old.close(), peer.disconnect()]);
  const writers = [ours, old, peer].map((client) => ({ client, acknowledged: new Map() }));
  for (const key of ["first", "second"]) {
    const { outcome, results } = await measure(key, writers, { world, random, hasSeeds });
    const [own, earlier, other] = results as [Result, Result, Result];
    // A client that never writes again has nothing to lose.
    const least = Math.min(
      ...[earlier, other].map((r) => (r.lateMs < Infinity ? r.lost : Infinity)),
    );
    const isWorse = own.lost > least + SLACK || own.lateMs > earlier.lateMs + LATE_MS;
    const figures = results.map(({ lateMs, lost }) => `${lost} lost, ${lateMs} ms`).join("; ");
    const text = `${product}${hasSeeds ? " with seeds" : ""}, ${outcome.text}: ${figures}`;
    t.diagnostic(isWorse ? `${text} (excused: ${outcome.excuse})` : text);
    assert.ok(!isWorse || outcome.excuse !== undefined, `${text}; ${seedText(seed)}`);
    // The clients may now be at different servers.
    if (isWorse) return;
  }
}

const OPTIONS = {
  ...{ ...needs("redis-8", "valkey-9"), ...needsHistory(), ...needsPosix("SIGSTOP") },
  ...{ ...needsLong(), concurrency: 4 },
};

test("through drawn failovers, beside ioredis and the client of 0.12.0", OPTIONS, (t) =>
  withRelease("0.12.0", async (entry) => {
    const Old = createRequire(entry)("./client.cjs").ClusterClient;
    const stories = testSeeds(STORIES, 57_000).map((seed) =>
      t.test(seedText(seed), (story) => tell(story, seed, Old)),
    );
    await Promise.all(stories);
  }),
);
