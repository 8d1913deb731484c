/**
 * The offset that stands for this node's data in an election.
 *
 * Offsets compare only within one primary's term, since a deposed primary may have written more
 * than its successor. So data of an earlier term gets a small number instead, which is the greater
 * the later its epoch: any epoch that its primary had while the data came. The terms of a shard
 * follow one another, so these epochs order them. Within one epoch the number's fraction does,
 * which is made of the offset.
 */
import type { ReplicationFacts } from "../observe/replication-facts.ts";
import { MESSAGE_EARLIER, RANK_STEPS } from "./bus/packet.ts";
import type { Takeover } from "./state/host.ts";
import type { SavedCluster } from "./state/nodes-conf.ts";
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
  private lastTakeover: Takeover | undefined;

  constructor(view: View, facts: ReplicationFacts, saved: SavedCluster | null) {
    const { myself } = view;
    const { dataEpoch, takeoverEpoch: epoch, takeoverOffset: offset } = saved ?? {};
    this.view = view;
    this.facts = facts;
    this.shardId = myself.isPrimary || dataEpoch !== undefined ? myself.shardId : "";
    this.epoch = dataEpoch ?? myself.speaksFor.configEpoch;
    if (epoch !== undefined && offset !== undefined) this.lastTakeover = { epoch, offset };
  }

  get offset(): number {
    const offset = this.facts.get("log_end");
    if (!this.isEarlier) return offset;
    const isWhole = this.facts.get("is_emptied") === 0;
    const isOfShard = this.shardId === this.view.myself.shardId;
    return isOfShard && isWhole ? this.rankOf(this.epoch, offset) : 0;
  }

  /**
   * Of a primary that has restarted. Files that end where it took over, or before, hold data of the
   * earlier term. They compete as such, unless a replica has data of the present one.
   */
  ofFiles(offset: number): number {
    const { takeover } = this;
    if (takeover === undefined || offset > takeover.offset) return offset;
    const isReplicated = this.view.myself.replicas.some((one) => one.offset >= EARLIER_MAX + 1);
    return isReplicated ? offset : this.rankOf(takeover.epoch, offset);
  }

  /** This replica is about to take the place of its primary. */
  takesOver(): void {
    this.catchUp();
    this.lastTakeover = { epoch: this.epoch, offset: this.facts.get("log_end") };
  }

  get takeover(): Takeover | undefined {
    this.catchUp();
    return this.lastTakeover;
  }

  /** The data is not known to be of the present primary's term. */
  get isEarlier(): boolean {
    const { myself } = this.view;
    this.catchUp();
    if (this.isCurrent) return false;
    if (!this.isFromPrimary) return true;
    // The primary may have lost its place and won it back, of which only a sibling's data tells.
    return myself.speaksFor.replicas.some(
      (one) => one.says(MESSAGE_EARLIER) && Math.floor(one.offset) > this.placeOf(this.epoch),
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

  private rankOf(epoch: number, offset: number): number {
    return Math.min(offset, this.placeOf(epoch)) + (offset % RANK_STEPS) / RANK_STEPS;
  }

  private placeOf(epoch: number): number {
    const age = Math.max(0, this.view.myself.speaksFor.configEpoch - epoch);
    return Math.max(1, EARLIER_MAX - age);
  }

  private catchUp(): void {
    const { myself } = this.view;
    if (myself.isReplica) this.lastTakeover = undefined;
    if (myself.isPrimary || this.isFromPrimary) this.shardId = myself.shardId;
    if (!this.isCurrent || this.epoch === myself.speaksFor.configEpoch) return;
    this.epoch = myself.speaksFor.configEpoch;
    if (myself.isReplica) this.view.changed();
  }
}
