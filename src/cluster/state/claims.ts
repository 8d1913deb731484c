/**
 * Derives slot ownership from the claims of other nodes. Every primary claims its slots under its
 * config epoch, and the higher epoch wins. A replica repeats its primary's claim.
 *
 * A node may drop a slot from its claim, or add one, without a new epoch. Only its messages on the
 * link that it has dialled tell which came last, since they stay in order.
 */

import { equalBytes } from "../../base/bytes.ts";
import { mark } from "../../base/mark.ts";
import { type Body, type Header, MESSAGE_LOADING } from "../bus/packet.ts";
import { hasSlot } from "../sync/record.ts";
import type { ShardSync } from "../sync/shard-sync.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ManualFailover } from "./manual-failover.ts";
import { type BusLink, type ClusterNode, slotsBeyond } from "./node.ts";
import type { Role } from "./role.ts";
import type { SlotMoveNotices } from "./slot-move-notices.ts";
import type { View } from "./view.ts";

export class Claims {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #role: Role;
  readonly #moveNotices: SlotMoveNotices;
  readonly #manual: ManualFailover;
  readonly #sync: ShardSync | null;
  /** When each node's current run of seemingly outdated headers began. */
  readonly #doubtedMs = new WeakMap<ClusterNode, number>();

  constructor(
    view: View,
    busSender: BusSender,
    role: Role,
    sync: ShardSync | null,
    { moveNotices, manual }: { moveNotices: SlotMoveNotices; manual: ManualFailover },
  ) {
    this.#moveNotices = moveNotices;
    this.#manual = manual;
    this.#sync = sync;
    this.#view = view;
    this.#busSender = busSender;
    this.#role = role;
  }

  /**
   * Applies the sender's role, epoch and slots from a header. Only with `corrects` does an outdated
   * claim get an UPDATE: a notice may come between an operator's ADDSLOTS and BUMPEPOCH.
   */
  heard(sender: ClusterNode, header: Header, link: BusLink, corrects = true): void {
    const view = this.#view;
    const { configEpoch, replicaOf } = header;
    sender.claimsNothing =
      replicaOf === "" && sender.slotCount === 0 && !header.slots.some(Boolean);
    if (replicaOf === "" && sender.isPrimary && configEpoch < sender.configEpoch) {
      // The message is late, or the sender's file has lost its epoch.
      if (link.isInbound) this.#busSender.correct(sender, sender);
      return;
    }
    if (this.#isOutdated(sender, header)) return;
    const isNewer = replicaOf === "" && configEpoch > sender.configEpoch;
    if (isNewer) {
      sender.configEpoch = configEpoch;
      view.changed();
    }
    const deposed = sender.isPrimary ? this.#rivalOf(sender) : undefined;
    this.#noteRole(sender, header);
    const claimant = sender.isPrimary ? sender : sender.primary;
    if (claimant !== null && !sameSlots(view.slots.claimsOf(claimant), header.slots)) {
      const isLatest = isNewer || link.isInbound || sender.inbound === null;
      if (sender.isPrimary) this.#apply(sender, header.slots, isLatest);
      else this.#busSender.tellMissedSlots(sender, header);
      if (corrects) this.#correct(sender, header);
    }
    this.#retirePredecessors(sender);
    if (deposed !== undefined && sender.isVoter) {
      // It would hear of that only at its next ping, and one of the two may begin to serve before.
      if (deposed.slotCount === 0) mark("an outbid winner is told at once");
      this.#busSender.correct(deposed, sender);
    }
    this.#leaveChain();
    this.#resolveCollision(sender, header);
  }

  /** On a voter: the third node that has replaced a primary, unless that has slots itself. */
  #rivalOf({ shardId, slotCount }: ClusterNode): ClusterNode | undefined {
    const { myself, nodes } = this.#view;
    if (slotCount > 0 || !myself.isVoter) return undefined;
    return nodes.all.find((node) => node !== myself && node.isVoter && node.shardId === shardId);
  }

