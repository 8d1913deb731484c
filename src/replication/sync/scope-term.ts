/**
 * `min-sync-replicas` for one scope, from this member's election until it closes the scope: how far
 * the other members have confirmed the log.
 *
 * The term serves once enough of them have all that it began with. From then on it holds the commit
 * point back. A member has one commit point, so each of its terms must confirm the writes of all;
 * for another scope's write, followers acknowledge an empty frame.
 */
import type { Journal } from "../../journal/journal.ts";
import type { JournalDeps } from "../../journal/journal-deps.ts";
import type { Feed } from "../filtered/feed.ts";
import type { Filter } from "../filtered/filter.ts";
import { Sieve } from "../filtered/sieve.ts";

export type ScopeTermParts = {
  readonly files: JournalDeps;
  readonly group: number;
  readonly filter: Filter;
  journal(): Journal;
};

type Progress = { offset: number; keptUpMs: number };

export class ScopeTerm {
  /** Enough members have the scope as of this offset. */
  confirmed = -1;
  /** Members that count, and answer in time. */
  good = 0;
  private readonly parts: ScopeTermParts;
  private readonly start: number;
  private readonly progress: WeakMap<Feed, Progress> = new WeakMap();

  constructor(parts: ScopeTermParts, start: number) {
    this.parts = parts;
    this.start = start;
  }

  get isServing(): boolean {
    return this.confirmed >= this.start;
  }

  /** `feedOf` finds the link of a member that follows this term. */
  count(feedOf: (id: string) => Feed | undefined): void {
    const { files, group } = this.parts;
    const { syncGuard } = files.context;
    const groups = files.context.groups!;
    const offsets: number[] = [];
    this.good = 0;
    if (groups.leaseLeftMs(group) === 0) return;
    for (const { id } of groups.roster.members) {
      const feed = feedOf(id);
      // A member that may have voted could acknowledge a write that its vote has not weighed.
      if (feed === undefined || feed.acknowledged < 0 || !groups.hasPromiseOf(id, group)) continue;
      offsets.push(feed.acknowledged);
      if (this.keepsUp(feed)) this.good++;
    }
    const reached = offsets.sort((a, b) => b - a)[syncGuard.needed - 1] ?? -1;
    this.confirmed = Math.max(this.confirmed, reached);
  }

  private keepsUp(feed: Feed): boolean {
    const { config, store } = this.parts.files.context;
    const { acknowledged } = feed;
    const nowMs = store.clock.monotonicMs();
    const progress = this.progress.get(feed) ?? { offset: -1, keptUpMs: nowMs };
    this.progress.set(feed, progress);
    if (acknowledged > progress.offset || acknowledged >= this.parts.journal().log.end) {
      progress.offset = acknowledged;
      progress.keptUpMs = nowMs;
    }
    const lagMs = config.number("min-replicas-max-lag") * 1000;
    return lagMs === 0 || nowMs - progress.keptUpMs <= lagMs;
  }

  /** The log has the scope's last write. Clients must not hear of one that is not confirmed. */
  end(): void {
    if (this.isServing && this.hasUnconfirmed()) this.parts.journal().closeWaiting();
  }

  private hasUnconfirmed(): boolean {
    const { files, filter, journal } = this.parts;
    const { log } = journal();
    if (this.confirmed < log.start) return true;
    const sieve = new Sieve(files.context.commands, filter, this.confirmed, 0);
    for (let offset = this.confirmed; offset < log.end; ) {
      const bytes = log.slice(offset, log.end);
      if (sieve.sift(bytes).length > 0 || sieve.obstacle !== "") return true;
      offset += bytes.length;
    }
    return false;
  }
}
