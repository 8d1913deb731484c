/**
 * Row `scaling`: `threads auto` beside fixed numbers of threads, after a step of the load and
 * later.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Control, info, infoNumber } from "../control.ts";
import { type Target, withTargets } from "../measure.ts";
import type { Options } from "../options.ts";
import { runWords } from "../redis-benchmark.ts";
import { progress, type Row } from "../row.ts";
import { planServer, type ServerPlan } from "../server.ts";
import { inTurns, median, pairedRatio, summarize } from "../stats.ts";
import { formatNumber, formatRatio, formatSummary } from "../table.ts";

const SCRIPT =
  "local s = 0 for i = 1, 200000 do s = s + i % 7 end return redis.call('SET', KEYS[1], s)";
const POOL = 16;
const WINDOW_MS = 250;
const REACHED = 0.9;
const PROBE_REQUESTS = 2000;

type Load = {
  readonly name: string;
  /** Options of redis-benchmark, then the request. */
  readonly words: string;
  readonly pipeline: number;
  readonly directives?: readonly string[];
};

const LOADS: readonly Load[] = [
  { name: "GET, one client", words: "-c 1 GET key:#", pipeline: 1 },
  { name: "GET", words: "GET key:#", pipeline: 1 },
  { name: "SET, pipeline 16", words: "SET key:# value", pipeline: 16 },
  {
    name: "SET, append-only file",
    words: "SET key:# value",
    pipeline: 1,
    directives: ["--appendonly", "yes"],
  },
  { name: "a script that computes", words: "EVALSHA $sha 1 key:#", pipeline: 1 },
];

/** `auto`, one thread, and the row's number of threads. */
function plansOf(options: Options, directives: readonly string[] = []): ServerPlan[] {
  const plan = (threads: number): ServerPlan => ({
    ...planServer(options, options.subject, threads, undefined),
    isAuto: false,
    extra: () => directives,
  });
  return [{ ...plan(1), isAuto: true }, plan(1), plan(options.threads[0]!)];
}

/** Calls a second in each window, after a pool that was idle has begun to run scripts. */
function afterStep(plan: ServerPlan, options: Options): Promise<number[]> {
  return withTargets([plan], async ([target]) => {
    const sha = String(await target!.control.call("SCRIPT", "LOAD", SCRIPT));
    const connect = () => Control.connect(target!.server.port);
    const pool = await Promise.all(Array.from({ length: POOL }, connect));
    await delay(options.smoke ? 0 : 1000);
    const calls = new Array<number>(Math.ceil((1000 * options.seconds) / WINDOW_MS)).fill(0);
    const beganMs = performance.now();
    const run = async (control: Control, i: number): Promise<void> => {
      for (;;) {
        await control.call("EVALSHA", sha, "1", `key:${i}`);
        const window = Math.floor((performance.now() - beganMs) / WINDOW_MS);
        if (window >= calls.length) return control.close();
        calls[window]! += 1000 / WINDOW_MS;
      }
    };
    await Promise.all(pool.map(run));
    return calls;
  });
}

async function stepNote(options: Options): Promise<string> {
  progress("a step");
  const [auto, , many] = plansOf(options);
  const [autoRuns, manyRuns] = await inTurns([auto!, many!], options.pairs, (plan) =>
    afterStep(plan, options),
  );
  const seconds = autoRuns!.map((rates, pair) => {
    const steady = median(manyRuns![pair]!.slice(rates.length >> 1));
    const window = rates.findIndex((rate) => rate >= REACHED * steady);
    return window < 0 ? options.seconds : ((window + 1) * WINDOW_MS) / 1000;
  });
  return (
    `Seconds from a step to scripts on ${POOL} idle connections until auto has 90% of the throughput ` +
    `of ${options.threads[0]} threads: ${formatSummary(summarize(seconds))}; ${options.seconds} means never.`
  );
}

function steadyRow(load: Load, options: Options): Promise<string[]> {
  progress(load.name);
  return withTargets(plansOf(options, load.directives), async (targets) => {
    let sha = "";
    for (const { control } of targets) sha = String(await control.call("SCRIPT", "LOAD", SCRIPT));
    const rate = async ({ server }: Target, requests: number): Promise<number> => {
      const plan = { port: server.port, requests, keys: options.keys[0]!, cores: undefined };
      const beganMs = performance.now();
      await runWords({ ...plan, pipeline: load.pipeline }, load.words.replace("$sha", sha));
      return (1000 * requests) / (performance.now() - beganMs);
    };
    let requests = options.smoke ? 100 : PROBE_REQUESTS;
    // Each run finds a better length for the next, and warms the server up.
    for (const target of options.smoke ? [] : [...targets, targets[1]!])
      requests = Math.ceil(options.seconds * (await rate(target, requests)));
    const [auto, one, many] = await inTurns(targets, options.pairs, (target) =>
      rate(target, requests),
    );
    const better = median(one!) > median(many!) ? one! : many!;
    const moved =
      options.subject === "zerohop"
        ? infoNumber(await info(targets[0]!.control, "threads"), "moved_clients")
        : 0;
    const medians = [auto!, one!, many!].map((rates) => formatNumber(median(rates)));
    return [load.name, ...medians, String(moved), formatRatio(pairedRatio(auto!, better))];
  });
}

export const scaling: Row = {
  name: "scaling",
  summary:
    "threads auto beside fixed numbers of threads: steady throughput, and a step of the load",
  defaults: { threads: [2], seconds: 8, pairs: 3 },
  async run(options) {
    const rows: string[][] = [];
    for (const load of LOADS) rows.push(await steadyRow(load, options));
    return {
      title: "scaling: requests a second",
      columns: [
        "load",
        "auto",
        "1 thread",
        `${options.threads[0]} threads`,
        "moves",
        "auto to the better",
      ],
      rows,
      notes: [await stepNote(options)],
    };
  },
};
