/**
 * `min-sync-replicas` with scopes: combines the scopes' terms into one commit limit, and publishes
 * their states to all threads.
 */
import type { ScopeState } from "../../commands/core/hosts/replication.ts";
import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import type { ScopeTerm } from "./scope-term.ts";

export type SyncedScope = {
  readonly term: ScopeTerm | null;
  readonly syncState: ScopeState;
  countFollowers(nowMs: number): void;
};

export class ScopeSync {
  private readonly files: JournalDeps;
  private readonly scopes: readonly SyncedScope[];
  private readonly journal: () => Journal | null;

  constructor(files: JournalDeps, scopes: readonly SyncedScope[], journal: () => Journal | null) {
    this.files = files;
    this.scopes = scopes;
    this.journal = journal;
  }

  /** The offset up to which writes are replicated. */
  confirmedOffset(): number {
    let safe = Number.POSITIVE_INFINITY;
    for (const { term } of this.scopes) if (term?.isServing) safe = Math.min(safe, term.confirmed);
    return safe;
  }

  /** Every term has confirmed this offset, and has enough followers that keep up. */
  isSettledAt(offset: number): boolean {
    const { needed } = this.files.context.syncGuard;
    for (const { term } of this.scopes)
      if (term !== null && (!term.isServing || term.confirmed < offset || term.good < needed))
        return false;
    return true;
  }

  /** Call when a follower has advanced, a scope has changed state, or time has passed. */
  update(): void {
    const { context, wake, settings } = this.files;
    const { replicationStatus: status, groups } = context;
    let fewest = Number.POSITIVE_INFINITY;
    let hasChanged = false;
    const nowMs = context.store.clock.monotonicMs();
    for (let group = 0; group < this.scopes.length; group++) {
      const scope = this.scopes[group]!;
      scope.countFollowers(nowMs);
      hasChanged ||= scope.syncState !== context.replication.scopeStates[group];
      // A scope that this member has just given up takes no writes, and must not block writes to
      // the other scopes.
      if (scope.syncState === "serving" && groups!.isOwn(group))
        fewest = Math.min(fewest, scope.term!.good);
    }
    if (Number.isFinite(fewest)) status.set("sync_replicas", fewest);
    if (hasChanged) {
      const scopeStates = this.scopes.map(({ syncState }) => syncState);
      settings.changeReplication({ scopeStates });
      if (!scopeStates.includes("serving")) status.set("sync_replicas", 0);
      for (let thread = 0; thread < context.threads; thread++) wake(thread);
    }
    this.journal()?.commit();
  }
}
