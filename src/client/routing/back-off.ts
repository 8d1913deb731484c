/** The pauses between the attempts of one call, within its time limit. */
import { jittered, nowMs, sleep } from "../../env/client-time.ts";

export const TIMEOUT_MS = 20_000;
const FIRST_MS = 25;
const LONGEST_MS = 400;

export class BackOff {
  readonly #endMs: number;
  #pauseMs = FIRST_MS;

  constructor(timeoutMs: number, latestMs: number = Infinity) {
    this.#endMs = Math.min(nowMs() + timeoutMs, latestMs);
  }

  /** Waits before the next attempt, or throws `reason` if the time is up. */
  async pause(reason: unknown): Promise<void> {
    const leftMs = this.#endMs - nowMs();
    if (leftMs <= 0) throw reason;
    await sleep(Math.min(leftMs, jittered(this.#pauseMs)));
    this.#pauseMs = Math.min(2 * this.#pauseMs, LONGEST_MS);
  }
}
