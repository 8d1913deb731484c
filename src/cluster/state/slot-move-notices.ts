/**
 * What a replica must know of its primary's slot moves before it takes over. The stream brings the
 * keys, but not why they come or go, so the primary tells its replicas on the bus:
 *
 * - its open slots, so that a key-by-key move continues after a failover;
 * - in which slots keys are outdated copies once another shard owns them. The replica keeps this in
 *   nodes.conf, since it may miss a move while it is down;
 * - that it has lost slots. It deletes their keys only when the replicas know, or one that took
 *   over meanwhile would claim the slots without the keys.
 *
 * A primary keeps its slots and epoch during a manual failover.
 */
import { isSlotRange, type SlotRange, slotsIn } from "../../base/slot-ranges.ts";
import type { Header } from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import { type BusLink, type ClusterNode, hasBit } from "./node.ts";
import type { View } from "./view.ts";

const VERB = "moves ";

type OpenSlot = readonly [slot: number, otherId: string];

type Moves = {
  readonly migrating: readonly OpenSlot[];
  readonly importing: readonly OpenSlot[];
  readonly expendable: readonly SlotRange[];
};

/** Null for a text that is damaged or about something else. */
function parseMoves(text: string): Moves | null {
  if (!text.startsWith(VERB)) return null;
  try {
    const { expendable, importing, migrating } = JSON.parse(text.slice(VERB.length)) as Moves;
    const open = [...migrating, ...importing].map(([slot]): SlotRange => [slot, slot]);
    const isValid = open.every(isSlotRange) && expendable.every(isSlotRange);
    return isValid ? { expendable, importing, migrating } : null;
  } catch {
    return null;
  }
}

export class SlotMoveNotices {
  readonly #view: View;
  readonly #busSender: BusSender;
  /** On a primary: the cached notice, or "" if it must be rebuilt. */
  #text = "";
  readonly #told = new WeakMap<BusLink, string>();
  /** On a primary: the replicas that still claim these lost slots for it. */
  readonly #unaware = new Map<ClusterNode, readonly number[]>();
  /** On a replica. */
  #heard: { readonly from: ClusterNode; readonly moves: Moves } | null = null;

  constructor(view: View, busSender: BusSender) {
    this.#view = view;
    this.#busSender = busSender;
  }

  /** While this is true, the keys of lost slots must stay. */
  get isAwaited(): boolean {
    return this.#unaware.size > 0;
  }

  /** This primary has lost slots to `winner`. */
  lost(slots: readonly number[], winner: ClusterNode): void {
    const { myself, slots: table } = this.#view;
    const { configEpoch, id } = winner;
    for (const replica of myself.replicas) {
      if (replica.outbound === null || !replica.isWorking) continue;
      this.#unaware.set(replica, [...(this.#unaware.get(replica) ?? []), ...slots]);
      const claims = table.claimsOf(winner);
      this.#busSender.tell(replica, { kind: "update", id, configEpoch, slots: claims });
      this.#busSender.ping(replica.outbound, "ping");
    }
  }

  heardHeader(sender: ClusterNode, header: Header): void {
    const left = this.#unaware.get(sender)?.filter((slot) => hasBit(header.slots, slot));
    if (left !== undefined) this.#unaware.set(sender, left);
  }

  heard(sender: ClusterNode, text: string): void {
    const moves = sender === this.#view.myself.primary ? parseMoves(text) : null;
    if (moves === null) return;
    this.#heard = { from: sender, moves };
    if (String(moves.expendable) !== String(this.#view.expendable)) this.#view.changed();
    this.#view.expendable = moves.expendable;
  }

  /** This replica has just taken the place of `old`. */
  inherit(old: ClusterNode): void {
    const { expendable, host, myself, nodes, slots } = this.#view;
    const moves = this.#heard?.from === old ? this.#heard.moves : { migrating: [], importing: [] };
    this.#heard = null;
    for (const [slot, id] of moves.migrating)
      if (myself.hasSlot(slot)) slots.setMigrating(slot, nodes.find(id));
    for (const [slot, id] of moves.importing)
      if (!myself.hasSlot(slot)) slots.setImporting(slot, nodes.find(id));
    const isStray = (slot: number): boolean =>
      !slots.isFree(slot) &&
      slots.ownerOf(slot)!.shardId !== myself.shardId &&
      !moves.importing.some(([one]) => one === slot);
    const strays = slotsIn(expendable).filter(isStray);
    if (strays.length > 0) host.drop(strays);
  }

  /**
   * Runs at the end of every step. Sends no notice while a claim is unsaved, as that would reveal
   * it.
   */
  step(hasUnsavedClaims: boolean): void {
    const view = this.#view;
    const { myself } = view;
    for (const [replica, slots] of this.#unaware) {
      const isThere = replica.primary === myself && replica.outbound !== null && replica.isWorking;
      if (isThere && slots.some((slot) => !myself.hasSlot(slot))) continue;
      this.#unaware.delete(replica);
      view.changed();
    }
    if (view.isChanged) {
      this.#text = "";
      this.#followFailovers();
    }
    for (const node of view.nodes.all) {
      const link = node.outbound;
      if (link === null) continue;
      if (!myself.isPrimary || node.primary !== myself) this.#told.delete(link);
      else if (node.isZeroHop && !hasUnsavedClaims) this.#tell(node, link);
    }
  }

  #tell(replica: ClusterNode, link: BusLink): void {
    this.#text ||= VERB + JSON.stringify(this.#moves());
    if (this.#told.get(link) === this.#text) return;
    this.#told.set(link, this.#text);
    this.#busSender.tell(replica, { kind: "module", text: this.#text });
  }

  #moves(): Moves {
    const { myself, released, slots } = this.#view;
    const listed = (open: Map<number, ClusterNode>): OpenSlot[] =>
      [...open].map(([slot, other]) => [slot, other.id]);
    const own = [...slots.ranges()].filter(([, , owner]) => owner === myself);
    return {
      migrating: listed(slots.migrating),
      importing: listed(slots.importing),
      expendable: [
        ...own.map(([first, last]): SlotRange => [first, last]),
        ...released.without(slots.importing.keys()),
      ],
    };
  }

  /** After a failover at the other end of an open slot, the move continues with the new primary. */
  #followFailovers(): void {
    const { myself, nodes, slots } = this.#view;
    const successorOf = (node: ClusterNode): ClusterNode => {
      const isHeir = (one: ClusterNode): boolean =>
        one !== myself && one.isVoter && one.shardId === node.shardId;
      return node.isVoter ? node : (nodes.all.find(isHeir) ?? node);
    };
    for (const [slot, other] of slots.migrating) slots.setMigrating(slot, successorOf(other));
    for (const [slot, other] of slots.importing) slots.setImporting(slot, successorOf(other));
  }
}
