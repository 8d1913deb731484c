/**
 * Keeps offsets comparable when a primary goes on from files that lag, such as a backup. A replica
 * that is away then holds a history that the primary has abandoned, and may be further in it than
 * the primary will get for a long time. So nodes.conf has an offset that no replica has passed, and
 * such a primary skips to it when it begins to serve.
 */
import type { ReplicationFacts } from "../observe/replication-facts.ts";
import { MESSAGE_LOADING } from "./bus/packet.ts";
import type { ClusterNode } from "./state/node.ts";
import type { View } from "./state/view.ts";

/** How far the limit is put ahead of the log. It is raised when half of that is used up. */
const LEAD_BYTES: number = 2 ** 30;

export class OffsetLimit {
  private readonly view: View;
  private readonly facts: ReplicationFacts;
  /** What the last process has left, until this one has served or become a replica. */
  private inherited: number | null;
  private limit: number;
  private hasEnded = false;

  constructor(view: View, facts: ReplicationFacts, saved: number | undefined) {
    this.view = view;
    this.facts = facts;
    this.limit = saved ?? 0;
    this.inherited = view.myself.isPrimary ? this.limit : null;
  }

  /** For nodes.conf. After the last write it is exact, so that whole files cost no full sync. */
  get saved(): number | undefined {
    if (this.view.shardPeers.length === 0) return undefined;
    if (this.hasEnded) return this.inherited ?? this.facts.get("log_end");
    this.look();
    return this.limit;
  }

  look(): void {
    const end = this.facts.get("log_end");
    if (end + LEAD_BYTES / 2 > this.limit) this.raise(end);
  }

  /** True if the last process may have written beyond this offset. */
  isBeyond(offset: number): boolean {
    return offset < (this.inherited ?? 0);
  }

  becameReplica(): void {
    this.inherited = null;
  }

  ended(): void {
    this.hasEnded = true;
  }

  /** The node serves. Returns the offset that its log must skip to, if any. */
  takeSkip(restoredOffset: number): number | null {
    const { inherited, view } = this;
    this.inherited = null;
    // With `min-sync-replicas`, each restart begins a term.
    if (inherited === null || view.syncRecordOf(view.myself) !== null) return null;
    const end = this.facts.get("log_end");
    const mayHaveMore = (one: ClusterNode): boolean =>
      one.heardMs === 0 || one.says(MESSAGE_LOADING) || one.offset > end;
    if (restoredOffset >= inherited || !view.myself.replicas.some(mayHaveMore)) return null;
    this.raise(inherited);
    return inherited;
  }

  private raise(offset: number): void {
    this.limit = Math.max(this.limit, offset + LEAD_BYTES);
    if (this.view.shardPeers.length > 0) this.view.changed();
  }
}
