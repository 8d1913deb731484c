/**
 * A term is this member's ownership of one scope, from its election until it closes the scope. It
 * tracks how far the other members have confirmed the log, for `min-sync-replicas`.
 *
 * The term starts serving once enough members have reached its start offset. From then on, the
 * commit point cannot pass `confirmed`. All scopes of a member share one commit point, so this
 * scope's followers must also confirm writes to other scopes. They acknowledge an empty frame.
 */

import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { type Changes, groupSelection, Sieve } from "../filtered/sieve.ts";
import type { Downstream, Progress } from "../progress.ts";

export type ScopeTermParts = {
  readonly files: JournalDeps;
  readonly progress: Progress;
  readonly group: number;
  journal(): Journal;
};

const itself = <T>(value: T): T => value;

export class ScopeTerm {
  /** Enough members have the scope up to this offset. */
  confirmed = -1;
  /** The number of members that count toward the term and keep up with it. */
  good = 0;
  private readonly parts: ScopeTermParts;
  private readonly start: number;
  /** Scratch space for `count`, by member. */
  private readonly counted: (Downstream | undefined)[] = [];

  constructor(parts: ScopeTermParts, start: number) {
    this.parts = parts;
    this.start = start;
  }

  get isServing(): boolean {
    return this.confirmed >= this.start;
  }

  /**
   * Updates `good` and `confirmed`. `followerOf` finds a member that follows this term, and `nowMs`
   * is no earlier than its last acknowledgement. This runs for every scope at every such message.
   */
  count(followerOf: (id: string) => Downstream | undefined, nowMs: number): void {
    const { files, group, progress } = this.parts;
    const { syncGuard } = files.context;
    const groups = files.context.groups!;
    const { members } = groups.roster;
    this.good = 0;
    if (groups.leaseLeftMs(group, nowMs) === 0) return;
    for (let index = 0; index < members.length; index++) {
      // Count only members that have promised not to vote. Any other member may have voted for a
      // candidate that lacks the write.
      const hasPromised = nowMs < groups.promiseEndMs(index, group);
      const follower = hasPromised ? followerOf(members[index]!.id) : undefined;
      this.counted[index] = follower;
      if (progress.keepsUp(follower, nowMs)) this.good++;
    }
    const reached = progress.reachedBy(this.counted, syncGuard.needed, itself);
    this.confirmed = Math.max(this.confirmed, reached);
  }

  /**
   * Closes the waiting clients if the scope has an unconfirmed write, which they must not see. Call
   * once the scope's last write is logged.
   */
  end(): void {
    if (this.isServing && this.hasUnconfirmed()) this.parts.journal().closeWaiting();
  }

  private hasUnconfirmed(): boolean {
    const { files, group, journal } = this.parts;
    const { commands, groups } = files.context;
    const { log } = journal();
    if (this.confirmed < log.start) return true;
    let hasChanges = false;
    const sifted = (_: Uint8Array, changes: Changes): void => {
      hasChanges = changes.groups.length > 0;
    };
    const selection = groupSelection(groups!, [group], Number.POSITIVE_INFINITY);
    const from = { offset: this.confirmed, database: 0 };
    const sieve = new Sieve(commands, selection, from, { sifted });
    for (let offset = this.confirmed; offset < log.end;) {
      offset += sieve.sift(log.slice(offset, log.end));
      if (hasChanges || sieve.obstacle !== "") return true;
    }
    return false;
  }
}
