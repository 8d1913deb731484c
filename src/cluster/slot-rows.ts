/**
 * Tells the threads who is known and who owns what. In the rows of slots a node is a number, which
 * it keeps as long as it is known; this process is 0.
 */
import { assert } from "../base/assert.ts";
import type { ClusterThreads } from "../server/threads/cluster-port.ts";
import type { ClusterRow } from "../topology/cluster-map.ts";
import {
  SLOT_IMPORTING,
  SLOT_MIGRATING,
  SLOT_STABLE,
  slotRow,
  TARGET_BITS,
} from "../topology/slot-map.ts";
import { NODE_FAIL, NODE_HANDSHAKE } from "./bus/packet.ts";
import type { ClusterNode } from "./state/node.ts";
import type { View } from "./state/view.ts";

const INDICES = 1 << TARGET_BITS;

export class SlotRows {
  readonly #view: View;
  readonly #threads: ClusterThreads;
  readonly #indices = new Map<ClusterNode, number>();
  readonly #taken = new Set<number>([0]);
  #next = 0;
  #ready = "";
  /** Slots of this shard. */
  readonly #own = new Set<number>();
  /** What the threads were told last. */
  #told = "";
  /** Jobs with rows that the threads have not finished. */
  #underWay = 0;

  constructor(view: View, threads: ClusterThreads) {
    this.#view = view;
    this.#threads = threads;
  }

  /** Replicas are announced once they have data, of which no message makes a change. */
  look(): void {
    const { all } = this.#view.nodes;
    const ready = all.map((node) => this.#offsetOf(node) > 0).join();
    if (ready === this.#ready) return;
    this.#ready = ready;
    this.update([]);
  }

  /** Nodes first: a thread that meets a number must be able to find out whose it is. */
  update(slots: readonly number[]): void {
    const { all } = this.#view.nodes;
    for (const [node, index] of this.#indices) {
      if (all.includes(node)) continue;
      this.#indices.delete(node);
      this.#taken.delete(index);
    }
    const nodes = all.filter((node) => !node.is(NODE_HANDSHAKE)).map((node) => this.#rowOf(node));
    const told = JSON.stringify(nodes);
    if (told !== this.#told) {
      this.#told = told;
      this.#threads.publish({ kind: "cluster", nodes });
    }
    if (slots.length === 0) return;
    const rows = slots.map((slot) => [slot, this.#slotRow(slot)] as const);
    const left = slots.filter((slot) => this.#hasLeft(slot));
    this.#underWay++;
    this.#threads.run({ kind: "rows", rows }, () => {
      this.#underWay--;
      if (left.length > 0) this.#threads.publish({ kind: "slots-left", slots: left });
    });
  }

  /** Calls back once the threads route by every row so far, which is nearly always at once. */
  whenInForce(then: () => void): void {
    if (this.#underWay === 0) then();
    else this.#threads.run({ kind: "rows", rows: [] }, then);
  }

  /** True once for a slot that this shard had. */
  #hasLeft(slot: number): boolean {
    const { slots, myself } = this.#view;
    if (slots.ownerOf(slot) !== myself.speaksFor) return this.#own.delete(slot);
    this.#own.add(slot);
    return false;
  }

  #indexOf(node: ClusterNode): number {
    if (node === this.#view.myself) return 0;
    const known = this.#indices.get(node);
    if (known !== undefined) return known;
    assert(this.#taken.size < INDICES, "too many nodes");
    // One that was given up is used again as late as possible: a row may still have it.
    do this.#next = (this.#next + 1) % INDICES;
    while (this.#taken.has(this.#next));
    this.#taken.add(this.#next);
    this.#indices.set(node, this.#next);
    return this.#next;
  }

  #offsetOf(node: ClusterNode): number {
    return node === this.#view.myself ? this.#view.host.replicationOffset() : node.offset;
  }

  #rowOf(node: ClusterNode): ClusterRow {
    const { id, shardId, ip, hostname, tcpPort, tlsPort, primary } = node;
    return {
      index: this.#indexOf(node),
      id,
      shardId,
      ip,
      hostname,
      tcpPort,
      tlsPort,
      primary: node.isReplica ? (primary === null ? INDICES : this.#indexOf(primary)) : -1,
      hasFailed: node.is(NODE_FAIL),
      offset: this.#offsetOf(node),
    };
  }

  #slotRow(slot: number): number {
    const { slots, myself } = this.#view;
    const owner = slots.ownerOf(slot);
    if (owner === null) return 0;
    const other = owner === myself ? slots.migrating.get(slot) : slots.importing.get(slot);
    if (other === undefined) return slotRow(SLOT_STABLE, this.#indexOf(owner), 0);
    const state = owner === myself ? SLOT_MIGRATING : SLOT_IMPORTING;
    return slotRow(state, this.#indexOf(owner), this.#indexOf(other));
  }
}
