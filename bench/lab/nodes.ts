/** Starts the servers of an experiment, and asks a cluster where its keys are. */
import { setTimeout as delay } from "node:timers/promises";
import { keySlot } from "../../src/base/crc16.ts";
import { SLOTS } from "../../src/limits.ts";
import { Control } from "../control.ts";
import type { Target } from "../measure.ts";
import { clusterPlans, formCluster, HOST } from "../rows/cluster.ts";
import { freePort, type RunningServer, type ServerPlan, startServer } from "../server.ts";
import type { Side } from "./experiment.ts";

export const NODE_NAMES: readonly string[] = ["A", "B", "C", "D", "E"];
/** The source of a move deletes its copy in the background. */
const CLEAN_UP_MS = 5000;

export function planOf({ plan }: Side, ...words: string[]): ServerPlan {
  return { ...plan, extra: (port) => [...plan.extra(port), ...words] };
}

/** Like `withTargets`, but the servers start together, and are killed so that none hands over. */
export async function withNodes<T>(
  plans: readonly ServerPlan[],
  use: (nodes: readonly Target[]) => Promise<T>,
): Promise<T> {
  const servers: RunningServer[] = [];
  const controls: Control[] = [];
  const starts = plans.map(async (plan) => {
    const server = await startServer(plan);
    servers.push(server);
    const control = await Control.connect(server.port);
    controls.push(control);
    return { server, control };
  });
  try {
    await Promise.allSettled(starts);
    return await use(await Promise.all(starts));
  } finally {
    for (const control of controls) control.close();
    for (const server of servers) server.signal("SIGKILL");
    await Promise.all(servers.map((server) => server.stop()));
  }
}

/** Three primaries, which come first, and optionally a replica of each. */
export function withCluster<T>(
  plan: ServerPlan,
  { hasReplicas }: { readonly hasReplicas: boolean },
  use: (nodes: readonly Target[], ids: readonly string[]) => Promise<T>,
): Promise<T> {
  const plans = [...clusterPlans(plan), ...(hasReplicas ? clusterPlans(plan) : [])];
  return withNodes(plans, async (nodes) => use(nodes, await formCluster(nodes)));
}

/** The members have the first `count` of `NODE_NAMES`. */
export async function withQuorum<T>(
  plan: ServerPlan,
  count: number,
  use: (members: readonly Target[]) => Promise<T>,
): Promise<T> {
  const first = await freePort(2 * count);
  const members = NODE_NAMES.slice(0, count).map((id, i) => ({ id, port: first + 2 * i }));
  const peers = members.map(({ id, port }) => `${id}@${HOST}:${port}@${port + 1}`).join();
  const plans = members.map(({ id, port }) => ({
    ...plan,
    port,
    extra: () => [
      ...plan.extra(port),
      ...["--quorum-node-id", id, "--quorum-peers", peers, "--quorum-port", `${port + 1}`],
    ],
  }));
  return withNodes(plans, use);
}

export function slotOf(key: string): number {
  return keySlot(Buffer.from(key), 0, key.length);
}

const tags = new Map<number, string>();
let nextTag = 0;

/** A hash tag, with its braces, that puts a key in this slot. */
export function tagOf(slot: number): string {
  while (!tags.has(slot)) {
    const tag = `{${nextTag++}}`;
    if (!tags.has(slotOf(tag))) tags.set(slotOf(tag), tag);
  }
  return tags.get(slot)!;
}

export type Shard = { readonly first: number; readonly last: number; readonly port: number };

/** The ranges of `CLUSTER SLOTS`, each with its primary. */
export async function readMap(control: Control): Promise<Shard[]> {
  const ranges = (await control.call("CLUSTER", "SLOTS")) as [number, number, [string, number]][];
  return ranges.map(([first, last, [, port]]) => ({ first, last, port }));
}

export function ownerIn(map: readonly Shard[], slot: number): number | undefined {
  return map.find(({ first, last }) => first <= slot && slot <= last)?.port;
}

/** Counts the keys that primaries hold in other primaries' slots, where no client finds them. */
export async function countStrays(primaries: readonly Target[]): Promise<number> {
  let strays = 0;
  for (const { control, server } of primaries) {
    const map = await readMap(control);
    let slots = Array.from({ length: SLOTS }, (_, slot) => slot).filter(
      (slot) => ownerIn(map, slot) !== server.port,
    );
    // As long as the count falls, the node is still cleaning up.
    for (let least = Infinity, endMs = 0; ; await delay(100)) {
      const counts = (await Promise.all(
        slots.map((slot) => control.call("CLUSTER", "COUNTKEYSINSLOT", `${slot}`)),
      )) as number[];
      const count = counts.reduce((sum, each) => sum + each, 0);
      slots = slots.filter((_, i) => counts[i]! > 0);
      if (count < least) [least, endMs] = [count, performance.now() + CLEAN_UP_MS];
      if (count > 0 && performance.now() < endMs) continue;
      strays += count;
      break;
    }
  }
  return strays;
}
