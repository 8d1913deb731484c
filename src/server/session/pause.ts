/**
 * One thread's view of CLIENT PAUSE: its deadline, its mode and the sessions waiting for it to end.
 * The control log gives every thread the same timestamped changes in the same order, so all reach
 * the same state whenever they apply them. Times are monotonic, so adjusting the system clock does
 * not move the end of a pause.
 *
 * No key is removed by expiry or eviction during a pause. Expired keys are only hidden.
 */
import { FLAG_MAY_REPLICATE, FLAG_WRITE } from "../../commands/core/flags.ts";

/** The maximum delay of one timer. A pause can last longer than a timer can wait. */
const TIMER_MS_MAX = 3_600_000;

/** A session that is waiting for a pause to end. */
export type Postponed = { readonly waits: { endPostponed(): void } };

export type PauseHost = {
  nowMs(): number;
  /** Calls `run` after `ms`. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void;
  /** Called when a pause ends, since sessions may be waiting: see `release`. */
  ended(): void;
};

export class Pause {
  isOn = false;
  /** Writes wait indefinitely, because the process is about to save and exit. */
  isFrozen = false;
  /** Writes wait for the end of a FAILOVER; CLIENT UNPAUSE does not end that. */
  isFailingOver = false;
  /** The end of a write pause for a change of primary, or 0. CLIENT UNPAUSE does not end it. */
  heldUntilMs = 0;
  private isAll = false;
  private endMs = 0;
  private readonly waiting: Set<Postponed> = new Set();
  private readonly host: PauseHost;
  /**
   * Cancels the timer that ends the pause; set while sessions wait. Relying on ticks instead would
   * end the pause at a different time on each thread.
   */
  private cancelTimer: (() => void) | null = null;

  constructor(host: PauseHost) {
    this.host = host;
  }

  /**
   * Applies a CLIENT PAUSE made at `nowMs`. As in Redis, the later deadline wins, and ALL overrides
   * WRITE. An `endMs` of 0 adds no deadline.
   */
  begin(nowMs: number, endMs: number, isAll: boolean): void {
    const before = this.endMs > nowMs ? this.endMs : 0;
    this.isAll = isAll || (before > 0 && this.isAll);
    this.endMs = Math.max(before, endMs > nowMs ? endMs : 0);
    this.isOn = this.endMs > 0 || this.heldUntilMs > 0;
    this.setTimer();
  }

  /** Ends the pause that clients have asked for. */
  end(): void {
    this.endMs = 0;
    this.isOn = this.heldUntilMs > 0;
    this.setTimer();
    this.host.ended();
  }

  holdWrites(untilMs: number): void {
    const wasHeld = this.heldUntilMs > 0;
    this.heldUntilMs = untilMs;
    this.isOn = this.endMs > 0 || untilMs > 0;
    this.setTimer();
    if (wasHeld && untilMs === 0) this.host.ended();
  }

  freeze(isFrozen: boolean): void {
    this.isFrozen = isFrozen;
    if (!isFrozen) this.host.ended();
  }

  failOver(isOn: boolean): void {
    this.isFailingOver = isOn;
    if (!isOn) this.host.ended();
  }

  endIfOver(): void {
    if (!this.isOn) return;
    const nowMs = this.host.nowMs();
    if (this.endMs > 0 && nowMs >= this.endMs) this.end();
    if (this.heldUntilMs > 0 && nowMs >= this.heldUntilMs) this.holdWrites(0);
  }

  private setTimer(): void {
    this.cancelTimer?.();
    this.cancelTimer = null;
    if (!this.isOn || !this.hasWaiting) return;
    const nextMs = Math.min(...[this.endMs, this.heldUntilMs].filter((ms) => ms > 0));
    const ms = Math.min(Math.max(Math.ceil(nextMs - this.host.nowMs()), 1), TIMER_MS_MAX);
    this.cancelTimer = this.host.after(ms, () => {
      this.endIfOver();
      this.setTimer();
    });
  }

  /**
   * The arguments for `begin` that recreate this pause on another thread. An end in the past means
   * no pause.
   */
  get state(): { endMs: number; isAll: boolean } {
    return { endMs: this.endMs, isAll: this.isAll };
  }

  /** True if a command with these flags must wait for the pause to end. */
  holds(flagBits: number): boolean {
    this.endIfOver();
    if (this.endMs > 0 && this.isAll) return true;
    return (
      (this.isOn || this.isFrozen || this.isFailingOver) &&
      (flagBits & (FLAG_WRITE | FLAG_MAY_REPLICATE)) !== 0
    );
  }

  add(session: Postponed): void {
    this.waiting.add(session);
    if (this.cancelTimer === null) this.setTimer();
  }

  /** Removes a closed session. */
  forget(session: Postponed): void {
    if (this.waiting.delete(session) && !this.hasWaiting) this.setTimer();
  }

  get hasWaiting(): boolean {
    return this.waiting.size > 0;
  }

  /** Resumes the waiting sessions in arrival order. Each may be postponed again. */
  release(): void {
    const sessions = [...this.waiting];
    this.waiting.clear();
    for (const session of sessions) session.waits.endPostponed();
  }
}
