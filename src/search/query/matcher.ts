/** Tests a document against a query, and scores it. */
import { distance } from "../../base/haversine.ts";
import type { Definition } from "../definitions/definition.ts";
import { type Document, isInFields } from "../index/document.ts";
import { FREQUENCY_MASK } from "../text/terms.ts";
import { hasWindow, slopOf } from "./proximity.ts";
import type {
  Circle,
  Intersection,
  Pattern,
  Query,
  QueryNode,
  Range,
  Union,
} from "./query-tree.ts";
import { BM25STD, type ScoreOptions, type Scorer } from "./scorers.ts";
import type { Statistics } from "./statistics.ts";
import { candidateParts } from "./union-lookup.ts";

/** In place of a score. */
export const NO_MATCH = -1;

export type Scoring = { readonly options: ScoreOptions; readonly statistics: Statistics };

export class Matcher {
  /** Conditions tested since the caller set it to 0. */
  work = 0;
  private readonly definition: Definition;
  private readonly query: Query;
  /** Null if scores are not needed. */
  private readonly scoring: Scoring | null;
  private readonly scorer: Scorer;
  private readonly idf: readonly number[];
  /** The parts of the root whose distances make the slop, in Redis's order. */
  private slopParts: readonly QueryNode[] | null = null;

  constructor(definition: Definition, query: Query, scoring: Scoring | null) {
    this.definition = definition;
    this.query = query;
    this.scoring = scoring;
    this.scorer = scoring?.options.scorer ?? BM25STD;
    const statistics = scoring?.statistics;
    this.idf = statistics
      ? query.terms.map((term) => this.scorer.idf(statistics.ofTerm(term), statistics))
      : [];
  }

  /** NaN if the document does not match. */
  match(document: Document): number {
    const { scorer, scoring } = this;
    const sum = this.score(this.query.root, document);
    if (sum === NO_MATCH) return Number.NaN;
    if (scoring === null) return 0;
    const total = scorer.total(sum, document, scoring.options) || 0;
    return scorer.dividesBySlop ? total / this.slop(document) : total;
  }

