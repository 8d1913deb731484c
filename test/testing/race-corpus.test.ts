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

async function compare(t: TestContext, program: Program, isShared: boolean): Promise<void> {
  const [reference, server] = [await startReference(), await startServer()];
  const real = await install(t, (reference.address as { port: number }).port, program, isShared);
  const kit = await install(t, server.port, program, isShared);
  t.after(() => Promise.all([reference.stop(), server.stop()]));
  const share = await loop(real, program, false);
  const failureOf = (options: TryRacesOptions): Promise<string | null> =>
    race(server, kit, program, false, options).then(
      () => null,
      (error) => (error.message.startsWith("The check fails") ? error.message : Promise.reject(error)),
    );
  const first = await failureOf({ seed: SEED });
  // The search does not depend on the seed.
  const needsDraws = first === null || /only: "(?:drawn|.* overlap)/.test(first);
  let misses = first === null ? 1 : 0;
  for (let seed = SEED + 1; needsDraws && seed < SEED + SEEDS; seed++)
    // To save time, the draws first get their chance without the search.
    if (!(await failureOf({ seed, maxRuns: 1 })) && !(await failureOf({ seed }))) misses++;
  const finder = needsDraws ? `draws, with ${SEEDS - misses} of ${SEEDS} seeds` : "the search";
  t.diagnostic(`Redis: ${Math.round(100 * share)}% of the runs. tryRaces: ${finder}`);
  if (share >= 0.03) assert.ok(misses <= 1, `${misses} seeds miss it, from ${seedText(SEED)}`);
  assert.equal(await loop(real, program, true), 0, "the correction is wrong on Redis");
  await race(server, kit, program, true, { seed: SEED });
}

// The programs mostly wait, so they run side by side.
describe(`races, ${seedText(SEED)}`, { ...needs("redis-8"), concurrency: 6 }, () => {
  mock.method(process, "emitWarning", () => {});
  for (const [name, program] of Object.entries(PROGRAMS))
    for (const isShared of isLong || SHORT.includes(name) ? [false, true] : [])
      test(`${name}, ${isShared ? "on one client" : "with a client each"}`, (t) =>
        compare(t, program, isShared));
});
