/**
 * Lets a write proceed without its commit if the journal's owner is stalled and only replicas need
 * that commit. In an embedded store the owner is a thread of the application, which may itself be
 * waiting for the writer.
 */
import type { ThreadContext } from "../../server/context.ts";
import type { RingWriter } from "./ring.ts";

const PATIENCE_MS = 1000;
/**
 * A gap between two commit requests counts as at most this much waiting. A longer gap means that
 * this thread was stalled too, not just the owner.
 */
const ROUND_MS_MAX = 200;

export class ReplicaLag {
  private readonly ring: RingWriter;
  private readonly context: ThreadContext;
  /** The oldest place whose requested commit has not happened, or null. */
  private place: number | null = null;
  private waitedMs = 0;
  private lastMs = 0;

  constructor(ring: RingWriter, context: ThreadContext) {
    this.ring = ring;
    this.context = context;
  }

  /** True if writes may proceed without their commit, until the stalled owner has caught up. */
  get isAccepted(): boolean {
    if (!this.isStalled() || this.waitedMs < PATIENCE_MS) return false;
    const { config, groups, syncGuard } = this.context;
    return groups === null && syncGuard.needed === 0 && !config.appendOnly;
  }

  /** Records that a commit of `place` was requested and has not happened. */
  missed(place: number): void {
    const nowMs = this.context.store.clock.monotonicMs();
    if (this.isStalled()) this.waitedMs += Math.min(nowMs - this.lastMs, ROUND_MS_MAX);
    else {
      this.place = place;
      this.waitedMs = 0;
    }
    this.lastMs = nowMs;
  }

  private isStalled(): boolean {
    if (this.place !== null && this.ring.isCommitted(this.place)) this.place = null;
    return this.place !== null;
  }
}
