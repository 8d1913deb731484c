/**
 * The time of the servers in a test's thread: it follows the system's, and the test can push it.
 * The wall clock is `Date.now()`, which a test runner may fake, plus all that `advance` has added.
 */
import type { Clock } from "../../env/env.ts";
import { realTime } from "../../env/real-time.ts";
import type { Defer } from "../../env/same-turn.ts";
import { type Sandbox, sandboxUnixMs } from "../../env/sandbox.ts";
import { SystemClock } from "../../env/system.ts";
import { Scheduler } from "./scheduler.ts";

export class LiveTime extends Scheduler {
  readonly clock: Clock;
  /**
   * The monotonic clock waits for a task that is this late. So a long computation, a breakpoint or
   * a busy machine stops all nodes of a cluster together, and none takes another for dead.
   */
  lateMsMax: number = Number.POSITIVE_INFINITY;
  advancedMs = 0;
  /** Runs the tasks that are due at once. Without it, they take a turn of the event loop. */
  defer: Defer | null = null;
  private isDeferred = false;
  private isAsleep = false;
  private isAdvancing = false;
  private readMs = realTime.nowMs();
  private wakeMs = Number.POSITIVE_INFINITY;
  private cancelWake: () => void = () => {};
  private isRunning = false;

  constructor(sandbox: Sandbox) {
    super();
    const wall = new SystemClock(() => sandboxUnixMs(sandbox));
    this.clock = {
      unixMs: wall.unixMs,
      refresh: () => {
        wall.refresh();
        this.clock.unixMs = wall.unixMs + Math.round(this.advancedMs);
      },
      hasFakeWallClock: true,
      monotonicMs: () => this.read(),
      unixUsec: () => wall.unixUsec() + Math.round(this.advancedMs) * 1000,
    };
  }

  private read(): number {
    const readMs = realTime.nowMs();
    super.moveTo(Math.min(this.nowMs + readMs - this.readMs, this.nextMs + this.lateMsMax));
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
   * passes at once, as for a machine that sleeps, since a day has a million ticks. `jumped` is
   * called right after that. Without `movesWall`, the wall clock stays.
   */
  advance(ms: number, edgeMs: number, jumped: () => void, movesWall: boolean): void {
    const advancedMs = this.advancedMs + (movesWall ? ms : 0);
    const steppedMs = Math.min(ms, 2 * edgeMs);
    this.isAdvancing = movesWall;
    this.run(steppedMs / 2);
    this.moveTo(this.nowMs + ms - steppedMs);
    if (ms > steppedMs) jumped();
    this.run(steppedMs / 2);
    this.isAdvancing = false;
    this.advancedMs = advancedMs;
  }

  /** Asleep, it sets no timer. Tasks that come due meanwhile run when it wakes. */
  setAsleep(isAsleep: boolean): void {
    const wakes = this.isAsleep && !isAsleep;
    this.isAsleep = isAsleep;
    if (wakes && !this.isRunning) this.run(0);
  }

  /** Asks the event loop for a turn when the next task is due. */
  private arm(): void {
    if (this.isRunning || this.nextMs === Number.POSITIVE_INFINITY) return;
    const ms = this.nextMs - this.nowMs;
    if (ms <= 0 && this.defer !== null) {
      if (!this.isDeferred) this.defer(this.runDeferred);
      this.isDeferred = true;
      return;
    }
    if (this.isAsleep || this.readMs + ms >= this.wakeMs) return;
    this.cancelWake();
    this.wakeMs = this.readMs + ms;
    this.cancelWake = realTime.wake(ms, () => {
      this.wakeMs = Number.POSITIVE_INFINITY;
      this.run(0);
    });
  }

  private readonly runDeferred = (): void => {
    this.isDeferred = false;
    this.run(0);
  };
}
