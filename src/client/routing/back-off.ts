/** The pauses between attempts. */
import { jittered, realTime } from "../../env/real-time.ts";

export const TIMEOUT_MS = 20_000;
/** The pause after a refused login, since each one goes into the server's ACL LOG. */
export const LOGIN_GAP_MS = 5000;
const FIRST_MS = 25;
const LONGEST_MS = 400;

/** The pause after this many failures in a row. */
export function pauseMsAfter(failures: number): number {
  return jittered(Math.min(FIRST_MS * 2 ** (failures - 1), LONGEST_MS));
}

/** The pauses of one task, within its time limit. */
export class BackOff {
  readonly #endMs: number;
  #failures = 0;

  constructor(timeoutMs: number) {
    this.#endMs = realTime.nowMs() + timeoutMs;
  }

  /** Waits before the next attempt, or throws `reason` if the time is up. */
  async pause(reason: unknown): Promise<void> {
    const leftMs = this.#endMs - realTime.nowMs();
    if (leftMs <= 0) throw reason;
    await realTime.sleep(Math.min(leftMs, pauseMsAfter(++this.#failures)));
  }
}
