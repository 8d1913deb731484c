/** A cluster of three primaries, formed by hand so that it works for every subject. */
import type { SlotRange } from "../../src/base/slot-ranges.ts";
import { info } from "../control.ts";
import type { Target } from "../measure.ts";
import type { ServerPlan } from "../server.ts";
import { until } from "./until.ts";

export const HOST = "127.0.0.1";
/** The hash tag of slot 3168, which the first node owns and no benchmark moves. */
export const STAYING_TAG = "{f}";
export const SLOT_RANGES: readonly SlotRange[] = [
  [0, 5460],
  [5461, 10922],
  [10923, 16383],
];
const MIGRATE_MS = "60000";

export function clusterPlans(plan: ServerPlan): ServerPlan[] {
  return SLOT_RANGES.map(() => ({
    ...plan,
    extra: (port) => [
      ...plan.extra(port),
      ...["--cluster-enabled", "yes", "--cluster-port", String(port + 1)],
    ],
    morePorts: 1,
  }));
}

async function ask({ control }: Target, line: string): Promise<string> {
  return String(await control.call("CLUSTER", ...line.split(" ")));
}

/** Returns the IDs of the nodes. Those after the third become replicas of the first three. */
export async function formCluster(nodes: readonly Target[]): Promise<string[]> {
  for (const [i, node] of nodes.entries()) {
    await ask(node, `SET-CONFIG-EPOCH ${i + 1}`);
    if (i < SLOT_RANGES.length) await ask(node, `ADDSLOTSRANGE ${SLOT_RANGES[i]!.join(" ")}`);
    for (const { server } of nodes.slice(0, i))
      await ask(node, `MEET ${HOST} ${server.port} ${server.port + 1}`);
  }
  for (const node of nodes)
    await until("the cluster is up", async () => /state:ok/.test(await ask(node, "INFO")));
  const ids = await Promise.all(nodes.map((node) => ask(node, "MYID")));
  const replicas = nodes.slice(SLOT_RANGES.length);
  for (const [i, node] of replicas.entries()) await ask(node, `REPLICATE ${ids[i]}`);
  for (const { control } of replicas)
    await until("a replica has its copy", async () => {
      return (await info(control, "replication")).get("master_link_status") === "up";
    });
  for (const node of nodes)
    await until("all nodes know the replicas", async () => {
      return ((await ask(node, "NODES")).match(/\bslave\b/g) ?? []).length === replicas.length;
    });
  return ids;
}

/** Moves a slot key by key from the first node to the second, as `redis-cli --cluster` would. */
export async function moveSlot(
  nodes: readonly Target[],
  [from, to]: readonly string[],
  slot: number,
  keysAtOnce: number,
): Promise<void> {
  const [source, target, other] = nodes as [Target, Target, Target];
  await ask(target, `SETSLOT ${slot} IMPORTING ${from}`);
  await ask(source, `SETSLOT ${slot} MIGRATING ${to}`);
  const migrate = ["MIGRATE", HOST, `${target.server.port}`, "", "0", MIGRATE_MS, "KEYS"];
  for (;;) {
    const keys = await source.control.call("CLUSTER", "GETKEYSINSLOT", `${slot}`, `${keysAtOnce}`);
    if ((keys as string[]).length === 0) break;
    await source.control.call(...migrate, ...(keys as string[]));
  }
  for (const node of [target, source, other]) await ask(node, `SETSLOT ${slot} NODE ${to}`);
}
