/** What this node's data counts for in an election. */
import type { ReplicationFacts } from "../observe/replication-facts.ts";
import { shardOf } from "../replication/generation.ts";
import type { Rank } from "./state/rank.ts";
import type { View } from "./state/view.ts";

const NOTHING: Rank = { generation: [0, 0], offset: 0 };

export class DataRank {
  /** Where the files ended at the start. */
  restoredOffset = 0;
  /** They had no position notes: Redis has written them, or format version 1. */
  hasForeignFiles = false;
  /** The offset at which this primary has shut down: the last process's, until this one ends. */
  private endOffset: number | undefined;
  private hasEnded = false;
  private readonly view: View;
  private readonly facts: ReplicationFacts;

  constructor(view: View, facts: ReplicationFacts, finalOffset: number | undefined) {
    this.view = view;
    this.facts = facts;
    this.endOffset = finalOffset;
  }

  get rank(): Rank {
    const { facts } = this;
    const { myself } = this.view;
    // Keys that expire meanwhile move the log on, and bring back no write that the files lack.
    const offset = this.isRecovering ? this.restoredOffset : facts.get("log_end");
    if (facts.get("generation_shard") === shardOf(myself.shardId) + 1)
      return { generation: [facts.get("generation_epoch"), facts.get("generation_ms")], offset };
    // A replica's data may be of any shard. Foreign files rank as a foreign primary's history does.
    if (myself.isReplica || offset === 0) return NOTHING;
    return { generation: [this.hasForeignFiles ? myself.configEpoch : 0, 0], offset };
  }

  /** The files have all that the last process wrote, since it was shut down. */
  get hasWholeFiles(): boolean {
    return this.restoredOffset === this.endOffset;
  }

  /** For nodes.conf. A crash leaves none there. */
  get finalOffset(): number | undefined {
    return this.hasEnded && this.view.shardPeers.length > 0 ? this.endOffset : undefined;
  }

  /** Nothing is written any more. */
  ended(): void {
    this.hasEnded = true;
    if (!this.isRecovering) this.endOffset = this.facts.get("log_end");
  }

  private get isRecovering(): boolean {
    return this.view.myself.isPrimary && this.view.recovery !== "done";
  }
}
