/**
 * CLIENT PAUSE as one thread knows it: until when, what of, and the sessions here that wait for its
 * end. Every thread is told of each change in the same order, by the control log, with the time at
 * which it was made; so all come to the same state whenever they are told. Times are of the
 * monotonic clock: where the system's is set meanwhile, a pause ends neither early nor late.
 *
 * While it lasts no key expires or is evicted: what is past its time is hidden and stays.
 */
import { FLAG_MAY_REPLICATE, FLAG_WRITE } from "../../commands/flags.ts";

/** What a session that waits is told. */
export type Postponed = { endPostponed(): void };

export type PauseHost = {
  nowMs(): number;
  /** Called when one that was on has ended, and sessions may wait for that: see `release`. */
  ended(): void;
};

export class Pause {
  isOn = false;
  /** Whatever writes waits, without an end of its own: the process is about to save and end. */
  isFrozen = false;
  /** Writes wait for the end of a FAILOVER; CLIENT UNPAUSE does not end that. */
  isFailingOver = false;
  /** Writes wait for a change of primary until then, whatever clients say; 0: they do not. */
  heldUntilMs = 0;
  private isAll = false;
  private endMs = 0;
  private readonly waiting: Set<Postponed> = new Set();
  private readonly host: PauseHost;

  constructor(host: PauseHost) {
    this.host = host;
  }

  /**
   * CLIENT PAUSE at `nowMs`. Redis: of two pauses the later end holds, and all is more than writes;
   * one without a time (0) has no end of its own.
   */
  begin(nowMs: number, endMs: number, isAll: boolean): void {
    const before = this.endMs > nowMs ? this.endMs : 0;
    this.isAll = isAll || (before > 0 && this.isAll);
    this.endMs = Math.max(before, endMs > nowMs ? endMs : 0);
    this.isOn = this.endMs > 0 || this.heldUntilMs > 0;
  }

  /** Ends the pause that clients have asked for. */
  end(): void {
    this.endMs = 0;
    this.isOn = this.heldUntilMs > 0;
    this.host.ended();
  }

  holdWrites(untilMs: number): void {
    const wasHeld = this.heldUntilMs > 0;
    this.heldUntilMs = untilMs;
    this.isOn = this.endMs > 0 || untilMs > 0;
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

  /** What `begin` brings about elsewhere; an end in the past is none. */
  get state(): { endMs: number; isAll: boolean } {
    return { endMs: this.endMs, isAll: this.isAll };
  }

  /** True if a command with these flags must wait for the end. */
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
  }

  /** The session is over. */
  forget(session: Postponed): void {
    this.waiting.delete(session);
  }

  get hasWaiting(): boolean {
    return this.waiting.size > 0;
  }

  /** Lets all that wait go on, in the order in which they came; each may come to wait again. */
  release(): void {
    const sessions = [...this.waiting];
    this.waiting.clear();
    for (const session of sessions) session.endPostponed();
  }
}
