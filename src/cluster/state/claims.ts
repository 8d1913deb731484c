/**
 * Derives slot ownership from the claims of other nodes. Every primary claims its slots under its
 * config epoch, and the higher epoch wins. A replica repeats its primary's claim.
 */

import { equalBytes } from "../../base/bytes.ts";
import { mark } from "../../base/mark.ts";
import { type Body, type Header, MESSAGE_LOADING } from "../bus/packet.ts";
import { hasSlot } from "../sync/record.ts";
import type { ShardSync } from "../sync/shard-sync.ts";
import { VOTE_TIMEOUTS } from "./ballot.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ManualFailover } from "./manual-failover.ts";
import { type ClusterNode, hasBit, slotsBeyond } from "./node.ts";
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

  /** Applies the sender's role, epoch and slots from a header. */
  heard(sender: ClusterNode, header: Header): void {
    if (this.#isOutdated(sender, header)) return;
    for (const [slot, { from }] of this.#view.unreleased)
      if (from === sender && !hasBit(header.slots, slot)) this.#view.unreleased.delete(slot);
    const deposed = sender.isPrimary ? this.#rivalOf(sender) : undefined;
    this.#noteRole(sender, header);
    const claimant = sender.isPrimary ? sender : sender.primary;
    if (claimant !== null && !sameSlots(claimant.slots, header.slots)) {
      if (sender.isPrimary) this.#apply(sender, header.configEpoch, header.slots);
      else this.#busSender.tellMissedSlots(sender, header);
      this.#correct(sender, header);
    }
    if (deposed?.slotCount === 0 && sender.isVoter) {
      // It would hear of that only at its next ping, and may begin to serve before.
      mark("an outbid winner is told at once");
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
    view.becamePrimary(node);
    node.configEpoch = body.configEpoch;
    view.changed();
    this.#apply(node, body.configEpoch, body.slots);
    this.#leaveChain();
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
   * have claimed its slots yet, but the header repeats that claim. The other slots have no owner.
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
    // This node may have missed a move. Under the new epoch, that slot would outbid its real owner.
    for (const slot of slotsBeyond(sender.slots, header.slots)) view.slots.assign(slot, null);
    view.slots.moveAll(sender, primary?.isPrimary && primary !== view.myself ? primary : null);
  }

  /** Gives `node` the slots that it claims, unless their owner's epoch is at least as high. */
  #apply(node: ClusterNode, configEpoch: number, claimed: Uint8Array): void {
    const { slots, myself } = this.#view;
    const mine = myself.speaksFor;
    const lost: number[] = [];
    const wanted = slotsBeyond(claimed, node.slots);
    const count = wanted.length + slots.noteClaims(node, claimed);
    let isOutbid = false;
    let hasKeys = false;
    let isMove = true;
    for (const slot of wanted) {
      const owner = slots.ownerOf(slot);
      if (!slots.isFree(slot) && this.#epochOf(owner!, node) >= configEpoch) continue;
      if (owner === mine && this.#wasMovedFrom(node, slot)) {
        isOutbid = true;
        continue;
      }
      if (owner === myself && (this.#wasImportedFrom(node, slot) || this.#outbids(node, slot))) {
        hasKeys = true;
        continue;
      }
      if (owner === mine) lost.push(slot);
      if (owner === myself && !slots.migrating.has(slot)) isMove = false;
      slots.assign(slot, node);
      this.#view.changed();
    }
    if ((isOutbid && this.#sync?.isServing) || (hasKeys && !this.#manual.isPausing)) {
      this.#view.currentEpoch = Math.max(this.#view.currentEpoch, configEpoch);
      this.#role.claim(true);
    }
    if (lost.length === 0) return;
    if (myself.isPrimary) this.#stopWrites(node, isMove);
    if (this.#hasOnlyGainedBeside(node)) slots.moveAll(myself, null);
    // A primary that has lost all its slots follows them, as do its replicas.
    const mayMove = this.#view.settings.allowReplicaMigration || count === lost.length;
    const next = mine.slotCount > 0 ? null : (this.#successor() ?? (mayMove ? node : null));
    if (next !== null) this.#role.follow(next);
    else if (myself.isPrimary) {
      this.#moveNotices.lost(lost, node);
      this.#view.host.drop(lost);
    }
  }

  #epochOf(owner: ClusterNode, rival: ClusterNode): number {
    return owner === this.#view.myself ? this.#role.epochAgainst(rival) : owner.configEpoch;
  }

  /** `node` replaced the source of this slot's keys, without knowing that they had all moved. */
  #wasImportedFrom(node: ClusterNode, slot: number): boolean {
    const { host, imported, myself, nowMs, settings, slots } = this.#view;
    const move = imported.get(slot);
    if (move === undefined || nowMs - move.atMs > VOTE_TIMEOUTS * settings.nodeTimeoutMs)
      return false;
    const isLeaving = slots.migrating.has(slot) || host.isHandingSlotsOver?.();
    const isSuccessor = node !== move.from && node.shardId === move.shardId;
    return isSuccessor && node.shardId !== myself.shardId && !isLeaving;
  }

  /** `node` is the source of this slot's keys, and has taken an epoch before it heard the claim. */
  #outbids(node: ClusterNode, slot: number): boolean {
    const { host, slots, unreleased } = this.#view;
    const move = unreleased.get(slot);
    if (move?.from !== node || slots.migrating.get(slot) === node || host.isHandingSlotsOver?.())
      return false;
    if (--move.outbids === 0) unreleased.delete(slot);
    mark("a destination outbids its unaware source");
    return true;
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
    const { host, myself, nowMs, recovery, rejoinEndMs, shardPeers } = this.#view;
    if (other.shardId === myself.shardId && other.isZeroHop) {
      if (host.dataState() === "loading" || other.says(MESSAGE_LOADING)) return false;
      const lead = this.#view.leadOf(other);
      if (myself.id < other.id ? lead > 0 : lead < 0) mark("data, not the ID, decides a collision");
      if (lead !== 0) return lead < 0;
    } else if (myself.isVoter && shardPeers.length > 0) {
      const mayBeReplaced = recovery !== "done" || nowMs < rejoinEndMs;
      if (mayBeReplaced && myself.id < other.id) mark("a returning primary takes no new epoch");
      if (mayBeReplaced) return false;
    }
    return myself.id < other.id;
  }
}

function sameSlots(a: Uint8Array, b: Uint8Array): boolean {
  return equalBytes(a, 0, a.length, b, 0, b.length);
}
