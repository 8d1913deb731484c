/**
 * Keeps a group's floor in `elect.meta`: a restart must not lift the bound on what is given up.
 *
 * The floor is saved while this member's data is below it. It is also saved while only the files
 * are, as old snapshots may be, but just for a primary with persistence: no other comes back with
 * more than those snapshots have.
 */
import { mark } from "../base/mark.ts";
import type { Clock } from "../env/env.ts";
import type { Done } from "../env/files/disk.ts";
import type { Filing } from "../replication/groups/group-data.ts";
import { compareRanks, type Rank } from "../replication/rank.ts";
import { FiledRank } from "./filed-rank.ts";
import { type Landmark, LOSS_TIMEOUTS, type PrimaryTrail } from "./primary-trail.ts";

/** A floor that keeps rising is saved once in so many timeouts. */
const FLOOR_TIMEOUTS = 10;

export type FloorHost = {
  readonly clock: Clock;
  readonly downAfterMs: number;
  readonly trail: Pick<PrimaryTrail, "floor" | "isBelowFloor">;
  readonly persistentMembers: { has(id: string): boolean };
  /** The rank of the data in memory. */
  rank(): Rank;
  write(floor: Landmark | null, done: Done): void;
};

export class SavedFloor {
  private readonly host: FloorHost;
  private readonly filed: FiledRank;
  private written: Landmark | null;
  private durable: Landmark | null;
  private writtenMs = 0;
  /** The callers that wait for the last write; null once it has ended. */
  private waiting: (() => void)[] | null = null;

  constructor(host: FloorHost, saved: Landmark | null) {
    this.host = host;
    this.filed = new FiledRank(LOSS_TIMEOUTS * host.downAfterMs);
    this.written = saved;
    this.durable = saved;
  }

  isSavedUpTo(rank: Rank): boolean {
    return this.durable !== null && compareRanks(this.durable.rank, rank) >= 0;
  }

  /** Call with each report of the data, after `rank` has taken it. */
  noteFiles(filing: Filing): void {
    this.filed.note(this.host.rank(), filing, this.host.clock.monotonicMs());
  }

  /** The floor that the file should have. */
  private get current(): Landmark | null {
    const { persistentMembers, rank, trail } = this.host;
    const { floor } = trail;
    if (floor === null || trail.isBelowFloor(rank())) return floor;
    if (!persistentMembers.has(floor.id) || !trail.isBelowFloor(this.filed.rank)) return null;
    mark("a member with old files saves the floor");
    return floor;
  }

  tick(): void {
    const { clock, downAfterMs } = this.host;
    const isDue = clock.monotonicMs() - this.writtenMs >= downAfterMs * FLOOR_TIMEOUTS;
    if (isDue || this.current?.id !== this.written?.id) this.save(() => {});
  }

  /** Calls back once the current floor is on disk, or its write has failed. */
  save(done: () => void): void {
    const floor = this.current;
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
