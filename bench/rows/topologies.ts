/** Row `topologies`: the CPU of all processes for a write, a message and a second of rest. */
import { setTimeout as delay } from "node:timers/promises";
import { Control } from "../control.ts";
import type { Target } from "../measure.ts";
import { type Options, UsageError } from "../options.ts";
import { cpuBetweenNs, readCpu } from "../process-stats.ts";
import { progress, type Row } from "../row.ts";
import { planServer, withServers } from "../server.ts";
import { inTurns, median, pairedRatio } from "../stats.ts";
import { formatNumber, formatRatio } from "../table.ts";
import { COMPARISONS, type Comparison, type Layout } from "../topologies/layouts.ts";
import { LOADS, type Load, ORDERS, RESULTS, runLoad, type Writer } from "../topologies/loads.ts";
import { until } from "./until.ts";

/** V8 compiles a path while it first runs. */
const WARM_ROUNDS = 3;

type Running = {
  readonly layout: Layout;
  readonly nodes: readonly Target[];
  readonly writers: readonly (Writer & { readonly control: Control })[];
};

type Sample = { readonly cpuUs: number; readonly perSecond: number };

/** Waits until each writer takes writes, and its followers have all of them. */
async function settle({ layout, writers }: Running): Promise<void> {
  for (const { control, keys } of writers) {
    await until("the followers have a write", async () => {
      const isTaken = (await control.call("SET", keys[0]!, "1").catch(String)) === "OK";
      if (!isTaken || layout.followers === 0) return isTaken;
      return (await control.call("WAIT", String(layout.followers), "1000")) === layout.followers;
    });
  }
}

async function withLayout<T>(
  options: Options,
  layout: Layout,
  isLogged: boolean,
  use: (running: Running) => Promise<T>,
): Promise<T> {
  const words = ["--appendonly", isLogged ? "yes" : "no", "--repl-diskless-sync-delay", "0"];
  const ours = planServer(options, "zerohop", options.threads[0]!, undefined);
  const plans = (await layout.plans({ ...ours, extra: () => words })).map((plan) =>
    plan.kind === "zerohop" && plan.host === undefined
      ? { ...plan, extra: (port: number) => [...plan.extra(port), "--warm-up", "no"] }
      : plan,
  );
  return withServers(plans, async (servers) => {
    const connected = async <T extends { port: number }>(place: T) => ({
      ...place,
      control: await Control.connect(place.port),
    });
    const nodes = await Promise.all(servers.map((server) => connected({ server, ...server })));
    const ports = servers.map(({ port }) => port);
    const writers = await Promise.all(layout.writers(ports).map(connected));
    try {
      await layout.form?.(nodes);
      await settle({ layout, nodes, writers });
      return await use({ layout, nodes, writers });
    } finally {
      for (const { control } of [...nodes, ...writers]) control.close();
      // Members that stop one by one would wait for each other.
      for (const server of servers) server.signal("SIGKILL");
    }
  });
}

async function work(running: Running, load: Load | null, ms: number): Promise<number> {
  if (load === null) return delay(ms, ms / 1000);
  if (!running.layout.isEmbeddedWriter) return runLoad(load, running.writers, ms);
  const { control, keys } = running.writers[0]!;
  await control.call("PUBLISH", ORDERS, JSON.stringify([load, keys[0], ms]));
  return Number(((await control.call("BLPOP", keys[0] + RESULTS, "0")) as string[])[1]);
}

/** A null load is a rest, whose unit is a second. */
async function measure(running: Running, load: Load | null, ms: number): Promise<Sample> {
  const pids = running.nodes.map(({ server }) => server.pid);
  const before = pids.map(readCpu);
  const count = await work(running, load, ms);
  if (load !== null) await settle(running);
  const cpuNs = pids.reduce((sum, pid, i) => sum + cpuBetweenNs(before[i]!, readCpu(pid)), 0);
  return { cpuUs: cpuNs / 1000 / count, perSecond: (1000 * count) / ms };
}

function compare(
  options: Options,
  { layout, name, peer, peerName }: Comparison,
  isLogged: boolean,
) {
  const ms = options.seconds * 1000;
  const both = async (sides: Running[]): Promise<string[][]> => {
    const rows: string[][] = [];
    for (const load of [...LOADS, null]) {
      if (load?.command === "WAIT" && layout.followers === 0) continue;
      const turn = (side: Running): Promise<Sample> => measure(side, load, ms);
      await inTurns(sides, options.smoke ? 0 : WARM_ROUNDS, turn);
      const [ours, theirs] = await inTurns(sides, options.pairs, turn);
      const [cpu, peerCpu] = [ours!, theirs!].map((side) => side.map(({ cpuUs }) => cpuUs));
      rows.push([
        ...[name, isLogged ? "AOF" : "none", load?.name ?? "a second of rest"],
        load === null ? "" : formatNumber(median(ours!.map(({ perSecond }) => perSecond))),
        ...[formatNumber(median(cpu!)), peerName, formatNumber(median(peerCpu!))],
        formatRatio(pairedRatio(cpu!, peerCpu!)),
      ]);
    }
    return rows;
  };
  progress(`${name}${isLogged ? " with an AOF" : ""}`);
  return withLayout(options, layout, isLogged, (ours) =>
    withLayout(options, peer, isLogged, (theirs) => both([ours, theirs])),
  );
}

function chosen({ calls, smoke }: Options): readonly Comparison[] {
  if (calls.length === 0) return smoke ? COMPARISONS.slice(0, 1) : COMPARISONS;
  return calls.map((call) => {
    const found = COMPARISONS.find(({ name }) => name.toUpperCase() === call);
    if (found !== undefined) return found;
    throw new UsageError(`--calls: the topologies are ${COMPARISONS.map(({ name }) => name)}`);
  });
}

export const topologies: Row = {
  name: "topologies",
  summary: "CPU of all processes for writes, messages and rest, in each topology and at its limit",
  defaults: { seconds: 0.5, setups: ["plain", "aof"] },
  async run(options) {
    const rows: string[][] = [];
    for (const comparison of chosen(options)) {
      for (const setup of options.setups.filter((one) => one === "plain" || one === "aof"))
        rows.push(...(await compare(options, comparison, setup === "aof")));
    }
    return {
      title: `topologies: threads ${options.threads[0]}, values of 64 bytes`,
      columns: ["topology", "files", "load", "calls/s", "CPU us", "peer", "its CPU us", "ratio"],
      rows,
      notes: [
        "CPU is that of all processes, for one call or for a second of rest. Lower is better.",
        "One member owns all scopes and one scope is written, except in scopes-spread.",
      ],
    };
  },
};
