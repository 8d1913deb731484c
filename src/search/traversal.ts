/**
 * Runs a query over the shards, one lock at a time. Like KEYS it sees no single moment, but it
 * meets each key that matches throughout exactly once.
 *
 * Its methods are generators: after `yield shard` the code runs under that shard's lock, until the
 * next yield. No pointer is kept across a yield; keys and hashes are.
 */
import { UNIT_BYTES } from "../limits.ts";
import { HASH_END, scanUnordered } from "../structures/table-walks.ts";
import { type Document, NO_MATCH, ScannedDocument } from "./document.ts";
import type { Index } from "./index-catalog.ts";
import { firstWord, T_COUNT, X_DOCUMENTS, X_FAILURES, X_LENGTH, X_UNITS } from "./index-memory.ts";
import { IndexReader } from "./index-reader.ts";
import { type Indexes, SLICE_WORK } from "./indexes.ts";
import { Matcher, type Statistics } from "./matcher.ts";
import { once, Planner } from "./planner.ts";
import type { Query } from "./query-tree.ts";
import { SketchQuery, sketchCount } from "./sketches.ts";

export type Steps<T = void> = Generator<number, T, void>;
/** In place of a shard: go on without a lock; the same, once other clients have had their turn. */
export const UNLOCKED = -1;
export const PAUSE = -2;

/** The shard's index has gone in the middle of a walk, so the query must begin again. */
export class Interruption {}

/** Whether a stale shard is built first if memory allows, or scanned; or all shards are scanned. */
export type Strategy = "build" | "as-is" | "scan";

export type Visitor = {
  visit(document: Document, score: number): void;
  /** With KNN: the distance beyond which documents are of no use any more. */
  reach(): number;
};

/** The most documents of a plan, whose lists must be followed under one lock. */
const PLANNED_MAX = 65_536;
/** Smaller fields are searched exactly. */
const APPROXIMATE_FROM = 10_000;
/** Sketches that cost as much as one exact distance. */
const SKETCHES_PER_VECTOR = 32;

export class Traversal {
  readonly indexes: Indexes;
  readonly query: Query;
  /** The shard that was locked last. */
  shard = 0;
  private readonly index: Index;
  private readonly strategy: Strategy;
  private readonly reader: IndexReader;
  private readonly planner: Planner;
  private readonly first: number;
  private readonly last: number;
  /** By shard, from the first: the statistics have found that nothing matches there. */
  private readonly isBarren: boolean[] = [];
  private sketchQuery: SketchQuery | null = null;

  constructor(indexes: Indexes, index: Index, query: Query, strategy: Strategy) {
    this.indexes = indexes;
    this.index = index;
    this.query = query;
    this.strategy = strategy;
    this.reader = new IndexReader(indexes, index.definition, query);
    this.planner = new Planner(this.reader);
    [this.first, this.last] = indexes.shardsOf(index.definition);
  }

  /** Counts work. True if the slice is used up: the caller must then yield PAUSE. */
  spend(work: number): boolean {
    return (this.indexes.work += work) >= SLICE_WORK;
  }

  /** The shard has just been locked. False if it must be scanned. */
  private open(shard: number): boolean {
    this.shard = shard;
    this.reader.open(
      shard,
      this.strategy === "scan" ? 0 : this.indexes.builtHead(shard, this.index),
    );
    return this.reader.head !== 0;
  }

  private *pause(): Steps {
    yield PAUSE;
    yield this.shard;
    this.open(this.shard);
  }

  /** True if the shard has an index afterwards. */
  private *build(): Steps<boolean> {
    const { index, indexes, shard } = this;
    while (this.strategy === "build" && indexes.build(shard, index) === "more") {
      yield PAUSE;
      yield shard;
    }
    return this.open(shard);
  }

  private *eachKey(visit: (key: string) => void): Steps {
    const { index, indexes, shard } = this;
    const cursor = indexes.firstKeys(shard, index.definition);
    for (;;) {
      const keys = indexes.nextKeys(shard, index.definition, cursor);
      if (keys === null) return;
      yield* this.eachOf(keys, visit);
    }
  }

  private *eachOf(keys: readonly string[], visit: (key: string) => void): Steps {
    if (this.spend(1)) yield* this.pause();
    for (const key of keys) {
      visit(key);
      if (this.spend(2)) yield* this.pause();
    }
  }

  /** Keys past their time count until they are removed. */
  *statistics(): Steps<Statistics> {
    const { query, reader } = this;
    const { memory } = reader;
    const documentFrequencies = query.terms.map(() => 0);
    const statistics = {
      documents: 0,
      failures: 0,
      length: 0,
      bytes: 0,
      stale: 0,
      documentFrequencies,
    };
    for (let shard = this.first; shard <= this.last; shard++) {
      if (this.spend(1)) yield PAUSE;
      yield shard;
      const isIndexed = this.open(shard) || (yield* this.build());
      this.isBarren[shard - this.first] = isIndexed && !this.planner.mayMatch(query.root);
      if (!isIndexed) {
        statistics.stale++;
        yield* this.eachKey((key) => this.count(key, statistics));
        continue;
      }
      const { head } = reader;
      const failures = memory.word(head, X_FAILURES);
      statistics.documents += memory.documentCount(head) - failures;
      statistics.failures += failures;
      statistics.length += memory.double(head, firstWord(head) + X_LENGTH);
      statistics.bytes += (memory.word(head, X_UNITS) >>> 0) * UNIT_BYTES;
      for (const term of query.terms) {
        const row = reader.rowOf(term);
        if (row !== 0) documentFrequencies[term.number]! += memory.termWord(row, T_COUNT);
      }
    }
    return statistics;
  }

