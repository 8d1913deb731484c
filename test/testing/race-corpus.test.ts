/**
 * `tryRaces` against a plain loop with random starts on Redis. What the loop finds in 3% of its
 * runs, `tryRaces` must find with 19 of 20 seeds. Both must pass each correction.
 */
import assert from "node:assert/strict";
import { describe, mock, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Redis } from "ioredis";
import { startServer } from "../../src/testing/server.ts";
import type { TestServer, TryRacesOptions } from "../../src/testing/types.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { startReference } from "../support/servers.ts";
import { PROGRAMS, type Program, type Scene, State } from "./race-programs.ts";

const SEED = testSeed(1);
const SEEDS = isLong ? 20 : 2;
const SHORT = ["EXISTS behind a lookup", "a lock expires", "a message overtakes a reply"];
/** The defaults must do for pauses up to this. */
const DEFAULT_PAUSE_MS = 20;

/** A program with its clients on one server. */
async function install(t: TestContext, port: number, program: Program, isShared: boolean) {
  const [own, subscriber] = [new Redis(port, "127.0.0.1"), new Redis(port, "127.0.0.1")];
  const clients = program.actors.map(() => (isShared ? own : new Redis(port, "127.0.0.1")));
  t.after(() => {
    for (const redis of [own, subscriber, ...clients]) redis.disconnect();
  });
  let scene: Scene;
  subscriber.on("message", (_, message) => scene.state.onMessage(message));
  await subscriber.subscribe("news");
  await Promise.all(clients.map((redis) => redis.dbsize()));
  const { pauseMs } = program;
  const pause = async (share = 1) => pauseMs > 0 && (await delay(pauseMs * share));
  return {
    own,
    subscriber,
    actors: program.actors.map((act, at) => () => act(clients[at]!, scene, String(at + 1))),
    prepare(isFixed: boolean, shortMs: number): unknown {
      scene = { isFixed, shortMs, pause, state: new State() };
      return program.prepare?.(own, scene);
    },
    check: (results: unknown[]) => program.isRight(own, scene.state, results),
  };
}

type Installed = Awaited<ReturnType<typeof install>>;

/** The share of wrong runs. */
async function loop(on: Installed, { pauseMs }: Program, isFixed: boolean): Promise<number> {
  const random = new Random(SEED);
  const runs = (isFixed || !isLong ? 20 : 100) / (pauseMs > DEFAULT_PAUSE_MS ? 4 : 1);
  const start = async (act: () => unknown): Promise<unknown> => {
    if (pauseMs > 0 && random.chance(0.5)) await delay(random.below(2 * pauseMs));
    for (let trips = random.below(4); trips > 0; trips--) await on.subscriber.ping();
    return await act();
  };
  let wrong = 0;
  for (let run = 0; run < runs; run++) {
    await on.own.flushall();
    await on.prepare(isFixed, Math.ceil(pauseMs / 2));
    const results = await Promise.all(on.actors.map(start));
    await on.subscriber.ping();
    if (!(await on.check(results))) wrong++;
  }
  return wrong / runs;
}

function race(
  server: TestServer,
  on: Installed,
  { expire, pauseMs }: Program,
  isFixed: boolean,
  options: TryRacesOptions,
) {
  return server.tryRaces(on.actors, on.check, {
    beforeEach: () => on.prepare(isFixed, 60_000),
    expire,
    timeoutMs: 60_000,
    ...(pauseMs > DEFAULT_PAUSE_MS && !isFixed && { drawMs: 150 * pauseMs }),
    ...options,
  });
}

type Variant = { readonly title: string; readonly program: Program; readonly isShared: boolean };

/** The broken program's report, or null if `tryRaces` passes it. */
function reportOf(server: TestServer, kit: Installed, program: Program, options: TryRacesOptions) {
  return race(server, kit, program, false, options).then(
    () => null,
    (error) =>
      error.message.startsWith("The check fails") ? error.message : Promise.reject(error),
  );
}

/** Returns the seeds that miss a race which the loop finds. */
async function compare(t: TestContext, { isShared, program }: Variant): Promise<number[]> {
  const [reference, server] = [await startReference(), await startServer()];
  const real = await install(t, (reference.address as { port: number }).port, program, isShared);
  const kit = await install(t, server.port, program, isShared);
  t.after(() => Promise.all([reference.stop(), server.stop()]));
  const share = await loop(real, program, false);
  const missed: number[] = [];
  let isSearched = false;
  // The search does not depend on the seed, so it is cut short after the first.
  let maxRuns: number | undefined;
  for (let seed = SEED; seed < SEED + (share >= 0.03 ? SEEDS : 1) && !isSearched; seed++) {
    const report = await reportOf(server, kit, program, { seed, maxRuns });
    maxRuns ??= report?.includes('only: "drawn') ? 1 : 20;
    if (report === null) missed.push(seed);
    isSearched = seed === SEED && report !== null && !/only: "(?:drawn|.* overlap)/.test(report);
  }
  const finder = isSearched ? "the search finds it" : `${missed.length} seeds miss it`;
  t.diagnostic(`wrong in ${Math.round(100 * share)}% of the runs on Redis; ${finder}`);
  assert.equal(await loop(real, program, true), 0, "the correction is wrong on Redis");
  await race(server, kit, program, true, { seed: SEED });
  return share >= 0.03 ? missed : [];
}

const VARIANTS = Object.entries(PROGRAMS)
  .filter(([name]) => isLong || SHORT.includes(name))
  .sort(([, a], [, b]) => b.pauseMs - a.pauseMs)
  .flatMap(([name, program]): Variant[] => [
    { title: `${name}, with a client each`, program, isShared: false },
    { title: `${name}, on one client`, program, isShared: true },
  ]);
const misses = new Map<Variant, number[]>();

// The programs mostly wait, so they run side by side.
describe(`programs, ${seedText(SEED)}`, { ...needs("redis-8"), concurrency: 8 }, () => {
  mock.method(process, "emitWarning", () => {});
  for (const variant of VARIANTS)
    test(variant.title, async (t) => void misses.set(variant, await compare(t, variant)));
});

// Above, a call has had only a part of the thread for its time, and a part of the search.
test("at most one seed misses a race when it runs alone", needs("redis-8"), async (t) => {
  assert.equal(misses.size, VARIANTS.length);
  for (const [{ isShared, program, title }, seeds] of misses) {
    if (seeds.length <= 1) continue;
    await t.test(title, async (t) => {
      const server = await startServer();
      const kit = await install(t, server.port, program, isShared);
      t.after(() => server.stop());
      const missed: number[] = [];
      for (const seed of seeds)
        if ((await reportOf(server, kit, program, { seed })) === null) missed.push(seed);
      assert.ok(missed.length <= 1, `the seeds ${missed} miss it; ${seedText(SEED)}`);
    });
  }
});
