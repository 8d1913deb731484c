/**
 * Detects a replica that stays behind a live primary, for `/readyz/copy`. Time counts only while
 * the primary keeps reporting, so an outage neither sets nor clears `isLagging`.
 */

/** A replica lags once it has been behind for this many timeouts. */
export const LAG_TIMEOUTS = 2;
export const LAGGING = "lagging: this replica has long been behind its primary";

export class LagWatch<Rank> {
  isLagging = false;
  /**
   * The rank to reach next: the primary's rank when the replica reached its previous goal. Null
   * while the replica is caught up.
   */
  private goal: Rank | null = null;
  private behindMs = 0;
  private heardMs = 0;

  /** The primary has just reported `primary`. `compare` is positive if its first rank is higher. */
  heard(
    { own, primary }: { own: Rank; primary: Rank },
    compare: (a: Rank, b: Rank) => number,
    { nowMs, timeoutMs }: { nowMs: number; timeoutMs: number },
  ): void {
    const { goal } = this;
    const limitMs = LAG_TIMEOUTS * timeoutMs;
    if (nowMs - this.heardMs <= timeoutMs) this.behindMs += nowMs - this.heardMs;
    this.heardMs = nowMs;
    if (compare(own, primary) >= 0) this.reset();
    else if (goal === null || compare(own, goal) >= 0) {
      // Clear `isLagging` only if the replica reached its goal within the time limit.
      this.isLagging &&= this.behindMs >= limitMs;
      this.goal = primary;
      this.behindMs = 0;
    } else if (compare(primary, goal) < 0) this.goal = primary;
    else this.isLagging ||= this.behindMs >= limitMs;
  }

  /** The replica has caught up, or is promoted. */
  reset(): void {
    this.isLagging = false;
    this.goal = null;
  }
}
