/**
 * The imports that this node has ended, key by key. It has the only copy of their keys, and must
 * not lose them to a node that has taken a newer epoch without knowing that: the source, or its
 * successor. So it keeps such a slot, and outbids that node.
 *
 * If the source has not heard the claim for long, an operator may have called the move off, and the
 * source may have taken writes. It then answers the claim with an UPDATE, and this node yields.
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
};

type Import = { readonly from: ClusterNode; readonly shardId: string; atMs: number };

type Unreleased = {
  readonly from: ClusterNode;
  /** From then on, an operator may have stepped in. */
  readonly lateMs: number;
  outbidsLeft: number;
  /** When the source was first seen to answer after that. */
  answeredMs: number | null;
};

export class Imports {
  readonly #view: View;
  readonly #ended = new Map<number, Import>();
  /** The slots that their source has claimed in every header since. */
  readonly #unreleased = new Map<number, Unreleased>();

  constructor(view: View) {
    this.#view = view;
  }

  ended(slot: number, from: ClusterNode, when: "now" | "before the restart" = "now"): void {
    const { nowMs, settings } = this.#view;
    const lateMs = when === "now" ? nowMs + settings.nodeTimeoutMs : nowMs;
    this.#ended.set(slot, { from, shardId: from.shardId, atMs: nowMs });
    this.#unreleased.set(slot, { from, lateMs, outbidsLeft: OUTBIDS_MAX, answeredMs: null });
  }

  heard(sender: ClusterNode, claimed: Uint8Array): void {
    for (const [slot, { from }] of this.#unreleased)
      if (from === sender && !hasBit(claimed, slot)) this.#unreleased.delete(slot);
  }

  /** `sender` has answered this node's claim with its own. */
  objected(sender: ClusterNode): void {
    for (const [slot, { from, lateMs }] of this.#unreleased)
      if (from === sender && this.#view.nowMs >= lateMs) this.#unreleased.delete(slot);
  }

  /** Whether `node` claims this node's slot without knowing that all its keys have moved here. */
  isUnawareOf(node: ClusterNode, slot: number): boolean {
    const { host, myself, nowMs, settings, slots } = this.#view;
    const move = this.#ended.get(slot);
    if (move === undefined || host.isHandingSlotsOver?.()) return false;
    // A source that follows its last slot repeats this node's claim, and may later replace it.
    if (node.shardId === myself.shardId) return false;
    if (node === move.from) return this.#unreleased.has(slot) && slots.migrating.get(slot) !== node;
    const isRecent = nowMs - move.atMs <= VOTE_TIMEOUTS * settings.nodeTimeoutMs;
    return isRecent && node.shardId === move.shardId && !slots.migrating.has(slot);
  }

  /** This node must wait before it outbids a claim to these slots. They stay recent meanwhile. */
  postpone(slots: readonly number[]): void {
    for (const slot of slots) this.#ended.get(slot)!.atMs = this.#view.nowMs;
  }

  /** Whether to outbid `node` for these slots now. If so, that is counted. */
  outbids(node: ClusterNode, slots: readonly number[]): boolean {
    const moves = slots.flatMap((slot) => {
      const move = this.#unreleased.get(slot);
      return move?.from === node ? [[slot, move] as const] : [];
    });
    // Not `some`: each move must note when its source has answered.
    if (moves.filter(([, move]) => this.#awaitsObjection(move)).length > 0) return false;
    if (moves.length > 0) mark("a destination outbids its unaware source");
    for (const [slot, move] of moves) if (--move.outbidsLeft === 0) this.#unreleased.delete(slot);
    return true;
  }

  #awaitsObjection(move: Unreleased): boolean {
    const { nowMs, settings } = this.#view;
    if (nowMs < move.lateMs) return false;
    if (move.from.confirmedMs > Math.max(0, nowMs - settings.nodeTimeoutMs / 2))
      move.answeredMs ??= nowMs;
    return nowMs - (move.answeredMs ?? nowMs) < OBJECTION_MS;
  }
}