  /** Handles an UPDATE, in which one node reports another's claim. */
  update(body: Body & { kind: "update" }): void {
    const view = this.#view;
    const node = view.nodes.find(body.id);
    if (node === null || node.configEpoch > body.configEpoch) return;
    if (node.configEpoch === body.configEpoch && !this.#isNews(node, body.slots)) return;
    if (node === view.myself) {
      // This node's file had an older epoch than others know, so they would reject its claim.
      node.configEpoch = body.configEpoch;
      view.currentEpoch = view.greatestEpoch;
      this.#role.claim(false);
      return;
    }
    const isNewer = body.configEpoch > node.configEpoch;
    view.becamePrimary(node);
    node.configEpoch = body.configEpoch;
    view.changed();
    this.#apply(node, body.slots, isNewer);
    this.#retirePredecessors(node);
    this.#leaveChain();
  }

  /**
   * A replaced primary that claims nothing leaves its released slots to its successor. A newer
   * epoch alone replaces no node that only serves imports, whose keys the other node may lack.
   */
  #retirePredecessors(successor: ClusterNode, hasTakenSlots = false): void {
    const view = this.#view;
    for (const old of successor.isPrimary ? view.nodes.all : []) {
      const isReplaced =
        old.shardId === successor.shardId && old.configEpoch < successor.configEpoch;
      if (!isReplaced || !old.isVoter || view.slots.claimCount(old) > 0) continue;
      if (old === view.myself && !hasTakenSlots && old.slotCount === view.slots.awaited.size)
        continue;
      const isOwn = old === view.myself.speaksFor;
      view.moveSlots(old, successor, "failover");
      if (isOwn) this.#role.follow(successor);
    }
  }

