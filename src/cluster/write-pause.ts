/**
 * Makes clients' writes wait while slots change hands. The threads route by rows that the first
 * thread changes, and a long command can keep it from that. A write that ran by the old rows would
 * be acknowledged here, and never reach the new owner.
 */

import type { Timers } from "../env/env.ts";
import { FOLLOWED } from "../replication/first-follower.ts";
import type { ClusterThreads } from "../server/threads/cluster-port.ts";
import type { SlotRows } from "./slot-rows.ts";

/** The longest pause for a first replica, which may be gone or need a full sync. */
const FOLLOWER_MS = 250;

export class WritePause {
  private readonly threads: ClusterThreads;
  private readonly timers: Timers;
  private readonly rows: SlotRows;
  /** Null unless there is a manual failover. */
  private failover: { readonly endMs: number } | null = null;
  /** Calls of `untilRerouted` whose rows are not in force yet. */
  private reroutes = 0;
  /** When the wait of `untilFollowed` ends at the latest; 0 for none. */
  private followerEndMs = 0;

  constructor(threads: ClusterThreads, timers: Timers, rows: SlotRows) {
    this.threads = threads;
    this.timers = timers;
    this.rows = rows;
  }

  beginFailover(endMs: number): void {
    this.failover = { endMs };
    this.publish();
  }

  endFailover(): void {
    const { failover } = this;
    this.whenRerouted(() => {
      if (this.failover === failover) this.failover = null;
    });
  }

  /** Pauses until the threads route by what the current step of the cluster's state decides. */
  untilRerouted(then: () => void): void {
    this.reroutes++;
    this.publish();
    this.whenRerouted(() => {
      this.reroutes--;
      then();
    });
  }

  /** Pauses a new primary. Call the result once its role has changed and its old links are gone. */
  untilFollowed(nowMs: number): () => void {
    const endMs = nowMs + FOLLOWER_MS;
    this.followerEndMs = endMs;
    this.publish();
    return () =>
      this.threads.ask(FOLLOWED, FOLLOWER_MS, () => {
        if (this.followerEndMs === endMs) this.followerEndMs = 0;
        this.publish();
      });
  }

  private whenRerouted(change: () => void): void {
    // A step updates the rows at its end.
    this.timers.after(0, () =>
      this.rows.whenInForce(() => {
        change();
        this.publish();
      }),
    );
  }

  private publish(): void {
    const timedMs = Math.max(this.failover?.endMs ?? 0, this.followerEndMs);
    const endMs = this.reroutes > 0 ? Number.MAX_SAFE_INTEGER : timedMs;
    this.threads.publish({ kind: "failover-pause", endMs });
  }
}
