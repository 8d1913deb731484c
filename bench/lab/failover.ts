/** Experiment `failover`: how long writes stop, and how many are lost, when their server fails. */
import { setTimeout as delay } from "node:timers/promises";
import type { Target } from "../measure.ts";
import { progress } from "../row.ts";
import { SLOT_RANGES } from "../rows/cluster.ts";
import { until } from "../rows/until.ts";
import { formatNumber } from "../table.ts";
import { numbered, withClient } from "./data.ts";
import { type Experiment, formatWhole, groupedBy, type Lab, type Side } from "./experiment.ts";
import { FAULTS } from "./faults.ts";
import { untilWritable, witness } from "./ledger.ts";
import { NODE_NAMES, planOf, tagOf, withCluster, withQuorum } from "./nodes.ts";

const WRITERS = 4;

/** Each fault gets a victim of its own, so that no server needs a restart. */
type Setup = {
  readonly role: string;
  readonly survivor: Target;
  readonly victims: readonly Target[];
  /** For each victim, the start of the keys that it writes. */
  readonly prefixes: readonly string[];
  /** Waits until a replica of this victim is ready to take over. */
  untilCovered(victim: Target): Promise<unknown>;
};

function timeoutMsOf({ isSmall }: Lab): number {
  return isSmall ? 2000 : 5000;
}

async function measure(lab: Lab, side: Side, setup: Setup): Promise<string[][]> {
  const rows: string[][] = [];
  for (const [i, { name, signal }] of FAULTS.entries()) {
    progress(`failover, ${side.name}: ${name} of ${setup.role}`);
    const victim = setup.victims[i]!;
    const keys = numbered(`${setup.prefixes[i]}ledger`, WRITERS);
    const writes = await withClient(setup.survivor, (client) =>
      witness(client, keys, async (writesGoOn) => {
        await setup.untilCovered(victim);
        victim.server.signal(signal);
        // A server that hands over still takes writes for a while, so wait for its end.
        if (signal !== "SIGSTOP") await victim.server.exited;
        await writesGoOn();
        if (signal !== "SIGSTOP") return;
        // The old primary must not acknowledge or bring back anything when it wakes up.
        victim.server.signal("SIGCONT");
        await victim.control.call("PING").catch(() => {});
        await delay(lab.isSmall ? 0 : 500);
      }),
    );
    rows.push([
      ...[setup.role, name, side.name, formatNumber(writes.longestWaitMs / 1000)],
      ...[writes.errors, writes.acknowledged].map(formatWhole),
      lab.judge(side, `${name} of ${setup.role}: writes lost or doubled`, writes.lost),
    ]);
  }
  return rows;
}

function untilReplicated({ control }: Target, replicas: number): Promise<void> {
  return until("the replicas have caught up", async () => {
    return ((await control.call("WAIT", `${replicas}`, "100")) as number) >= replicas;
  });
}

function inCluster(lab: Lab, side: Side): Promise<string[][]> {
  const plan = planOf(side, "--cluster-node-timeout", `${timeoutMsOf(lab)}`);
  return withCluster(plan, { hasReplicas: true }, (nodes) =>
    measure(lab, side, {
      role: "a cluster's primary",
      survivor: nodes.at(-1)!,
      victims: nodes,
      prefixes: SLOT_RANGES.map(([first]) => tagOf(first)),
      untilCovered: (victim) => untilReplicated(victim, 1),
    }),
  );
}

/** Of five members, the last three each write a scope, with the second as their fallback. */
function inQuorum(lab: Lab, side: Side): Promise<string[][]> {
  const prefixes = NODE_NAMES.slice(2).map((name) => `${name}:`);
  const scopes = prefixes.map((prefix) => `${prefix}=${prefix[0]}|B`).join();
  const plan = planOf(side, "--scopes", scopes, "--quorum-down-after-ms", `${timeoutMsOf(lab)}`);
  return withQuorum(plan, NODE_NAMES.length, async (members) => {
    await withClient(members[0]!, async (client) => {
      for (const prefix of prefixes) await untilWritable(client, prefix);
    });
    const victims = members.slice(2);
    return measure(lab, side, {
      ...{ role: "a scope's writer", survivor: members[0]!, victims, prefixes },
      // All other members follow it, except the one that was killed first.
      untilCovered: (victim) => untilReplicated(victim, victim === victims[0] ? 4 : 3),
    });
  });
}

export const failover: Experiment = {
  name: "failover",
  summary: "the outage and the lost writes after a kill, a freeze and a planned stop",
  async run(lab) {
    const rows: string[][] = [];
    for (const side of lab.sides) rows.push(...(await inCluster(lab, side)));
    rows.push(...(await inQuorum(lab, lab.sides[0]!)));
    return {
      columns: ["who fails", "how", "server", "outage s", "errors", "acknowledged", "lost"],
      rows: groupedBy(rows, 2),
      notes: [
        `The signals are SIGKILL, SIGSTOP and SIGTERM. A silent node counts as failed after ${timeoutMsOf(lab) / 1000} s.`,
        `The outage is the longest wait of ${WRITERS} writers. It includes up to 0.4 s between their retries.`,
        "A write whose connection breaks is an error, since the client cannot know whether it ran.",
        "Redis does not hand over on SIGTERM: its operator would send CLUSTER FAILOVER first.",
      ],
    };
  },
};
