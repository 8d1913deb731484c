/**
 * A thread's best candidates for eviction: up to POOL_SIZE, with the best last.
 *
 * Commands run while a candidate is in the pool, so a candidate is only a hint: a record's place
 * and access value. The record must be found again before it is read. Among equal scores the later
 * candidate wins, since it is still in the cache.
 */

export const POOL_SIZE = 16;

export class EvictionPool {
  length = 0;
  /**
   * Indexes into the arrays below. The first `length` are in use, sorted with the best candidate
   * last. Sorting moves only these indexes.
   */
  readonly order: Uint8Array = Uint8Array.from({ length: POOL_SIZE }, (_, i) => i);
  // By entry.
  /** A higher score is evicted sooner. */
  readonly scores: Float64Array = new Float64Array(POOL_SIZE);
  /**
   * The access value or expiry time that the score was computed from. If the record has a different
   * value now, the candidate is stale.
   */
  readonly states: Float64Array = new Float64Array(POOL_SIZE);
  readonly records: Int32Array = new Int32Array(POOL_SIZE);
  /** Where the record was: database, slot, segment and place. */
  readonly databases: Int32Array = new Int32Array(POOL_SIZE);
  readonly slots: Int32Array = new Int32Array(POOL_SIZE);
  readonly segments: Int32Array = new Int32Array(POOL_SIZE);
  readonly places: Int32Array = new Int32Array(POOL_SIZE);
  /** Hash of the key, if the table needed it. */
  readonly hashes: Int32Array = new Int32Array(POOL_SIZE);

  /** True if a candidate with this score would be accepted. */
  takes(score: number): boolean {
    return this.length < POOL_SIZE || score > this.scoreAt(0);
  }

  private scoreAt(index: number): number {
    return this.scores[this.order[index]!]!;
  }

  /**
   * Adds a candidate. It replaces any entry for the same record; otherwise, in a full pool, it
   * replaces the worst entry. Returns its entry, whose other fields the caller fills, or -1 if its
   * score is too low.
   */
  offer(score: number, state: number, record: number): number {
    const known = this.indexOf(record);
    if (known >= 0) this.drop(known);
    if (!this.takes(score)) return -1;
    if (this.length === POOL_SIZE) this.drop(0);
    const { order, scores } = this;
    const entry = order[this.length]!;
    let at = this.length++;
    for (; at > 0; at--) {
      const before = order[at - 1]!;
      if (scores[before]! <= score) break;
      order[at] = before;
    }
    order[at] = entry;
    scores[entry] = score;
    this.states[entry] = state;
    this.records[entry] = record;
    return entry;
  }

  drop(index: number): void {
    const { order } = this;
    const entry = order[index]!;
    const last = --this.length;
    for (let i = index; i < last; i++) order[i] = order[i + 1]!;
    order[last] = entry;
  }

  clear(): void {
    this.length = 0;
  }

  private indexOf(record: number): number {
    const { order, records } = this;
    let i = this.length - 1;
    while (i >= 0 && records[order[i]!] !== record) i--;
    return i;
  }
}
