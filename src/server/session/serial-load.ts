/**
 * Finds the load that more threads would not speed up: sessions that spend most of their time in
 * scripts under the same lock. That lock is the script lock, or the shard lock of one slot, such as
 * a queue's slot.
 *
 * Turns are timed only while scripts run. Waits for locks do not count, so that a session is judged
 * alike on one thread and on several.
 */
import type { Clock } from "../../env/env.ts";
import type { LockCounters } from "../../memory/lock.ts";
import { NO_SERIAL_LOAD, type SerialShare } from "../../observe/thread-loads.ts";

/**
 * A session becomes serial once it spends SERIAL_FROM of its time under one lock, and stays serial
 * down to SERIAL_UNTIL.
 */
const SERIAL_FROM = 0.4;
const SERIAL_UNTIL = 0.25;
/** At each new turn, the times of a session's earlier turns are multiplied by this factor. */
const DECAY = 0.9;

type SessionUse = { lock: number; lockedMs: number; busyMs: number; isSerial: boolean };

export type SerialLoadHost = {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly counters: Pick<LockCounters, "waitMs">;
  /** `isTiming` has changed. */
  activityChanged(): void;
};

export class SerialLoad {
  /** While true, the caller must call `turnBegins` and `turnEnded` around each turn. */
  isTiming = false;
  private readonly host: SerialLoadHost;
  private uses: WeakMap<object, SessionUse> = new WeakMap();
  private current: SessionUse | null = null;
  private turnBeganMs = 0;
  /** The lock with the most serial load in the last `report`, or -1. */
  private lock = -1;
  // Totals since the last report. The arrays are indexed by lock, and cover only serial sessions.
  private hasScripts = false;
  private turns = 0;
  private ms = 0;
  private readonly serialTurns: Float64Array;
  private readonly serialMs: Float64Array;

  /** Locks are numbered from 0 to `locks - 1`. */
  constructor(host: SerialLoadHost, locks: number) {
    this.host = host;
    this.serialTurns = new Float64Array(locks);
    this.serialMs = new Float64Array(locks);
  }

  /** Whether a session is serial on the lock that the last `report` named. */
  includes(session: object): boolean {
    const use = this.uses.get(session);
    return use?.isSerial === true && use.lock === this.lock;
  }

  scriptRan(lock: number, ms: number): void {
    this.hasScripts = true;
    if (!this.isTiming) this.setTiming(true);
    const use = this.current;
    if (use === null) return;
    // Find the session's main lock by a time-weighted majority vote, which ignores rare scripts.
    use.lockedMs += lock === use.lock ? ms : -ms;
    if (use.lockedMs >= 0) return;
    use.lock = lock;
    use.lockedMs = -use.lockedMs;
  }

  turnBegins(session: object): void {
    let use = this.uses.get(session);
    if (use === undefined) {
      use = { lock: -1, lockedMs: 0, busyMs: 0, isSerial: false };
      this.uses.set(session, use);
    }
    use.lockedMs *= DECAY;
    use.busyMs *= DECAY;
    this.current = use;
    this.turnBeganMs = this.workedMs();
  }

  turnEnded(): void {
    const use = this.current;
    if (use === null) return;
    this.current = null;
    const ms = this.workedMs() - this.turnBeganMs;
    use.busyMs += ms;
    use.isSerial = use.lockedMs > (use.isSerial ? SERIAL_UNTIL : SERIAL_FROM) * use.busyMs;
    this.turns++;
    this.ms += ms;
    if (!use.isSerial) return;
    this.serialTurns[use.lock]!++;
    this.serialMs[use.lock]! += ms;
  }

  /** The largest serial share of the thread's load since the last report. Called between turns. */
  report(): SerialShare {
    if (!this.isTiming) return NO_SERIAL_LOAD;
    const { ms, serialMs, serialTurns, turns } = this;
    const most = serialMs.reduce((a, b) => Math.max(a, b));
    const lock = most > 0 ? serialMs.indexOf(most) : -1;
    // Cap the share of time at the share of turns. Long script turns starve the other sessions, so
    // time alone understates their demand.
    const share = lock < 0 ? 0 : Math.min(most / ms, serialTurns[lock]! / turns);
    this.lock = lock;
    this.turns = 0;
    this.ms = 0;
    serialMs.fill(0);
    serialTurns.fill(0);
    if (!this.hasScripts) this.setTiming(false);
    this.hasScripts = false;
    return { lock, share };
  }

  private workedMs(): number {
    return this.host.clock.monotonicMs() - this.host.counters.waitMs;
  }

  private setTiming(isOn: boolean): void {
    this.isTiming = isOn;
    if (!isOn) this.uses = new WeakMap();
    this.host.activityChanged();
  }
}
