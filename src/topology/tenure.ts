/**
 * Until when a member of a cluster or quorum may acknowledge the writes that it has run: the first
 * end among the leases that it has written under. The main thread keeps it in shared memory, and
 * the journal reads it at each commit (`journal/lease-check.ts`).
 *
 * A lease that has run out may still be renewed. One that is not counts as lost, and the replies
 * that have waited for it are never sent.
 */
import type { Clock } from "../env/env.ts";
import { H_LOST_LEASES, H_TENURE, H_TENURE_UNIX } from "../memory/layout.ts";

/** How long replies wait for a renewal, from when the main thread sees that one is needed. */
const RENEWAL_MS = 2000;
/** The journal sees a loss at its next tick, and threads close waiting clients for two more. */
const CLOSING_MS = 500;

/** The words in shared memory. */
export class SharedTenure {
  private readonly control: Int32Array;
  private readonly times: Float64Array;

  constructor(control: Int32Array) {
    this.control = control;
    this.times = new Float64Array(control.buffer);
  }

  /** Read it after `hasLapsed`: a loss is counted before its lease leaves the tenure. */
  get losses(): number {
    return Atomics.load(this.control, H_LOST_LEASES);
  }

  hasLapsed(clock: Clock): boolean {
    const endMs = this.times[H_TENURE / 2]!;
    return endMs !== 0 && isPast(clock, endMs, this.times[H_TENURE_UNIX / 2]!);
  }

  countLoss(): void {
    Atomics.add(this.control, H_LOST_LEASES, 1);
  }

  /** With 0 there is no lease to wait for. */
  setEnd(monotonicMs: number, unixMs: number): void {
    this.times[H_TENURE_UNIX / 2] = unixMs;
    this.times[H_TENURE / 2] = monotonicMs;
  }
}

function isPast(clock: Clock, monotonicMs: number, unixMs: number): boolean {
  return clock.monotonicMs() >= monotonicMs || clock.unixUsec() / 1000 >= unixMs;
}

type Held = { readonly monotonicMs: number; readonly unixMs: number; lapseSeenMs: number | null };

/**
 * The main thread's side. Each lease is named by its holder: an election group, or a cluster node.
 */
export class Tenure {
  private readonly shared: Pick<SharedTenure, "countLoss" | "setEnd">;
  private readonly clock: Clock;
  private readonly leases: Map<object, Held> = new Map();
  private lostMs: number = Number.NEGATIVE_INFINITY;

  constructor(shared: Pick<SharedTenure, "countLoss" | "setEnd">, clock: Clock) {
    this.shared = shared;
    this.clock = clock;
  }

  /** A write that is admitted now may be taken for one of a lost lease. */
  get isClosing(): boolean {
    return this.clock.monotonicMs() - this.lostMs < CLOSING_MS;
  }

  holds(holder: object): boolean {
    const held = this.leases.get(holder);
    return held !== undefined && !isPast(this.clock, held.monotonicMs, held.unixMs);
  }

  /** Call it before any write is admitted under the new end. */
  renew(holder: object, monotonicMs: number, unixMs: number = Number.POSITIVE_INFINITY): void {
    if (isPast(this.clock, monotonicMs, unixMs)) return;
    this.leases.set(holder, { monotonicMs, unixMs, lapseSeenMs: null });
    this.show();
  }

  /** The holder takes no more writes. Only a hand-over within the lease carries all of them on. */
  end(holder: object, isHandOver: boolean): void {
    if (!this.leases.has(holder)) return;
    if (!isHandOver || !this.holds(holder)) this.abandonWrites();
    this.leases.delete(holder);
    this.show();
  }

  /** No write that has begun and is not committed will be acknowledged. */
  abandonWrites(): void {
    this.shared.countLoss();
    this.lostMs = this.clock.monotonicMs();
  }

  /** Many times a second. */
  tick(): void {
    for (const [holder, held] of this.leases) {
      if (this.holds(holder)) continue;
      const nowMs = this.clock.monotonicMs();
      held.lapseSeenMs ??= nowMs;
      if (nowMs - held.lapseSeenMs >= RENEWAL_MS) this.end(holder, false);
    }
  }

  private show(): void {
    let monotonicMs = Number.POSITIVE_INFINITY;
    let unixMs = Number.POSITIVE_INFINITY;
    for (const held of this.leases.values()) {
      monotonicMs = Math.min(monotonicMs, held.monotonicMs);
      unixMs = Math.min(unixMs, held.unixMs);
    }
    this.shared.setEnd(this.leases.size === 0 ? 0 : monotonicMs, unixMs);
  }
}
