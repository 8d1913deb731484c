/**
 * What a replica must know of its primary's slot moves before it takes over. The stream brings the
 * keys, but not why they come or go, so the primary tells its replicas on the bus:
 *
 * - its open slots, so that a key-by-key move continues after a failover, and a replica redirects
 *   reads of the keys that have left. A deletion in the stream could overtake the notice, so the
 *   replica confirms it, and SETSLOT MIGRATING waits for that;
 * - in which slots keys are outdated copies once another shard owns them. The replica keeps this in
 *   nodes.conf, since it may miss a move while it is down;
 * - that it has lost slots. It deletes their keys only when the replicas know, or one that took
 *   over meanwhile would claim the slots without the keys.
 *
 * A primary keeps its slots and epoch during a manual failover.
 */
import { mark } from "../../base/mark.ts";
import { isSlotRange, type SlotRange, slotsIn } from "../../base/slot-ranges.ts";
import type { Header } from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import { type BusLink, type ClusterNode, hasBit } from "./node.ts";
import type { View } from "./view.ts";

const VERB = "moves ";
const CONFIRMATION = "moves-known ";
/** A replica that takes longer to confirm a notice is not awaited until it confirms again. */
const CONFIRM_MS = 500;

type OpenSlot = readonly [slot: number, otherId: string];

type Moves = {
  readonly migrating: readonly OpenSlot[];
  readonly importing: readonly OpenSlot[];
  readonly expendable: readonly SlotRange[];
  /** Asks for a confirmation. */
  readonly serial?: number | undefined;
};

/** What a primary has told a replica on one link. */
type Told = {
  readonly text: string;
  readonly serial: number;
  /** Null once the replica has missed its time, as those of older versions always do. */
  confirmed: number | null;
};

type Wait = { readonly serial: number; readonly endMs: number; readonly done: () => void };

/** Null for a text that is damaged or about something else. */
function parseMoves(text: string): Moves | null {
  if (!text.startsWith(VERB)) return null;
  try {
    const moves = JSON.parse(text.slice(VERB.length)) as Moves;
    const { expendable, importing, migrating, serial } = moves;
    const open = [...migrating, ...importing].map(([slot]): SlotRange => [slot, slot]);
    const isValid = open.every(isSlotRange) && expendable.every(isSlotRange);
    return isValid ? { expendable, importing, migrating, serial } : null;
  } catch {
    return null;
  }
}

export class SlotMoveNotices {
  readonly #view: View;
  readonly #busSender: BusSender;
  /** On a primary: the cached notice, or "" if it must be rebuilt. */
  #text = "";
  /** Rises with each wait for confirmations. */
  #serial = 0;
  readonly #told = new WeakMap<BusLink, Told>();
  readonly #waits: Wait[] = [];
  /** On a primary: the replicas that still claim these lost slots for it. */
  readonly #unaware = new Map<ClusterNode, readonly number[]>();
  /** On a replica. */
  #heard: { readonly from: ClusterNode; readonly moves: Moves } | null = null;
  /** The slots that this node's shard is migrating, with the IDs of their targets. */
  #leaving: { readonly shardId: string; readonly slots: ReadonlyMap<number, string> } | null = null;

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

  /** Calls back once the replicas route by the current open slots, or have had their time. */
  whenConfirmed(then: () => void): void {
    const { myself, nowMs } = this.#view;
    if (myself.replicas.length === 0) {
      then();
      return;
    }
    this.#waits.push({ serial: ++this.#serial, endMs: nowMs + CONFIRM_MS, done: then });
  }

  heard(sender: ClusterNode, header: Header, text: string): void {
    const view = this.#view;
    const told = sender.outbound && this.#told.get(sender.outbound);
    if (told && text.startsWith(CONFIRMATION)) {
      const serial = Number(text.slice(CONFIRMATION.length));
      if (serial <= told.serial) told.confirmed = serial;
    }
    const moves = sender === view.myself.primary ? parseMoves(text) : null;
    if (moves === null) return;
    this.#heard = { from: sender, moves };
    if (String(moves.expendable) !== String(view.expendable)) view.changed();
    view.expendable = moves.expendable;
    // The primary may give a slot away before this node hears its new owner's claim.
    const given = [...(this.#leaving?.slots ?? [])].filter(
      ([slot]) => sender.hasSlot(slot) && !hasBit(header.slots, slot),
    );
    if (given.length > 0) mark("a replica redirects until it knows the new owner");
    this.#leaving = { shardId: sender.shardId, slots: new Map([...given, ...moves.migrating]) };
    this.#showLeaving();
    if (moves.serial === undefined) return;
    const confirm = (): void =>
      this.#busSender.answer(sender, { kind: "module", text: CONFIRMATION + moves.serial });
    view.host.whenRerouted?.(confirm);
  }

  /** Marks the slots whose missing keys this replica redirects. They outlast a failover. */
  #showLeaving(): void {
    const { myself, nodes, slots } = this.#view;
    const { primary, shardId } = myself;
    if (myself.isPrimary) {
      const open = [...slots.migrating].map(([slot, { id }]): OpenSlot => [slot, id]);
      this.#leaving = { shardId, slots: new Map(open) };
    } else if (this.#leaving !== null && this.#heard?.from === primary) {
      // The shard's ID is provisional until the primary has announced it.
      this.#leaving = { ...this.#leaving, shardId };
    } else if (this.#leaving?.shardId !== shardId || !primary?.isZeroHop) this.#leaving = null;
    const shown = new Map<number, ClusterNode>();
    for (const [slot, id] of (primary && this.#leaving?.slots) ?? []) {
      // The primary knows a target that this node has yet to meet.
      if (slots.ownerOf(slot)?.shardId === shardId) shown.set(slot, nodes.find(id) ?? primary!);
    }
    slots.setLeaving(shown);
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
      this.#showLeaving();
    }
    for (const node of view.nodes.all) {
      const link = node.outbound;
      if (link === null) continue;
      if (!myself.isPrimary || node.primary !== myself) this.#told.delete(link);
      else if (node.isZeroHop && !hasUnsavedClaims) this.#tell(node, link);
    }
    while (this.#waits.length > 0 && this.#isOver(this.#waits[0]!)) this.#waits.shift()!.done();
  }

  #isOver({ endMs, serial }: Wait): boolean {
    const { myself, nowMs } = this.#view;
    for (const { outbound } of myself.replicas) {
      const told = outbound && this.#told.get(outbound);
      if (!told || told.confirmed === null || told.confirmed >= serial) continue;
      if (nowMs < endMs) return false;
      mark("a silent replica delays only one SETSLOT");
      told.confirmed = null;
    }
    return true;
  }

  #tell(replica: ClusterNode, link: BusLink): void {
    this.#text ||= JSON.stringify(this.#moves());
    const [text, serial] = [this.#text, this.#serial];
    const told = this.#told.get(link);
    if (told?.text === text && told.serial === serial) return;
    this.#told.set(link, { text, serial, confirmed: told === undefined ? 0 : told.confirmed });
    const notice = this.#waits.length > 0 ? JSON.stringify({ ...this.#moves(), serial }) : text;
    this.#busSender.tell(replica, { kind: "module", text: VERB + notice });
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
