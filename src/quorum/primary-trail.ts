/**
 * The ranks that the primary has announced over time. They bound what an election gives up: while
 * the primary is missing, no member is elected that lacks what it had ten timeouts before it was
 * last heard. Sentinel has the same bound for a replica whose link is down.
 *
 * A voter applies the bound too, so it holds for a candidate that was down and has heard nothing.
 * A voter that has lost its folder cannot, so such a candidate needs a majority without it.
 *
 * A planned stop gives up nothing: the position of the last write then becomes the bound.
 */
import { LAG_TIMEOUTS } from "../replication/lag-watch.ts";
import { compareRanks, type Rank } from "../replication/rank.ts";

/** In timeouts: the most that an election gives up. */
export const LOSS_TIMEOUTS = 10;
const SAMPLES_PER_TIMEOUT = 4;

/** A rank that this member had as the primary. */
export type Landmark = { readonly id: string; readonly rank: Rank };

type Sample = Landmark & { readonly atMs: number };

function isBelow(rank: Rank, landmark: Landmark | null): boolean {
  return landmark !== null && compareRanks(rank, landmark.rank) < 0;
}

export class PrimaryTrail {
  /** What the primary had ten timeouts ago. */
  private oldest: Landmark | null;
  /** Where its writes have last stopped for a shutdown. */
  private final: Landmark | null = null;
  private readonly timeoutMs: number;
  /** Those after `oldest`, oldest first. */
  private samples: Sample[] = [];
  private notedMs: number = Number.NEGATIVE_INFINITY;

  constructor(timeoutMs: number, floor: Landmark | null) {
    this.timeoutMs = timeoutMs;
    this.oldest = floor;
  }

  /** The least rank that may replace that member while it is missing; null for any. */
  get floor(): Landmark | null {
    const { final, oldest } = this;
    return oldest === null || isBelow(oldest.rank, final) ? final : oldest;
  }

  /** Null if the primary's data will not come back. */
  noteFinal(final: Landmark | null): void {
    this.final = final;
    // The primary has logged no write since.
    if (final !== null && isBelow(final.rank, this.oldest)) this.oldest = final;
  }

  /** The primary, which may be this member, has this rank now. */
  note(id: string, rank: Rank, nowMs: number): void {
    this.notedMs = nowMs;
    const latest = this.samples.at(-1) ?? this.oldest;
    // An election has given up the rest already.
    if (isBelow(rank, latest) || isBelow(rank, this.final)) this.clear();
    this.final &&= { id, rank: this.final.rank };
    const { samples, timeoutMs } = this;
    const isDue = nowMs - (samples.at(-1)?.atMs ?? -Infinity) >= timeoutMs / SAMPLES_PER_TIMEOUT;
    if (isDue) samples.push({ id, rank, atMs: nowMs });
    let least = this.oldest?.rank;
    while (nowMs - samples[0]!.atMs >= LOSS_TIMEOUTS * timeoutMs) least = samples.shift()!.rank;
    if (least !== undefined) this.oldest = { id, rank: least };
  }

  /** This member has heard a primary so lately that the bound holds by its own knowledge. */
  isRecent(nowMs: number): boolean {
    return nowMs - this.notedMs < LOSS_TIMEOUTS * this.timeoutMs;
  }

  clear(): void {
    this.oldest = null;
    this.final = null;
    this.samples = [];
  }

  isBelowFloor(rank: Rank): boolean {
    return isBelow(rank, this.floor);
  }

  /** A copy of this rank lacks what the primary had two timeouts ago. */
  isLagging(rank: Rank, nowMs: number): boolean {
    return this.lacksAsOf(rank, nowMs - LAG_TIMEOUTS * this.timeoutMs);
  }

  /** A copy of this rank lacks what the primary had at its last sample before this time. */
  lacksAsOf(rank: Rank, thenMs: number): boolean {
    const sample = this.samples.findLast(({ atMs }) => atMs <= thenMs);
    return isBelow(rank, sample ?? this.oldest);
  }
}
