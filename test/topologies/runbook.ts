/**
 * Takes a topology through its planned steps under applications. A call may fail during a step.
 * After it, every application must work again by itself, and find all that was acknowledged.
 */
import assert from "node:assert/strict";
import { after, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { reportCounts } from "../support/counts.ts";
import { slowness } from "../support/environment.ts";
import { within } from "../support/resp.ts";
import { type Application, chat, jobs, messenger, type Site, writer } from "./applications.ts";
import { LIBRARIES, type Library } from "./libraries.ts";

/** Bounds the load. */
const PAUSE_MS = 50;
/** An application that takes longer is stuck. node-redis asks for a new map after 5 s. */
const RECOVERY_MS: number = 45_000 * slowness;

// A library that is closed while it renews its map can leave a connection that redials for ever.
after(() => void setTimeout(() => process.exit(), 5000).unref());

export type Steps = Readonly<Record<string, () => Promise<unknown>>>;

/** Everything that can use the site. Sharded channels need a cluster client. */
export function allApplications(site: Site): Promise<Application>[] {
  const libraries = Object.keys(LIBRARIES) as Library[];
  return [
    ...libraries.flatMap((library) => [writer(library, site), messenger(library, site)]),
    jobs(site),
    chat("classic", site),
    ...(site.sentinelName === undefined ? [chat("sharded", site)] : []),
  ];
}

/** False if it is not so in time. A question that fails is asked again. */
async function comesTrue(isSo: () => Promise<boolean>): Promise<boolean> {
  let isOver = false;
  const poll = async (): Promise<void> => {
    while (!isOver && !(await isSo().catch(() => false))) await delay(PAUSE_MS);
  };
  const isInTime = await within(poll(), RECOVERY_MS);
  isOver = true;
  return isInTime;
}

async function examine({ missing, name, probe }: Application) {
  const isStuck = !(await comesTrue(probe()));
  let lost = 0;
  // A job may still be on its way. An application that cannot even count is stuck.
  const isWhole = !missing || (await comesTrue(async () => (lost = await missing()) === 0));
  return { name, lost, isStuck: isStuck || (!isWhole && lost === 0) };
}

class Load {
  served = 0;
  /** The failed calls, by application and error. */
  readonly errors: Map<string, number> = new Map();
  isOver = false;

  async run({ name, work }: Application): Promise<void> {
    for (; work !== undefined && !this.isOver; await delay(PAUSE_MS)) {
      try {
        await work();
        this.served++;
      } catch (error) {
        const text = `${name}: ${(error as Error).message.replace(/\d+/g, "N").slice(0, 80)}`;
        this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
      }
    }
  }
}

async function check(t: TestContext, applications: readonly Application[], load: Load) {
  const results = await Promise.all(applications.map(examine));
  const stuck = results.filter(({ isStuck }) => isStuck).map(({ name }) => name);
  const losers = results.filter(({ lost }) => lost > 0);
  reportCounts(t, {
    served: load.served,
    refused: [...load.errors.values()].reduce((sum, count) => sum + count, 0),
    lost: losers.reduce((sum, { lost }) => sum + lost, 0),
    stuck: stuck.length,
  });
  for (const [text, count] of load.errors) t.diagnostic(`${count} times ${text}`);
  load.served = 0;
  load.errors.clear();
  assert.deepEqual({ stuck, losers }, { stuck: [], losers: [] });
}

/** Runs each step as a subtest. */
export async function runBook(
  t: TestContext,
  starting: readonly Promise<Application>[],
  steps: Steps,
): Promise<void> {
  const load = new Load();
  try {
    const applications = await Promise.all(starting);
    for (const application of applications) void load.run(application);
    for (const [name, step] of Object.entries({ "at rest": async () => {}, ...steps })) {
      await t.test(name, async (sub) => {
        await step();
        await check(sub, applications, load);
      });
    }
  } finally {
    load.isOver = true;
    await Promise.allSettled(starting.map(async (one) => (await one).close()));
  }
}
