/** Experiment `clients`: what a fault of the primary costs each client, by its settings. */
import { setTimeout as delay } from "node:timers/promises";
import { progress } from "../row.ts";
import { HOST } from "../rows/cluster.ts";
import { formatNumber } from "../table.ts";
import type { Job } from "./clients/job.ts";
import { type Check, type Counts, Observed } from "./clients/observed.ts";
import {
  type Event,
  FAILURE_TIMEOUT_MS,
  PROXY_LAG_MS,
  type Stage,
  THAW_MS,
  TOPOLOGIES,
  type Topology,
} from "./clients/topologies.ts";
import { type Experiment, formatWhole, groupedBy, type Lab, type Side } from "./experiment.ts";
import { tagOf } from "./nodes.ts";

export type Scenario = { readonly side: Side; readonly topology: Topology; readonly event: Event };

/** Our client has no settings to change, so its defaults are the guide's. */
const APPLICATIONS: readonly Pick<Job, "client" | "isConfigured">[] = [
  ...(["ioredis", "node-redis", "BullMQ"] as const).flatMap((client) =>
    [false, true].map((isConfigured) => ({ client, isConfigured })),
  ),
  { client: "ClusterClient", isConfigured: true },
];
/** How long a client has to work again, once there is a primary. */
const CONFIGURED_LIMIT_MS = 90_000;
const DEFAULTS_LIMIT_MS = 20_000;
const CALL_GAP_MS = 250;

/** Calls the applications until each passes the check, has crashed or has had its time. */
async function watch(
  applications: readonly Observed[],
  port: number,
  check: Check,
  defaultsLimitMs: number,
): Promise<void> {
  const isAwaited = (one: Observed): boolean => {
    const limitMs = one.job.isConfigured ? CONFIGURED_LIMIT_MS : defaultsLimitMs;
    return !one.passes(check) && one.crash === null && Date.now() < check.sinceMs + limitMs;
  };
  while (applications.some(isAwaited)) {
    for (const one of applications) await one.call(port, check);
    await delay(CALL_GAP_MS);
  }
}

function cellsOf(lab: Lab, scenario: Scenario, { crash, job }: Observed, counts: Counts): string[] {
  const { event, side, topology } = scenario;
  const settings = job.isConfigured ? "guide" : "defaults";
  const where = `${topology.name}, ${event.name}, ${job.client} (${settings})`;
  const judged = (name: "stuck" | "deaf" | "lost"): string =>
    job.isConfigured || name === "lost"
      ? lab.judge(side, `${where}: ${name}`, counts[name])
      : formatWhole(counts[name]);
  if (crash !== null) progress(`clients, ${side.name}: ${where} ended with ${crash}`);
  return [
    ...[topology.name, event.name, job.client, settings, side.name],
    ...[formatWhole(counts.errors), formatNumber(counts.longestWaitMs / 1000)],
    ...[formatWhole(counts.doubled), judged("lost"), judged("stuck"), judged("deaf")],
  ];
}

async function measure(lab: Lab, scenario: Scenario, stage: Stage): Promise<string[][]> {
  const { mode } = scenario.topology;
  const nodes = stage.ports.map((port) => ({ host: HOST, port }));
  const applications = APPLICATIONS.map(
    (one, i) => new Observed({ ...one, mode, nodes, name: `${tagOf(0)}application${i}` }),
  );
  const stopAll = (): Promise<unknown> => Promise.all(applications.map((one) => one.stop()));
  try {
    const before = { word: "before", sinceMs: Date.now() };
    await watch(applications, stage.primaryPort, before, CONFIGURED_LIMIT_MS);
    const broken = applications.find((one) => !one.passes(before));
    if (broken)
      throw new Error(`${broken.job.client} did not start: ${broken.crash ?? "no error"}`);
    const startMs = Date.now();
    return await stage.undergo(scenario.event, async (port) => {
      const after = { word: "after", sinceMs: Date.now() };
      await watch(applications, port, after, lab.isSmall ? 0 : DEFAULTS_LIMIT_MS);
      const endMs = Date.now();
      await stopAll();
      const rows: string[][] = [];
      for (const one of applications)
        rows.push(cellsOf(lab, scenario, one, await one.count(port, after, startMs, endMs)));
      return rows;
    });
  } finally {
    await stopAll();
  }
}

export function runScenario(lab: Lab, scenario: Scenario): Promise<string[][]> {
  const { event, side, topology } = scenario;
  progress(`clients, ${side.name}: ${topology.name}, ${event.name}`);
  return topology.run(side, (stage) => measure(lab, scenario, stage));
}

/** With `--small`, each topology gets only the freeze, which is the hardest fault for a client. */
function scenariosOf({ isSmall, sides }: Lab): Scenario[] {
  return TOPOLOGIES.flatMap((topology) => {
    const { events, isOnlyOurs } = topology;
    const hardest = events.find(({ signal }) => signal === "SIGSTOP") ?? events[0]!;
    return (isSmall ? [hardest] : events).flatMap((event) =>
      sides
        .filter(({ isOurs }) => isOurs || !isOnlyOurs)
        .map((side) => ({ side, topology, event })),
    );
  });
}

export const clients: Experiment = {
  name: "clients",
  summary: "what a kill, a freeze and a stop cost ioredis, node-redis, BullMQ and our client",
  isOnRequest: true,
  async run(lab) {
    const scenarios = scenariosOf(lab);
    const rows: string[][] = [];
    // Scenarios mostly wait, so they can overlap where their times do not matter.
    if (lab.isSmall)
      rows.push(...(await Promise.all(scenarios.map((one) => runScenario(lab, one)))).flat());
    else for (const one of scenarios) rows.push(...(await runScenario(lab, one)));
    return {
      columns: [
        ...["topology", "fault", "client", "settings", "server"],
        ...["errors", "longest wait s", "doubled", "lost", "stuck", "deaf"],
      ],
      rows: groupedBy(rows, 4),
      notes: [
        "The guide is docs/clients.md.",
        `A silent node counts as failed after ${FAILURE_TIMEOUT_MS / 1000} s. A lone server is restarted, or thawed after ${THAW_MS / 1000} s.`,
        `The proxy leads to a quorum's primary, and learns of a new one after ${PROXY_LAG_MS / 1000} s.`,
        `Stuck writers and pops, and deaf subscribers, did not work again ${DEFAULTS_LIMIT_MS / 1000} s after there was a primary; with the guide's settings, ${CONFIGURED_LIMIT_MS / 1000} s.`,
      ],
    };
  },
};
