/**
 * Holds TurboFan back while slots move. Its jobs would take as much CPU as a short move itself,
 * and their code would come too late. A long reshard gets that code after its first minute.
 */
import type { Clock, Timers } from "../env/env.ts";

/** A hold ends this long after the last step of a move. */
const GAP_MS = 5000;
/** The longest hold, and the least time between two: one also delays the code for clients. */
const LIMIT_MS = 60_000;

export type HoldParts = {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "after">;
  /** Missing where the process belongs to an application. */
  readonly holdCompiler?: ((isOn: boolean) => void) | undefined;
};

export class CompilerHold {
  private readonly parts: HoldParts;
  private movedMs = 0;
  /** Infinite during a hold. */
  private nextHoldMs: number = Number.NEGATIVE_INFINITY;

  constructor(parts: HoldParts) {
    this.parts = parts;
  }

  slotsMove(): void {
    const { clock, holdCompiler, timers } = this.parts;
    const beganMs = clock.monotonicMs();
    this.movedMs = beganMs;
    if (holdCompiler === undefined || beganMs < this.nextHoldMs) return;
    this.nextHoldMs = Number.POSITIVE_INFINITY;
    holdCompiler(true);
    const check = (): void => {
      const nowMs = clock.monotonicMs();
      const leftMs = Math.min(this.movedMs + GAP_MS, beganMs + LIMIT_MS) - nowMs;
      if (leftMs > 0) timers.after(leftMs, check);
      else {
        this.nextHoldMs = nowMs + LIMIT_MS;
        holdCompiler(false);
      }
    };
    check();
  }
}
