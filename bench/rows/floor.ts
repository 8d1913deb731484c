/** Row `floor`: what Node costs before any of our code runs, beside ZeroHop and redis-server. */
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { flatSnapshot } from "../floor-snapshot.ts";
import { cpuUsOf, type Target, withTargets } from "../measure.ts";
import { type Options, pinPlan } from "../options.ts";
import { allowedCores, residentBytes } from "../process-stats.ts";
import { runWords } from "../redis-benchmark.ts";
import { progress, type Row } from "../row.ts";
import { planServer, type ServerPlan, withServers } from "../server.ts";
import { inTurns, median, pairedRatio, quantile } from "../stats.ts";
import { formatCount, formatNumber, formatRatio } from "../table.ts";
import { pingAfter } from "./sessions.ts";

const FLOOR_SERVER = fileURLToPath(new URL("../floor-server.js", import.meta.url));
/** V8 compiles during these. */
const WARM_UP_ROUNDS = 5;
const START_THREADS = 2;
const SAVED_KEYS = 3_000_000;
const SAVED_BYTES = 64;
const SETTLE_MS = 500;
const WAITS_PER_SECOND = 15_000;

type Case = {
  readonly command: "GET" | "BITCOUNT";
  readonly valueBytes: number;
  readonly keys: number;
  readonly pipeline: number;
  /** About what a server does. */
  readonly perSecond: number;
};

const CASES: readonly Case[] = [
  { command: "GET", valueBytes: 16, keys: 100_000, pipeline: 1, perSecond: 60_000 },
  { command: "GET", valueBytes: 16, keys: 100_000, pipeline: 16, perSecond: 500_000 },
  { command: "GET", valueBytes: 1024, keys: 100_000, pipeline: 16, perSecond: 250_000 },
  { command: "GET", valueBytes: 16_384, keys: 5000, pipeline: 1, perSecond: 30_000 },
  { command: "BITCOUNT", valueBytes: 60_000, keys: 1, pipeline: 16, perSecond: 30_000 },
];

/** The floor, ours and redis-server. */
function plansOf(options: Options, threads: number, cores: string | undefined): ServerPlan[] {
  return [
    planServer({ ...options, entry: FLOOR_SERVER }, "zerohop", threads, cores),
    planServer(options, options.subject, threads, cores),
    planServer(options, "redis-server", 1, cores),
  ];
}

function cellsOf(name: string, figures: readonly number[][]): string[] {
  const ratios = figures.slice(0, 2).map((some) => formatRatio(pairedRatio(some, figures[2]!)));
  return [name, ...figures.map((some) => formatNumber(median(some))), ...ratios];
}

function measureCpu(options: Options, one: Case): Promise<string[]> {
  const { command, pipeline, valueBytes } = one;
  const name = `${command} of ${valueBytes} bytes, pipeline ${pipeline}, us of CPU`;
  progress(name);
  const pin = pinPlan(allowedCores(), 1, options.pin);
  const [floor, ...others] = plansOf(options, 1, pin.server);
  const work = [command === "GET" ? "--reply-bytes" : "--read-bytes", String(valueBytes)];
  const keys = options.smoke ? 1 : one.keys;
  const requests = Math.ceil(one.perSecond * options.seconds);
  const load = { keys, pipeline, requests, cores: pin.generator };
  return withTargets([{ ...floor!, extra: () => work }, ...others], async (targets) => {
    for (const { server } of targets.slice(1)) {
      const fill = { ...load, port: server.port, pipeline: 16, requests: 5 * keys };
      await runWords(fill, `SET key:# ${"x".repeat(valueBytes)}`);
    }
    const measure = async (target: Target): Promise<number> => {
      const run = () => runWords({ ...load, port: target.server.port }, `${command} key:#`);
      return (await cpuUsOf(target, run)) / requests;
    };
    await inTurns(targets, options.smoke ? 0 : WARM_UP_ROUNDS, measure);
    return cellsOf(name, await inTurns(targets, options.pairs, measure));
  });
}

/** A quantile of one client's waits for so many replies, in microseconds. */
async function waitUs(
  { control }: Target,
  words: string,
  count: number,
  share: number,
): Promise<number> {
  const waits: number[] = [];
  for (let n = 0; n < count; n++) {
    const beganMs = performance.now();
    await control.call(...words.split(" "));
    waits.push((performance.now() - beganMs) * 1000);
  }
  return quantile(waits, share);
}

