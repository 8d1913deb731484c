/** Row `fresh`: servers that have only just started, before V8 has optimized their code. */
import { setTimeout as delay } from "node:timers/promises";
import { Cluster } from "ioredis";
import { type Target, withTargets } from "../measure.ts";
import { type Options, type Subject, threadsText } from "../options.ts";
import { kindsOf, peerCells, peerColumns } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { planServer, withServers } from "../server.ts";
import { inTurns } from "../stats.ts";
import { standBy } from "./bystander.ts";
import { clusterPlans, formCluster, HOST } from "./cluster.ts";
import { suiteMs } from "./suite.ts";

const KEYS = 1000;
const KEYS_PER_MIGRATE = "1";
/** The slot of the tag `{b}`, which the first node owns. */
const SLOT = "3300";

async function moveSlot(nodes: readonly Target[], [from, to]: readonly string[]): Promise<void> {
  const [source, target, other] = nodes as [Target, Target, Target];
  await target.control.call("CLUSTER", "SETSLOT", SLOT, "IMPORTING", from!);
  await source.control.call("CLUSTER", "SETSLOT", SLOT, "MIGRATING", to!);
  for (;;) {
    const keys = (await source.control.call(
      "CLUSTER",
      "GETKEYSINSLOT",
      SLOT,
      KEYS_PER_MIGRATE,
    )) as string[];
    if (keys.length === 0) break;
    await source.control.call(
      "MIGRATE",
      HOST,
      `${target.server.port}`,
      "",
      "0",
      "5000",
      "KEYS",
      ...keys,
    );
  }
  for (const { control } of [target, source, other])
    await control.call("CLUSTER", "SETSLOT", SLOT, "NODE", to!);
}

/** A client's p99 in the cluster's first moments, and then while a slot moves. */
function clusterP99s(options: Options, kind: Subject): Promise<number[]> {
  const plan = planServer(options, kind, options.smoke ? 1 : options.threads[0]!, undefined);
  return withTargets(clusterPlans(plan), async (nodes) => {
    const ids = await formCluster(nodes);
    const client = new Cluster([{ host: HOST, port: nodes[0]!.server.port }]);
    try {
      const length = options.smoke ? 2 : KEYS;
      await client.mset(Array.from({ length }, (_, n) => [`{b}${n}`, "value"]).flat());
      const calm = await standBy(client, KEYS, () => delay(1000 * options.seconds));
      const moving = await standBy(client, KEYS, () => moveSlot(nodes, ids));
      return [calm.p99Ms, moving.p99Ms];
    } finally {
      client.disconnect();
    }
  });
}

export const fresh: Row = {
  name: "fresh",
  summary: "a test suite on a fresh server, and a client's p99 in a fresh cluster",
  defaults: { threads: [2], pairs: 5, seconds: 1 },
  run(options) {
    const planOf = (kind: Subject) => planServer(options, kind, options.threads[0]!, undefined);
    return withServers([planOf("redis-server")], async ([warmUp]) => {
      const runs = await inTurns(kindsOf(options), options.pairs, async (kind) => {
        progress(`fresh: ${kind}`);
        const suite = await withServers([planOf(kind)], ([server]) =>
          suiteMs(options, warmUp!.port, `${server!.port}`),
        );
        return [suite, ...(await clusterP99s(options, kind))];
      });
      return {
        title: `fresh: servers that have just started, threads ${threadsText(options)}`,
        columns: ["ms", ...peerColumns(options)],
        rows: ["a test suite", "p99 in a cluster", "p99 while a slot moves"].map((name, i) => [
          name,
          ...peerCells(runs.map((some) => some.map((run) => run[i]!))),
        ]),
        notes: [
          "The suite is that of the row socketless. p99 is of one client's wait for a SET and a GET.",
          `The cluster has three primaries. The slot's ${KEYS} keys move one by one.`,
        ],
      };
    });
  },
};
