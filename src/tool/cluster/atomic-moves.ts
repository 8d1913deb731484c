/**
 * Lets the servers move slots by themselves, in one step for clients: CLUSTER MIGRATION of Redis
 * 8.4 and ZeroHop, CLUSTER MIGRATESLOTS of Valkey 9. Each product speaks only to its own kind.
 */

import { parseSlots, rangesOf } from "../../base/slot-ranges.ts";
import { figure, type Member, productOf } from "../../client/cluster-view.ts";
import type { Peers, Request } from "../../client/peers.ts";
import type { ServerReply } from "../../client/reply-reader.ts";
import { checked, type Fields, fieldsOf, itemsOf, stringOf } from "../../client/reply-values.ts";
import { realTime } from "../../env/real-time.ts";
import { named } from "./findings.ts";
import { type Context, EXPLAIN_AFTER_MS, order, Stopped, until } from "./job.ts";
import type { Finding } from "./plan.ts";

export type Way = "MIGRATION" | "MIGRATESLOTS" | "MIGRATE";

export type Task = {
  readonly id: string;
  readonly slots: readonly number[];
  readonly fromId: string;
  readonly toId: string;
  /** "retrying": an import has failed, and tries again until it is cancelled. */
  readonly state: "running" | "retrying" | "done" | "failed";
  readonly error: string;
  readonly pauseMs: number | null;
};

const ENDS: Readonly<Record<string, Task["state"]>> = {
  completed: "done",
  success: "done",
  failed: "failed",
  canceled: "failed",
  cancelled: "failed",
};

/** The nodes' replication user may not run an atomic move. Nothing has moved. */
export class NotPermitted extends Error {}

const isValkey = (node: Member): boolean => productOf(node) === "Valkey";

export async function bestWay(peers: Peers, from: Member, to: Member): Promise<Way> {
  if (productOf(from) !== productOf(to)) return "MIGRATE";
  const way = isValkey(from) ? "MIGRATESLOTS" : "MIGRATION";
  for (const { address } of [from, to]) {
    const [known] = itemsOf(await peers.ask(address, "COMMAND", "INFO", `cluster|${way}`));
    if (itemsOf(known).length === 0) return "MIGRATE";
  }
  return way;
}

/** The moves that a node takes or took part in; none if it cannot move atomically. */
export async function tasksOf(peers: Peers, node: Member): Promise<Task[]> {
  const words = isValkey(node) ? ["GETSLOTMIGRATIONS"] : ["MIGRATION", "STATUS", "ALL"];
  return tasksIn(await peers.ask(node.address, "CLUSTER", ...words));
}

function stateOf({ operation, state = "", end_time: endMs }: Fields): Task["state"] {
  if (operation === "import" && state === "failed" && endMs === "-1") return "retrying";
  return ENDS[state] ?? "running";
}

function tasksIn(reply: ServerReply): Task[] {
  const tasks = itemsOf(reply).map(fieldsOf);
  return tasks.map((task) => ({
    id: task["id"] ?? task["name"] ?? "",
    slots: parseSlots(task["slots"] ?? task["slot_ranges"] ?? "") ?? [],
    fromId: task["source"] ?? task["source_node"] ?? "",
    toId: task["dest"] ?? task["target_node"] ?? "",
    state: stateOf(task),
    error: task["last_error"] || task["message"] || `it is ${task["state"]}`,
    pauseMs: "write_pause_ms" in task ? Number(task["write_pause_ms"]) : null,
  }));
}

export async function unfinishedTasks(peers: Peers, nodes: readonly Member[]): Promise<Task[]> {
  const tasks = (await Promise.all(nodes.map((node) => tasksOf(peers, node)))).flat();
  const unfinished = tasks.filter(({ state }) => state === "running" || state === "retrying");
  return [...new Map(unfinished.map((task) => [task.id, task])).values()];
}

export async function runningTasks(peers: Peers, nodes: readonly Member[]): Promise<Task[]> {
  return (await unfinishedTasks(peers, nodes)).filter(({ state }) => state === "running");
}

