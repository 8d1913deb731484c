/** What voids the promise of `min-sync-replicas`, or stops a shard that keeps it. */
import { mark } from "../../base/mark.ts";
import {
  figure,
  isPrimary,
  isUp,
  type Member,
  productOf,
  replicasOf,
  type View,
} from "../../client/cluster-view.ts";
import { counted } from "../wording.ts";
import type { Finding } from "./plan.ts";

const neededBy = (node: Member): number => figure(node, "min_sync_replicas");

/** For the state of a primary, such as ", 2 synchronous replicas, 0.4 ms"; else empty. */
export function syncState(node: Member): string {
  if (neededBy(node) === 0 || node.info["sync_state"] === "replica") return "";
  const waits = figure(node, "sync_waits");
  const wait =
    waits === 0 ? "" : `, ${(figure(node, "sync_wait_usec") / waits / 1000).toFixed(1)} ms`;
  return `, ${counted(figure(node, "sync_replicas"), "synchronous replica")}${wait}`;
}

function* replicaFindings(primary: Member, replica: Member): Generator<Finding> {
  const [needed, product] = [neededBy(primary), productOf(replica)];
  if (product !== "ZeroHop") {
    yield {
      level: replica.flags.includes("nofailover") ? "warning" : "problem",
      what: `${replica.name} runs ${product}, which cannot keep the min-sync-replicas of ${primary.name}.`,
      why: "If it takes over, acknowledged writes may be lost. Replace it, or set cluster-replica-no-failover.",
    };
  } else if (neededBy(replica) !== needed) {
    yield {
      level: neededBy(replica) < needed ? "problem" : "warning",
      what: `${replica.name} has min-sync-replicas ${neededBy(replica)}, but its primary ${primary.name} has ${needed}.`,
      why: "The promise changes if it takes over.",
    };
  }
}

function* primaryFindings(view: View, node: Member): Generator<Finding> {
  const { info, name } = node;
  const [needed, count] = [neededBy(node), figure(node, "sync_replicas")];
  if (info["sync_state"] !== "ok") {
    const hasTooFew = node.epoch >= 0 && replicasOf(view, node).length < needed;
    const advice = hasTooFew
      ? `Add a replica: zerohop cluster add ${view.seed} NEW --replica-of ${name}`
      : "Its log says what it waits for.";
    yield {
      level: "problem",
      what:
        count < needed
          ? `${name} has ${counted(count, "synchronous replica")}, and needs ${needed}.`
          : `${name} has no lease for min-sync-replicas.`,
      why: `Clients get NOREPLICAS. ${advice}`,
    };
  } else if (count === needed) {
    yield {
      level: "warning",
      what: `${name} has no more replicas than min-sync-replicas.`,
      why: `Writes stop if one of them fails. Staying available takes ${needed + 1} replicas.`,
    };
  }
  if (node.epoch < 0) return;
  const bare = view.members.find(
    (other) => other.slots.length > 0 && isUp(other) && productOf(other) !== "ZeroHop",
  );
  if (bare === undefined) return;
  yield {
    level: "problem",
    what: `${bare.name} runs ${productOf(bare)}, and cannot record the synchronous replicas of ${name}.`,
    why: "A new primary needs most primaries of the other shards to be ZeroHop nodes.",
  };
}

export function* syncFindings(view: View, node: Member): Generator<Finding> {
  if (!isPrimary(node) || !isUp(node)) return;
  const replicas = replicasOf(view, node).filter(isUp);
  // The source of a hand-over holds its slots until the destination serves.
  const hasSlots = node.slots.length > 0 || figure(node, "cluster_getting_slots") > 0;
  if (hasSlots && node.slots.length === 0) mark("check examines the destination of a hand-over");
  const isUsed = node.epoch < 0 || hasSlots;
  if (neededBy(node) === 0) {
    const other = view.members.find((member) => neededBy(member) > 0);
    if (other === undefined || !isUsed) return;
    const what = `${node.name} lacks min-sync-replicas, which ${other.name} has.`;
    yield { level: "problem", what, why: "A failover may lose its acknowledged writes." };
    return;
  }
  // A member with scopes calls itself a primary even if it owns none.
  if (isUsed && node.info["sync_state"] !== "replica") yield* primaryFindings(view, node);
  for (const replica of replicas) yield* replicaFindings(node, replica);
}
