/**
 * Eviction: removes the keys that `maxmemory-policy` chooses.
 *
 * As in Redis, a few keys are drawn at random and merged into a pool of the sixteen best
 * candidates. The best candidate is evicted. Every key of every database has the same chance. Each
 * thread has its own pool.
 *
 * A step locks one shard, and never waits for the lock. The step draws enough keys from that shard
 * for a few evictions, and evicts the best candidates for as long as they are in that shard. Each
 * candidate is looked up again first, and dropped if it is gone or has been used since. Nothing is
 * allocated. An expired key that is drawn counts as expired, not as evicted.
 */

import { FLAG_EXPIRY } from "../../structures/record.ts";
import type { Database } from "../database.ts";
import type { ShardLocks } from "../flush.ts";
import type { Store } from "../store.ts";
import { frequencyAt, idleSeconds, LFU_MAX } from "./last-use.ts";
import { EvictionPool } from "./pool.ts";
import { EvictionSamples } from "./samples.ts";
import { KeyWeights } from "./weights.ts";

/** Outcomes of `removeSome`. */
export const REMOVED = 1;
/** The policy allows none of the remaining keys to be evicted. */
export const NOTHING_LEFT = 2;
/** The locks were busy, or the drawn keys were gone: try again later. */
export const NOT_NOW = 3;

/** The most rounds of draws in one call of `removeSome`. */
const TRIES = 16;
/** Eviction reports NOTHING_LEFT after drawing this many keys that other servers own. */
const FOREIGN_KEYS_MAX = 4096;
/**
 * The number of keys evicted per sample. Neighboring keys are cheap to read, so one large sample
 * costs less than several small ones, and its best keys are as good a choice.
 */
const EVICTIONS_PER_DRAW = 4;
/** The most keys that one call of `removeSome` removes, including expired keys. */
export const REMOVALS_MAX = 16;
/** The stride through the drawn keys, so that neighbors are seldom evicted together. */
const STEP = 7;

export type EvictionPolicy = {
  /** The criterion; "none" evicts nothing. */
  by: "none" | "lru" | "lfu" | "ttl" | "random";
  /** Only keys with an expiry are evicted. */
  isVolatile: boolean;
};

/** A policy by its name in the configuration. */
export function evictionPolicy(name: string): EvictionPolicy {
  const [keys, by] = name.split("-");
  if (by === undefined) return { by: "none", isVolatile: false };
  // LRM differs from LRU only in what counts as a use.
  return {
    by: (by === "lrm" ? "lru" : by) as EvictionPolicy["by"],
    isVolatile: keys === "volatile",
  };
}

export class Eviction {
  /** Keys that the last `removeSome` removed, and their bytes. */
  removed = 0;
  freedBytes = 0;
  private policy: EvictionPolicy = { by: "none", isVolatile: false };
  private isRandom = false;
  private samples = 0;
  private readonly store: Store;
  private readonly locks: ShardLocks;
  private readonly weights: KeyWeights;
  private readonly drawn: EvictionSamples;
  private readonly pool: EvictionPool = new EvictionPool();
  private wantedBytes = 0;
  /** How many of the keys drawn in this `removeSome` call belong to other servers. */
  private foreignKeys = 0;
  private samplesLeft = 0;
  /** How many more keys may be evicted before a new sample must be drawn. */
  private evictionsDrawn = 0;
  private readonly drawAndEvict: () => void;
  private readonly evictCandidates: () => void;
  /** The shard that is locked, and the index in the pool of the best candidate to evict there. */
  private shard = 0;
  private candidate = 0;
  /** The current time for scoring: the LRU clock, and the minutes for LFU. */
  private clock = 0;
  private minutes = 0;

  constructor(store: Store, locks: ShardLocks) {
    this.store = store;
    this.locks = locks;
    // A random number below `n`, without a division. The bias is at most n in 2^32.
    const below = (n: number): number => Math.floor((store.random.u32() * n) / 2 ** 32);
    this.weights = new KeyWeights(store, below);
    this.drawn = new EvictionSamples(store, this.weights, below);
    this.drawAndEvict = () => this.drawLocked();
    this.evictCandidates = () => this.evictLocked();
  }

  configure(policy: EvictionPolicy, samples: number): void {
    this.policy = policy;
    this.isRandom = policy.by === "random";
    this.samples = samples;
    this.drawn.configure(samples * EVICTIONS_PER_DRAW, policy.isVolatile);
    this.pool.clear();
    this.evictionsDrawn = 0;
    this.weights.reset(policy.isVolatile);
  }

