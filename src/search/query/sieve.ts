/**
 * Scores many candidates at once, term by term, from postings and rows alone. A match that cannot
 * reach the page is only counted; the matcher sees the others. It serves the default scorer, and
 * queries that have only terms, in unions and intersections.
 */
import { isInFields } from "../index/document.ts";
import { FREQUENCY_MASK } from "../text/terms.ts";
import type { IndexReader } from "./index-reader.ts";
import { NO_MATCH, type Scoring } from "./matcher.ts";
import type { Query, QueryNode, Term } from "./query-tree.ts";
import { BM25STD, bm25 } from "./scorers.ts";

export const SIFTED_MAX = 256;
/** A union of more terms costs the matcher less. */
const TERMS_MAX = 32;
/** The matcher may add the same scores in another order. */
const ROUNDING = 1e-9;

/** Takes the matches that need no visit. */
export type Tally = {
  /** Matches with a lower score. */
  floor(): number;
  count(matches: number): void;
};

/** Scratch space of the thread: the scores of a node, by its depth. */
const levels: Float64Array[] = [];

function isSiftable(node: QueryNode): boolean {
  if (node.kind === "term" || node.kind === "all") return true;
  if (node.kind === "and" && (node.inOrder || node.slop < Infinity)) return false;
  return (node.kind === "or" || node.kind === "and") && node.parts.every(isSiftable);
}

export function canSift({ root, size, terms }: Query, scoring: Scoring | null): boolean {
  const isSmall = terms.length <= TERMS_MAX && size <= 4 * TERMS_MAX;
  return isSmall && (scoring?.options.scorer ?? BM25STD) === BM25STD && isSiftable(root);
}

export class Sieve {
  private readonly reader: IndexReader;
  private readonly root: QueryNode;
  private readonly tally: Tally;
  private readonly frequencyMask: number;
  private readonly idf: readonly number[];
  private readonly averageLength: number;
  private numbers: Int32Array | null = null;
  private start = 0;
  private count = 0;

  constructor(reader: IndexReader, { root, terms }: Query, scoring: Scoring | null, tally: Tally) {
    const corpus = scoring?.statistics;
    this.reader = reader;
    this.root = root;
    this.tally = tally;
    this.frequencyMask = reader.definition.hasFrequencies ? FREQUENCY_MASK : 0;
    this.idf = terms.map((term) => (corpus ? BM25STD.idf(corpus.ofTerm(term), corpus) : 0));
    this.averageLength = corpus?.averageLength ?? 0;
  }

  /** Keeps those of at most SIFTED_MAX numbers that the matcher must see. Returns their end. */
  sift(numbers: Int32Array, start: number, end: number): number {
    const { reader } = this;
    const { indexes } = reader;
    const nowMs = indexes.store.now;
    const floor = this.tally.floor();
    if (floor === -Infinity) return end;
    this.numbers = numbers;
    this.start = start;
    this.count = end - start;
    const sums = this.score(this.root, 0);
    let to = start;
    let matches = 0;
    for (let n = start; n < end; n++) {
      const sum = sums[n - start]!;
      if (sum === NO_MATCH || !reader.moveTo(numbers[n]!)) continue;
      const score = sum * reader.score;
      if (score + ROUNDING * Math.abs(score) < floor && reader.dueMs >= nowMs) matches++;
      else numbers[to++] = numbers[n]!;
    }
    this.tally.count(matches);
    indexes.work += (this.count * (1 + this.idf.length)) >> 4;
    return to;
  }

  private score(node: QueryNode, depth: number): Float64Array {
    const { count, reader } = this;
    const sums = (levels[depth] ??= new Float64Array(SIFTED_MAX));
    if (node.kind === "term") this.addTerm(node, sums.fill(NO_MATCH, 0, count));
    else if (node.kind === "or") {
      sums.fill(NO_MATCH, 0, count);
      for (const part of node.parts) {
        if (part.kind === "term") this.addTerm(part, sums);
        else unite(sums, this.score(part, depth + 1), count);
      }
    } else if (node.kind === "and") {
      sums.fill(0, 0, count);
      for (const part of node.parts) intersect(sums, this.score(part, depth + 1), count);
    } else {
      for (let n = 0; n < count; n++) {
        const length = Math.max(reader.lengthOf(this.numbers![this.start + n]!), 0);
        sums[n] = bm25(1, 1, length, this.averageLength);
      }
    }
    return sums;
  }

  private addTerm(term: Term, sums: Float64Array): void {
    const { averageLength, count, frequencyMask, numbers, reader, start } = this;
    if (reader.rowOf(term) === 0) return;
    const cursor = reader.cursorOf(term);
    const idf = Math.max(this.idf[term.number]!, 0);
    for (let n = 0; n < count; n++) {
      const number = numbers![start + n]!;
      const posting = cursor.find(number);
      if (!isInFields(posting, term)) continue;
      const score = bm25(posting & frequencyMask || 1, idf, reader.lengthOf(number), averageLength);
      sums[n] = sums[n] === NO_MATCH ? score : sums[n]! + score;
    }
  }
}

function unite(sums: Float64Array, part: Float64Array, count: number): void {
  for (let n = 0; n < count; n++)
    if (part[n] !== NO_MATCH) sums[n] = Math.max(sums[n]!, 0) + part[n]!;
}

function intersect(sums: Float64Array, part: Float64Array, count: number): void {
  for (let n = 0; n < count; n++)
    sums[n] = sums[n] === NO_MATCH || part[n] === NO_MATCH ? NO_MATCH : sums[n]! + part[n]!;
}
