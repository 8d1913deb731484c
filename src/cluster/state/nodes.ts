/**
 * The known nodes, always including this one, and which of them replicate which.
 *
 * A forgotten node cannot be added again for a minute, since other nodes keep gossiping about it
 * until they have all been told to forget it.
 */
import { assert } from "../../base/assert.ts";
import { CLUSTER_FORGET_MS } from "../../limits.ts";
import { NODE_HANDSHAKE, NODE_MIGRATE_TO } from "../bus/packet.ts";
import type { ClusterNode } from "./node.ts";

export class NodeTable {
  readonly myself: ClusterNode;
  /** Includes this node. */
  readonly all: ClusterNode[] = [];
  readonly #byId = new Map<string, ClusterNode>();
  /** Ids with the time until which they stay forgotten. */
  readonly #forgotten = new Map<string, number>();

  /** Every ID that this process was told to forget. */
  readonly removed: Set<string> = new Set();

  constructor(myself: ClusterNode) {
    this.myself = myself;
    this.add(myself);
  }

  find(id: string): ClusterNode | null {
    return this.#byId.get(id) ?? null;
  }

  add(node: ClusterNode): void {
    assert(!this.#byId.has(node.id), `node ${node.id} is known already`);
    this.#byId.set(node.id, node);
    this.all.push(node);
  }

  /** The node must have no slots. */
  remove(node: ClusterNode): void {
    assert(node !== this.myself && node.slotCount === 0, `node ${node.id} cannot be removed`);
    for (const replica of node.replicas) replica.primary = null;
    node.replicas = [];
    this.attach(node, null);
    node.closeLinks();
    this.#byId.delete(node.id);
    this.all.splice(this.all.indexOf(node), 1);
    for (const other of this.all) other.reports.delete(node);
  }

  rename(node: ClusterNode, id: string): void {
    assert(!this.#byId.has(id), `node ${id} is known already`);
    this.#byId.delete(node.id);
    node.id = id;
    this.#byId.set(id, node);
  }

  /** Sets or clears the primary of `node`. The caller must update the node's flags. */
  attach(node: ClusterNode, primary: ClusterNode | null): void {
    const old = node.primary;
    if (old === primary) return;
    if (old !== null) {
      old.replicas = old.replicas.filter((replica) => replica !== node);
      if (old.replicas.length === 0) old.flags &= ~NODE_MIGRATE_TO;
    }
    node.primary = primary;
    if (primary !== null) {
      primary.replicas.push(node);
      primary.flags |= NODE_MIGRATE_TO;
    }
  }

  /** Whether a handshake with this address is under way. */
  isMeeting(ip: string, port: number, busPort: number): boolean {
    return this.all.some(
      (node) =>
        node.is(NODE_HANDSHAKE) &&
        node.ip === ip &&
        (node.tcpPort === port || node.tlsPort === port) &&
        node.busPort === busPort,
    );
  }

  forget(id: string, nowMs: number, forMs: number = CLUSTER_FORGET_MS): void {
    this.#forgotten.set(id, nowMs + forMs);
    this.removed.add(id);
  }

  isForgotten(id: string, nowMs: number): boolean {
    return this.forgotten(nowMs).some((entry) => entry.id === id);
  }

  /** The nodes that others must forget too, and for how long. */
  forgotten(nowMs: number): { id: string; seconds: number }[] {
    const entries: { id: string; seconds: number }[] = [];
    for (const [id, untilMs] of this.#forgotten) {
      if (untilMs <= nowMs) this.#forgotten.delete(id);
      else entries.push({ id, seconds: Math.ceil((untilMs - nowMs) / 1000) });
    }
    return entries;
  }

  rememberAll(): void {
    this.#forgotten.clear();
    this.removed.clear();
  }
}
