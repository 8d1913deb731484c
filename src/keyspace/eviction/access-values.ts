/** The LRU or LFU values that the running command writes to the records it accesses. */
import { LFU_INITIAL, type LfuSettings, lfuAccess, lfuMinutes, lruClock } from "./last-use.ts";

/** No record has this access value. */
const NEVER_TOUCHED = -1;

export class AccessValues {
  /** The low 24 bits of the current Unix time in seconds. */
  lruClock = 0;
  /** The low 16 bits of the current Unix time in minutes. Kept up to date only with LFU. */
  lfuClock = 0;
  /** The access value of a new record. */
  newAccess = 0;
  /** `touch` skips a record that already has this access value. With LFU, it never matches. */
  touchedAccess = 0;
  /** Records store a usage counter instead of the time of their last use. */
  isLfu = false;
  readonly lfu: LfuSettings = { logFactor: 10, decayMinutes: 1 };
  /** False under the LRM policies, where only writes count as a use. */
  readsTouch = true;

  setTime(unixMs: number): void {
    this.lruClock = lruClock(unixMs);
    if (this.isLfu) this.lfuClock = lfuMinutes(unixMs);
    this.newAccess = this.isLfu ? lfuAccess(this.lfuClock, LFU_INITIAL) : this.lruClock;
    this.touchedAccess = this.isLfu ? NEVER_TOUCHED : this.lruClock;
  }

  /** Takes effect with the next `setTime`. */
  setMode(isLfu: boolean, logFactor: number, decayMinutes: number): void {
    this.isLfu = isLfu;
    this.lfu.logFactor = logFactor;
    this.lfu.decayMinutes = decayMinutes;
  }
}
