/**
 * Holds TurboFan back while small slots move. Its jobs would take as much CPU as such a move
 * itself, and their code would come too late. A large move needs that code, and so ends the hold.
 */
import type { Clock, Timers } from "../env/env.ts";

/** A hold ends this long after the last move began. */
const GAP_MS = 400;
const CHECK_MS = 100;
/** An atomic move of less data is held to its end, and a larger one only until the next check. */
const SMALL_BYTES: number = 32 << 20;
/** A long reshard is held for every other minute, since a hold also delays the code for clients. */
const LIMIT_MS = 60_000;

export type HoldParts = {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "after">;
  /** Missing where the process belongs to an application. */
  readonly holdCompiler?: ((isOn: boolean) => void) | undefined;
};

export class CompilerHold {
  private readonly parts: HoldParts;
  /** The size of the atomic move that is under way, if it is known. */
  private readonly movingBytes: () => number | null;
  private movedMs = 0;
  /** Infinite during a hold. */
  private nextHoldMs: number = Number.NEGATIVE_INFINITY;

  constructor(parts: HoldParts, movingBytes: () => number | null) {
    this.movingBytes = movingBytes;
    this.parts = parts;
  }

  moveBegins(): void {
    const { clock, holdCompiler, timers } = this.parts;
    const beganMs = clock.monotonicMs();
    this.movedMs = beganMs;
    if (holdCompiler === undefined || beganMs < this.nextHoldMs) return;
    this.nextHoldMs = Number.POSITIVE_INFINITY;
    holdCompiler(true);
    const check = (): void => {
      const nowMs = clock.monotonicMs();
      const bytes = this.movingBytes();
      if (bytes !== null) this.movedMs = bytes < SMALL_BYTES ? nowMs : Number.NEGATIVE_INFINITY;
      const leftMs = Math.min(this.movedMs + GAP_MS, beganMs + LIMIT_MS) - nowMs;
      if (leftMs > 0) timers.after(Math.min(leftMs, CHECK_MS), check);
      else {
        this.nextHoldMs = nowMs < beganMs + LIMIT_MS ? nowMs : nowMs + LIMIT_MS;
        holdCompiler(false);
      }
    };
    check();
  }
}