  private count(key: string, statistics: Statistics): void {
    const { index, indexes, query } = this;
    const content = indexes.contentOf(index.definition, indexes.recordOf(key), 0);
    if (content === null) return;
    const analysis = indexes.analyze(index.definition, content);
    statistics[analysis === null ? "failures" : "documents"]++;
    statistics.length += analysis?.length ?? 0;
    for (const { name, number } of query.terms)
      if (analysis?.terms.has(name)) statistics.documentFrequencies[number]!++;
    this.spend(query.size >> 2);
  }

  private scanned(key: string): Document | null {
    const { indexes } = this;
    const { definition } = this.index;
    const { now } = indexes.store;
    const p = indexes.recordOf(key);
    let content = indexes.contentOf(definition, p, 0);
    if (content === null || (indexes.db.expiryOf(p) || Infinity) < now) return null;
    let analysis = indexes.analyze(definition, content);
    if (analysis !== null && indexes.dueOf(p) < now) {
      content = indexes.contentOf(definition, p, now);
      analysis = content && indexes.analyze(definition, content);
    }
    return content && analysis && new ScannedDocument(key, content, analysis);
  }

  private indexed(document: number): Document | null {
    const { indexes, reader } = this;
    reader.moveTo(document);
    if (reader.stamp === 0) return null;
    return reader.dueMs < indexes.store.now ? this.scanned(reader.key) : reader;
  }

  private named(key: string): Document | null {
    const { head, memory } = this.reader;
    if (head === 0) return this.scanned(key);
    const document = memory.find(memory.word(head, X_DOCUMENTS), key);
    return document === 0 ? null : this.indexed(document);
  }

  /** A document of a shard that has just been locked. */
  revisit(shard: number, key: string): Document | null {
    this.open(shard);
    return this.named(key);
  }

  /** Visits the matches, apart from the KNN clause. Without `isScored` all scores are 0. */
  *run(visitor: Visitor, isScored: boolean): Steps {
    const { index, query, reader } = this;
    const matcher = new Matcher(
      index.definition,
      isScored && query.hasText ? yield* this.statistics() : null,
    );
    const test = (document: Document | null): void => {
      if (document === null) return;
      const score = matcher.score(query.root, document);
      if (score !== NO_MATCH) visitor.visit(document, score * document.score || 0);
      this.spend(query.size >> 2);
    };
    const testKey = (key: string): void => test(this.named(key));
    const postponed: string[] = [];
    const offer = (document: number): void => {
      if (this.spend(1)) postponed.push(reader.memory.nameOf(document));
      else test(this.indexed(document));
    };
    for (let shard = this.first; shard <= this.last; shard++) {
      if (this.isBarren[shard - this.first] === true) continue;
      if (this.spend(1)) yield PAUSE;
      yield shard;
      if (!this.open(shard) && !(yield* this.build())) yield* this.eachKey(testKey);
      else if (this.offerCandidates(visitor, offer)) {
        if (postponed.length > 0) yield* this.eachOf(postponed.splice(0), testKey);
      } else {
        for (let hash = 0; hash < HASH_END; ) {
          const { head, memory } = reader;
          if (head === 0) throw new Interruption();
          hash = scanUnordered(
            memory.rows.table,
            memory.word(head, X_DOCUMENTS),
            hash,
            Infinity,
            offer,
          );
          if (postponed.length > 0) yield* this.eachOf(postponed.splice(0), testKey);
        }
      }
    }
  }

  /** False if all documents of the shard must be tested instead. */
  private offerCandidates(visitor: Visitor, offer: (document: number) => void): boolean {
    const { planner } = this;
    const { head, memory } = this.reader;
    const { nearest, root } = this.query;
    planner.termsVisited = 0;
    const plan = planner.plan(root);
    const sketches = nearest === null ? 0 : sketchCount(memory, head, nearest.probe.field);
    const isLarge = sketches * (this.last - this.first + 1) >= APPROXIMATE_FROM;
    if (nearest !== null && isLarge && plan.count * SKETCHES_PER_VECTOR > sketches) {
      this.sketchQuery ??= new SketchQuery(nearest);
      this.sketchQuery.scan(
        memory,
        head,
        visitor.reach,
        nearest.probe.field.path === null ? offer : once(offer),
      );
      this.spend(sketches >> 4);
    } else if (plan.count <= PLANNED_MAX) planner.follow(plan, offer);
    else return false;
    this.spend(planner.termsVisited);
    return true;
  }
}
