/**
 * Runs a query over the shards, one lock at a time. Like KEYS it sees no single moment, but it
 * meets each key that matches throughout exactly once.
 *
 * Its methods are generators: see steps.ts. Keys and hashes are kept across a yield; pointers only
 * by `ShardTerms`.
 */
import { HASH_END, scanUnordered } from "../../structures/table-walks.ts";
import type { Index } from "../definitions/index-catalog.ts";
import { type Document, ScannedDocument } from "../index/document.ts";
import { X_DOCUMENTS } from "../index/index-memory.ts";
import { type Indexes, SLICE_WORK } from "../index/indexes.ts";
import { PAUSE, type Steps } from "../steps.ts";
import { refuse } from "../word-reader.ts";
import { Candidates } from "./candidates.ts";
import { areAllLive, type FirstPage, offerFirstPage } from "./first-page.ts";
import { IndexReader } from "./index-reader.ts";
import { Matcher, type Scoring } from "./matcher.ts";
import { mayMatch, Planner } from "./planner.ts";
import type { Pattern, Query, Term } from "./query-tree.ts";
import { BM25STD, type ScoreOptions } from "./scorers.ts";
import { type ShardSurvey, SURVEYED_MAX, surveyOf } from "./shard-survey.ts";
import { canSift, Sieve, type Tally } from "./sieve.ts";
import type { SlotFilter } from "./slot-filter.ts";
import { Statistics } from "./statistics.ts";

/** The shard's index has gone in the middle of a walk, so the query must begin again. */
export class Interruption {}
class Timeout {}

/** Whether a stale shard is built first if memory allows, or scanned; or all shards are scanned. */
export type Strategy = "build" | "as-is" | "scan";

export type Visitor = {
  visit(document: Document, score: number): void;
  /** With KNN: the distance beyond which documents are of no use any more. */
  reach(): number;
  readonly tally?: Tally | undefined;
  readonly page?: FirstPage | undefined;
  /** Only these keys are visited. */
  readonly keys?: ReadonlySet<string> | null;
};

/** The most documents of a plan, whose lists must be followed under one lock. */
const PLANNED_MAX = 65_536;

export class Traversal {
  readonly indexes: Indexes;
  readonly index: Index;
  readonly query: Query;
  readonly reader: IndexReader;
  readonly first: number;
  readonly last: number;
  /** The shard that was locked last. */
  shard = 0;
  /** TIMEOUT has ended the walk early. */
  hasTimedOut = false;
  /** The open shard has keys outside of `slots`, so its index must not be counted wholesale. */
  hasStrays = false;
  /** Null if all keys count. */
  private readonly slots: SlotFilter | null;
  private readonly strategy: Strategy;
  private readonly planner: Planner;
  private readonly candidates: Candidates;
  private deadlineMs = Infinity;
  private readonly survey: ShardSurvey;
  /** The shards that may have matches. */
  private readonly promising: number[] = [];

  constructor(
    indexes: Indexes,
    index: Index,
    query: Query,
    strategy: Strategy,
    slots: SlotFilter | null = null,
  ) {
    this.slots = slots;
    this.indexes = indexes;
    this.index = index;
    this.query = query;
    this.strategy = strategy;
    this.reader = new IndexReader(indexes, index.definition, query);
    [this.first, this.last] = indexes.shardsOf(index.definition);
    this.planner = new Planner(this.reader, this.last - this.first + 1);
    this.candidates = new Candidates(this.reader);
    this.survey = surveyOf(index, indexes.memory, indexes.store.shards);
    if (query.timeoutMs > 0) this.deadlineMs = indexes.store.clock.monotonicMs() + query.timeoutMs;
  }

  /** Counts work. True if the slice is used up: the caller must then yield PAUSE. */
  spend(work: number): boolean {
    return (this.indexes.work += work) >= SLICE_WORK;
  }

  /** The shard has just been locked. False if it must be scanned. */
  open(shard: number): boolean {
    const head = this.strategy === "scan" ? 0 : this.indexes.builtHead(shard, this.index);
    this.shard = shard;
    this.hasStrays = this.slots?.findsStrays(shard) === true;
    this.reader.open(shard, head);
    if (head !== 0 && this.query.hasWeights) this.survey.note(shard, head);
    return head !== 0;
  }

  /** Lets other clients run. Only here is the deadline checked. */
  private *rest(): Steps {
    if (this.deadlineMs < Infinity && this.indexes.store.clock.monotonicMs() >= this.deadlineMs)
      throw new Timeout();
    yield PAUSE;
  }

  private *pause(): Steps {
    yield* this.rest();
    yield this.shard;
    this.open(this.shard);
  }

