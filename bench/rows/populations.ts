/** Row `populations`: which costs grow with things that a command has nothing to do with. */
import { setTimeout as delay } from "node:timers/promises";
import { cpuUsOf, type Target, withTargets } from "../measure.ts";
import type { Options } from "../options.ts";
import { Crowd, POPULATIONS } from "../populations.ts";
import { progress, type Row } from "../row.ts";
import { planServer } from "../server.ts";
import { SIZES } from "../sweep-cases.ts";
import { type Calls, casesOf, costs, Side } from "../sweep-side.ts";
import { formatNumber } from "../table.ts";

const COUNTS = [1000, 10_000] as const;
const SMOKE_COUNTS = [2, 20] as const;
/** A smoke run takes one case of so many. */
const SMOKE_STEP = 100;
const PROGRESS_STEP = 100;
/** Lines of the table for each population. */
const SHOWN = 5;
/** A job of V8's compiler can fill a whole measurement, so a high cost is measured again. */
const REPEATS = 8;
const PLAIN_US = 50;
const IDLE = "idling";
const DIRECTIVES = ["--maxclients", "11000", "--enable-debug-command", "local"];

/** Calls that the sweep lacks, and that look at clients, users or the whole dataset. */
const MORE_CASES: readonly Calls[] = [
  "CLIENT LIST ID 4000000000",
  "CLIENT KILL ID 4000000000",
  "CLIENT UNBLOCK 4000000000",
  "CLIENT TRACKING ON | CLIENT TRACKING OFF",
  "ACL SETUSER other on | ACL DELUSER other",
  "ACL SETUSER crowd on",
  "PUBSUB NUMPAT",
  "SAVE",
  "DEBUG RELOAD",
].map((line) => line.split(" | ").map((call) => call.split(" ")));

/** Microseconds of each case, by its name. */
type Costs = Map<string, number>;

/** `before` has the costs with the smaller population. */
async function measure(
  target: Target,
  side: Side,
  options: Options,
  before?: Costs,
): Promise<Costs> {
  const swept = casesOf(options.calls).filter((_, i) => !options.smoke || i % SMOKE_STEP === 0);
  const found: Costs = new Map();
  const cases = [...swept, ...(options.calls.length === 0 ? MORE_CASES : [])];
  for (const [i, calls] of cases.entries()) {
    if (i > 0 && i % PROGRESS_STEP === 0) progress(`  ${i} of ${cases.length} cases`);
    const name = calls.map((call) => call.join(" ")).join(" | ");
    const plausibleUs = before === undefined ? PLAIN_US : 2 * before.get(name)!;
    let [us = 0] = await costs([side], calls, options);
    for (let again = 0; again < REPEATS && us > plausibleUs && !options.smoke; again++)
      us = Math.min(us, ...(await costs([side], calls, options)));
    found.set(name, us);
  }
  return found.set(IDLE, await cpuUsOf(target, () => delay(options.smoke ? 100 : 3000)));
}

/** The costs with the smaller population, and with the larger. */
function measureBoth(kind: Options["subject"], name: string, options: Options): Promise<Costs[]> {
  const plan = { ...planServer(options, kind, 1, undefined), extra: () => DIRECTIVES };
  return withTargets([plan], async ([target]) => {
    const side = await Side.open(target!, SIZES[0]!);
    const crowd = new Crowd(target!);
    const all: Costs[] = [];
    let n = 0;
    for (const count of options.smoke ? SMOKE_COUNTS : COUNTS) {
      if (!options.smoke) progress(`populations: ${kind}, ${count} ${name}`);
      for (; n < count; n++) await POPULATIONS[name]!(crowd, n);
      all.push(await measure(target!, side, options, all[0]));
    }
    side.close();
    crowd.close();
    return all;
  });
}

function growthOf([few, many]: readonly Costs[], calls: string): number {
  return many!.get(calls)! / few!.get(calls)!;
}

export const populations: Row = {
  name: "populations",
  summary: "growth of every command's CPU from 1,000 to 10,000 clients, channels, users and more",
  defaults: { pairs: 3, seconds: 0.03 },
  async run(options) {
    const rows: string[][] = [];
    for (const name of Object.keys(POPULATIONS)) {
      // One server at a time, which halves the descriptors that this process needs.
      const subject = await measureBoth(options.subject, name, options);
      const redis = await measureBoth("redis-server", name, options);
      const lines = [...subject[1]!].map(([calls, us]) => {
        const [ours, theirs] = [growthOf(subject, calls), growthOf(redis, calls)];
        const figures = [us, ours, theirs].map((x) => (x < Infinity ? formatNumber(x) : "-"));
        return { cells: [name, calls.slice(0, 48), ...figures], excess: ours / theirs || 0 };
      });
      lines.sort((a, b) => b.excess - a.excess);
      for (const { cells } of lines.slice(0, SHOWN)) {
        rows.push(cells);
        // The row is slow, so an interrupted run should leave what it has found.
        if (!options.smoke) progress(cells.join("  "));
      }
    }
    return {
      title: "populations: the costs that grow most beside Redis's, with ten times the population",
      columns: ["population", "calls", "us", "growth", "redis growth"],
      rows,
      notes: [],
    };
  },
};
