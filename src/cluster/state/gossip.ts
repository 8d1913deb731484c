/** Handles the gossip about other nodes in a ping, and the sender's extensions. */

import { isSameAddress } from "../../topology/client-address.ts";
import {
  type Extensions,
  type GossipEntry,
  NODE_FAIL,
  NODE_HANDSHAKE,
  NODE_MIGRATE_TO,
  NODE_NOADDR,
  NODE_NOFAILOVER,
  NODE_PFAIL,
  NODE_PRIMARY,
  NODE_REPLICA,
} from "../bus/packet.ts";
import type { FailureDetector } from "./failure.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

/** The flags that are accepted from gossip about an unknown node. */
const FLAGS_BY_HEARSAY: number =
  NODE_PRIMARY | NODE_REPLICA | NODE_PFAIL | NODE_FAIL | NODE_MIGRATE_TO | NODE_NOFAILOVER;
/** How far another node's clock may be ahead. */
const CLOCK_MARGIN_MS = 500;

export type Address = Pick<ClusterNode, "ip" | "tcpPort" | "tlsPort" | "busPort">;

/** The address in a message. With `tlsCluster`, its first port is the TLS port. */
export function addressIn(
  { port, otherPort, busPort }: Pick<GossipEntry, "port" | "otherPort" | "busPort">,
  ip: string,
  tlsCluster: boolean,
): Address {
  const [tcpPort, tlsPort] = tlsCluster ? [otherPort, port] : [port, otherPort];
  return { ip, tcpPort, tlsPort, busPort };
}

export function hasAddress(node: ClusterNode, address: Address): boolean {
  return (
    node.ip === address.ip &&
    node.tcpPort === address.tcpPort &&
    node.tlsPort === address.tlsPort &&
    node.busPort === address.busPort
  );
}

function hasPlace(entry: GossipEntry): boolean {
  return entry.ip !== "" && (entry.flags & NODE_NOADDR) === 0;
}

export class Gossip {
  readonly #view: View;
  readonly #failures: FailureDetector;

  constructor(view: View, failures: FailureDetector) {
    this.#view = view;
    this.#failures = failures;
  }

  heard(sender: ClusterNode, entries: readonly GossipEntry[]): void {
    const { nodes, nowMs } = this.#view;
    for (const entry of entries) {
      const node = nodes.find(entry.id);
      if (node === nodes.myself || (entry.flags & NODE_HANDSHAKE) !== 0) continue;
      if (node !== null) this.#heardOf(node, sender, entry);
      else if (hasPlace(entry) && !nodes.isForgotten(entry.id, nowMs)) {
        // A handshake would be wrong: another node may have that address by now.
        const added = this.#view.meet(entry.flags & FLAGS_BY_HEARSAY, entry.id);
        if (added.is(NODE_FAIL)) added.failedMs = nowMs;
        Object.assign(added, addressIn(entry, entry.ip, this.#view.settings.tlsCluster));
      }
    }
  }

  #heardOf(node: ClusterNode, sender: ClusterNode, entry: GossipEntry): void {
    const view = this.#view;
    const isFailing = (entry.flags & (NODE_PFAIL | NODE_FAIL)) !== 0;
    this.#failures.report(node, sender, isFailing);
    if (isFailing) return;
    if (entry.pingSent !== 0 && sender.primary === node) this.#failures.doubt(node);
    if (node.pingSentMs === 0 && this.#failures.countReports(node) === 0) {
      // A pong to another node counts as one to us, which saves pings.
      const agoMs = view.host.clock.unixMs - entry.pongReceived * 1000;
      const isPast = agoMs >= -CLOCK_MARGIN_MS;
      if (isPast) node.pongMs = Math.max(node.pongMs, view.nowMs - Math.max(agoMs, 0));
    }
    const address = addressIn(entry, entry.ip, view.settings.tlsCluster);
    if (!node.isWorking && hasPlace(entry) && !hasAddress(node, address)) this.moved(node, address);
  }

  /** Changes a node's address; the next connection uses the new one. */
  moved(node: ClusterNode, address: Address): void {
    const view = this.#view;
    Object.assign(node, address);
    node.flags &= ~NODE_NOADDR;
    node.outbound?.close();
    node.outbound = null;
    view.changed();
    view.host.log("notice", `Node ${node.id} is at ${address.ip}, bus port ${address.busPort}`);
    if (view.myself.primary === node) view.host.follow(node);
  }

  heardExtensions(sender: ClusterNode, extensions: Extensions): void {
    const view = this.#view;
    const { nodes, myself, nowMs } = view;
    const { hostname, nodename, forgotten, shardId, forClients } = extensions;
    if (sender.hostname !== hostname || sender.nodename !== nodename) {
      sender.hostname = hostname;
      sender.nodename = nodename;
      view.changed();
    }
    // A sender that has yet to hear from this node leaves out both its shard and this address.
    const isComplete = shardId !== "" || !sender.knowsClientAddress;
    if (isComplete && !isSameAddress(sender.forClients, forClients)) {
      sender.forClients = forClients;
      view.changed();
    }
    // Redis before 7.2 has no shard ids. A replica's is its primary's.
    view.setShard(sender, sender.primary?.shardId ?? (shardId === "" ? sender.shardId : shardId));
    for (const { id, seconds } of forgotten) {
      const node = nodes.find(id);
      if (node === null || node === myself || node === myself.primary) continue;
      nodes.forget(id, nowMs, seconds * 1000);
      view.remove(node);
      if (node === sender) return;
    }
  }
}
