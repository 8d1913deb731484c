/**
 * The time of the servers in a test's thread: it follows the system's, and the test can push it.
 *
 * The monotonic clock leaves out the time in which the thread was blocked. A long computation, a
 * breakpoint or a busy machine stops all nodes together, so none of them takes another for dead.
 * The wall clock is `Date.now()`, which a test runner may fake, plus all that `advance` has added.
 */
import type { Clock } from "../../env/env.ts";
import { realTime } from "../../env/real-time.ts";
import { SystemClock } from "../../env/system.ts";
import { Scheduler } from "./scheduler.ts";

/** Nodes tick this often, so a longer gap between two readings of the clock is a stall. */
const TICK_MS = 100;

export class LiveTime extends Scheduler {
  readonly clock: Clock;
  private readonly wall = new SystemClock();
  private advancedMs = 0;
  private isAdvancing = false;
  private readMs = realTime.nowMs();
  /** The wall clock minus the monotonic one, when `catchUp` last looked. */
  private skewMs: number;
  private wakeMs = Number.POSITIVE_INFINITY;
  private cancelWake: () => void = () => {};
  private isRunning = false;

  constructor() {
    super();
    const { wall } = this;
    this.skewMs = wall.unixMs - this.nowMs;
    this.clock = {
      unixMs: wall.unixMs,
      refresh: () => {
        wall.refresh();
        this.clock.unixMs = wall.unixMs + Math.round(this.advancedMs);
      },
      monotonicMs: () => this.read(),
      unixUsec: () => wall.unixUsec() + Math.round(this.advancedMs) * 1000,
    };
  }

  private read(): number {
    const readMs = realTime.nowMs();
    this.nowMs += Math.min(readMs - this.readMs, TICK_MS);
    this.readMs = readMs;
    return this.nowMs;
  }

  override after(ms: number, run: () => void): () => void {
    this.read();
    const cancel = super.after(ms, run);
    this.arm();
    return cancel;
  }

  /** Leaves the wall clock alone: elections and time-outs come sooner, but no key expires. */
  override run(ms: number): void {
    this.isRunning = true;
    this.read();
    try {
      super.run(ms);
    } finally {
      this.isRunning = false;
      this.arm();
    }
  }

  protected override moveTo(ms: number): void {
    if (this.isAdvancing) this.advancedMs += Math.max(0, ms - this.nowMs);
    super.moveTo(ms);
  }

  /**
   * Moves both clocks. The first and the last `edgeMs` pass tick by tick; the time between them
   * passes at once, as for a machine that sleeps, since a day has a million ticks.
   */
  advance(ms: number, edgeMs: number): void {
    const advancedMs = this.advancedMs + ms;
    const steppedMs = Math.min(ms, 2 * edgeMs);
    this.isAdvancing = true;
    this.run(steppedMs / 2);
    this.moveTo(this.nowMs + ms - steppedMs);
    this.run(steppedMs / 2);
    this.isAdvancing = false;
    this.advancedMs = advancedMs;
  }

  /** Before a client is served: if the wall clock has jumped, a tick renews the nodes' leases. */
  catchUp(): void {
    if (this.isRunning) return;
    this.clock.refresh();
    const skewMs = this.clock.unixMs - this.read();
    const hasJumped = skewMs - this.skewMs > TICK_MS;
    if (hasJumped) this.run(TICK_MS);
    this.skewMs = hasJumped ? skewMs - TICK_MS : Math.min(skewMs, this.skewMs);
  }

  /** Asks the event loop for a turn when the next task is due. */
  private arm(): void {
    if (this.isRunning || this.nextMs === Number.POSITIVE_INFINITY) return;
    const ms = Math.min(this.nextMs - this.nowMs, TICK_MS / 2);
    if (this.readMs + ms >= this.wakeMs) return;
    this.cancelWake();
    this.wakeMs = this.readMs + ms;
    this.cancelWake = realTime.wake(ms, () => {
      this.wakeMs = Number.POSITIVE_INFINITY;
      this.run(0);
    });
  }
}
