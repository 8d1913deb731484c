/**
 * What CLUSTER tells of the nodes: SLOTS, SHARDS, NODES and INFO, byte for byte in Redis's shapes.
 * Owners have no bus, so its port is 0 and its figures are those of a node that never heard a ping.
 */

import { SLOTS } from "../../limits.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { Topology, TopologyNode } from "../../topology/slot-map.ts";
import { replyShown } from "../quorum/ask-member.ts";
import type { Session } from "../session.ts";

/** An owner of this process, or the one with the same slots in a primary or replica. */
type Copy = {
  readonly id: string;
  readonly port: number;
  readonly ip: string;
  readonly hostname: string;
  readonly endpoint: string | null;
};

/** The primary first. */
export function copiesOf(topology: Topology, session: Session, node: TopologyNode): Copy[] {
  const { primary, replicas } = topology.sites;
  return [primary, ...replicas].map((site) => ({
    id: site?.ids[node.index] ?? node.id,
    port: site === null ? topology.announcedPort(node) : site.firstPort + node.index,
    ip: site?.host ?? topology.ip(session),
    hostname: site === null ? topology.hostname() : "",
    endpoint: site?.host ?? topology.endpoint(session),
  }));
}

/** Array of [first, last, [endpoint, port, id, metadata], ...], in the order of the slots. */
export function writeSlots(topology: Topology, session: Session, reply: Reply): void {
  reply.array(topology.nodes.length);
  for (const node of topology.nodes) {
    const copies = copiesOf(topology, session, node);
    reply.array(2 + copies.length);
    reply.integer(node.firstSlot);
    reply.integer(node.lastSlot);
    for (const { endpoint, hostname, id, ip, port } of copies) {
      reply.array(4);
      if (endpoint === null) reply.nil();
      else reply.text(endpoint);
      reply.integer(port);
      reply.text(id);
      // The ways to reach the node beside the preferred one.
      replyShown(reply, {
        ...(topology.endpointType !== "ip" && { ip }),
        ...(topology.endpointType !== "hostname" && hostname !== "" && { hostname }),
      });
    }
  }
}

/** Array of maps `slots` and `nodes`. */
export function writeShards(topology: Topology, session: Session, reply: Reply): void {
  reply.array(topology.nodes.length);
  for (const node of topology.nodes) {
    const copies = copiesOf(topology, session, node);
    reply.map(2);
    reply.text("slots");
    reply.array(2);
    reply.integer(node.firstSlot);
    reply.integer(node.lastSlot);
    reply.text("nodes");
    reply.array(copies.length);
    for (const [i, { endpoint, hostname, id, ip, port }] of copies.entries()) {
      replyShown(reply, {
        id,
        port,
        ip,
        endpoint: endpoint ?? "",
        ...(hostname !== "" && { hostname }),
        role: i === 0 ? "master" : "replica",
        "replication-offset": 0,
        health: "online",
      });
    }
  }
}

export function nodesText(topology: Topology, session: Session): string {
  return `${topology.nodes.flatMap((node) => nodeLines(topology, session, node)).join("\n")}\n`;
}

/** One line for each copy: id, address, flags, master, pings, pongs, epoch, link, slots. */
export function nodeLines(topology: Topology, session: Session, node: TopologyNode): string[] {
  const { configEpoch, firstSlot, lastSlot } = node;
  const slots = firstSlot === lastSlot ? String(firstSlot) : `${firstSlot}-${lastSlot}`;
  const copies = copiesOf(topology, session, node);
  return copies.map(({ hostname, id, ip, port }, i) => {
    const address = `${ip}:${port}@0${hostname === "" ? "" : `,${hostname}`}`;
    const head = `${id} ${address} ${id === topology.nodeOf(session).id ? "myself," : ""}`;
    const link = `0 0 ${configEpoch} connected`;
    return i === 0 ? `${head}master - ${link} ${slots}` : `${head}slave ${copies[0]!.id} ${link}`;
  });
}

export function infoText(topology: Topology, session: Session): string {
  const count = topology.nodes.length;
  const lines = [
    `cluster_state:${topology.isVacant ? "fail" : "ok"}`,
    `cluster_slots_assigned:${SLOTS}`,
    `cluster_slots_ok:${SLOTS}`,
    "cluster_slots_pfail:0",
    "cluster_slots_fail:0",
    `cluster_known_nodes:${count * (1 + topology.sites.replicas.length)}`,
    `cluster_size:${count}`,
    `cluster_current_epoch:${count}`,
    `cluster_my_epoch:${topology.nodeOf(session).configEpoch}`,
    "cluster_stats_messages_sent:0",
    "cluster_stats_messages_received:0",
    "total_cluster_links_buffer_limit_exceeded:0",
  ];
  return lines.map((line) => `${line}\r\n`).join("");
}

export const HELP_LINES: readonly string[] = [
  "COUNTKEYSINSLOT <slot>",
  "    Return the number of keys in <slot>.",
  "GETKEYSINSLOT <slot> <count>",
  "    Return key names stored by current node in a slot.",
  "INFO",
  "    Return information about the cluster.",
  "KEYSLOT <key>",
  "    Return the hash slot for <key>.",
  "MYID",
  "    Return the node id.",
  "MYSHARDID",
  "    Return the node's shard id.",
  "NODES",
  "    Return cluster configuration seen by node. Output format:",
  "    <id> <ip:port@bus-port[,hostname]> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...",
  "REPLICAS <node-id>",
  "    Return <node-id> replicas.",
  "SLOTS",
  "    Return information about slots range mappings. Each range is made of:",
  "    start, end, master and replicas IP addresses, ports and ids",
  "SLOT-STATS",
  "    Return an array of slot usage statistics for slots assigned to the current node.",
  "SHARDS",
  "    Return information about slot range mappings and the nodes associated with them.",
  "ADDSLOTS <slot> [<slot> ...]",
  "    Assign slots to current node.",
  "ADDSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
  "    Assign slots which are between <start-slot> and <end-slot> to current node.",
  "BUMPEPOCH",
  "    Advance the cluster config epoch.",
  "COUNT-FAILURE-REPORTS <node-id>",
  "    Return number of failure reports for <node-id>.",
  "DELSLOTS <slot> [<slot> ...]",
  "    Delete slots information from current node.",
  "DELSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
  "    Delete slots information which are between <start-slot> and <end-slot> from current node.",
  "FAILOVER [FORCE|TAKEOVER]",
  "    Promote current replica node to being a master.",
  "FORGET <node-id>",
  "    Remove a node from the cluster.",
  "FLUSHSLOTS",
  "    Delete current node own slots information.",
  "MEET <ip> <port> [<bus-port>]",
  "    Connect nodes into a working cluster.",
  "MIGRATION IMPORT <start-slot end-slot [start-slot end-slot ...]> |",
  "          STATUS [ID <task-id> | ALL] | CANCEL [ID <task-id> | ALL]",
  "    Start, monitor and cancel slot migration.",
  "REPLICATE <node-id>",
  "    Configure current node as replica to <node-id>.",
  "RESET [HARD|SOFT]",
  "    Reset current node (default: soft).",
  "SET-CONFIG-EPOCH <epoch>",
  "    Set config epoch of current node.",
  "SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>)",
  "    Set slot state.",
  "SAVECONFIG",
  "    Force saving cluster configuration on disk.",
  "LINKS",
  "    Return information about all network links between this node and its peers.",
  "    Output format is an array where each array element is a map containing attributes of a link",
];
