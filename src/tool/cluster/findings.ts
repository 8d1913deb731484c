/** What is wrong with a cluster, why, and which command repairs it. Pure functions of a view. */

import { mark } from "../../base/mark.ts";
import { slotsText } from "../../base/slot-ranges.ts";
import {
  type Dispute,
  figure,
  isLoading,
  isPrimary,
  isUp,
  livePrimaries,
  type Member,
  memberById,
  replicasOf,
  type View,
} from "../../client/cluster-view.ts";
import type { NodeLine } from "../../client/node-lines.ts";
import { pairsOf } from "../../client/reply-values.ts";
import { counted, size } from "../wording.ts";
import { deadPrimaryOf, holdsKeys, waiterFor } from "./last-copies.ts";
import { hostOf } from "./placement.ts";
import type { Finding } from "./plan.ts";
import { syncFindings, syncState } from "./sync-findings.ts";

export type OpenSlots = {
  readonly slots: number[];
  readonly owner: Member | undefined;
  /** Where the slots are going, if all marks tell the same story. */
  readonly to: Member | undefined;
  readonly marked: readonly Member[];
};

const DISK_FIELDS = [
  "rdb_last_bgsave_status",
  "aof_last_write_status",
  "cluster_config_save_status",
];
/** The values of `writes_stalled_by` that `DISK_FIELDS` do not show. */
const STALLS: ReadonlyMap<string | undefined, string> = new Map([
  ["disk", "Its disk does not answer."],
  ["script", "A script that has written does not end. Only SHUTDOWN NOSAVE stops it."],
  ["read-script", "A read-only script does not end. Stop it with SCRIPT KILL or FUNCTION KILL."],
]);
const NEARLY_FULL = 0.9;
const LAG_SECONDS_MAX = 10;
/** INFO has whole seconds, and a primary's links do not all end in the same instant. */
const SAME_TIME_SECONDS = 2;

export const isAlive = (node: Member): boolean => isUp(node) || isLoading(node);

/** Questions about its keys or scripts may get no answer. */
export const isStalled = ({ info }: Member): boolean =>
  (info["writes_stalled_by"] ?? "none") !== "none";

/** "slot 5 is", "slots 5-9 are" */
export function named(slots: readonly number[], one = "", many = ""): string {
  return (
    slots.length === 1 ? `slot ${slots[0]} ${one}` : `slots ${slotsText(slots, 4)} ${many}`
  ).trim();
}

export function unowned(view: View): number[] {
  return [...view.owners.keys()].filter((slot) => view.owners[slot] === undefined);
}

/** Pairs of live nodes of which the first does not know the second. */
export function strangers(view: View): [Member, Member][] {
  const live = view.members.filter(({ sees }) => sees.length > 0);
  return live.flatMap((a) => {
    const known = new Set(a.sees.map(({ id }) => id));
    return live.filter(({ id }) => !known.has(id)).map((b): [Member, Member] => [a, b]);
  });
}

export function disputeText(view: View, { slots, witness, believed, owner }: Dispute): string {
  const claim = (line: NodeLine | undefined): string =>
    line === undefined ? "nobody" : `${memberById(view, line.id)?.name}, epoch ${line.epoch}`;
  const other = owner ?? memberById(view, believed?.id);
  return `the nodes disagree about ${named(slots)} (${other?.name}: ${claim(owner)}; ${witness.name}: ${claim(believed)})`;
}

/** The slots that any primary marks as migrating or importing, grouped by their story. */
export function openSlots(view: View): OpenSlots[] {
  const primaries = livePrimaries(view);
  const groups = new Map<string, OpenSlots>();
  for (const slot of new Set(
    primaries.flatMap((node) => [...node.migrating.keys(), ...node.importing.keys()]),
  )) {
    const owner = view.owners[slot];
    const marked = primaries.filter((node) => node.migrating.has(slot) || node.importing.has(slot));
    const targets = new Set(marked.map((node) => node.migrating.get(slot) ?? node.id));
    const isClear =
      targets.size === 1 &&
      owner !== undefined &&
      isUp(owner) &&
      marked.every((node) => node.migrating.has(slot) === (node === owner));
    const to = isClear ? primaries.find(({ id }) => targets.has(id)) : undefined;
    const story = [owner, to, ...marked].map((node) => node?.id).join();
    if (!groups.has(story)) groups.set(story, { slots: [], owner, to, marked });
    groups.get(story)!.slots.push(slot);
  }
  return [...groups.values()];
}

