/**
 * `min-sync-replicas` on the primary's side of replication: which replicas count, and how far they
 * let the journal commit.
 *
 * Any replica counts for a primary that an operator has chosen. An elected primary has a term, and
 * counts only the members of the sets that its cluster or quorum has given it. With scopes no
 * replica counts, only members (`scope-sync.ts`).
 */

import { fence } from "../../env/memory-order.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import type { Progress } from "../progress.ts";
import type { Replica } from "../replica.ts";
import type { SyncSet } from "./topics.ts";

export class SyncReplicas {
  /** Called when a replica has advanced, or time has passed. */
  onProgress: () => void = () => {};
  /**
   * On an elected primary, a write commits once it satisfies every set. With no sets, no write
   * commits.
   */
  sets: readonly SyncSet[] = [];
  /** Whether a member's acknowledgements count now. */
  isPromised: (id: string) => boolean = () => true;
  /** Writes up to here may have been shown to clients, in this term or before it. */
  private committed = 0;
  private readonly parts: JournalDeps;
  private readonly replicas: ReadonlyMap<number, Replica>;
  private readonly progress: Progress;
  /** This primary's `Journal.filedOffset`. */
  private readonly filedOffset: () => number;
  private readonly isElected: boolean;
  /** The newest connection of each replica that has acknowledged something. */
  private readonly linked: Map<string, Replica> = new Map();
  private linkedIds: string[] = [];
  /** The linked replicas that answer in time. */
  private good: string[] = [];

  constructor(
    parts: JournalDeps,
    replicas: ReadonlyMap<number, Replica>,
    progress: Progress,
    filedOffset: () => number,
  ) {
    this.parts = parts;
    this.progress = progress;
    this.filedOffset = filedOffset;
    this.replicas = replicas;
    this.isElected = parts.context.cluster !== null || parts.context.groups !== null;
  }

  get term(): number {
    return this.parts.context.replicationStatus.get("sync_term");
  }

  get goodIds(): readonly string[] {
    return this.good;
  }

  /** True if GETACK is needed, because some counted replica acknowledges writes only on request. */
  get mustAsk(): boolean {
    if (!this.parts.context.syncGuard.isOn || this.isElected) return false;
    for (const { options } of this.replicas.values()) if (options.syncId === "") return true;
    return false;
  }

  /** Begins a term at offset `start`. Term 0 ends the current term. */
  setTerm(term: number, start: number): void {
    const { replicationStatus: status } = this.parts.context;
    // Other threads read `sync_term`, then `sync_term_start`. So keep the term at 0 while its start
    // changes.
    status.set("sync_term", 0);
    fence();
    status.set("sync_term_start", start);
    fence();
    status.set("sync_term", term);
    this.committed = start;
    this.sets = [];
    this.recount();
  }

  /** Whether a replica may synchronize: the replica must know an elected primary's current term. */
  admits({ syncId, syncTerm }: Replica["options"]): boolean {
    const { hasScopes, isOn, needed } = this.parts.context.syncGuard;
    if (hasScopes) return true;
    // A node that has become a replica forwards the stream, but has no term to announce.
    const needsTerm = isOn || (needed > 0 && syncId !== "");
    if (this.isElected && needsTerm && this.term === 0) return false;
    return syncId === "" || syncTerm === this.term;
  }

  /** The offset up to which writes are replicated. Valid only while the directive is set. */
  confirmedOffset(): number {
    const { needed, isOn } = this.parts.context.syncGuard;
    if (!isOn || (this.isElected && this.sets.length === 0)) return -1;
    let safe = this.isElected ? Number.POSITIVE_INFINITY : this.reachedBy(this.linkedIds, needed);
    for (const set of this.sets) {
      safe = Math.min(safe, this.reachedBy(set.members, Math.max(set.needed, needed)));
    }
    this.committed = Math.max(this.committed, safe);
    return safe;
  }

  /** Whether this primary and enough members of a set have everything that was ever committed. */
  isSatisfied({ members, needed }: SyncSet): boolean {
    return Math.min(this.filedOffset(), this.reachedBy(members, needed)) >= this.committed;
  }

  private readonly counted = (id: string): Replica | undefined =>
    this.linked.has(id) && this.isPromised(id) ? this.linked.get(id) : undefined;

  private reachedBy(ids: readonly string[], needed: number): number {
    return this.progress.reachedBy(ids, needed, this.counted);
  }

  /** The replicas or the sets have changed, or time has passed. */
  recount(): void {
    const { replicationStatus: status, store, syncGuard } = this.parts.context;
    if (syncGuard.hasScopes) return;
    const { linked, progress } = this;
    linked.clear();
    for (const replica of this.replicas.values()) {
      const id = this.idOf(replica);
      // The old connection of a replica that has come back may not have closed yet.
      linked.delete(id);
      if (id !== "" && progress.offsetOf(replica) >= 0) linked.set(id, replica);
    }
    this.linkedIds = [...linked.keys()];
    this.good = this.linkedIds.filter((id) => progress.keepsUp(this.counted(id)));
    const members = this.isElected ? (this.sets.at(-1)?.members ?? []) : this.good;
    const count = this.good.filter((id) => members.includes(id)).length;
    const { needed } = this.parts.context.syncGuard;
    if (count < needed && status.get("sync_replicas") >= needed)
      status.set("sync_lost_at", store.clock.monotonicMs());
    status.set("sync_replicas", count);
    this.onProgress();
  }

  /** The ID under which a replica's acknowledgements count; "" if they cannot count. */
  private idOf({ name, options }: Replica): string {
    if (!this.isElected) return name;
    return this.term > 0 && options.syncTerm === this.term ? options.syncId : "";
  }
}
