/** A soak run. Each round has its own hot slot and size of values, a snapshot and a failover. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "../support/random.ts";
import { Application } from "./application.ts";
import { MAXMEMORY_BYTES, SoakQuorum } from "./quorum.ts";
import { cpuSecondsOf, growingFigures, ROUNDS_MIN, type Usage, usageOf } from "./usage.ts";

export type SoakOptions = {
  readonly minutes: number;
  readonly seed: number;
  say(line: string): void;
};

const CALM_MS = 3000;
/**
 * RSS rises while V8 warms up: for about 20 rounds, or 35 on a busy machine. So a run that still
 * grows goes on to these lengths. A leak only shows more clearly in their longer quarters.
 */
const ROUNDS_IF_GROWING = [40, 80];
const VALUE_BYTES = [50, 400, 1500, 6000];

/** Returns the CPU of all members for each request while nothing else happens, in microseconds. */
async function runRound(
  quorum: SoakQuorum,
  application: Application,
  round: number,
  seed: number,
): Promise<number> {
  const { deployment } = quorum;
  const cpu = async (): Promise<number> =>
    (await Promise.all(deployment.nodes.map(cpuSecondsOf))).reduce((a, b) => a + b);
  const prefix = round % 5 === 0 ? "spread:" : `{${round}}`;
  const valueBytes = VALUE_BYTES[round % VALUE_BYTES.length]!;
  let cost = 0;
  await application.runDuring({ prefix, seed, valueBytes }, async () => {
    const [seconds, requests] = [await cpu(), application.requests];
    await delay(CALM_MS);
    cost = (1e6 * ((await cpu()) - seconds)) / (application.requests - requests);
    await quorum.snapshot(round % 2 === 0 ? "BGSAVE" : "BGREWRITEAOF");
    await quorum.failOver();
    await quorum.primary();
  });
  const { openJobs } = application;
  await deployment.until(async () =>
    openJobs.size === 0 ? null : `jobs have not run: ${[...openJobs].slice(0, 5)}`,
  );
  await application.checkLedger();
  await quorum.checkDigests();
  await application.retire(prefix);
  return cost;
}

/** Rejects at the first broken promise, and then keeps the members' folders. */
export async function runSoak({ minutes, say, seed }: SoakOptions): Promise<void> {
  const random = new Random(seed);
  const quorum = new SoakQuorum(say);
  const { nodes } = quorum.deployment;
  let application: Application | undefined;
  let hasFailed = true;
  try {
    await quorum.start(random);
    say(`seed ${seed}; folders ${nodes.map(({ dir }) => dir).join(" ")}`);
    application = new Application(quorum.clientOptions);
    await application.fill(MAXMEMORY_BYTES);
    const beganMs = performance.now();
    const seconds = (): number => Math.round((performance.now() - beganMs) / 1000);
    const rounds: Usage[][] = [];
    const addRound = async (): Promise<void> => {
      const cost = await runRound(quorum, application!, rounds.length, random.u32());
      const usages = await Promise.all(nodes.map(usageOf));
      rounds.push(usages);
      const figures = Object.keys(usages[0]!).map(
        (name) =>
          `${name} ${usages.map((usage) => Math.round(usage[name as keyof Usage])).join("/")}`,
      );
      say(
        `${seconds()} s: ${application!.requests} requests, ${Math.round(cost)} µs of CPU each; ${figures.join(", ")}`,
      );
    };
    const growing = (): string[] =>
      nodes.flatMap(({ index, name }) =>
        growingFigures(rounds.map((usages) => usages[index]!)).map((text) => `${name}: ${text}`),
      );
    while (rounds.length < ROUNDS_MIN || seconds() < 60 * minutes) await addRound();
    for (const length of ROUNDS_IF_GROWING)
      if (growing().length > 0) while (rounds.length < length) await addRound();
    assert.ok(growing().length === 0, `these keep growing: ${growing().join("; ")}`);
    await application.close();
    application = undefined;
    await quorum.restart();
    hasFailed = false;
  } finally {
    await application?.close();
    await quorum.deployment.stop(hasFailed);
  }
}