  get evicts(): boolean {
    return this.policy.by !== "none";
  }

  /**
   * Removes a few keys, stopping early once it has freed `bytes`. Returns REMOVED, NOTHING_LEFT or
   * NOT_NOW. The caller must hold no shard lock.
   */
  removeSome(bytes: number): number {
    this.removed = 0;
    this.freedBytes = 0;
    this.wantedBytes = bytes;
    if (!this.evicts) return NOTHING_LEFT;
    this.foreignKeys = 0;
    for (let n = 0; n < TRIES + this.foreignKeys && this.removed === 0; n++) {
      if (this.foreignKeys >= FOREIGN_KEYS_MAX) return NOTHING_LEFT;
      const hasKeys = this.isRandom ? this.drawSamples(1) : this.drawCandidates();
      if (this.removed === 0 && !this.isRandom) this.evictBest();
      if (!hasKeys && this.removed === 0) return NOTHING_LEFT;
    }
    return this.removed > 0 ? REMOVED : NOT_NOW;
  }

  /**
   * True if eviction must skip this key. Only the server that writes a key may evict it. A thread
   * with stale settings may not know which server that is, so it skips every key.
   */
  private passesOver(db: Database, p: number, slot: number): boolean {
    if (!db.isForeign(p, slot)) return this.store.hasStaleSettings;
    this.foreignKeys++;
    return true;
  }

  /** Draws enough keys for one more eviction. False if there are none. */
  private drawCandidates(): boolean {
    if (this.evictionsDrawn > 0 && this.pool.length > 0) return true;
    // Allow one eviction even if the draw gets no lock, since the pool may hold a candidate.
    this.evictionsDrawn = 1;
    return this.drawSamples(this.samples * EVICTIONS_PER_DRAW);
  }

  /** Draws `samples` keys, and evicts the best under the same lock. False if there are none. */
  private drawSamples(samples: number): boolean {
    const { weights } = this;
    this.samplesLeft = samples;
    // Make at most `samples` attempts, so that the loop ends even if every shard is busy.
    for (let n = 0; n < samples && this.samplesLeft > 0; n++) {
      if (!weights.draw()) return false;
      this.shard = weights.shard;
      this.locks.tryShard(weights.shard, this.drawAndEvict);
    }
    return true;
  }

  private drawLocked(): void {
    const { drawn, weights } = this;
    const db = this.store.databases[weights.database]!;
    if (this.isRandom) {
      drawn.drawEach(db, EVICTIONS_PER_DRAW);
      this.evictDrawn(db);
      return;
    }
    this.samplesLeft -= drawn.drawRun(db, this.samplesLeft);
    this.consider(db);
    if (this.samplesLeft > 0) return;
    this.evictionsDrawn = EVICTIONS_PER_DRAW;
    this.candidate = this.pool.length - 1;
    this.evictLocked();
  }

  /** Adds the drawn keys to the pool if they beat its candidates. */
  private consider(db: Database): void {
    const { drawn, pool } = this;
    const { count, found, accesses, heads } = drawn;
    const isTtl = this.policy.by === "ttl";
    this.clock = this.store.access.lruClock;
    this.minutes = this.store.access.lfuClock;
    // A step that is smaller than the count and coprime with it visits each key once.
    const step = count < STEP || count % STEP === 0 ? 1 : STEP;
    for (let left = count, n = 0; left > 0; left--) {
      let state = accesses[n]!;
      if ((heads[n]! & FLAG_EXPIRY) === 0) {
        const score = this.scoreOf(state);
        if (pool.takes(score)) this.offer(db, n, score, state);
      } else {
        const expiry = db.expiryOf(found.records[n]!);
        if (isTtl) state = expiry;
        const score = this.scoreOf(state);
        if (this.store.now > expiry) this.expire(db, drawn.slots[n]!, found.records[n]!);
        else if (pool.takes(score)) this.offer(db, n, score, state);
      }
      n += step;
      if (n >= count) n -= count;
    }
  }

