/** Row `application`: applications' traffic on servers that are set up as in production. */
import { compareWarm, type Plan, takeTurns } from "../application/comparison.ts";
import { withSetup } from "../application/setups.ts";
import { type SendTraffic, withTraffic } from "../application/traffic.ts";
import { withBaseOf } from "../gate-base.ts";
import type { Options, Setup } from "../options.ts";
import { kindsOf, peerCells, peerColumns, type Rounds } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { planServer, type ServerPlan } from "../server.ts";
import { pairedRatio } from "../stats.ts";
import { formatRatio, type Table } from "../table.ts";

/** For each server and shape. V8 compiles the mix's code for about 20 s. */
const WARM_UP_MS = 24_000;
const LIGHT_RATE = 300;
const YOUNG_MS = 30_000;

function cellsOf(options: Options, rounds: Rounds): string[] {
  const peers = rounds.slice(0, kindsOf(options).length);
  const base = rounds[peers.length];
  const toBase = base === undefined ? [] : [formatRatio(pairedRatio(rounds[0]!, base))];
  return [...peerCells(peers, "higher"), ...toBase];
}

type Run = { readonly options: Options; readonly plans: ServerPlan[]; readonly send: SendTraffic };

/** New servers under a light load, from their first request on. */
function measureYoung({ options, plans, send }: Run): Promise<string[][]> {
  return withSetup("plain", plans, async (servers) => {
    // A server has traffic only during its turns.
    const load = { shape: "mix", rate: LIGHT_RATE * servers.length } as const;
    const ms = options.smoke ? 100 : YOUNG_MS / servers.length;
    const rounds = (await takeTurns(send, servers, load, ms)).map((figure) => [figure]);
    return [["young", "mix", ...cellsOf(options, rounds)]];
  });
}

function measureWarm({ options, plans, send }: Run, setup: Setup): Promise<string[][]> {
  const shapes = setup === "plain" ? options.shapes : (["mix"] as const);
  const plan: Plan = {
    shapes,
    warmUpMs: options.smoke ? 0 : WARM_UP_MS,
    rounds: options.pairs,
    roundMs: 1000 * options.seconds,
  };
  return withSetup(setup, plans, async (servers) => {
    const figures = await compareWarm(send, servers, plan);
    return shapes.map((shape, s) => [setup, shape, ...cellsOf(options, figures[s]!)]);
  });
}

function compare(options: Options, baseEntry?: string): Promise<Table> {
  const plans = kindsOf(options).map((kind) => planServer(options, kind, 1, undefined));
  if (baseEntry !== undefined)
    plans.push(planServer({ ...options, entry: baseEntry }, "zerohop", 1, undefined));
  return withTraffic(options, async (send) => {
    const run = { options, plans, send };
    const rows: string[][] = [];
    for (const setup of options.setups) {
      progress(`application: ${setup}`);
      rows.push(...(await (setup === "young" ? measureYoung(run) : measureWarm(run, setup))));
    }
    const toBase = baseEntry === undefined ? [] : [`to ${options.base}`];
    return {
      title: "application: requests for each second of CPU, on 32 connections with default threads",
      columns: ["set-up", "traffic", ...peerColumns(options), ...toBase],
      rows,
      notes: [
        "CPU is the primary's. A request is all that a client sends before it waits.",
        `young: a new server's first ${YOUNG_MS / 1000} s at ${LIGHT_RATE} requests a second.`,
      ],
    };
  });
}

export const application: Row = {
  name: "application",
  summary: "four shapes of applications' traffic; the mix with TLS, an AOF, a replica and eviction",
  defaults: { isAuto: true, pairs: 7, seconds: 0.8 },
  run: (options) => withBaseOf(options, (entry) => compare(options, entry)),
};
