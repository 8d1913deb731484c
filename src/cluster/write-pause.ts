/**
 * Pauses clients' writes while slots change hands. The threads route by rows that the first thread
 * updates, and a long command can delay the update. A write routed by the old rows would be
 * acknowledged here, but never reach the new owner.
 */

import type { Timers } from "../env/env.ts";
import { FOLLOWED } from "../replication/progress.ts";
import { WritePauses } from "../replication/write-pauses.ts";
import type { ClusterThreads } from "../server/threads/control/cluster-rpc.ts";
import type { SlotRows } from "./slot-rows.ts";

/** The longest pause for a first replica, which may be gone or need a full sync. */
const FOLLOWER_MS = 250;

export class WritePause {
  private readonly threads: ClusterThreads;
  private readonly timers: Timers;
  private readonly rows: SlotRows;
  private readonly pauses: WritePauses;
  /** Ends the pause of the last manual failover. */
  private resumeAfterFailover: () => void = () => {};

  constructor(threads: ClusterThreads, timers: Timers, rows: SlotRows) {
    this.threads = threads;
    this.timers = timers;
    this.rows = rows;
    this.pauses = new WritePauses(threads);
  }

  beginFailover(endMs: number): void {
    const endEarlier = this.resumeAfterFailover;
    this.resumeAfterFailover = this.pauses.add(endMs);
    endEarlier();
  }

  endFailover(): void {
    this.whenRerouted(this.resumeAfterFailover);
  }

  /** Pauses until the threads' routing reflects the current step of the cluster state. */
  untilRerouted(then: () => void): void {
    const resume = this.pauses.add();
    this.whenRerouted(() => {
      then();
      resume();
    });
  }

  /** Pauses a new primary. Call the result once its role has changed and its old links are gone. */
  untilFollowed(nowMs: number): () => void {
    const resume = this.pauses.add(nowMs + FOLLOWER_MS);
    return () => this.threads.ask(FOLLOWED, FOLLOWER_MS, resume);
  }

  whenRerouted(then: () => void): void {
    // A step updates the rows at its end.
    this.timers.after(0, () => this.rows.whenInForce(then));
  }
}
