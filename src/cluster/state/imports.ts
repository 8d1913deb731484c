/**
 * The imports that this node has ended, key by key. It has the only copy of their keys, and must
 * not lose them to a node that has taken a newer epoch without knowing that: the source, or its
 * successor.
 *
 * Just after the import, it keeps the slot and outbids that node. Later, an operator may have
 * called the move off, and that node may have taken writes. This node then gives the slot up, but
 * opens the import again and keeps the keys, as if the move's last step had never come.
 */
import { mark } from "../../base/mark.ts";
import type { ClusterHost, ClusterSettings } from "./host.ts";
import { type ClusterNode, hasBit, VOTE_TIMEOUTS } from "./node.ts";
import type { NodeTable } from "./nodes.ts";
import type { SlotTable } from "./slots.ts";

/** Ends the contest with a source that has imported the slot again. */
const OUTBIDS_MAX = 8;
/** For so long after an import, its source's claim may have crossed this node's. */
const CROSSING_MS = 500;

type View = {
  readonly host: ClusterHost;
  readonly myself: ClusterNode;
  readonly nodes: NodeTable;
  readonly nowMs: number;
  readonly settings: ClusterSettings;
  readonly slots: SlotTable;
  changed(): void;
};

type Import = {
  readonly from: ClusterNode;
  readonly shardId: string;
  readonly atMs: number;
  outbidsLeft: number;
};

/** Whether `node` is the source, or has taken its place. */
function speaksFor(node: ClusterNode, { from, shardId }: Import): boolean {
  return node === from || (node.isPrimary && node.shardId === shardId);
}

export class Imports {
  readonly #view: View;
  readonly #ended = new Map<number, Import>();
  /** Those whose slot the source, or its successor, has claimed in every header since. */
  readonly #unreleased = new Map<number, Import>();

  constructor(view: View) {
    this.#view = view;
  }

  ended(slot: number, from: ClusterNode, atMs: number = this.#view.nowMs): void {
    const move = { from, shardId: from.shardId, atMs, outbidsLeft: OUTBIDS_MAX };
    this.#ended.set(slot, move);
    this.#unreleased.set(slot, move);
  }

  /** The imports that a restart must not forget. */
  get saved(): [slot: number, from: ClusterNode][] {
    const { myself, nodes } = this.#view;
    return [...this.#unreleased].flatMap(([slot, { from }]) =>
      myself.hasSlot(slot) && nodes.find(from.id) === from ? [[slot, from]] : [],
    );
  }

  heard(sender: ClusterNode, claimed: Uint8Array): void {
    // A source that follows its last slot repeats this node's claim.
    const isSibling = sender.shardId === this.#view.myself.shardId;
    for (const [slot, move] of this.#unreleased)
      if (speaksFor(sender, move) && (isSibling || !hasBit(claimed, slot))) this.#release(slot);
  }

  #release(slot: number): void {
    this.#unreleased.delete(slot);
    this.#view.changed();
  }

  /** How to answer a newer claim of `node` to this node's slot. */
  answer(node: ClusterNode, slot: number): "outbid" | "reopen" | "yield" {
    const { host, myself, nowMs, settings, slots } = this.#view;
    const move = this.#ended.get(slot);
    if (move === undefined || !speaksFor(node, move)) return "yield";
    if (node.shardId === myself.shardId || host.isHandingSlotsOver?.()) return "yield";
    const ageMs = nowMs - move.atMs;
    // A successor may not have heard the claim, even if its primary has released the slot.
    const mayBeElected = node !== move.from && ageMs <= VOTE_TIMEOUTS * settings.nodeTimeoutMs;
    if (mayBeElected && !slots.migrating.has(slot)) return "outbid";
    if (!this.#unreleased.has(slot) || slots.migrating.get(slot) === node) return "yield";
    return ageMs < CROSSING_MS ? "outbid" : "reopen";
  }

  /** This node outbids `node` for these slots. */
  outbid(node: ClusterNode, slots: readonly number[]): void {
    for (const slot of slots) {
      const move = this.#ended.get(slot)!;
      if (node !== move.from) continue;
      mark("a destination outbids its unaware source");
      if (--move.outbidsLeft === 0) this.#release(slot);
    }
  }

  /** This node has given these slots up to `node`. */
  reopen(node: ClusterNode, slots: readonly number[]): void {
    for (const slot of slots) {
      mark("a late destination opens its import again");
      this.#view.slots.setImporting(slot, node);
      this.#ended.delete(slot);
      this.#release(slot);
    }
  }
}
