/**
 * CLUSTER SLOTS and SHARDS of a node of a Redis Cluster. Every thread answers them from what it was
 * sent, since all clients ask at once when something has changed.
 */

import { SLOTS } from "../../limits.ts";
import type { Reply } from "../../protocol/reply.ts";
import { isIpv6 } from "../../topology/client-address.ts";
import type { ClusterMap, ClusterRow } from "../../topology/cluster-map.ts";
import { clientPort, shownTo } from "../../topology/cluster-map.ts";
import { rowState, SLOT_NOBODY } from "../../topology/slot-map.ts";
import type { Session } from "../core/session.ts";

type Range = { readonly first: number; readonly last: number; readonly owner: number };

type Run = (cluster: ClusterMap, session: Session, args: unknown, reply: Reply) => void;

const NOBODY = -1;

export const runSlots: Run = encodedOnce("slots", writeSlots);
export const runShards: Run = encodedOnce("shards", writeShards);

function encodedOnce(name: string, write: typeof writeSlots): Run {
  return (cluster, session, _args, reply) => {
    const key = `${name} ${reply.proto} ${session.isSecure} ${isIpv6(session)}`;
    cluster.encoded.put(reply, cluster.generation, key, () =>
      write(cluster.former ?? cluster, session, reply),
    );
  };
}

function ownerOf(cluster: ClusterMap, row: number): number {
  return rowState(row) === SLOT_NOBODY ? NOBODY : cluster.shownOwner(row);
}

/** Runs of slots with one owner, in order. */
function rangesOf(cluster: ClusterMap): Range[] {
  const { slots } = cluster;
  const ranges: Range[] = [];
  let first = 0;
  let row = slots[0]!;
  let owner = ownerOf(cluster, row);
  for (let slot = 1; slot <= SLOTS; slot++) {
    if (slot < SLOTS && slots[slot] === row) continue;
    row = slots[slot] ?? 0;
    const next = slot < SLOTS ? ownerOf(cluster, row) : NOBODY - 1;
    if (next === owner) continue;
    if (owner !== NOBODY) ranges.push({ first, last: slot - 1, owner });
    first = slot;
    owner = next;
  }
  return ranges;
}

/** What is announced of a replica that clients may read from. */
function isAvailable({ hasFailed, offset }: ClusterRow): boolean {
  return !hasFailed && offset > 0;
}

/** Array of [first, last, primary, replica, ...] with [endpoint, port, id, metadata] each. */
function writeSlots(cluster: ClusterMap, session: Session, reply: Reply): void {
  const { nodes } = cluster;
  const byIndex = new Map(nodes.map((node) => [node.index, node]));
  const ranges = rangesOf(cluster).filter(({ owner }) => byIndex.has(owner));
  reply.array(ranges.length);
  for (const { first, last, owner } of ranges) {
    const replicas = nodes.filter((node) => node.primary === owner && isAvailable(node));
    reply.array(3 + replicas.length);
    reply.integer(first);
    reply.integer(last);
    for (const node of [byIndex.get(owner)!, ...replicas])
      writeSlotNode(cluster, session, shownTo(session, node), reply);
  }
}

function writeSlotNode(
  cluster: ClusterMap,
  session: Session,
  node: ClusterRow,
  reply: Reply,
): void {
  const endpoint = cluster.endpoint(node);
  const { endpointType } = cluster;
  const metadata: [string, string][] = [];
  if (endpointType !== "ip") metadata.push(["ip", node.ip]);
  if (endpointType !== "hostname" && node.hostname !== "") {
    metadata.push(["hostname", node.hostname]);
  }
  reply.array(4);
  if (endpoint === null) reply.nil();
  else reply.text(endpoint);
  reply.integer(clientPort(node, session.isSecure));
  reply.text(node.id);
  reply.map(metadata.length);
  for (const [name, value] of metadata) {
    reply.text(name);
    reply.text(value);
  }
}

/** Array of maps `slots` and `nodes`, one for each primary with its replicas. */
function writeShards(cluster: ClusterMap, session: Session, reply: Reply): void {
  const ranges = rangesOf(cluster);
  const shards = new Map<string, ClusterRow[]>();
  for (const node of cluster.nodes) {
    const shard = shards.get(node.shardId);
    if (shard === undefined) shards.set(node.shardId, [node]);
    else shard.push(node);
  }
  reply.array(shards.size);
  for (const nodes of shards.values()) {
    const own = ranges.filter(({ owner }) => nodes.some(({ index }) => index === owner));
    reply.map(2);
    reply.text("slots");
    reply.array(own.length * 2);
    for (const { first, last } of own) {
      reply.integer(first);
      reply.integer(last);
    }
    reply.text("nodes");
    reply.array(nodes.length);
    for (const node of nodes) {
      // An election after a crash does not wait until the old primary is marked as failed.
      const isReplaced =
        node.primary < 0 && own.length > 0 && own.every(({ owner }) => owner !== node.index);
      const hasFailed = node.hasFailed || isReplaced;
      writeShardNode(cluster, { ...shownTo(session, node), hasFailed }, reply);
    }
  }
}

function writeShardNode(cluster: ClusterMap, node: ClusterRow, reply: Reply): void {
  const fields: [name: string, value: string | number][] = [["id", node.id]];
  if (node.tcpPort !== 0) fields.push(["port", node.tcpPort]);
  if (node.tlsPort !== 0) fields.push(["tls-port", node.tlsPort]);
  fields.push(["ip", node.ip], ["endpoint", cluster.endpoint(node) ?? ""]);
  if (node.hostname !== "") fields.push(["hostname", node.hostname]);
  const isReplica = node.primary >= 0;
  const health = node.hasFailed ? "fail" : isReplica && node.offset === 0 ? "loading" : "online";
  fields.push(["role", isReplica ? "replica" : "master"]);
  fields.push(["replication-offset", node.offset], ["health", health]);
  reply.map(fields.length);
  for (const [name, value] of fields) {
    reply.text(name);
    if (typeof value === "number") reply.integer(value);
    else reply.text(value);
  }
}