  /**
   * Helps to build the stale shards, while the pace promises an end in so many slices. They take
   * turns, so that no lock is taken twice in a row. Returns the shards that only lack more time.
   */
  *build(slices: number): Steps<number[]> {
    const { index, indexes } = this;
    const stale: number[] = [];
    if (this.strategy !== "build") return stale;
    for (let shard = this.first; shard <= this.last; shard++) stale.push(shard);
    const all = stale.length;
    for (let used = 0; stale.length > 0;) {
      const shard = stale.shift()!;
      yield shard;
      if (indexes.build(shard, index) === "more") stale.push(shard);
      if (!this.spend(1)) continue;
      if (used++ / slices > 1 - stale.length / all) break;
      yield* this.rest();
    }
    return stale;
  }

  /** The shard has just been locked, and is stale. True if it has an index afterwards. */
  private *complete(shard: number): Steps<boolean> {
    const { index, indexes } = this;
    if (this.strategy !== "build") return false;
    if (indexes.build(shard, index) === "more") {
      yield* this.build(Infinity);
      yield shard;
    }
    return this.open(shard);
  }

  /** Locks and opens a shard. False if it must be scanned. */
  *enter(shard: number): Steps<boolean> {
    if (this.spend(1)) yield* this.rest();
    yield shard;
    return this.open(shard) || (yield* this.complete(shard));
  }

  /** Visits the keys of the locked shard that have a prefix of the index. */
  *eachKey(visit: (key: string) => void): Steps {
    const { index, indexes, shard } = this;
    const cursor = indexes.firstKeys(shard, index.definition);
    for (;;) {
      const keys = indexes.nextKeys(shard, index.definition, cursor);
      if (keys === null) return;
      yield* this.eachOf(this.hasStrays ? keys.filter((key) => !this.isStray(key)) : keys, visit);
    }
  }

  private isStray(key: string): boolean {
    return this.hasStrays && !this.slots!.hasKey(key);
  }

  private *eachOf(keys: readonly string[], visit: (key: string) => void): Steps {
    if (this.spend(1)) yield* this.pause();
    for (const key of keys) {
      visit(key);
      if (this.spend(2)) yield* this.pause();
    }
  }

  /** Sorts out the shards that need no lock for that. Returns the others. */
  private surveyShards(statistics: Statistics | null): number[] {
    const { first, last, query, survey } = this;
    const unknown: number[] = [];
    const isSurveyed =
      this.strategy !== "scan" &&
      first < last &&
      query.terms.length <= SURVEYED_MAX &&
      (statistics === null ? query.terms.length > 0 : query.patterns.length === 0);
    if (isSurveyed) survey.run(query.terms, this.reader.names);
    let present = -1;
    let isPromising = true;
    const has = (leaf: Term | Pattern): boolean =>
      leaf.kind === "pattern" || (present & (1 << leaf.number)) !== 0;
    for (let shard = first; shard <= last; shard++) {
      if (this.slots?.hasShard(shard) === false) continue;
      if (!isSurveyed || survey.present[shard] === -1) {
        unknown.push(shard);
        continue;
      }
      statistics?.addSurveyed(survey, shard);
      if (present !== survey.present[shard]) {
        present = survey.present[shard]!;
        isPromising = mayMatch(query.root, has);
      }
      if (isPromising) this.promising.push(shard);
    }
    return unknown;
  }

  private *gather(statistics: Statistics, shards: readonly number[]): Steps {
    const { index, indexes, query, reader } = this;
    const count = (key: string): void => {
      const analysis = indexes.analyzeKey(index.definition, key, 0)?.analysis;
      if (typeof analysis === "object") statistics.addDocument(analysis);
      this.spend(query.patterns.length);
    };
    const has = (leaf: Term | Pattern): boolean =>
      leaf.kind === "term" ? reader.rowOf(leaf) !== 0 : reader.terms.expansionOf(leaf)?.size !== 0;
    for (const shard of shards) {
      if (this.spend(1)) yield* this.rest();
      yield shard;
      if (!this.open(shard) && !(yield* this.complete(shard))) {
        this.promising.push(shard);
        yield* this.eachKey(count);
        continue;
      }
      statistics.addShard(reader);
      if (query.terms.length > SURVEYED_MAX || mayMatch(query.root, has))
        this.promising.push(shard);
      this.spendOnTerms();
    }
  }

  private spendOnTerms(): void {
    this.spend(this.reader.terms.work);
    this.reader.terms.work = 0;
  }

  private scanned(key: string): Document | null {
    const { index, indexes } = this;
    const { now } = indexes.store;
    const p = indexes.recordOf(key);
    if (p === 0 || this.isStray(key) || (indexes.db.expiryOf(p) || Infinity) < now) return null;
    let found = indexes.analyzeKey(index.definition, key, 0);
    if (typeof found?.analysis === "object" && indexes.dueOf(p) < now)
      found = indexes.analyzeKey(index.definition, key, now);
    if (typeof found?.analysis !== "object") return null;
    const rank = indexes.rankOf(this.shard, index, key);
    return new ScannedDocument({ key, rank }, found.content, found.analysis, this.query);
  }

