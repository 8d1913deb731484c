/** What CLUSTER INFO and CLUSTER SHARDS say, as data and text. */
import { NODE_FAIL, NODE_HANDSHAKE, NODE_PFAIL, PACKET_KINDS } from "../bus/packet.ts";
import type { ClusterState } from "./cluster-state.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

/** `overflows` counts connections closed because the peer did not read fast enough. */
export function infoText(state: ClusterState, overflows: number, migrations = 0): string {
  const { view } = state;
  const { all, myself } = view.nodes;
  const slotsOf = (isCounted: (node: ClusterNode) => boolean): number =>
    all.reduce((sum, node) => sum + (isCounted(node) ? node.slotCount : 0), 0);
  const lines = [
    `cluster_state:${view.isOk ? "ok" : "fail"}`,
    `cluster_slots_assigned:${slotsOf(() => true)}`,
    `cluster_slots_ok:${slotsOf((node) => node.isWorking)}`,
    `cluster_slots_pfail:${slotsOf((node) => node.is(NODE_PFAIL))}`,
    `cluster_slots_fail:${slotsOf((node) => node.is(NODE_FAIL))}`,
    `cluster_known_nodes:${all.length}`,
    `cluster_size:${view.voters}`,
    `cluster_current_epoch:${view.currentEpoch}`,
    `cluster_my_epoch:${myself.speaksFor.configEpoch}`,
    ...messageLines("sent", state.busSender.sent),
    ...messageLines("received", state.received),
    `total_cluster_links_buffer_limit_exceeded:${overflows}`,
  ];
  const { obstacle } = state.election;
  if (migrations > 0) lines.push(`cluster_slot_migration_active_tasks:${migrations}`);
  if (state.file.isFailing) lines.push("cluster_config_save_status:err");
  if (obstacle !== "none") lines.push(`cluster_failover_obstacle:${obstacle}`);
  if (myself.primary?.isWorking === false) lines.push(...orphanLines(state));
  if (myself.slotCount === 0 && myself.isPrimary && state.sync?.isGettingSlots)
    lines.push("cluster_getting_slots:1");
  const awaited = [...view.recoveryAwaits, ...(state.sync?.term?.awaited ?? [])];
  if (awaited.length > 0) lines.push(`cluster_awaited_nodes:${awaited.join()}`);
  return lines.map((line) => `${line}\r\n`).join("");
}

/** For a tool that must choose among the replicas of a failed primary. */
function orphanLines({ election, view }: ClusterState): string[] {
  const lines = [`cluster_better_replicas:${election.betterSiblings}`];
  if (view.leadOf(view.myself.primary!) > 0) lines.push("cluster_behind_primary:1");
  const endedMs = view.host.isReplicating() ? 0 : view.host.linkEndedMs();
  // By the monotonic clock, like the ages of pongs and unlike the field of INFO.
  const seconds = Math.floor((view.nowMs - endedMs) / 1000);
  return endedMs === 0 ? lines : [...lines, `cluster_link_down_seconds:${seconds}`];
}

/** Omits kinds whose count is 0. */
function messageLines(way: "sent" | "received", counts: readonly number[]): string[] {
  const lines = PACKET_KINDS.map((kind, i) => `cluster_stats_messages_${kind}_${way}:${counts[i]}`);
  const total = counts.reduce((sum, count) => sum + count, 0);
  return [...lines.filter((_line, i) => counts[i] !== 0), `cluster_stats_messages_${way}:${total}`];
}

/** Nodes by shard: a primary and its replicas. */
export function shardsOf({ nodes }: View): ClusterNode[][] {
  const shards = new Map<string, ClusterNode[]>();
  for (const node of nodes.all) {
    if (node.is(NODE_HANDSHAKE)) continue;
    const shard = shards.get(node.shardId);
    if (shard === undefined) shards.set(node.shardId, [node]);
    else shard.push(node);
  }
  return [...shards.values()];
}
