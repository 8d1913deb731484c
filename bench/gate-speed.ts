/** The gate's measurement of speed: applications' traffic on warm servers with default threads. */
import { compareWarm, type Plan } from "./application/comparison.ts";
import { withSetup } from "./application/setups.ts";
import { withTraffic } from "./application/traffic.ts";
import type { Figures } from "./gate-compare.ts";
import { SHAPES } from "./options.ts";
import { progress } from "./row.ts";
import type { ServerPlan } from "./server.ts";

/** `plain` covers the ring, and `all` covers libuv, the journal and eviction. */
export type GateSetup = "plain" | "all";

/**
 * The rounds are short and many. The host and V8's compiler add tens of milliseconds to a server's
 * CPU at random, which then spoils only a few rounds, and not their median.
 */
export const GATE_SETUPS: Readonly<Record<GateSetup, Plan>> = {
  plain: { shapes: SHAPES, warmUpMs: 4000, rounds: 120, roundMs: 20 },
  all: { shapes: ["mix"], warmUpMs: 8000, rounds: 300, roundMs: 20 },
};

/** Starts a server for each plan, and returns their figures by the name of the metric. */
export type MeasureSpeed = (setup: GateSetup, plans: readonly ServerPlan[]) => Promise<Figures[]>;

export const measureSpeed: MeasureSpeed = (setup, plans) => {
  progress(`gate: ${setup}`);
  const plan = GATE_SETUPS[setup];
  return withTraffic({ smoke: false }, (send) =>
    withSetup(setup, plans, async (servers) => {
      const figures = await compareWarm(send, servers, plan);
      return plans.map((_, i) =>
        Object.fromEntries(plan.shapes.map((shape, s) => [`${setup} ${shape}`, figures[s]![i]!])),
      );
    }),
  );
};