  indexed(number: number): Document | null {
    const { indexes, reader } = this;
    if (!reader.moveTo(number) || (this.hasStrays && this.isStray(reader.key))) return null;
    return reader.dueMs < indexes.store.now ? this.scanned(reader.key) : reader;
  }

  private named(key: string): Document | null {
    const { head, memory } = this.reader;
    if (head === 0) return this.scanned(key);
    const document = memory.find(memory.word(head, X_DOCUMENTS), key);
    return document === 0 ? null : this.indexed(memory.numberOf(document));
  }

  /** A document of a shard that has just been locked. */
  revisit(shard: number, key: string): Document | null {
    this.open(shard);
    return this.named(key);
  }

  /** Visits the matches, apart from the KNN clause. Without `options` all scores are 0. */
  *run(visitor: Visitor, options: ScoreOptions | null): Steps {
    const { query } = this;
    // The default scorer gives ranges nothing.
    const isScored = options !== null && (query.hasWeights || options.scorer !== BM25STD);
    try {
      const scoring = isScored ? { options, statistics: new Statistics(query) } : null;
      const unknown = this.surveyShards(scoring?.statistics ?? null);
      if (scoring === null) this.promising.push(...unknown);
      else if (unknown.length > 0) yield* this.gather(scoring.statistics, unknown);
      // The order of groups, and the rounding of sums, must not depend on what the survey knew.
      if (unknown.length > 0) this.promising.sort((a, b) => a - b);
      let best = 0;
      if (scoring?.options.scorer.isNormalized) {
        const visit = (_: Document, score: number): void => void (best = Math.max(best, score));
        yield* this.walk({ visit, reach: () => Infinity }, scoring, 1);
      }
      yield* this.walk(visitor, scoring, best || 1);
    } catch (error) {
      if (!(error instanceof Timeout)) throw error;
      if (query.failsOnTimeout) refuse("Timeout limit was reached");
      this.hasTimedOut = true;
    }
  }

  private *walk(visitor: Visitor, scoring: Scoring | null, divisor: number): Steps {
    const { index, query, reader } = this;
    const matcher = new Matcher(index.definition, query, scoring);
    const test = (document: Document | null): void => {
      if (document === null) return;
      matcher.work = 0;
      const score = matcher.match(document);
      if (!Number.isNaN(score)) visitor.visit(document, score / divisor);
      this.spend(matcher.work >> 2);
    };
    const testKey = (key: string): void => test(this.named(key));
    const postponed: string[] = [];
    // A slice may run over, since a postponed document costs a name and a lookup.
    const offer = (number: number): void => {
      if (++this.indexes.work < 2 * SLICE_WORK) test(this.indexed(number));
      else if (reader.moveTo(number)) postponed.push(reader.key);
    };
    const offerDocument = (document: number): void => offer(reader.memory.numberOf(document));
    const { tally } = visitor;
    const sieve =
      tally && canSift(query, scoring) ? new Sieve(reader, query, scoring, tally) : null;
    const listed = visitor.keys && this.indexes.keysByShard(index.definition, visitor.keys);
    for (const shard of this.promising) {
      if (listed && !listed.has(shard)) continue;
      if (this.spend(1)) yield* this.rest();
      yield shard;
      const isIndexed = this.open(shard) || (yield* this.complete(shard));
      if (listed) yield* this.eachOf(listed.get(shard)!, testKey);
      else if (!isIndexed) yield* this.eachKey(testKey);
      else if (this.offerCandidates(visitor, sieve, offer)) {
        if (postponed.length > 0) yield* this.eachOf(postponed.splice(0), testKey);
      } else {
        for (let hash = 0; hash < HASH_END;) {
          const { head, memory } = reader;
          if (head === 0) throw new Interruption();
          const root = memory.word(head, X_DOCUMENTS);
          hash = scanUnordered(memory.rows.table, root, hash, Infinity, offerDocument);
          if (this.spend(1)) yield* this.eachOf(postponed.splice(0), testKey);
        }
      }
    }
  }

  /** False if all documents of the shard must be tested instead. */
  private offerCandidates(
    { page, reach, tally }: Visitor,
    sieve: Sieve | null,
    offer: (number: number) => void,
  ): boolean {
    const { hasStrays, planner, query } = this;
    const { head, memory } = this.reader;
    // Strays could take the places of the approximate neighbors.
    if (hasStrays && query.nearest !== null) return false;
    if (query.root.kind === "all" && !hasStrays) {
      if (tally?.floor() === Infinity && areAllLive(this.reader)) {
        tally.count(memory.indexedCount(head));
        return true;
      }
      if (page !== undefined && offerFirstPage(this.reader, page, offer)) return true;
    }
    const plan = planner.planQuery(query, reach);
    const isBounded = plan.kind === "sketches" || plan.count <= PLANNED_MAX;
    if (isBounded) this.candidates.offer(plan, hasStrays ? null : sieve, offer);
    this.spendOnTerms();
    return isBounded;
  }
}