  /** At least 0, or NO_MATCH. */
  private score(node: QueryNode, document: Document): number {
    this.work++;
    switch (node.kind) {
      case "term": {
        const posting = document.posting(node);
        if (!isInFields(posting, node)) return NO_MATCH;
        return this.scoring === null ? 0 : this.ofTerm(posting, this.idf[node.number]!, document);
      }
      case "pattern":
        return this.scorePattern(node, document);
      case "and":
        return this.scoreAll(node, document);
      case "or":
        return this.scoreAny(node, document);
      case "all":
        return this.ofTerm(1, 1, document);
      case "range":
        return isInRange(node, document.numbers(node.field)) ? this.ofRange(document) : NO_MATCH;
      case "circle":
        return isInCircle(node, document.numbers(node.field)) ? this.ofRange(document) : NO_MATCH;
      case "ball":
        return document.distance(node.probe) <= node.probe.radius ? 0 : NO_MATCH;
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

  private ofTerm(posting: number, idf: number, document: Document): number {
    if (this.scoring === null) return 0;
    const frequency = this.definition.hasFrequencies ? posting & FREQUENCY_MASK : 1;
    return Math.max(this.scorer.term(frequency, idf, document, this.scoring.statistics), 0);
  }

  private ofRange(document: Document): number {
    return this.scorer.countsRanges ? this.ofTerm(1, 1, document) : 0;
  }

  /** Redis scores only one of the terms that fit. We take the best. */
  private scorePattern(pattern: Pattern, document: Document): number {
    const statistics = this.scoring?.statistics;
    let best = NO_MATCH;
    document.eachFitting(pattern, (name, posting) => {
      if (!isInFields(posting, pattern)) return;
      const idf = statistics ? this.scorer.idf(statistics.ofFitting(pattern, name), statistics) : 0;
      best = Math.max(best, this.ofTerm(posting, idf, document));
    });
    return best;
  }

  private scoreAll(node: Intersection, document: Document): number {
    const { inOrder, parts, slop } = node;
    let sum = 0;
    for (const part of parts) {
      const score = this.score(part, document);
      if (score === NO_MATCH) return NO_MATCH;
      sum += score;
    }
    if (slop === Infinity && !inOrder) return sum;
    const lists = this.positionsOfEach(parts, document);
    return lists.length < 2 || hasWindow(lists, slop + lists.length - 1, inOrder) ? sum : NO_MATCH;
  }

  private scoreAny(union: Union, document: Document): number {
    let sum = NO_MATCH;
    for (const part of candidateParts(union, document)) {
      const score = this.score(part, document);
      if (score === NO_MATCH) continue;
      if (this.scoring === null) return 0;
      sum = this.scorer.takesBest ? Math.max(sum, score) : Math.max(sum, 0) + score;
    }
    return sum;
  }

  /** Visits the terms and patterns by which a document matches a node. The node must match. */
  eachMatchedLeaf(
    node: QueryNode,
    document: Document,
    visit: (leaf: Extract<QueryNode, { kind: "term" | "pattern" }>) => void,
  ): void {
    if (node.kind === "term" || node.kind === "pattern") {
      if (node.isText) visit(node);
    } else if (node.kind === "and") {
      for (const part of node.parts) this.eachMatchedLeaf(part, document, visit);
    } else if (node.kind === "weight") {
      this.eachMatchedLeaf(node.part, document, visit);
    } else if (node.kind === "or" || node.kind === "optional") {
      for (const part of this.matchedParts(node, document))
        this.eachMatchedLeaf(part, document, visit);
    }
  }

  private matchedParts(node: Union | { part: QueryNode }, document: Document): QueryNode[] {
    const parts = "part" in node ? [node.part] : candidateParts(node, document);
    return parts.filter((part) => this.score(part, document) !== NO_MATCH);
  }

  /** An ascending list for each part that has words. The parts must match. */
  private positionsOfEach(parts: readonly QueryNode[], document: Document): number[][] {
    const lists: number[][] = [];
    for (const part of parts) {
      const list: number[] = [];
      if (part.kind === "term") document.addPositions(part, list);
      else this.eachMatchedLeaf(part, document, (leaf) => document.addPositions(leaf, list));
      if (list.length > 0) lists.push(part.kind === "term" ? list : list.sort((a, b) => a - b));
    }
    return lists;
  }

  private slop(document: Document): number {
    let root = this.query.root;
    while (root.kind === "weight") root = root.part;
    if (root.kind !== "and" && root.kind !== "or") return 1;
    const parts =
      root.kind === "or"
        ? this.matchedParts(root, document)
        : (this.slopParts ??= root.inOrder ? root.parts : this.rarestFirst(flatten(root)));
    if (parts.length < 2) return 1;
    return slopOf(this.positionsOfEach(parts, document)) || parts.length - 1;
  }

  private rarestFirst(parts: readonly QueryNode[]): QueryNode[] {
    const counts = new Map(parts.map((part) => [part, this.estimate(part)]));
    return parts.toSorted((a, b) => counts.get(a)! - counts.get(b)!);
  }

  /** About how many documents match. */
  private estimate(node: QueryNode): number {
    const { statistics } = this.scoring!;
    if (node.kind === "term") return statistics.ofTerm(node);
    if (node.kind === "pattern") return statistics.ofPattern(node);
    if (node.kind === "weight") return this.estimate(node.part);
    if (node.kind === "or") return node.parts.reduce((sum, part) => sum + this.estimate(part), 0);
    if (node.kind !== "and") return statistics.documents;
    return node.parts.reduce((least, part) => Math.min(least, this.estimate(part)), Infinity);
  }
}

/** The parts of an intersection, with those of the plain intersections within it. */
function flatten({ parts }: Intersection): QueryNode[] {
  return parts.flatMap((part) =>
    part.kind === "and" && part.slop === Infinity && !part.inOrder ? flatten(part) : part,
  );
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
