/**
 * The acknowledged offsets of the replicas and feeds that follow this server, in one table on the
 * journal's thread. Callers decide which followers count and what losing one means, and wait with
 * `when`. Other threads read the offsets that count for WAIT from `ReplicationStatus`.
 */
import { assert } from "../base/assert.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import type { Topic } from "../server/threads/control/rpc.ts";

/** Answered once another node gets this server's stream, or after this many milliseconds. */
export const FOLLOWED: Topic<number, null> = { name: "followed" };

/** How often the waits are checked while any has a deadline. */
const POLL_MS = 10;
export const NO_LIMIT: number = Number.POSITIVE_INFINITY;

/** The connection of a follower: of all data, of a scope, or of slots that are moving. */
export type Downstream = { readonly kind: "replica" | "scope" | "slots" };

type Row = {
  /** The offset that the follower has acknowledged; -1 while it has no complete copy. */
  offset: number;
  /** When the follower last advanced, or was fully caught up. */
  keptUpMs: number;
};

type Wait = { isMet(): boolean; readonly endMs: number; done(): void };

export class Progress {
  private readonly parts: JournalDeps;
  private readonly logEnd: () => number;
  private readonly rows: Map<Downstream, Row> = new Map();
  private readonly waits: Set<Wait> = new Set();
  /** Scratch space for `reachedBy`, which runs at every commit. */
  private readonly sorted: number[] = [];
  private hasTimer = false;

  constructor(parts: JournalDeps, logEnd: () => number) {
    this.parts = parts;
    this.logEnd = logEnd;
  }

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  get followers(): Downstream[] {
    return [...this.rows.keys()];
  }

  add(follower: Downstream): void {
    this.rows.set(follower, { offset: -1, keptUpMs: this.nowMs });
  }

  remove(follower: Downstream): void {
    if (this.rows.delete(follower)) this.pollSoon();
  }

  /** Validates an offset from a peer: returns it, or -1 if this log has never reached it. */
  plausible(offset: number): number {
    return offset >= 0 && offset <= this.logEnd() ? offset : -1;
  }

  /** Records a replica's offset, which never falls. */
  acknowledge(follower: Downstream, claimed: number): void {
    if (this.plausible(claimed) > this.offsetOf(follower)) this.acknowledgeAll([follower], claimed);
  }

  /** Records the offset of a member's groups. It falls to -1 while the member's file fails. */
  acknowledgeAll(followers: readonly Downstream[], claimed: number): void {
    const offset = this.plausible(claimed);
    const { nowMs } = this;
    for (const follower of followers) {
      const row = this.rows.get(follower);
      if (row === undefined) continue;
      if (offset > row.offset) row.keptUpMs = nowMs;
      row.offset = offset;
    }
  }

  /** The follower's acknowledged offset; -1 if it has acknowledged nothing, or is gone. */
  offsetOf(follower: Downstream | undefined): number {
    const offset = (follower && this.rows.get(follower))?.offset ?? -1;
    assert(offset <= this.logEnd(), "an acknowledged offset is past the end of the log");
    return offset;
  }

  /** The greatest offset that `needed` of these members have; -1 if there are too few. */
  reachedBy<Id>(
    ids: readonly Id[],
    needed: number,
    followerOf: (id: Id) => Downstream | undefined,
  ): number {
    const { sorted } = this;
    if (needed < 1 || needed > ids.length) return -1;
    for (let i = 0; i < ids.length; i++) {
      const offset = this.offsetOf(followerOf(ids[i]!));
      let at = i;
      for (; at > 0 && sorted[at - 1]! < offset; at--) sorted[at] = sorted[at - 1]!;
      sorted[at] = offset;
    }
    return sorted[needed - 1]!;
  }

  /** The follower has a full copy, and advanced or was caught up within `min-replicas-max-lag`. */
  keepsUp(follower: Downstream | undefined, nowMs: number = this.nowMs): boolean {
    const row = follower && this.rows.get(follower);
    if (row === undefined || row.offset < 0) return false;
    // The limit is in whole seconds, and looking it up costs more than the rest.
    if (nowMs - row.keptUpMs <= 1000 || row.offset >= this.logEnd()) return true;
    const lagMs = this.parts.context.config.number("min-replicas-max-lag") * 1000;
    return lagMs === 0 || nowMs - row.keptUpMs <= lagMs;
  }

  /**
   * Calls `done` once the condition holds or `limitMs` have passed, but never before this method
   * returns. `done` may run within a follower's command. The returned function cancels the wait.
   */
  when(isMet: () => boolean, limitMs: number, done: () => void): () => void {
    const wait = { isMet, endMs: limitMs === NO_LIMIT ? NO_LIMIT : this.nowMs + limitMs, done };
    this.waits.add(wait);
    if (this.isOver(wait)) this.pollSoon();
    if (limitMs !== NO_LIMIT) this.startTimer();
    return () => void this.waits.delete(wait);
  }

  private isOver({ endMs, isMet }: Wait): boolean {
    return isMet() || (endMs !== NO_LIMIT && this.nowMs >= endMs);
  }

  /** Ends the waits that are met or have timed out. Call when a condition may have become true. */
  poll(): void {
    for (const wait of this.waits) {
      if (this.isOver(wait) && this.waits.delete(wait)) wait.done();
    }
  }

  pollSoon(): void {
    if (this.waits.size > 0) this.parts.soon(() => this.poll());
  }

  private startTimer(): void {
    if (this.hasTimer) return;
    this.hasTimer = true;
    this.parts.after(POLL_MS, () => {
      this.hasTimer = false;
      this.poll();
      if ([...this.waits].some(({ endMs }) => endMs !== NO_LIMIT)) this.startTimer();
    });
  }

  tick(): void {
    for (const row of this.rows.values())
      if (row.offset >= this.logEnd()) row.keptUpMs = this.nowMs;
    this.poll();
  }
}
