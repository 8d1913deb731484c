/**
 * The imports that this node has ended, key by key. It has the only copy of their keys, and must
 * not lose them to a node that has taken a newer epoch without knowing that: the source, or its
 * successor. So it keeps such a slot, and outbids that node.
 *
 * If that node has not heard the claim for long, an operator may have called the move off, and it
 * may have taken writes. It then objects with an UPDATE, and this node yields. A successor that has
 * never heard of the move objects too, so it is overruled while the import is recent.
 */
import { mark } from "../../base/mark.ts";
import type { ClusterHost, ClusterSettings } from "./host.ts";
import { type ClusterNode, hasBit, VOTE_TIMEOUTS } from "./node.ts";
import type { SlotTable } from "./slots.ts";

/** Ends the contest with a source that has imported the slot again. */
const OUTBIDS_MAX = 8;
/** The time allowed for the UPDATE that follows an answer. */
const OBJECTION_MS = 500;

type View = {
  readonly host: ClusterHost;
  readonly myself: ClusterNode;
  readonly nowMs: number;
  readonly settings: ClusterSettings;
  readonly slots: SlotTable;
  changed(): void;
};

type Source = { readonly from: ClusterNode; readonly shardId: string };

type Import = Source & { atMs: number };

type Unreleased = Source & {
  /** From then on, an operator may have stepped in. */
  readonly lateMs: number;
  outbidsLeft: number;
  /** When the claimant was first seen to answer after that. */
  answered: { readonly by: ClusterNode; readonly atMs: number } | null;
};

/** Whether `node` is the source, or has taken its place. */
function speaksFor(node: ClusterNode, { from, shardId }: Source): boolean {
  return node === from || (node.isPrimary && node.shardId === shardId);
}

export class Imports {
  readonly #view: View;
  /** Those since the start of this process. */
  readonly #ended = new Map<number, Import>();
  /** The slots that their source, or its successor, has claimed in every header since. */
  readonly #unreleased = new Map<number, Unreleased>();

  constructor(view: View) {
    this.#view = view;
  }

  ended(slot: number, from: ClusterNode): void {
    const { nowMs, settings } = this.#view;
    this.#ended.set(slot, { from, shardId: from.shardId, atMs: nowMs });
    this.#awaitRelease(slot, from, nowMs + settings.nodeTimeoutMs);
  }

  /** For an import that ended before a restart, at an unknown time. */
  restore(slot: number, from: ClusterNode): void {
    this.#awaitRelease(slot, from, this.#view.nowMs);
  }

  /** What `restore` needs after a restart. */
  get saved(): [slot: number, from: ClusterNode][] {
    const { myself } = this.#view;
    return [...this.#unreleased].flatMap(([slot, { from }]) =>
      myself.hasSlot(slot) ? [[slot, from]] : [],
    );
  }

  #awaitRelease(slot: number, from: ClusterNode, lateMs: number): void {
    const { shardId } = from;
    this.#unreleased.set(slot, { from, shardId, lateMs, outbidsLeft: OUTBIDS_MAX, answered: null });
  }

  #forget(slot: number): void {
    this.#unreleased.delete(slot);
    this.#view.changed();
  }

  heard(sender: ClusterNode, claimed: Uint8Array): void {
    for (const [slot, move] of this.#unreleased)
      if (speaksFor(sender, move) && !hasBit(claimed, slot)) this.#forget(slot);
  }

  /** `sender` has answered this node's claim with its own. */
  objected(sender: ClusterNode): void {
    for (const [slot, move] of this.#unreleased)
      if (speaksFor(sender, move) && this.#view.nowMs >= move.lateMs) this.#forget(slot);
  }

  /** Whether `node` claims this node's slot without knowing that all its keys have moved here. */
  isUnawareOf(node: ClusterNode, slot: number): boolean {
    const { host, myself, slots } = this.#view;
    // A source that follows its last slot repeats this node's claim, and may later replace it.
    if (node.shardId === myself.shardId || host.isHandingSlotsOver?.()) return false;
    if (this.#recentAgainst(node, slot) !== null) return !slots.migrating.has(slot);
    return this.#unreleasedBy(node, slot) !== null && slots.migrating.get(slot) !== node;
  }

  /** The slot's import, if it is recent and `node` has replaced its source. */
  #recentAgainst(node: ClusterNode, slot: number): Import | null {
    const { nowMs, settings } = this.#view;
    const move = this.#ended.get(slot);
    if (move === undefined || node === move.from || !speaksFor(node, move)) return null;
    return nowMs - move.atMs <= VOTE_TIMEOUTS * settings.nodeTimeoutMs ? move : null;
  }

  #unreleasedBy(node: ClusterNode, slot: number): Unreleased | null {
    const move = this.#unreleased.get(slot);
    return move !== undefined && speaksFor(node, move) ? move : null;
  }

  /** This node must wait before it outbids `node`. Recent imports stay so meanwhile. */
  postpone(node: ClusterNode, slots: readonly number[]): void {
    for (const slot of slots) {
      const move = this.#recentAgainst(node, slot);
      if (move !== null) move.atMs = this.#view.nowMs;
    }
  }

  /** Whether to outbid `node` for these slots now. If so, that is counted. */
  outbids(node: ClusterNode, slots: readonly number[]): boolean {
    const moves = slots.flatMap((slot) => {
      const move = this.#recentAgainst(node, slot) === null ? this.#unreleasedBy(node, slot) : null;
      return move === null ? [] : [[slot, move] as const];
    });
    // Not `some`: each move must note when the claimant has answered.
    if (moves.filter(([, move]) => this.#awaitsObjection(node, move)).length > 0) return false;
    if (moves.length > 0) mark("a destination outbids its unaware source");
    for (const [slot, move] of moves) if (--move.outbidsLeft === 0) this.#forget(slot);
    return true;
  }

  #awaitsObjection(node: ClusterNode, move: Unreleased): boolean {
    const { nowMs, settings } = this.#view;
    if (nowMs < move.lateMs) return false;
    if (move.answered?.by !== node) {
      if (node.confirmedMs <= Math.max(0, nowMs - settings.nodeTimeoutMs / 2)) return true;
      move.answered = { by: node, atMs: nowMs };
    }
    return nowMs - move.answered.atMs < OBJECTION_MS;
  }
}
