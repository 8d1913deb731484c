/**
 * What a replica must know of its primary's slot moves before it takes over. The stream brings the
 * keys, but not why they come or go, so the primary tells its replicas on the bus:
 *
 * - its open slots, so that a key-by-key move continues after a failover, and a replica redirects
 *   reads of the keys that have left. A deletion in the stream could overtake the notice, so the
 *   replica saves and confirms it, and SETSLOT MIGRATING waits for that;
 * - by the notice's header, which slots it has released: see `releases.ts`;
 * - in which slots keys are outdated copies once another shard owns them. The replica keeps this in
 *   nodes.conf, since it may miss a move while it is down;
 * - that it has lost slots. It deletes their keys only when the replicas know, or one that took
 *   over meanwhile would claim the slots without the keys.
 *
 * A primary keeps its slots and epoch during a manual failover.
 */
import { mark } from "../../base/mark.ts";
import { isSlotRange, rangesOf, type SlotRange, slotsIn } from "../../base/slot-ranges.ts";
import { isNodeId } from "../bus/codec.ts";
import { type Header, NODE_FAIL } from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ConfigFile } from "./config-file.ts";
import { type BusLink, type ClusterNode, hasBit } from "./node.ts";
import type { OpenSlot, OpenSlots } from "./slots.ts";
import type { View } from "./view.ts";

const VERB = "moves ";
const CONFIRMATION = "moves-known ";
/** SETSLOT MIGRATING waits this long for a replica, and then not until that confirms again. */
const CONFIRM_MS = 500;

type Moves = OpenSlots & {
  readonly expendable: readonly SlotRange[];
  /** Asks for a confirmation. */
  readonly serial?: number | undefined;
};

/** What a primary has told a replica on one link. */
type Told = {
  readonly text: string;
  readonly serial: number;
  confirmed: number;
  /** It has missed `CONFIRM_MS`, as those of older versions always do. */
  isSilent: boolean;
};

type Wait = { readonly serial: number; readonly endMs: number; readonly done: () => void };

/** Null for a text that is damaged or about something else. */
function parseMoves(text: string): Moves | null {
  if (!text.startsWith(VERB)) return null;
  try {
    const moves = JSON.parse(text.slice(VERB.length)) as Moves;
    const { awaited = [], expendable, importing, migrating, serial } = moves;
    const open = [...migrating, ...importing].map(([slot]): SlotRange => [slot, slot]);
    const hasIds = [...migrating, ...importing].every(([, id]) => isNodeId(id));
    const isValid = hasIds && [...open, ...expendable].every(isSlotRange);
    return isValid
      ? { awaited: awaited.filter(Number.isInteger), expendable, importing, migrating, serial }
      : null;
  } catch {
    return null;
  }
}

function hasFailed(node: ClusterNode): boolean {
  return node.is(NODE_FAIL) || node.crashedMs !== 0;
}

export class SlotMoveNotices {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #file: ConfigFile;
  /** On a primary: the cached notice, or "" if it must be rebuilt. */
  #text = "";
  /** Rises with each wait for confirmations. */
  #serial = 0;
  readonly #told = new WeakMap<BusLink, Told>();
  readonly #waits: Wait[] = [];
  /** On a primary: the replicas that still claim these lost slots for it. */
  readonly #unaware = new Map<ClusterNode, readonly number[]>();
  /** The slots that this node's shard is migrating, with the IDs of their targets. */
  #leaving: { readonly shardId: string; readonly slots: ReadonlyMap<number, string> } | null = null;

  constructor(view: View, busSender: BusSender, file: ConfigFile) {
    this.#file = file;
    this.#view = view;
    this.#busSender = busSender;
    const slots = new Map(view.heardMoves?.migrating);
    if (slots.size > 0) this.#leaving = { shardId: view.myself.shardId, slots };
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
    this.#waits.push({ serial: this.ask(), endMs: nowMs + CONFIRM_MS, done: then });
  }

  /** Has the replicas confirm the outcome of this step. Returns the serial number of that notice. */
  ask(): number {
    return ++this.#serial;
  }

