/** Rows `journal` and `snapshot`: what keeping the data costs. */
import { setTimeout as delay } from "node:timers/promises";
import { Control, info } from "../control.ts";
import type { Options, Subject } from "../options.ts";
import { cpuBetweenNs, readCpu } from "../process-stats.ts";
import { runWords } from "../redis-benchmark.ts";
import type { Row } from "../row.ts";
import { planServer, type RunningServer, type ServerPlan, withServers } from "../server.ts";
import { pairedRatio, summarize } from "../stats.ts";
import { formatCount, formatRatio, formatSummary } from "../table.ts";
import { BYSTANDER_COLUMNS, standBy, until } from "./bystander.ts";

const SETS_PER_SECOND = 200_000;

function plan(options: Options, kind: Subject, extra: string): ServerPlan {
  return {
    ...planServer(options, kind, options.threads[0]!, undefined),
    extra: () => extra.split(" "),
  };
}

async function costOfSet({ pid, port }: RunningServer, options: Options): Promise<number> {
  const requests = Math.round(options.seconds * SETS_PER_SECOND);
  const before = readCpu(pid);
  await runWords({ port, requests, keys: options.keys[0]!, cores: undefined }, "SET key:# abc");
  return cpuBetweenNs(before, readCpu(pid)) / requests;
}

export const journal: Row = {
  name: "journal",
  summary: "CPU per SET with and without the append-only file",
  defaults: {},
  async run(options) {
    const rows: string[][] = [];
    for (const kind of new Set<Subject>([options.subject, "redis-server"])) {
      const plans = ["no", "yes"].map((on) =>
        plan(options, kind, `--appendonly ${on} --auto-aof-rewrite-percentage 0`),
      );
      const costs: number[][] = [[], []];
      await withServers(plans, async (servers) => {
        for (let pair = 0; pair <= options.pairs; pair++) {
          for (const [i, server] of servers.entries())
            costs[i]!.push(await costOfSet(server, options));
        }
      });
      // The first pair warms up.
      const [off, on] = costs.map((all) => all.slice(1)) as [number[], number[]];
      rows.push([
        kind,
        formatSummary(summarize(off)),
        formatSummary(summarize(on)),
        formatRatio(pairedRatio(on, off)),
      ]);
    }
    const title = `journal: CPU of the whole process per SET, pipeline 16, threads ${options.threads[0]}`;
    return { title, columns: ["server", "ns without", "ns with", "ratio"], rows, notes: [] };
  },
};

async function measureSave({ kind, port }: RunningServer, options: Options): Promise<string[][]> {
  const [control, client] = [await Control.connect(port), await Control.connect(port)];
  const keys = options.keys[0]!;
  const keyOf = (n: number): string => `key:${(n * 7919) % keys}`;
  const rest = (): Promise<void> => delay(options.seconds * 1000);
  const save = async (): Promise<void> => {
    await control.call("BGSAVE");
    await until(
      "it is saved",
      async () => (await info(control, "persistence")).get("rdb_bgsave_in_progress") === "0",
    );
  };
  await control.call("DEBUG", "POPULATE", String(keys));
  await standBy(client, keyOf, rest);
  const rows = [
    [kind, "nothing", ...(await standBy(client, keyOf, rest))],
    [kind, "BGSAVE", ...(await standBy(client, keyOf, save))],
  ];
  for (const one of [control, client]) one.close();
  return rows;
}

export const snapshot: Row = {
  name: "snapshot",
  summary: "waits of a client during BGSAVE",
  defaults: { keys: [5_000_000] },
  async run(options) {
    const rows: string[][] = [];
    for (const kind of new Set<Subject>([options.subject, "redis-server"])) {
      const plans = [plan(options, kind, "--enable-debug-command yes")];
      rows.push(...(await withServers(plans, ([server]) => measureSave(server!, options))));
    }
    const title = `snapshot: ${formatCount(options.keys[0]!)} keys, threads ${options.threads[0]}`;
    return {
      title,
      columns: ["server", "during", ...BYSTANDER_COLUMNS],
      rows,
      notes: ["A wait is one SET and one GET."],
    };
  },
};
