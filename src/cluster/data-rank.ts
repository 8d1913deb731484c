/** How this node's data ranks in an election. */
import type { ReplicationStatus } from "../observe/replication-status.ts";
import { numberOf } from "../replication/generation.ts";
import type { Restored } from "../replication/replication-manager.ts";
import type { Ending } from "./state/host.ts";
import type { ReportedRank } from "./state/reported-rank.ts";
import type { View } from "./state/view.ts";

const NOTHING: ReportedRank = { generation: [0, 0, 0], offset: 0 };
/** Redis's files do not date their history. On the primary that loads them, they rank as latest. */
const LATEST_MS: number = 2 ** 52;

export class DataRank {
  /** Changes of role that the journal's thread has not made yet. */
  roleChanges = 0;
  /** While the commit lease is suspended, the later writes will never be acknowledged. */
  offsetMax: number = Number.POSITIVE_INFINITY;
  /** What the files held at startup; null while they are loading. */
  restored: Restored | null = null;
  /**
   * The offset at which this node shut down: the previous process's, until `end` is called.
   */
  private endOffset: number | undefined;
  /** Null until `end` is called. */
  ending: Ending | null = null;
  /** The rank of the final files, which no later byte or role may change. */
  private endRank: ReportedRank | null = null;
  private readonly view: View;
  private readonly status: ReplicationStatus;

  constructor(view: View, status: ReplicationStatus, finalOffset: number | undefined) {
    this.view = view;
    this.status = status;
    this.endOffset = finalOffset;
  }

  get rank(): ReportedRank {
    const { status } = this;
    const { myself } = this.view;
    if (this.endRank !== null) return this.endRank;
    const { epoch, history, ms, offset, shard } = status.generation.read(() =>
      this.restored === null ? 0 : Math.min(status.rankedOffset(), this.offsetMax),
    );
    // A replica's data may belong to its previous shard.
    const isFromPrimary = this.roleChanges === 0 && status.get("has_primary_data") !== 0;
    const isOfShard = isFromPrimary || shard === numberOf(myself.shardId);
    if (myself.isReplica && (shard === 0 || !isOfShard || this.isFlushed)) return NOTHING;
    const foreignId = this.restored?.foreignId ?? null;
    if (shard === 0 && foreignId !== null)
      return { generation: [myself.configEpoch, LATEST_MS, numberOf(foreignId)], offset };
    return { generation: [epoch, ms, history], offset };
  }

  /** A client has flushed this replica since its last full sync. */
  get isFlushed(): boolean {
    return this.status.get("was_flushed") !== 0;
  }

  /** True if a restarted primary's files almost certainly lack its last writes. */
  hasStaleFiles(isLogged: boolean): boolean {
    return this.restored?.isReplicated === true || (!isLogged && !this.hasFinalFiles);
  }

  /** It has started from the files of its last shutdown, rather than a backup or a crash. */
  get hasFinalFiles(): boolean {
    return this.restored?.offset === this.endOffset;
  }

  /** Saved in nodes.conf at shutdown, so it is absent after a crash. */
  get finalOffset(): number | undefined {
    const { myself, shardPeers } = this.view;
    const isShared = myself.isReplica || shardPeers.length > 0;
    return this.ending !== null && isShared ? this.endOffset : undefined;
  }

  get isBackFromStop(): boolean {
    const { status } = this;
    const hasLinked = status.get("primary_is_up") !== 0 || status.get("link_ended_at") !== 0;
    return this.endOffset !== undefined && !hasLinked;
  }

  /** Called at shutdown, after the last write. */
  end(keepsData: boolean): void {
    const { rank, status } = this;
    const generation = [
      status.get("last_write_epoch"),
      status.get("last_write_ms"),
      status.get("last_write_history"),
    ] as const;
    const offset = Math.min(status.get("last_write_offset"), rank.offset);
    const isLast = status.get("log_changed") <= status.get("last_write_offset");
    const isKnown = generation[1] !== 0 && isLast && this.restored !== null;
    this.ending = { keepsData, lastWrite: isKnown ? { generation, offset } : null };
    this.endRank = rank;
    if (!this.isRecovering) this.endOffset = status.get("log_end");
  }

  private get isRecovering(): boolean {
    return this.view.myself.isPrimary && this.view.recovery !== "done";
  }
}
