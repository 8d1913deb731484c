/**
 * The offset that stands for this node's data in an election.
 *
 * Offsets compare only within one primary's term, since a deposed primary may have written more
 * than its successor. So data of an earlier term gets a small number instead, which is the greater
 * the later its epoch: any epoch that its primary had while the data came. The terms of a shard
 * follow one another, so these epochs order them.
 */
import type { ReplicationFacts } from "../observe/replication-facts.ts";
import { MESSAGE_EARLIER } from "./bus/packet.ts";
import type { View } from "./state/view.ts";

/** Less than the offset after any write. Data that is this many epochs old or older ranks 1. */
const EARLIER_MAX = 32;

export class DataRank {
  /** Changes of role that the journal's thread has not made yet. */
  roleChanges = 0;
  private readonly view: View;
  private readonly facts: ReplicationFacts;
  /** The shard that the data is of; empty if that is not known. */
  private shardId: string;
  private epoch: number;

  /** `savedEpoch` is what `olderEpoch` was when nodes.conf was written. */
  constructor(view: View, facts: ReplicationFacts, savedEpoch: number | undefined) {
    const { myself } = view;
    this.view = view;
    this.facts = facts;
    this.shardId = myself.isPrimary || savedEpoch !== undefined ? myself.shardId : "";
    this.epoch = savedEpoch ?? myself.speaksFor.configEpoch;
  }

  get offset(): number {
    const offset = this.facts.get("log_end");
    if (!this.isEarlier) return offset;
    const isWhole = this.facts.get("is_emptied") === 0;
    const isOfShard = this.shardId === this.view.myself.shardId;
    return isOfShard && isWhole ? Math.min(offset, this.earlierRank) : 0;
  }

  /** The data is not known to be of the present primary's term. */
  get isEarlier(): boolean {
    const { myself } = this.view;
    this.catchUp();
    if (this.isCurrent) return false;
    if (!this.isFromPrimary) return true;
    // The primary may have lost its place and won it back, of which only a sibling's data tells.
    return myself.speaksFor.replicas.some(
      (one) => one.says(MESSAGE_EARLIER) && one.offset > this.earlierRank,
    );
  }

  /** The epoch of the data, if the primary has a later one: a restart must not forget it. */
  get olderEpoch(): number | undefined {
    const { myself } = this.view;
    this.catchUp();
    const isOlder = this.epoch < myself.speaksFor.configEpoch;
    const mayBeOfShard = this.shardId === myself.shardId || this.shardId === "";
    return isOlder && mayBeOfShard ? this.epoch : undefined;
  }

  /** It came from the address of the present primary. */
  private get isFromPrimary(): boolean {
    return this.roleChanges === 0 && this.facts.get("has_primary_data") !== 0;
  }

  private get isCurrent(): boolean {
    const isLinked = this.isFromPrimary && this.facts.get("primary_is_up") !== 0;
    return this.view.myself.isPrimary || isLinked;
  }

  private get earlierRank(): number {
    const age = Math.max(0, this.view.myself.speaksFor.configEpoch - this.epoch);
    return Math.max(1, EARLIER_MAX - age);
  }

  private catchUp(): void {
    const { myself } = this.view;
    if (myself.isPrimary || this.isFromPrimary) this.shardId = myself.shardId;
    if (!this.isCurrent || this.epoch === myself.speaksFor.configEpoch) return;
    this.epoch = myself.speaksFor.configEpoch;
    if (myself.isReplica) this.view.changed();
  }
}
