/** Row `journal`: the share of a write that runs under the journal's lock, and so on one core. */
import { Control, info } from "../control.ts";
import type { Options } from "../options.ts";
import { cpuBetweenNs, readCpu } from "../process-stats.ts";
import { progress, type Row } from "../row.ts";
import { planServer, type RunningServer, withServers } from "../server.ts";
import { summarize } from "../stats.ts";
import { formatSummary } from "../table.ts";
import { COMMON, EVERYSEC, link, NO_FILE, setsPerSecond } from "./commit.ts";

const THREADS = 2;

/** Nanoseconds per SET. */
type Round = { readonly cpu: number; readonly locked: number };

async function round(server: RunningServer, options: Options, pipeline: number): Promise<Round> {
  const control = await Control.connect(server.port);
  const [before, cpuBefore] = [await info(control, "default"), readCpu(server.pid)];
  await setsPerSecond(pipeline)(server, options);
  const cpuNs = cpuBetweenNs(cpuBefore, readCpu(server.pid));
  const after = await info(control, "default");
  control.close();
  const grown = (name: string): number => Number(after.get(name)) - Number(before.get(name));
  const sets = grown("total_commands_processed");
  const cpu = cpuNs / sets;
  // All of Redis is serial.
  if (options.subject === "redis-server") return { cpu, locked: cpu };
  return { cpu, locked: (1000 * grown("journal_lock_usec")) / sets };
}

function measure(options: Options, hasReplica: boolean): Promise<string[][]> {
  const plan = {
    ...planServer(options, options.subject, THREADS, undefined),
    extra: () => `${hasReplica ? NO_FILE : EVERYSEC} ${COMMON}`.split(" "),
  };
  const setup = hasReplica ? "one replica" : "everysec";
  return withServers(hasReplica ? [plan, plan] : [plan], async ([server, replica]) => {
    if (replica !== undefined) await link(replica, server!);
    const rows: string[][] = [];
    for (const pipeline of options.smoke ? [64] : [1, 16, 64]) {
      progress(`${setup}, pipeline ${pipeline}`);
      await round(server!, options, pipeline);
      const rounds: Round[] = [];
      while (rounds.length < options.pairs) rounds.push(await round(server!, options, pipeline));
      const column = (of: (one: Round) => number): string =>
        formatSummary(summarize(rounds.map(of)));
      rows.push([
        setup,
        String(pipeline),
        column(({ cpu }) => cpu),
        column(({ locked }) => locked),
        column(({ cpu, locked }) => cpu / locked),
      ]);
    }
    return rows;
  });
}

export const journal: Row = {
  name: "journal",
  summary: "time under the journal's lock, and the number of writing threads that would fill it",
  defaults: { seconds: 1 },
  async run(options) {
    return {
      title: `journal: SET on ${THREADS} threads`,
      columns: ["setup", "pipeline", "CPU, ns", "under the lock, ns", "ceiling, threads"],
      rows: [...(await measure(options, false)), ...(await measure(options, true))],
      notes: [
        "The ceiling is a projection: the CPU of a write, divided by its time under the lock.",
        "That time includes what the holder spends waiting for a core.",
      ],
    };
  },
};