  #unconfirmed(serial: number): ClusterNode[] {
    const confirmed = ({ outbound }: ClusterNode): number =>
      (outbound && this.#told.get(outbound))?.confirmed ?? 0;
    return this.#view.shardPeers.filter((node) => confirmed(node) < serial);
  }

  /**
   * No notice reaches a node that has failed, or that will not follow this one. A replaced primary
   * that still claims slots will follow, and could act for the shard until then.
   */
  #isAbsent(node: ClusterNode): boolean {
    return hasFailed(node) || node.speaksFor.claimsNothing;
  }

  /** Names a replica that must still confirm. One that is absent, or lacks the rule, is skipped. */
  missing(serial: number): string | null {
    const replica = this.#unconfirmed(serial).find(
      (node) => !this.#isAbsent(node) && (node.hasReleaseRule || node.heardMs === 0),
    );
    return replica === undefined ? null : `replica ${replica.id} has not confirmed the move`;
  }

  /**
   * What keeps this node from relying on a notice, or null. If a replica is skipped, the voters
   * must have heard this node's epoch, so that they correct it, and must not have elected it.
   */
  obstacle(serial: number): string | null {
    const { myself, nodes, slots, unheardEpochMs } = this.#view;
    const missing = this.missing(serial);
    // The voters elect nobody in a shard that has never claimed a slot.
    if (missing !== null || myself.slotCount === slots.awaited.size) return missing;
    if (this.#unconfirmed(serial).length === 0) return null;
    const voters = nodes.all.filter((node) => node.isVoter && node.isWorking);
    if (unheardEpochMs === null) {
      const isContested = this.#view.isContested(myself) || voters.some(({ contests }) => contests);
      return isContested ? "a replica may have replaced this node" : null;
    }
    for (const node of Number.isFinite(unheardEpochMs) ? voters : [])
      if (node.confirmedMs <= unheardEpochMs) this.#busSender.ask(node);
    return "no majority of the primaries has heard this node's epoch";
  }

  skipsFailed(serial: number): boolean {
    const isAbsent = (node: ClusterNode): boolean => this.#isAbsent(node);
    return this.#view.myself.isVoter && this.#unconfirmed(serial).some(isAbsent);
  }

  heard(sender: ClusterNode, header: Header, text: string): void {
    const view = this.#view;
    const told = sender.outbound && this.#told.get(sender.outbound);
    if (told && text.startsWith(CONFIRMATION)) {
      const serial = Number(text.slice(CONFIRMATION.length));
      if (serial <= told.serial) Object.assign(told, { confirmed: serial, isSilent: false });
    }
    const moves = sender === view.myself.primary ? parseMoves(text) : null;
    if (moves === null) return;
    const { awaited, importing, migrating } = moves;
    view.heardMoves = { awaited, importing, migrating, from: sender };
    view.changed();
    view.expendable = moves.expendable;
    // The primary may give a slot away before this node hears its new owner's claim.
    const given = [...(this.#leaving?.slots ?? [])].filter(
      ([slot]) => sender.hasSlot(slot) && !hasBit(header.slots, slot),
    );
    if (given.length > 0) mark("a replica redirects until it knows the new owner");
    this.#leaving = { shardId: sender.shardId, slots: new Map([...given, ...moves.migrating]) };
    this.#showLeaving();
    if (moves.serial === undefined) return;
    const { inbound } = sender;
    const confirm = (): void => {
      if (sender.inbound !== inbound) return;
      this.#busSender.reply(sender, { kind: "module", text: CONFIRMATION + moves.serial });
    };
    const saved = (error: string | null): void => {
      if (error === null) view.host.whenRerouted?.(confirm);
    };
    if (view.slots.claimCount(sender) < sender.slotCount) this.#file.persistMove(saved);
    else this.#file.persistOrder(saved, true);
  }

  /** Marks the slots whose missing keys this replica redirects. They outlast a failover. */
  #showLeaving(): void {
    const { myself, nodes, slots } = this.#view;
    const { primary, shardId } = myself;
    if (myself.isPrimary) {
      const open = [...slots.migrating].map(([slot, { id }]): OpenSlot => [slot, id]);
      this.#leaving = { shardId, slots: new Map(open) };
    } else if (this.#leaving !== null && this.#view.heardMoves?.from === primary) {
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
    const view = this.#view;
    const { expendable, host, myself, nodes, slots } = view;
    const heard = view.heardMoves?.from === old ? view.heardMoves : null;
    view.heardMoves = null;
    for (const [slot, id] of (heard && this.#leaving?.slots) ?? [])
      if (myself.hasSlot(slot)) slots.setMigrating(slot, nodes.find(id));
    // Without the destination, this node cannot tell clients where the keys have gone.
    for (const slot of slots.unclaimedOf(myself))
      if (!slots.migrating.has(slot)) view.setOwner(slot, null, "heard");
    for (const [slot, id] of heard?.importing ?? []) {
      const source = nodes.find(id);
      if (myself.hasSlot(slot) || source === null) continue;
      if (heard!.awaited.includes(slot)) view.serveUnclaimed(slot, source);
      else slots.setImporting(slot, source);
    }
    const isStray = (slot: number): boolean =>
      !slots.isFree(slot) &&
      slots.ownerOf(slot)!.shardId !== myself.shardId &&
      !heard?.importing.some(([one]) => one === slot);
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
      if (!told || told.isSilent || told.confirmed >= serial) continue;
      if (nowMs < endMs) return false;
      mark("a silent replica delays only one SETSLOT");
      told.isSilent = true;
    }
    return true;
  }

  #tell(replica: ClusterNode, link: BusLink): void {
    this.#text ||= JSON.stringify(this.#moves());
    const [text, serial] = [this.#text, this.#serial];
    const told = this.#told.get(link);
    if (told?.text === text && told.serial === serial) return;
    this.#told.set(link, { confirmed: 0, isSilent: false, ...told, text, serial });
    const isAsking = serial > (told?.serial ?? 0);
    const notice = isAsking ? JSON.stringify({ ...this.#moves(), serial }) : text;
    this.#busSender.tell(replica, { kind: "module", text: VERB + notice });
  }

  #moves(): Moves {
    const { myself, outdated, slots } = this.#view;
    const listed = (open: Map<number, ClusterNode>): OpenSlot[] =>
      [...open].map(([slot, other]) => [slot, other.id]);
    const own = [...slots.ranges()].flatMap(([first, last, owner]): SlotRange[] =>
      owner === myself ? [[first, last]] : [],
    );
    const isAwaited = (slot: number): boolean => slots.awaited.has(slot);
    const claimed =
      slots.awaited.size === 0 ? own : rangesOf(slotsIn(own).filter((slot) => !isAwaited(slot)));
    return {
      migrating: listed(slots.migrating),
      importing: [...listed(slots.importing), ...listed(slots.awaited)],
      awaited: [...slots.awaited.keys()],
      expendable: [...claimed, ...outdated.without(slots.importing.keys())],
    };
  }

  /** After a failover at the other end of an open slot, the move continues with the new primary. */
  #followFailovers(): void {
    const { myself, nodes, slots } = this.#view;
    const successorOf = (node: ClusterNode): ClusterNode => {
      if (node.isVoter) return node;
      const shard = nodes.all.filter((one) => one !== myself && one.shardId === node.shardId);
      // A successor has no slots here if this node serves them all already.
      const isNewer = (one: ClusterNode): boolean =>
        one.isPrimary && one.configEpoch > node.configEpoch && (node.isReplica || hasFailed(node));
      return shard.find((one) => one.isVoter) ?? shard.find(isNewer) ?? node;
    };
    for (const [slot, other] of slots.migrating) slots.setMigrating(slot, successorOf(other));
    for (const [slot, other] of slots.importing) slots.setImporting(slot, successorOf(other));
    for (const [slot, other] of slots.awaited) slots.awaited.set(slot, successorOf(other));
  }
}