/** As during a snapshot: one core is taken. */
function measureCrowded(options: Options): Promise<string[]> {
  const name = "p99 of GET beside a thread that computes, us";
  progress(name);
  return withTargets(plansOf(options, START_THREADS, undefined), async (targets) => {
    const count = Math.ceil(options.seconds * WAITS_PER_SECOND);
    const measure = (target: Target): Promise<number> => waitUs(target, "GET key", count, 0.99);
    await inTurns(targets, options.smoke ? 0 : WARM_UP_ROUNDS, measure);
    const busy = new Worker("for (;;);", { eval: true });
    return cellsOf(
      name,
      await inTurns(targets, options.pairs, measure).finally(() => busy.terminate()),
    );
  });
}

/** Only the main thread knows the cluster's state, so a reshard asks it for every slot. */
function measureRelayed(options: Options): Promise<string[]> {
  const name = "CLUSTER INFO, which a second thread answers, us";
  progress(name);
  const [floor, ...others] = plansOf(options, START_THREADS, undefined);
  const inCluster = (plan: ServerPlan): ServerPlan => ({
    ...plan,
    extra: (port) => ["--cluster-enabled", "yes", "--cluster-port", String(port + 1)],
    morePorts: 1,
  });
  const plans = [{ ...floor!, extra: () => ["--relay", "1"] }, ...others.map(inCluster)];
  return withTargets(plans, async (targets) => {
    const count = Math.ceil(options.seconds * WAITS_PER_SECOND) >> 3;
    const measure = (target: Target): Promise<number> => waitUs(target, "CLUSTER INFO", count, 0.5);
    return cellsOf(name, await inTurns(targets, options.pairs, measure));
  });
}

function measureConnects(options: Options): Promise<string[]> {
  const name = "PING after 400 connects, ms";
  progress(name);
  const ping = pingAfter(400, "");
  const measure = (target: Target): Promise<number> => ping(target, options.smoke ? 0.02 : 1);
  return withTargets(plansOf(options, START_THREADS, undefined), async (targets) =>
    cellsOf(name, await inTurns(targets, options.pairs, measure)),
  );
}

function measureSave(options: Options): Promise<string[]> {
  const keys = options.smoke ? 1000 : SAVED_KEYS;
  const name = `SAVE of ${formatCount(keys)} keys without clients, ms`;
  progress(name);
  const plans = plansOf(options, START_THREADS, undefined)
    .slice(1)
    .map((plan) => ({ ...plan, extra: () => ["--enable-debug-command", "yes"] }));
  return withTargets(plans, async (targets) => {
    const saves: (() => unknown)[] = [flatSnapshot(keys, SAVED_BYTES)];
    for (const { control } of targets) {
      await control.call("DEBUG", "POPULATE", String(keys), "key", String(SAVED_BYTES));
      saves.push(() => control.call("SAVE"));
    }
    const times = await inTurns(saves, Math.ceil(options.pairs / 3), async (save) => {
      const beganMs = performance.now();
      await save();
      return performance.now() - beganMs;
    });
    return cellsOf(name, times);
  });
}

async function measureStart(options: Options): Promise<string[][]> {
  progress("start");
  const plans = plansOf(options, START_THREADS, undefined);
  const starts = await inTurns(plans, options.pairs, (plan) => {
    const beganMs = performance.now();
    return withServers([plan], async ([server]) => {
      const ms = performance.now() - beganMs;
      await delay(options.smoke ? 0 : SETTLE_MS);
      return { ms, mib: residentBytes(server!.pid) / 2 ** 20 };
    });
  });
  const figures = (name: "ms" | "mib"): number[][] =>
    starts.map((some) => some.map((start) => start[name]));
  return [
    cellsOf(`start with ${START_THREADS} threads, ms`, figures("ms")),
    cellsOf("RSS after that, MiB", figures("mib")),
  ];
}

export const floor: Row = {
  name: "floor",
  summary:
    "a Node server that does nothing beside ours and redis-server: CPU, waits, start and RSS",
  defaults: { pairs: 15, seconds: 0.2 },
  async run(options) {
    const rows: string[][] = [];
    for (const one of options.smoke ? CASES.slice(0, 1) : CASES)
      rows.push(await measureCpu(options, one));
    rows.push(await measureCrowded(options), await measureRelayed(options));
    rows.push(await measureConnects(options), ...(await measureStart(options)));
    rows.push(await measureSave(options));
    return {
      title: "floor: a server that answers a constant",
      columns: ["figure", "floor", options.subject, "redis", "floor / redis", "ratio"],
      rows,
      notes: ["For BITCOUNT the floor only reads the bytes; for SAVE it encodes a flat array."],
    };
  },
};