/** Seconds since any node has heard from a primary; Infinity if none says. */
function silenceOf(view: View, primary: Member | undefined): number {
  if (primary !== undefined && isUp(primary)) return 0;
  const ages = view.members.flatMap((witness) =>
    witness.sees
      .filter(({ id, pongMs }) => id === primary?.id && pongMs > 0)
      .map(({ pongMs }) => figure(witness, "server_time_usec") / 1000 - pongMs),
  );
  return Math.floor(Math.min(...ages) / 1000);
}

/**
 * Says how a replica trails its primary, such as "is 41 s behind". Null if it is in sync, or was
 * until the primary fell silent.
 */
export function trailing(view: View, replica: Member): string | null {
  const primary = memberById(view, replica.primaryId);
  if (replica.info["master_link_status"] === "down") {
    const seconds = figure(replica, "master_link_down_since_seconds");
    if (figure(replica, "master_sync_in_progress") > 0 || seconds < 0)
      return "has no complete copy yet";
    const downSeconds = Number(replica.info["cluster_link_down_seconds"] ?? seconds);
    const behind = downSeconds - Math.max(0, silenceOf(view, primary));
    const isGone = primary === undefined || !isUp(primary);
    return isGone && behind <= SAME_TIME_SECONDS ? null : `is ${behind} s behind`;
  }
  const lines = Object.entries(primary?.info ?? {}).filter(([name]) => /^slave\d/.test(name));
  const own = lines
    .map(([, text]) => pairsOf(text))
    .find(({ ip, port }) => `${ip}:${port}` === replica.address);
  const lag = Number(own?.["lag"]);
  return lag > LAG_SECONDS_MAX ? `is ${lag} s behind` : null;
}

/** One phrase for the state of a node. */
export function stateOf(view: View, node: Member, inSync: string): string {
  if (isLoading(node)) return "loading its data";
  if (!isUp(node)) return "does not answer";
  if (isStalled(node)) return `${isPrimary(node) ? "primary" : "replica"}, stalled`;
  if (isPrimary(node)) return `primary${syncState(node)}`;
  const lag = trailing(view, node);
  if (lag !== null) return `replica, ${lag.replace(/^(is|has) /, "")}`;
  if (node.info["master_link_status"] !== "down") return `replica, ${inSync}`;
  return `replica, no link for ${figure(node, "master_link_down_since_seconds")} s`;
}

const problem = (what: string, why: string, ...mend: string[]): Finding => ({
  level: "problem",
  what,
  why,
  ...(mend.length > 0 && { mend }),
});
const warning = (what: string, why: string, ...mend: string[]): Finding => ({
  ...problem(what, why, ...mend),
  level: "warning",
});

function* slotFindings(view: View): Generator<Finding> {
  const fix = ["fix", view.seed];
  const lost = unowned(view);
  if (lost.length > 0)
    yield problem(`Nobody owns ${named(lost)}.`, "Clients get CLUSTERDOWN.", ...fix);
  for (const dispute of new Map(view.disputes.map((each) => [each.slots[0], each])).values()) {
    yield problem(
      `T${disputeText(view, dispute).slice(1)}.`,
      "Clients may be redirected in circles.",
      ...fix,
    );
  }
  for (const { slots, owner, to, marked } of openSlots(view)) {
    const where = to
      ? `from ${owner!.name} to ${to.name}`
      : `at ${marked.map(({ name }) => name).join(", ")}`;
    yield problem(
      `The move of ${named(slots)} ${where} is not finished.`,
      "Commands over several keys there may get TRYAGAIN.",
      ...fix,
    );
  }
  const [a, b] = strangers(view)[0] ?? [];
  if (a && b)
    yield problem(
      `${a.name} does not know ${b.name}.`,
      `Is the bus port ${b.busPort} open?`,
      ...fix,
    );
}