  private offer(db: Database, n: number, score: number, state: number): void {
    const { pool, drawn } = this;
    const { found } = drawn;
    const p = found.records[n]!;
    if (this.passesOver(db, p, drawn.slots[n]!)) return;
    const entry = pool.offer(score, state, p);
    if (entry < 0) return;
    const slot = drawn.slots[n]!;
    pool.databases[entry] = db.index;
    pool.slots[entry] = slot;
    pool.segments[entry] = found.segments[n]!;
    pool.places[entry] = found.places[n]!;
    pool.hashes[entry] = this.hashOf(db, slot, p);
  }

  /** The key's hash, or 0 if the slot's table can remove the key without it. */
  private hashOf(db: Database, slot: number, p: number): number {
    const { table } = this.store;
    return table.needsHash(db.tables.rootOf(slot)) ? table.hashOf(p) : 0;
  }

  /** Removes an expired key. */
  private expire(db: Database, slot: number, p: number): void {
    if (this.removed === REMOVALS_MAX || !this.store.heap.work.mayRemove) return;
    const bytes = db.bytesUsed(p);
    if (!db.expireIfDue(p, slot)) return;
    this.freedBytes += bytes;
    this.removed++;
  }

  /** A key with a higher score is evicted sooner. */
  private scoreOf(state: number): number {
    const { by } = this.policy;
    if (by === "lru") return idleSeconds(state, this.clock);
    if (by === "ttl") return -state;
    return LFU_MAX - frequencyAt(state, this.minutes, this.store.access.lfu.decayMinutes);
  }

  /** The value that a key's score is computed from: its expiry time or its access value. */
  private stateOf(db: Database, p: number): number {
    return this.policy.by === "ttl" ? db.expiryOf(p) : db.accessOf(p);
  }

  /** Evicts the best remaining candidates whose locks are free. */
  private evictBest(): void {
    const { pool, store } = this;
    for (let at = pool.length - 1; at >= 0 && this.removed === 0; at--) {
      this.candidate = at;
      this.shard = store.shardOf(pool.slots[pool.order[at]!]!);
      if (this.locks.tryShard(this.shard, this.evictCandidates)) at = this.candidate + 1;
    }
  }

  /** True while there is more to evict under the current lock. */
  private goesOn(): boolean {
    return this.freedBytes < this.wantedBytes && this.store.heap.work.mayRemove;
  }

  /** Evicts the best candidates for as long as they belong to the locked shard. */
  private evictLocked(): void {
    const { pool, store } = this;
    while (this.evictionsDrawn > 0 && this.candidate >= 0 && this.goesOn()) {
      const entry = pool.order[this.candidate]!;
      if (store.shardOf(pool.slots[entry]!) !== this.shard) return;
      pool.drop(this.candidate--);
      this.evictEntry(entry);
    }
  }

  private evictEntry(entry: number): void {
    const { pool } = this;
    const db = this.store.databases[pool.databases[entry]!]!;
    const p = pool.records[entry]!;
    const slot = pool.slots[entry]!;
    const hash = pool.hashes[entry]!;
    const segment = pool.segments[entry]!;
    const root = db.tables.rootOf(slot);
    const place = pool.places[entry]!;
    if (!this.store.table.findPlaced(root, hash, segment, place, p)) return;
    // The record may have been used, or its block reused for another key, since it was drawn.
    if (this.stateOf(db, p) !== pool.states[entry]!) return;
    if (this.policy.isVolatile && db.expiryOf(p) === 0) return;
    if (this.passesOver(db, p, slot) || this.store.kept.postpones(db.index, slot, p)) return;
    this.evictionsDrawn--;
    this.removed++;
    this.freedBytes += db.evictFound(p, slot, hash);
  }

  /** Evicts the drawn keys, for the random policies. */
  private evictDrawn(db: Database): void {
    const { drawn, store } = this;
    const { found, slots } = drawn;
    for (let n = 0; n < drawn.count && this.goesOn(); n++) {
      const p = found.records[n]!;
      const slot = slots[n]!;
      const root = db.tables.rootOf(slot);
      const hash = this.hashOf(db, slot, p);
      const segment = found.segments[n]!;
      // A key that was drawn twice may already be evicted.
      if (!store.table.findPlaced(root, hash, segment, found.places[n]!, p)) continue;
      if (this.passesOver(db, p, slot) || store.kept.postpones(db.index, slot, p)) continue;
      const expiry = db.expiryOf(p);
      if (expiry !== 0 && store.now > expiry) {
        this.expire(db, slot, p);
        continue;
      }
      this.removed++;
      this.freedBytes += db.evictFound(p, slot, hash);
    }
  }
}
