/**
 * Bounds a handle's waits for the thread of the first handle, which feeds the file and the
 * replicas. That thread is the application's, and may in turn be waiting for this one.
 */
import type { CallHost } from "../call-host.ts";

/** After this wait a write fails, if a file or a quorum needs it. */
export const PATIENCE_MS = 10_000;
/** After this wait a write that only replicas need is acknowledged, and they lag. */
const REPLICAS_MS = 1000;
const POLL_MS = 1;
/** A longer round of waiting means that this thread has stood still too. */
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

  /** Whether a write must never be acknowledged without it. */
  get isRequired(): boolean {
    const { config, groups } = this.handle.server.context;
    return groups !== null || config.flag("appendonly");
  }

  /** For a synchronous write: waits until the replicas' sockets have all writes so far. */
  awaitReplicas(): void {
    const { context, registry } = this.handle.server;
    const point = context.commitPoint;
    if (point === null || registry.held.isWaived) return;
    const place = point.tail;
    const request = (): boolean => point.request(place, false);
    while (!this.handle.work(request)) {
      if (this.waitedFor(place) >= REPLICAS_MS) {
        this.handle.work(() => registry.held.waive());
        return;
      }
      point.block(place, POLL_MS);
    }
  }

  /** For the replies to asynchronous calls and to clients. */
  tick(): void {
    const { row, server } = this.handle;
    const { held } = server.registry;
    const waitedMs = this.waitedFor(row === 0 ? null : held.unreadPlace);
    if (waitedMs < REPLICAS_MS) return;
    if (!this.isRequired) held.waive();
    else if (waitedMs >= PATIENCE_MS) held.abandonAll("the creating thread does not take");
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