  /**
   * Whether a claim under a known epoch changes the slots of this shard. The epoch alone may have
   * come from a replica, and the primary with the greatest epoch takes no new one for an import.
   */
  #isNews(node: ClusterNode, claimed: Uint8Array): boolean {
    const { myself, slots } = this.#view;
    const mine = myself.speaksFor;
    const gained = slotsBeyond(claimed, node.slots);
    if (node !== myself.primary)
      return mine.configEpoch < node.configEpoch && gained.some((slot) => mine.hasSlot(slot));
    const wins = (slot: number): boolean =>
      slots.isFree(slot) || slots.ownerOf(slot)!.configEpoch < node.configEpoch;
    return node.isPrimary && gained.some(wins);
  }

  /**
   * Each pair of nodes has two links, so a message sent before an election may arrive after a later
   * one. Only a node that really lost its promotion keeps calling itself a replica.
   */
  #isOutdated(sender: ClusterNode, { configEpoch, replicaOf }: Header): boolean {
    const { nodes, nowMs, settings } = this.#view;
    const undoesFailover =
      replicaOf !== "" &&
      sender.slotCount > 0 &&
      configEpoch < sender.configEpoch &&
      nodes.find(replicaOf)?.shardId === sender.shardId;
    if (!undoesFailover) {
      this.#doubtedMs.delete(sender);
      return false;
    }
    const sinceMs = this.#doubtedMs.getOrInsert(sender, nowMs);
    return nowMs - sinceMs < settings.nodeTimeoutMs;
  }

  #noteRole(sender: ClusterNode, header: Header): void {
    const view = this.#view;
    if (header.replicaOf === "") {
      view.becamePrimary(sender);
      return;
    }
    const primary = view.nodes.find(header.replicaOf);
    if (sender.isPrimary) this.#noteDemotion(sender, primary, header);
    if (sender.isReplica && (primary === null || sender.primary === primary)) return;
    view.becameReplica(sender, primary);
    view.changed();
  }

  /**
   * A primary has become a replica, after a failover or with its last slot. Its new primary may not
   * have claimed its slots yet, but the header repeats that claim. The other slots stay unclaimed.
   */
  #noteDemotion(sender: ClusterNode, primary: ClusterNode | null, header: Header): void {
    const view = this.#view;
    const { configEpoch } = header;
    const isFailover =
      primary !== null &&
      primary !== view.myself &&
      primary.shardId === sender.shardId &&
      configEpoch >= sender.configEpoch;
    if (isFailover) {
      view.becamePrimary(primary);
      primary.configEpoch = Math.max(primary.configEpoch, configEpoch);
    }
    const heir = primary?.isPrimary && primary !== view.myself ? primary : null;
    // This node may have missed a move. Under the new epoch, that slot would outbid its real owner.
    view.slots.noteClaims(sender, header.slots);
    view.moveSlots(sender, heir, "failover");
  }

  /**
   * Gives `node` the slots that it claims, unless their owner's epoch is at least as high.
   * `isLatest`: no claim of that node that this one has heard is newer.
   */
  #apply(node: ClusterNode, claimed: Uint8Array, isLatest: boolean): void {
    const view = this.#view;
    const { slots, myself } = view;
    const mine = myself.speaksFor;
    const lost: number[] = [];
    const wanted = slotsBeyond(claimed, node.slots);
    if (isLatest && slots.noteClaims(node, claimed)) view.changed();
    const count = wanted.length + slots.claimCount(node);
    let isOutbid = false;
    let isMove = true;
    let isHandedOver = true;
    for (const slot of wanted) {
      const owner = slots.ownerOf(slot);
      if (!this.#wins(node, slot, isLatest)) continue;
      if (owner === mine && this.#wasMovedFrom(node, slot)) {
        isOutbid = true;
        continue;
      }
      if (owner === mine) lost.push(slot);
      if (owner === myself && !slots.migrating.has(slot)) isMove = false;
      if (owner === myself && !this.#isHandedOver(slot)) isHandedOver = false;
      view.setOwner(slot, node, "heard");
    }
    if (isOutbid && this.#sync?.isServing) this.#role.claim(true);
    if (lost.length === 0) return;
    if (myself.isPrimary) this.#stopWrites(node, isMove);
    if (this.#hasOnlyGainedBeside(node)) view.moveSlots(myself, null, "heard");
    const mayMove = view.settings.allowReplicaMigration || count === lost.length;
    const isSibling = node.shardId === myself.shardId;
    if (isSibling) this.#retirePredecessors(node, true);
    if (myself.speaksFor !== mine) return;
    // Following another shard would delete the keys too.
    if (((isHandedOver || isSibling) && this.#followSlots(node, mayMove)) || myself.isReplica)
      return;
    this.#moveNotices.lost(lost, node);
    if (isHandedOver) view.host.drop(lost);
    else view.host.setKeysAside(lost, () => this.#dropSaved(lost, node, mayMove));
  }

  #isHandedOver(slot: number): boolean {
    const { host, slots } = this.#view;
    return slots.isReleased(slot) || host.isHandedOver?.(slot) === true;
  }

  #dropSaved(lost: readonly number[], winner: ClusterNode, mayMove: boolean): void {
    const { host, myself, nodes, slots } = this.#view;
    const isThere = winner.isPrimary && nodes.find(winner.id) === winner;
    if (myself.isReplica || this.#followSlots(winner, mayMove && isThere)) return;
    host.drop(lost.filter((slot) => !myself.hasSlot(slot) && !slots.importing.has(slot)));
  }

  /** Whether the claim of `node` takes a slot from the node that is listed as its owner. */
  #wins(node: ClusterNode, slot: number, isLatest: boolean): boolean {
    const { myself, slots } = this.#view;
    const owner = slots.ownerOf(slot);
    if (owner === null) return true;
    const source = slots.awaited.get(slot);
    if (source !== undefined)
      return node.shardId !== source.shardId && node.configEpoch > source.configEpoch;
    const isMeant = owner !== myself || slots.migrating.get(slot)?.shardId === node.shardId;
    if (isLatest && isMeant && slots.isFree(slot)) return true;
    return this.#epochOf(owner, node) < node.configEpoch;
  }

  /**
   * A primary that has lost all its slots follows them, as do its replicas, unless it is importing
   * others. True if it does.
   */
  #followSlots(winner: ClusterNode, mayMove: boolean): boolean {
    const { myself, slots } = this.#view;
    if (myself.speaksFor.slotCount > 0) return false;
    const isImporting = slots.importing.size > 0 && winner.shardId !== myself.shardId;
    const next = this.#successor() ?? (mayMove && !isImporting ? winner : null);
    if (next !== null) this.#role.follow(next);
    return next !== null;
  }

  #epochOf(owner: ClusterNode, rival: ClusterNode): number {
    return owner === this.#view.myself ? this.#role.epochAgainst(rival) : owner.configEpoch;
  }

  /** With `min-sync-replicas`: the records show that `node` gave the claimed slot to this shard. */
  #wasMovedFrom(node: ClusterNode, slot: number): boolean {
    const { myself } = this.#view;
    const [own, theirs] = [this.#view.syncRecordOf(myself), this.#view.syncRecordOf(node)];
    if (own === null || theirs === null || node.shardId === myself.shardId) return false;
    const isGiven = hasSlot(theirs.lost, slot) || hasSlot(theirs.giving?.ranges ?? [], slot);
    return isGiven && hasSlot(own.gained, slot);
  }

  /**
   * With `min-sync-replicas`: this primary has claimed an import after `node` replaced it. The
   * record gives those slots to the successor, which cannot serve before this node follows it.
   */
  #hasOnlyGainedBeside(node: ClusterNode): boolean {
    const { myself, slots } = this.#view;
    const record = this.#view.syncRecordOf(myself);
    if (record === null || !myself.isPrimary || node.shardId !== myself.shardId) return false;
    return slots.slotsOf(myself).every((slot) => hasSlot(record.gained, slot));
  }

  /** A move has stopped the writes to its slots already. */
  #stopWrites(claimant: ClusterNode, isMove: boolean): void {
    const { host, isPaused, myself } = this.#view;
    if (claimant.shardId === myself.shardId) host.losesSlots?.(!isPaused);
    else if (!isMove && !host.isHandingSlotsOver?.()) host.losesSlots?.(false);
  }

  /** The primary that has taken over in this shard. The last slot may have gone to another. */
  #successor(): ClusterNode | undefined {
    const { myself, nodes } = this.#view;
    return nodes.all.find((node) => node.shardId === myself.shardId && node.slotCount > 0);
  }

  /**
   * With `min-sync-replicas`, a shard may fail over before it has its first slot. No claim then
   * tells its other nodes whom to follow, so they go by the epoch.
   */
  followSlotlessSuccessor(): void {
    const { myself, nodes } = this.#view;
    const mine = myself.speaksFor;
    if (mine.slotCount > 0 || this.#view.syncRecordOf(myself) === null) return;
    const successor = nodes.all.find(
      (node) =>
        node.isPrimary &&
        node.isWorking &&
        node.shardId === myself.shardId &&
        node.configEpoch > mine.configEpoch,
    );
    if (successor !== undefined && mine.isPrimary) this.#role.follow(successor);
  }

  /** A replica whose primary has become a replica follows that one's primary. */
  #leaveChain(): void {
    const { myself } = this.#view;
    const chain = new Set([myself]);
    let last = myself;
    for (; last.primary !== null; last = last.primary) {
      // After a takeover nodes can be replicas of each other: an operator must decide.
      if (chain.has(last.primary)) return;
      chain.add(last.primary);
    }
    if (chain.size > 2) this.#role.follow(last);
  }

  /** Tells a node who has the slots that it claims under an outdated epoch. */
  #correct(sender: ClusterNode, header: Header): void {
    const { slots } = this.#view;
    const owners = new Set<ClusterNode>();
    for (const slot of slotsBeyond(header.slots, sender.slots)) {
      const owner = slots.ownerOf(slot);
      if (owner === null) continue;
      if (owner.configEpoch > header.configEpoch && !slots.isFree(slot)) owners.add(owner);
    }
    for (const owner of owners) this.#busSender.correct(sender, owner);
  }

  /** If two primaries share an epoch, one of them takes a new one. */
  #resolveCollision(sender: ClusterNode, header: Header): void {
    const { myself, host } = this.#view;
    if (!myself.isPrimary || !sender.isPrimary || header.configEpoch !== myself.configEpoch) return;
    // A new epoch could outbid the replica that is taking over.
    if (this.#manual.isPausing || !this.#winsCollision(sender)) return;
    this.#role.claim(true);
    host.log("verbose", `Node ${sender.id} has this node's epoch: it is ${myself.configEpoch} now`);
  }

  /** The smaller ID wins, except that a new epoch must not depose an elected successor. */
  #winsCollision(other: ClusterNode): boolean {
    const { host, myself } = this.#view;
    if (other.shardId === myself.shardId && other.isZeroHop) {
      if (host.dataState() === "loading" || other.says(MESSAGE_LOADING)) return false;
      const lead = this.#view.leadOf(other);
      if (myself.id < other.id ? lead > 0 : lead < 0) mark("data, not the ID, decides a collision");
      if (lead !== 0) return lead < 0;
    } else if (this.#role.obstacleToClaim(true) !== null) {
      if (myself.id < other.id && this.#role.mayBeReplaced)
        mark("a returning primary takes no new epoch");
      return false;
    }
    return myself.id < other.id;
  }
}

function sameSlots(a: Uint8Array, b: Uint8Array): boolean {
  return equalBytes(a, 0, a.length, b, 0, b.length);
}
