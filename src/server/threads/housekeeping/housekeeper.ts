/**
 * Schedules a thread's housekeeping: a tick `hz` times a second, a slow tick once a second, and
 * unfinished tick work in between. A timer calls `turn` in a real thread; the simulator calls it by
 * its own clock.
 */
const SECOND_MS = 1000;
/**
 * The delay between catch-up slices while expiry or freeing is behind. With slices of 1 ms, that
 * work gets a quarter of the thread's time.
 */
const CATCH_UP_MS = 3;

export type Household = {
  /** True if work remains. */
  tick(): boolean;
  catchUp(): boolean;
  slowTick(): void;
  nowMs(): number;
  /** Ticks in a second; may change. */
  hz(): number;
};

export class Housekeeper {
  private readonly house: Household;
  private tickAt: number;
  private slowAt: number;
  /** When to call `catchUp` next; Infinity if there is no backlog. */
  private catchUpAt = Number.POSITIVE_INFINITY;

  constructor(house: Household) {
    this.house = house;
    const now = house.nowMs();
    this.tickAt = now + SECOND_MS / house.hz();
    this.slowAt = now + SECOND_MS;
  }

  /** Does the work that is due. Returns the milliseconds until the next call. */
  turn(): number {
    const { house } = this;
    const began = house.nowMs();
    if (began >= this.tickAt) {
      this.tickAt = began + SECOND_MS / house.hz();
      this.noteBehind(house.tick());
    } else if (began >= this.catchUpAt) {
      this.noteBehind(house.catchUp());
    }
    if (began >= this.slowAt) {
      this.slowAt = began + SECOND_MS;
      house.slowTick();
    }
    return Math.max(0, Math.min(this.tickAt, this.slowAt, this.catchUpAt) - house.nowMs());
  }

  get isBehind(): boolean {
    return this.catchUpAt !== Number.POSITIVE_INFINITY;
  }

  private noteBehind(isBehind: boolean): void {
    this.catchUpAt = isBehind ? this.house.nowMs() + CATCH_UP_MS : Number.POSITIVE_INFINITY;
  }
}