/** Such an import keeps its node out of every other move. */
export async function failingImports(
  { peers, seed }: Context,
  nodes: readonly Member[],
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const node of nodes.filter(
    (each) => figure(each, "cluster_slot_migration_active_tasks") > 0,
  )) {
    const task = (await tasksOf(peers, node)).find(({ state }) => state === "retrying");
    if (task === undefined) continue;
    findings.push({
      level: "problem",
      what: `The move of ${named(task.slots)} to ${node.name} keeps failing (${task.error}).`,
      why: "It starts over until you remove the cause or cancel it.",
      mend: ["fix", seed],
    });
  }
  return findings;
}

/**
 * The slots in which a node counts the keys of a running move: only Valkey shows those before it
 * owns the slots. Throws if the user may not ask.
 */
export async function arrivingSlots(peers: Peers, node: Member): Promise<number[]> {
  if (!isValkey(node)) return [];
  const reply = await peers.ask(node.address, "CLUSTER", "GETSLOTMIGRATIONS");
  if (stringOf(reply).startsWith("NOPERM")) checked(reply);
  return tasksIn(reply).flatMap(({ state, slots }) => (state === "running" ? slots : []));
}

export async function cancelTasks(peers: Peers, node: Member): Promise<void> {
  const words = isValkey(node) ? ["CANCELSLOTMIGRATIONS"] : ["MIGRATION", "CANCEL", "ALL"];
  await peers.ask(node.address, "CLUSTER", ...words);
}

/** Returns how long writes were paused, if the server tells. */
export async function moveAtomically(
  context: Context,
  from: Member,
  to: Member,
  slots: readonly number[],
): Promise<number | null> {
  const { peers } = context;
  const ranges = rangesOf(slots).flat();
  const driver = isValkey(from) ? from : to;
  const request: Request = isValkey(from)
    ? ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...ranges, "NODE", to.id]
    : ["CLUSTER", "MIGRATION", "IMPORT", ...ranges];
  // Valkey does not return the id, so the task is the one that was not there before.
  const earlier = new Set((await tasksOf(peers, driver)).map(({ id }) => id));
  await order(context, driver, [request]);
  let explainMs = realTime.nowMs() + EXPLAIN_AFTER_MS;
  for (let pauseMs = 5; ; pauseMs = Math.min(pauseMs * 2, 200)) {
    await realTime.sleep(pauseMs);
    const task = (await tasksOf(peers, driver)).find(({ id }) => !earlier.has(id));
    if (task?.state === "done") break;
    if (realTime.nowMs() > explainMs) {
      explainMs = Number.POSITIVE_INFINITY;
      context.note(
        `Still waiting: ${to.name} and its replicas do not have ${named(slots)} yet. To see whether a node holds that up: zerohop cluster check ${context.seed}`,
      );
    }
    // Redis retries a failed task for ever unless it is cancelled.
    if (context.isStopping || task?.state !== "running") await cancelTasks(peers, driver);
    if (task?.state === "running") continue;
    if (context.isStopping) throw new Stopped();
    const error = task?.error ?? "it is gone";
    if (error.split(" ").includes("NOPERM")) throw new NotPermitted(error);
    if (/\b(?:NOAUTH|WRONGPASS)\b/.test(error))
      throw new NotPermitted(
        `${driver.name} needs masterauth to log in to the other node: ${error}`,
      );
    throw new Error(`the move from ${from.name} to ${to.name} failed: ${error}`);
  }
  // The source measures the pause, and takes no other task until it has ended this one.
  let pauseMs: number | null = null;
  await until(context, async () => {
    const tasks = (await tasksOf(peers, from)).filter(
      ({ id, toId }) => toId === to.id && !earlier.has(id),
    );
    pauseMs = tasks[0]?.pauseMs ?? null;
    return tasks.some(({ state }) => state === "running")
      ? `${from.name} has not ended the move`
      : null;
  });
  return pauseMs;
}
