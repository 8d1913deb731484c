/** Row `start`: the start of a server and of the test kit, and RSS at rest, beside `--base`. */
import { execFile } from "node:child_process";
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { withBaseOf } from "../gate-base.ts";
import { type Options, threadsText } from "../options.ts";
import { peerCells } from "../peers.ts";
import { residentBytes } from "../process-stats.ts";
import { progress, type Row } from "../row.ts";
import { entryOf, planServer, withServers } from "../server.ts";
import { figure, inTurns, summarize } from "../stats.ts";
import { formatSummary, type Table } from "../table.ts";

/** By then V8 has collected the garbage of the start. */
const REST_MS = 20_000;

type Measure = (options: Options) => Promise<number>;

const startMs: Measure = (options) => {
  const beganMs = performance.now();
  const plan = planServer(options, "zerohop", options.threads[0]!, undefined);
  return withServers([plan], async () => performance.now() - beganMs);
};

/** From the start of Node until the promise is fulfilled, in the package of the entry. */
function scriptMs(promise: string): Measure {
  const source = `const it = await ${promise}; console.log(performance.now()); await it?.stop();`;
  return async (options) => {
    const args = ["--input-type=module", "-e", source];
    const ran = await promisify(execFile)(options.node, args, { cwd: dirname(entryOf(options)) });
    return figure(promise, ran.stdout);
  };
}

const KIT = '(await import("zerohop/testing"))';
const MEASURES: Readonly<Record<string, Measure>> = {
  "Node alone, ms": scriptMs("null"),
  "server process, ms": startMs,
  "startServer(), ms": scriptMs(`${KIT}.startServer()`),
  "startCluster(), ms": scriptMs(`${KIT}.startCluster()`),
};

function restingMib(builds: readonly Options[], afterMs: number): Promise<number[][]> {
  const plans = builds.map((one) => planServer(one, "zerohop", one.threads[0]!, undefined));
  return withServers(plans, async (servers) => {
    await delay(afterMs);
    return servers.map(({ pid }) => [residentBytes(pid) / 2 ** 20]);
  });
}

async function compare(options: Options, baseEntry?: string): Promise<Table> {
  const builds = baseEntry === undefined ? [options] : [options, { ...options, entry: baseEntry }];
  const cells = (rounds: number[][]): string[] =>
    rounds.length > 1 ? peerCells(rounds) : [formatSummary(summarize(rounds[0]!))];
  const rows: string[][] = [];
  for (const [name, measure] of Object.entries(MEASURES)) {
    progress(name);
    // The first start writes the code cache.
    await inTurns(builds, options.smoke ? 0 : 1, measure);
    rows.push([name, ...cells(await inTurns(builds, options.pairs, measure))]);
  }
  rows.push(["RSS at rest, MiB", ...cells(await restingMib(builds, options.smoke ? 0 : REST_MS))]);
  return {
    title: `start: threads ${threadsText(options)}`,
    columns: ["figure", "zerohop", ...(options.base === undefined ? [] : [options.base, "ratio"])],
    rows,
    notes: [],
  };
}

export const start: Row = {
  name: "start",
  summary: "start of a server and of the test kit, and RSS at rest, beside an earlier commit",
  defaults: { threads: [2], pairs: 11 },
  run: (options) => withBaseOf(options, (entry) => compare(options, entry)),
};