/** The findings that hold with or without a cluster. */
export function* nodeFindings(view: View, node: Member): Generator<Finding> {
  const { name, info } = node;
  const lag = isPrimary(node) ? null : trailing(view, node);
  if (lag !== null) yield warning(`${name} ${lag}.`, "It cannot take over without losing writes.");
  if (info["cluster_failover_obstacle"] === "last-writes")
    yield problem(
      `${name} is not elected: its primary was shut down, and may have writes that it lacks.`,
      "Start that primary. With cluster-wait-for-last-writes no on all nodes, no shard waits for this.",
    );
  const [used, most] = [figure(node, "used_memory"), figure(node, "maxmemory")];
  if (most > 0 && used > most * NEARLY_FULL && info["maxmemory_policy"] === "noeviction") {
    yield warning(
      `${name} is nearly full.`,
      `It holds ${size(used)}, and refuses writes at ${size(most)}.`,
    );
  }
  const stall = STALLS.get(info["writes_stalled_by"]);
  if (stall !== undefined) {
    yield problem(`${name} cannot serve writes.`, stall);
  } else if (DISK_FIELDS.some((field) => info[field] === "err")) {
    yield problem(`${name} cannot write to its disk.`, "Its log says why.");
  }
  yield* syncFindings(view, node);
}

function* shardFindings(view: View, node: Member): Generator<Finding> {
  const { name, slots } = node;
  const waiter = waiterFor(view, node);
  if (waiter !== undefined && isAlive(node))
    yield problem(
      `${waiter.name} waits for ${name}, which may have more data.`,
      "Keep it running. It must finish loading, write to its disk, and reach the primaries.",
    );
  if (isLoading(node)) {
    const what = `${name} is loading its data.`;
    if (slots.length === 0) yield warning(what, "It cannot take over until it has finished.");
    else yield problem(what, `Clients get LOADING for its ${counted(slots.length, "slot")}.`);
    return;
  }
  if (!isUp(node)) {
    const what = `${name} does not answer (${node.silence}).`;
    if (slots.length > 0)
      yield problem(what, `It owns ${counted(slots.length, "slot")}.`, "fix", view.seed);
    else if (waiter !== undefined)
      yield problem(what, `${waiter.name} waits for it. Start it if you can.`, "fix", view.seed);
    else if (holdsKeys(view, node) || deadPrimaryOf(view, node) !== undefined)
      yield problem(what, "It may have the last copy of some writes. Start it if you can.");
    else
      yield problem(
        what,
        "It owns no slots. Start it again, or remove it.",
        "remove",
        view.seed,
        node.id.slice(0, 8),
      );
    return;
  }
  if (!isPrimary(node)) return;
  const replicas = replicasOf(view, node).filter(isAlive);
  const isBeside = (other: Member): boolean => hostOf(other) === hostOf(node);
  if (slots.length === 0) {
    yield warning(`${name} has no slots.`, "It serves nothing.", "rebalance", view.seed);
  } else if (replicas.length === 0 && !view.members.every(isPrimary)) {
    yield warning(`${name} has no replica.`, "If it fails, nobody takes over its slots.");
  } else if (replicas.length > 0 && replicas.every(isBeside) && !view.members.every(isBeside)) {
    yield warning(
      `${name} and its replica ${replicas[0]!.name} share a host.`,
      "They would fail together.",
    );
  }
}

/** Problems first. `returned`: nodes that answer, although they are marked as failed. */
export function findingsOf(view: View, returned: readonly Member[] = []): Finding[] {
  if (returned.length > 0) mark("check finds that a node marked as failed answers");
  const all = view.members.flatMap((node) => [
    ...(returned.includes(node) ? [returnedFinding(node)] : shardFindings(view, node)),
    ...nodeFindings(view, node),
  ]);
  all.push(...slotFindings(view));
  const voters = view.members.filter(({ slots }) => slots.length > 0);
  const live = voters.filter(isAlive).length;
  if (voters.length > 0 && live * 2 <= voters.length) {
    all.unshift(
      problem(
        `Only ${live} of ${voters.length} primaries answer.`,
        "No replica can be elected without a majority of them.",
      ),
    );
  }
  const problems = all.filter(({ level }) => level === "problem");
  const down = view.members.find(({ info }) => info["cluster_state"] === "fail");
  if (down !== undefined && problems.length === 0) {
    problems.push(
      problem(
        `${down.name} says that the cluster is down.`,
        "It has just started, or cannot reach the bus ports of the others.",
      ),
    );
  }
  return [...problems, ...all.filter(({ level }) => level === "warning")];
}

export function returnedFinding({ busPort, name }: Member): Finding {
  return problem(
    `${name} answers here, but its peers say that it has failed.`,
    `If it has just started, wait for it. Otherwise open its bus port ${busPort}, or stop it.`,
  );
}
