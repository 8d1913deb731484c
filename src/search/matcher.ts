/** Tests a document against a query, and scores its words by Okapi BM25. */
import { distance } from "../base/haversine.ts";
import type { Definition } from "./definition.ts";
import { type Document, isInFields, NO_MATCH } from "./document.ts";
import { areClose } from "./proximity.ts";
import type { Circle, Intersection, QueryNode, Range } from "./query-tree.ts";
import { FREQUENCY_MASK, ONCE } from "./terms.ts";

/** Sums over all shards. */
export type Statistics = {
  documents: number;
  failures: number;
  length: number;
  bytes: number;
  /** Shards without a complete index. */
  stale: number;
  /** How many documents have each term of the query. */
  readonly documentFrequencies: number[];
};

const K1 = 1.2;
const B = 0.75;

export class Matcher {
  private readonly definition: Definition;
  /** Null if scores are not needed. */
  private readonly idf: readonly number[] | null;
  private readonly averageLength: number;

  constructor(definition: Definition, statistics: Statistics | null) {
    this.definition = definition;
    this.idf =
      statistics?.documentFrequencies.map((n) =>
        Math.log(1 + (statistics.documents - n + 0.5) / (n + 0.5)),
      ) ?? null;
    this.averageLength = (statistics && statistics.length / statistics.documents) || ONCE;
  }

  /** At least 0, or NO_MATCH. */
  score(node: QueryNode, document: Document): number {
    switch (node.kind) {
      case "term": {
        const posting = document.posting(node);
        if (!isInFields(posting, node)) return NO_MATCH;
        if (!node.isText || this.idf === null) return 0;
        return this.idf[node.number]! * this.saturated(posting & FREQUENCY_MASK, document);
      }
      case "pattern": {
        const frequency = document.frequency(node);
        if (frequency === NO_MATCH) return NO_MATCH;
        return node.isText && this.idf !== null ? this.saturated(frequency, document) : 0;
      }
      case "and":
        return this.scoreAll(node, document);
      case "or":
        return this.scoreAny(node.parts, document);
      case "all":
        return 0;
      case "range":
        return isInRange(node, document.numbers(node.field)) ? 0 : NO_MATCH;
      case "circle":
        return isInCircle(node, document.numbers(node.field)) ? 0 : NO_MATCH;
      case "ball":
        return document.distance(node.probe) <= node.radius ? 0 : NO_MATCH;
      case "not":
        return this.score(node.part, document) === NO_MATCH ? 0 : NO_MATCH;
      case "optional":
        return Math.max(this.score(node.part, document), 0);
      case "weight": {
        const score = this.score(node.part, document);
        return score === NO_MATCH ? NO_MATCH : Math.min(score * node.weight, Number.MAX_VALUE);
      }
    }
  }

  private saturated(frequency: number, { length }: Document): number {
    return (
      (frequency * (K1 + 1)) / (frequency + ONCE * K1 * (1 - B + (B * length) / this.averageLength))
    );
  }

  private scoreAll(node: Intersection, document: Document): number {
    let sum = 0;
    for (const part of node.parts) {
      const score = this.score(part, document);
      if (score === NO_MATCH) return NO_MATCH;
      sum += score;
    }
    const isFree = node.slop === Infinity && !node.inOrder;
    return isFree || areClose(node, this.definition, document.content) ? sum : NO_MATCH;
  }

  private scoreAny(parts: readonly QueryNode[], document: Document): number {
    let sum = NO_MATCH;
    for (const part of parts) {
      const score = this.score(part, document);
      if (score === NO_MATCH) continue;
      if (this.idf === null) return 0;
      sum = Math.max(sum, 0) + score;
    }
    return sum;
  }
}

function isInRange({ high, low }: Range, numbers: readonly number[]): boolean {
  for (const x of numbers) {
    const isAbove = low.isOpen ? x > low.value : x >= low.value;
    if (isAbove && (high.isOpen ? x < high.value : x <= high.value)) return true;
  }
  return false;
}

function isInCircle({ latitude, longitude, metres }: Circle, points: readonly number[]): boolean {
  for (let i = 0; i < points.length; i += 2)
    if (distance(longitude, latitude, points[i]!, points[i + 1]!) <= metres) return true;
  return false;
}
