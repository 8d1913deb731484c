/** Row `fresh`: servers that have only just started, before V8 has optimized their code. */
import { setTimeout as delay } from "node:timers/promises";
import { prepare } from "../application/setups.ts";
import { FIXED_RATE, type SendTraffic, withTraffic } from "../application/traffic.ts";
import { withTargets } from "../measure.ts";
import { type Options, type Subject, threadsText } from "../options.ts";
import { kindsOf, peerCells, peerColumns } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { planServer, withServers } from "../server.ts";
import { inTurns } from "../stats.ts";
import { clusterPlans, formCluster, moveSlot, STAYING_TAG } from "./cluster.ts";
import { suiteMs } from "./suite.ts";

const SERVED_MS = 60_000;
const KEYS = 1000;
const KEYS_PER_MIGRATE = 1;
/** The slot of the tag `{b}`, which the first node owns. */
const SLOT = 3300;

/** The p99 in the cluster's first moments, and a minute later while its first slot moves. */
function clusterP99s(options: Options, kind: Subject, send: SendTraffic): Promise<number[]> {
  const plan = planServer(options, kind, options.smoke ? 1 : options.threads[0]!, undefined);
  return withTargets(clusterPlans(plan), async (nodes) => {
    const ids = await formCluster(nodes);
    const length = options.smoke ? 2 : KEYS;
    await nodes[0]!.control.call(
      "MSET",
      ...Array.from({ length }, (_, n) => [`{b}${n}`, "value"]).flat(),
    );
    const source = await prepare(nodes[0]!);
    const first = await send(source, FIXED_RATE, () => delay(1000 * options.seconds));
    await send(source, FIXED_RATE, () => delay(options.smoke ? 0 : SERVED_MS));
    const moving = await send(source, FIXED_RATE, () =>
      moveSlot(nodes, ids, SLOT, KEYS_PER_MIGRATE),
    );
    return [first.p99Ms, moving.p99Ms];
  });
}

export const fresh: Row = {
  name: "fresh",
  summary: "a test suite on a fresh server, and a client's p99 in a fresh cluster",
  defaults: { threads: [2], pairs: 3, seconds: 1 },
  run(options) {
    const planOf = (kind: Subject) => planServer(options, kind, options.threads[0]!, undefined);
    return withServers([planOf("redis-server")], async ([warmUp]) => {
      const runs = await inTurns(kindsOf(options), options.pairs, async (kind) => {
        progress(`fresh: ${kind}`);
        const suite = await withServers([planOf(kind)], ([server]) =>
          suiteMs(options, warmUp!.port, `${server!.port}`),
        );
        const p99s = await withTraffic({ ...options, prefix: STAYING_TAG }, (send) =>
          clusterP99s(options, kind, send),
        );
        return [suite, ...p99s];
      });
      return {
        title: `fresh: servers that have just started, threads ${threadsText(options)}`,
        columns: ["ms", ...peerColumns(options)],
        rows: ["a test suite", "p99 in a cluster", "p99 while a slot moves"].map((name, i) => [
          name,
          ...peerCells(runs.map((some) => some.map((run) => run[i]!))),
        ]),
        notes: [
          "The suite is that of the row socketless.",
          `p99 is of the application's traffic on one node, at ${FIXED_RATE} requests a second.`,
          `The cluster has three primaries. The slot's ${KEYS} keys move one by one, after a minute.`,
        ],
      };
    });
  },
};
