/** Finds out whether a cluster has come to rest, by asking its nodes. */
import { StoreError } from "../api/errors.ts";
import { realTime } from "../env/real-time.ts";
import { fieldOf, type Value } from "./exchange.ts";
import { ownLine } from "./own-line.ts";
import type { Runner, Site } from "./runner.ts";

const STEP_MS = 100;
/** Of the servers' own time. */
const GIVE_UP_MS = 90_000;

/** Lets time pass until `obstacle` finds none. Throws with the last one if that never happens. */
export async function until(site: Site, obstacle: () => Promise<string | null>): Promise<void> {
  for (let passedMs = 0; ;) {
    const reason = await obstacle().catch((error: StoreError) => {
      if (error.code !== "LOADING") throw error;
      return error.message;
    });
    if (reason === null) return;
    if (passedMs > GIVE_UP_MS)
      throw new StoreError(`TIMEOUT The cluster does not settle: ${reason}`);
    const ms = Math.max(STEP_MS, passedMs / 8);
    await site.pass(ms);
    passedMs += ms;
  }
}

export async function needsReplicas(runner: Runner): Promise<boolean> {
  return fieldOf(await runner.send([["INFO", "replication"]]), "sync_state") !== "";
}

/** True for a primary with `min-sync-replicas` that could count more of these replicas. */
export function gathersReplicas(info: Value | undefined, replicas: number): boolean {
  const needed = Number(fieldOf(info, "min_sync_replicas"));
  if (needed === 0 || replicas < needed) return false;
  return fieldOf(info, "sync_state") !== "ok" || Number(fieldOf(info, "sync_replicas")) < replicas;
}

type Range = [first: string, last: string, ...nodes: [host: string, port: string][]];

/** Why these nodes are not at rest, or null. All other nodes are down, paused or cut off. */
export async function unrest(runners: readonly Runner[]): Promise<string | null> {
  const ports = runners.map(({ port }) => String(port));
  const infos = new Map<string, Value>();
  let agreed: string | null = null;
  for (const runner of runners) {
    const [state, slots, info] = await runner.send([
      ["CLUSTER", "INFO"],
      ["CLUSTER", "SLOTS"],
      ["INFO", "replication", "persistence"],
    ]);
    const { port } = runner;
    if (fieldOf(info, "loading") === "1") return `${port} is loading its data`;
    if (fieldOf(state, "cluster_state") !== "ok") return `${port} says that it is down`;
    const ranges = (slots as Range[]).map(([first, last, primary, ...replicas]) => ({
      slots: `${first}-${last}`,
      primary: primary![1],
      replicas: replicas.map((node) => node[1]).sort(),
    }));
    const gone = ranges
      .flatMap(({ primary, replicas }) => [primary, ...replicas])
      .find((other) => !ports.includes(other));
    if (gone !== undefined) return `${port} still counts on ${gone}`;
    agreed ??= JSON.stringify(ranges);
    if (agreed !== JSON.stringify(ranges))
      return `${ports[0]} and ${port} disagree about the slots`;
    const range = ranges.find(({ primary }) => primary === fieldOf(info, "master_port"));
    if (range?.replicas.includes(String(port)) === false)
      return `${port} is not listed as a replica`;
    const isOwner = ranges.some(({ primary }) => primary === String(port));
    if (isOwner && fieldOf(info, "role") !== "master") return `${port} has not taken over yet`;
    const own = ranges.find(({ primary }) => primary === String(port));
    if (own !== undefined && gathersReplicas(info, own.replicas.length))
      return `${port} does not count all its replicas yet`;
    if (!hasSaved(runner, slots as Range[], info!)) return `${port} has not saved its role yet`;
    infos.set(String(port), info!);
  }
  for (const runner of runners) {
    const primary = runners[ports.indexOf(fieldOf(infos.get(String(runner.port)), "master_port"))];
    if (fieldOf(infos.get(String(runner.port)), "role") === "master") continue;
    if (primary === undefined || !(await hasAll(runner, primary)))
      return `${runner.port} is behind its primary`;
  }
  return null;
}

/** `isPrimary` and `primaryOf` read the node's file. */
function hasSaved(runner: Runner, ranges: readonly Range[], info: Value): boolean {
  const line = ownLine(runner)!;
  const slotCount = ranges
    .filter(([, , primary]) => primary![1] === String(runner.port))
    .reduce((sum, [first, last]) => sum + Number(last) - Number(first) + 1, 0);
  const isPrimary = fieldOf(info, "role") === "master";
  return (line.primaryId === "") === isPrimary && line.slots.length === slotCount;
}

async function hasAll(replica: Runner, primary: Runner): Promise<boolean> {
  // A change takes up to a millisecond to reach the log, and so the offset.
  await realTime.sleep(2);
  const [sent] = await primary.send([["INFO", "replication"]]);
  const [had] = await replica.send([["INFO", "replication"]]);
  return (
    fieldOf(had, "master_link_status") === "up" &&
    fieldOf(had, "master_replid") === fieldOf(sent, "master_replid") &&
    Number(fieldOf(had, "slave_repl_offset")) >= Number(fieldOf(sent, "master_repl_offset"))
  );
}
