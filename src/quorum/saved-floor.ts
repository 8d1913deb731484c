/** Keeps a group's floor in `elect.meta`: a restart must not lift the bound on what is given up. */
import type { Clock } from "../env/env.ts";
import type { Done } from "../env/files/disk.ts";
import { compareRanks, type Rank } from "../replication/rank.ts";
import type { Landmark } from "./primary-trail.ts";

/** A floor that keeps rising is saved once in so many timeouts. */
const FLOOR_TIMEOUTS = 10;

export type FloorHost = {
  readonly clock: Clock;
  readonly downAfterMs: number;
  /** `PrimaryTrail.floor`, while this member's data is below it. */
  current(): Landmark | null;
  write(floor: Landmark | null, done: Done): void;
};

export class SavedFloor {
  private readonly host: FloorHost;
  private written: Landmark | null;
  private durable: Landmark | null;
  private writtenMs = 0;
  /** The callers that wait for the last write; null once it has ended. */
  private waiting: (() => void)[] | null = null;

  constructor(host: FloorHost, saved: Landmark | null) {
    this.host = host;
    this.written = saved;
    this.durable = saved;
  }

  isSavedUpTo(rank: Rank): boolean {
    return this.durable !== null && compareRanks(this.durable.rank, rank) >= 0;
  }

  tick(): void {
    const { clock, current, downAfterMs } = this.host;
    const isDue = clock.monotonicMs() - this.writtenMs >= downAfterMs * FLOOR_TIMEOUTS;
    if (isDue || current() === null || this.written === null) this.save(() => {});
  }

  /** Calls back once the current floor is on disk, or its write has failed. */
  save(done: () => void): void {
    const floor = this.host.current();
    if (JSON.stringify(floor) !== JSON.stringify(this.written)) this.write(floor);
    if (this.waiting === null) done();
    else this.waiting.push(done);
  }

  private write(floor: Landmark | null): void {
    const waiting: (() => void)[] = [];
    this.waiting = waiting;
    this.written = floor;
    this.writtenMs = this.host.clock.monotonicMs();
    this.host.write(floor, (error) => {
      if (error === null) this.durable = floor;
      if (this.waiting === waiting) this.waiting = null;
      for (const done of waiting) done();
    });
  }
}
