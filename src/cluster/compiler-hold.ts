/**
 * Holds TurboFan back while slots begin to move. Its jobs would take as much CPU as a short move
 * itself, and their code would come too late. A long move gets that code after the hold.
 */
import type { Clock, Timers } from "../env/env.ts";

const HOLD_MS = 5000;
/** A hold begins at most this often, since it also delays the code for the clients' commands. */
const EVERY_MS = 60_000;

export type HoldParts = {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "after">;
  /** Missing where the process belongs to an application. */
  readonly holdCompiler?: ((isOn: boolean) => void) | undefined;
};

export class CompilerHold {
  private readonly parts: HoldParts;
  private beganMs: number = Number.NEGATIVE_INFINITY;

  constructor(parts: HoldParts) {
    this.parts = parts;
  }

  slotsMove(): void {
    const { clock, holdCompiler, timers } = this.parts;
    if (holdCompiler === undefined || clock.monotonicMs() - this.beganMs < EVERY_MS) return;
    this.beganMs = clock.monotonicMs();
    holdCompiler(true);
    timers.after(HOLD_MS, () => holdCompiler(false));
  }
}
