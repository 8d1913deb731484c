/**
 * The ranks that the primary has announced over time. They bound what an election gives up: while
 * the primary is missing, no member is elected that lacks what it had ten timeouts before it was
 * last heard. Sentinel has the same bound for a replica whose link is down.
 *
 * A voter applies the bound too, so it holds for a candidate that was down and has heard nothing.
 * A voter that has lost its folder cannot, so such a candidate needs a majority without it.
 */
import { compareRanks, type Rank } from "../replication/rank.ts";

/** In timeouts: the most that an election gives up, and the lag from which a member is reported. */
const LOSS_TIMEOUTS = 10;
const LAG_TIMEOUTS = 2;
const SAMPLES_PER_TIMEOUT = 4;

/** A rank that this member had as the primary. */
export type Landmark = { readonly id: string; readonly rank: Rank };

type Sample = Landmark & { readonly atMs: number };

export class PrimaryTrail {
  /** The least rank that may replace that member while it is missing; null for any. */
  floor: Landmark | null;
  private readonly timeoutMs: number;
  /** Those after the floor, oldest first. */
  private samples: Sample[] = [];
  private notedMs: number = Number.NEGATIVE_INFINITY;

  constructor(timeoutMs: number, floor: Landmark | null) {
    this.timeoutMs = timeoutMs;
    this.floor = floor;
  }

  /** The primary, which may be this member, has this rank now. */
  note(id: string, rank: Rank, nowMs: number): void {
    this.notedMs = nowMs;
    const latest = this.samples.at(-1) ?? this.floor;
    // An election has given up the rest already.
    if (latest !== null && compareRanks(rank, latest.rank) < 0) this.clear();
    const { samples, timeoutMs } = this;
    const isDue = nowMs - (samples.at(-1)?.atMs ?? -Infinity) >= timeoutMs / SAMPLES_PER_TIMEOUT;
    if (isDue) samples.push({ id, rank, atMs: nowMs });
    let least = this.floor?.rank;
    while (nowMs - samples[0]!.atMs >= LOSS_TIMEOUTS * timeoutMs) least = samples.shift()!.rank;
    if (least !== undefined) this.floor = { id, rank: least };
  }

  /** This member has heard a primary so lately that the bound holds by its own knowledge. */
  isRecent(nowMs: number): boolean {
    return nowMs - this.notedMs < LOSS_TIMEOUTS * this.timeoutMs;
  }

  clear(): void {
    this.floor = null;
    this.samples = [];
  }

  isBelowFloor(rank: Rank): boolean {
    return this.floor !== null && compareRanks(rank, this.floor.rank) < 0;
  }

  /** A copy of this rank lacks what the primary had two timeouts ago. */
  isLagging(rank: Rank, nowMs: number): boolean {
    const sample = this.samples.findLast(
      ({ atMs }) => nowMs - atMs >= LAG_TIMEOUTS * this.timeoutMs,
    );
    return sample === undefined ? this.isBelowFloor(rank) : compareRanks(rank, sample.rank) < 0;
  }
}
