/**
 * Bounds the wait of held replies for a commit that only the thread of the first handle can make.
 * That thread is the application's, and may in turn be waiting for this one.
 */
import type { CallHost } from "../call-host.ts";

/** After this wait a write fails. */
export const PATIENCE_MS = 10_000;
/** A longer gap between two checks means that this thread was stalled too. */
const ROUND_MS_MAX = 200;

export class FirstThread {
  private readonly handle: CallHost;
  /** The place in the journal that is being waited for, or null. */
  private place: number | null = null;
  private waitedMs = 0;
  private lastMs = 0;

  constructor(handle: CallHost) {
    this.handle = handle;
  }

  /** For the replies to asynchronous calls and to clients. */
  tick(): void {
    const { row, server } = this.handle;
    const { held } = server.registry;
    const waitedMs = this.waitedFor(row === 0 ? null : held.awaitedPlace);
    if (waitedMs >= PATIENCE_MS) held.abandonAll("the creating thread does not take");
  }

  private waitedFor(place: number | null): number {
    const nowMs = this.handle.server.context.store.clock.monotonicMs();
    if (place === null || place !== this.place) this.waitedMs = 0;
    else this.waitedMs += Math.min(nowMs - this.lastMs, ROUND_MS_MAX);
    this.place = place;
    this.lastMs = nowMs;
    return this.waitedMs;
  }
}
