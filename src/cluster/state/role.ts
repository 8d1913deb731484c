/** This node's own changes of role. */
import { assert } from "../../base/assert.ts";
import { mark } from "../../base/mark.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ConfigFile } from "./config-file.ts";
import type { ManualFailover } from "./manual-failover.ts";
import type { ClusterNode } from "./node.ts";
import type { SlotMoveNotices } from "./slot-move-notices.ts";
import type { View } from "./view.ts";

export class Role {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #file: ConfigFile;
  readonly #manual: ManualFailover;
  readonly #moveNotices: SlotMoveNotices;
  /** The epoch that `outbidReplicas` replaced, until the new one takes effect; else null. */
  #epochBeforeOutbid: number | null = null;

  constructor(
    view: View,
    busSender: BusSender,
    file: ConfigFile,
    manual: ManualFailover,
    moveNotices: SlotMoveNotices,
  ) {
    this.#moveNotices = moveNotices;
    this.#view = view;
    this.#busSender = busSender;
    this.#file = file;
    this.#manual = manual;
  }

  /** Becomes a replica of `primary`, or switches primaries. This node must have no slots. */
  follow(primary: ClusterNode): void {
    const { myself, slots, host } = this.#view;
    assert(primary !== myself, "a node cannot replicate itself");
    assert(myself.slotCount === 0, "a node with slots becomes a replica");
    if (myself.isPrimary) slots.closeAll();
    if (myself.primary !== primary) this.#view.expendable = [];
    this.#view.becameReplica(myself, primary);
    this.#view.changed();
    this.#manual.end();
    host.log("notice", `This node is a replica of ${primary.id}`);
    host.follow(primary);
    // No node votes for a replica without knowing its primary.
    this.#announce();
  }

  /** Takes the place of its primary, whose clients it serves once that is durable. */
  takeOver(epoch: number): void {
    const { myself, host } = this.#view;
    const old = myself.primary;
    assert(old !== null, "only a replica takes over");
    assert(epoch > 0, "a replica takes over without an epoch");
    this.#view.becamePrimary(myself);
    this.#view.moveSlots(old, myself, "failover");
    this.#moveNotices.inherit(old);
    myself.configEpoch = Math.max(myself.configEpoch, epoch);
    this.#view.currentEpoch = Math.max(this.#view.currentEpoch, epoch);
    this.#manual.end();
    this.#announceOnceDurable(() => {
      if (!myself.isPrimary) return;
      host.log("notice", `This node has taken over from ${old.id} in epoch ${myself.configEpoch}`);
      host.follow(null);
    });
  }

  /**
   * Saves and announces this node's claim. `takesEpoch`: under a new epoch, without an election.
   */
  claim(takesEpoch: boolean): void {
    const view = this.#view;
    if (takesEpoch) {
      view.currentEpoch = view.greatestEpoch + 1;
      view.myself.configEpoch = view.currentEpoch;
      view.unheardEpochMs = Number.POSITIVE_INFINITY;
    }
    this.#announceOnceDurable(() => {
      if (takesEpoch) view.unheardEpochMs = view.nowMs;
    });
  }

  /** Why this node must not claim more slots by itself now, or null. */
  obstacleToClaim(takesEpoch: boolean): string | null {
    const { host, slots } = this.#view;
    // It could outbid a replica that is taking over, or has done so unheard.
    if (this.#manual.isPausing || this.mayBeReplaced) return "a replica may replace this node";
    if (!takesEpoch) return null;
    // A new epoch claims all its slots again, also one that a destination has just claimed.
    if (host.isHandingSlotsOver?.()) return "this node is handing other slots over";
    for (const [slot, target] of slots.migrating) {
      if (target.hasReleaseRule || slots.isReleased(slot)) continue;
      mark("no new epoch while a destination may claim without asking");
      return `slot ${slot} is still migrating to node ${target.id}`;
    }
    return null;
  }

  get mayBeReplaced(): boolean {
    const { myself, nowMs, recovery, rejoinEndMs, shardPeers } = this.#view;
    return myself.isVoter && shardPeers.length > 0 && (recovery !== "done" || nowMs < rejoinEndMs);
  }

  /**
   * Stops claiming a slot that is migrating and empty. All nodes must hear that, or after a
   * failover they would leave the slot with this node.
   */
  release(slot: number): void {
    if (this.#view.slots.isReleased(slot)) return;
    this.#view.setOwner(slot, this.#view.myself, "unclaimed");
    this.#announce();
  }

  /** Takes an epoch beyond that of any elected replica. None had a majority at `sinceMs`. */
  outbidReplicas(sinceMs: number): void {
    assert(this.#view.myself.isVoter, "a node without slots outbids replicas");
    this.#epochBeforeOutbid = this.#view.myself.configEpoch;
    this.#view.outbidSinceMs = sinceMs;
    this.claim(true);
  }

  get isOutbidding(): boolean {
    return this.#epochBeforeOutbid !== null;
  }

  /**
   * The epoch that `rival` must exceed to take this node's slots. The voters accept an elected
   * replica until they hear that it is outbid, so this node must accept it while that is unsaved.
   */
  epochAgainst(rival: ClusterNode): number {
    const { myself } = this.#view;
    const before = this.#epochBeforeOutbid;
    if (before === null || this.#isEpochSaved || rival.shardId !== myself.shardId)
      return myself.configEpoch;
    mark("an unsaved epoch does not outbid a winner");
    return before;
  }

  /**
   * Begins a generation once the voters have accepted the new epoch, and before clients write. Any
   * earlier, this node's copy could outrank that of a winner that has taken writes meanwhile.
   */
  finishOutbid(): void {
    if (!this.isOutbidding) return;
    const { host, isOk, myself, recovery, unheardEpochMs } = this.#view;
    if (myself.isVoter && !(this.#isEpochSaved && (isOk || unheardEpochMs === null))) return;
    this.#epochBeforeOutbid = null;
    this.#view.outbidSinceMs = null;
    if (recovery !== "done") mark("an isolated primary compares copies before it outranks one");
    // A recovery begins its own generation, if this node's copy is the best.
    if (myself.isVoter && recovery === "done") host.beginGeneration?.();
  }

  get #isEpochSaved(): boolean {
    return this.#file.unsavedClaims === 0;
  }

  #announceOnceDurable(then: () => void): void {
    this.#view.changed();
    this.#file.persistClaim(() => {
      then();
      this.#announce();
    });
  }

  #announce(): void {
    if (this.#file.unsavedClaims > 0) return;
    this.#busSender.refresh();
    this.#busSender.announce();
  }

  /** A replica becomes an empty primary of a shard of its own, and stays in the cluster. */
  detach(): void {
    const { myself, host } = this.#view;
    assert(myself.isReplica, "only a replica detaches");
    this.#view.becamePrimary(myself);
    host.follow(null, true);
    host.empty();
    this.#manual.end();
    myself.shardId = host.newId();
    this.#view.changed();
  }

  /** Forgets the cluster. A replica loses its data too. */
  reset(isHard: boolean): void {
    const { myself, nodes, slots, host } = this.#view;
    if (myself.isReplica) {
      this.#view.becamePrimary(myself);
      host.follow(null, true);
      host.empty();
    }
    this.#manual.end();
    slots.closeAll();
    this.#view.moveSlots(myself, null, "operator");
    for (const node of [...nodes.all]) if (node !== myself) this.#view.remove(node);
    nodes.rememberAll();
    myself.shardId = host.newId();
    if (isHard) {
      nodes.rename(myself, host.newId());
      myself.configEpoch = 0;
      this.#view.resetEpochs();
    }
    this.#view.changed();
  }
}
