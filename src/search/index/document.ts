/** A document as a query sees it, and the kind that is analyzed on the spot, without an index. */

import type { Field } from "../definitions/definition.ts";
import {
  type Pattern,
  type Probe,
  type Query,
  type Term,
  termsNamed,
} from "../query/query-tree.ts";
import type { Analysis, Content } from "../text/analysis.ts";
import { GAP, GAP_POSITIONS, kindOf, MASK_SHIFT, SPACE_BYTES, WORD } from "../text/terms.ts";
import { vectorDistance } from "../vectors/vectors.ts";

/**
 * Orders the documents that nothing else tells apart, as Redis does: by their last writes. Those
 * that were there before the index have their keys for a rank, and come first.
 */
export type Rank = number | string;

export function compareRanks(a: Rank, b: Rank): number {
  if (typeof a !== typeof b) return typeof a === "string" ? -1 : 1;
  return a < b ? -1 : Number(a > b);
}

/** Valid only while it is being visited. */
export type Document = {
  readonly key: string;
  readonly rank: Rank;
  readonly content: Content;
  readonly length: number;
  readonly maxFrequency: number;
  readonly score: number;
  /** Changes with each write of the key; 0 without an index. */
  readonly stamp: number;
  /** 0 if it lacks the term. */
  posting(term: Term): number;
  /** The terms of the query that it has, in the query's order. */
  queryTerms(): readonly Term[];
  /** Visits its terms that fit, in any field. */
  eachFitting(pattern: Pattern, visit: (name: string, posting: number) => void): void;
  /** Adds the positions of a term or of the terms that fit a pattern, in no order. */
  addPositions(leaf: Term | Pattern, to: number[]): void;
  /** Adds the terms of its words that have a stem or a sound. */
  addWordsOf(term: Term, to: Set<string>): void;
  /** See `Analysis.columns`. Undefined if the field has no value, null if `content` must tell. */
  column(field: Field): string | null | undefined;
  /** The sign of its column's order against a text, if that is quick to tell; else 0. */
  compareColumn(field: Field, text: string, isFolded: boolean): number;
  numbers(field: Field): readonly number[];
  /** To its nearest vector; NaN if it has none. */
  distance(probe: Probe): number;
};

export function isInFields(posting: number, { mask }: Term | Pattern): boolean {
  return ((posting >>> MASK_SHIFT) & mask) !== 0;
}

export function fitsPattern(pattern: Pattern, term: string): boolean {
  return term.startsWith(pattern.prefix) && pattern.test(term.slice(SPACE_BYTES));
}

export function byNumber(a: Term, b: Term): number {
  return a.number - b.number;
}

export class ScannedDocument implements Document {
  readonly key: string;
  readonly rank: Rank;
  readonly content: Content;
  readonly length: number;
  readonly maxFrequency: number;
  readonly score: number;
  readonly stamp = 0;
  private readonly analysis: Analysis;
  private readonly query: Query;

  constructor(
    { key, rank }: Pick<Document, "key" | "rank">,
    content: Content,
    analysis: Analysis,
    query: Query,
  ) {
    this.key = key;
    this.rank = rank;
    this.content = content;
    this.length = analysis.length;
    this.maxFrequency = analysis.maxFrequency;
    this.score = analysis.score;
    this.analysis = analysis;
    this.query = query;
  }

  posting({ name }: Term): number {
    return this.analysis.terms.get(name) ?? 0;
  }

  queryTerms(): readonly Term[] {
    const names = [...this.analysis.terms.keys()];
    return names.flatMap((name) => termsNamed(this.query, name)).sort(byNumber);
  }

  eachFitting(pattern: Pattern, visit: (name: string, posting: number) => void): void {
    for (const [name, posting] of this.analysis.terms)
      if (fitsPattern(pattern, name)) visit(name, posting);
  }

  addPositions(leaf: Term | Pattern, to: number[]): void {
    let position = 0;
    for (const name of this.analysis.tokens) {
      if (name === GAP) position += GAP_POSITIONS;
      else if (kindOf(name) === WORD) position++;
      const fits = leaf.kind === "term" ? name === leaf.name : fitsPattern(leaf, name);
      if (fits && isInFields(this.analysis.terms.get(name)!, leaf)) to.push(position);
    }
  }

  addWordsOf({ name }: Term, to: Set<string>): void {
    let word = "";
    for (const token of this.analysis.tokens) {
      if (token === name) to.add(word);
      else if (token !== GAP && kindOf(token) === WORD) word = token;
    }
  }

  column(): null {
    return null;
  }

  compareColumn(): number {
    return 0;
  }

  numbers({ number }: Field): readonly number[] {
    return this.analysis.numbers[number]!;
  }

  distance({ field, vector }: Probe): number {
    let least = Number.NaN;
    for (const own of this.analysis.vectors[field.number]!) {
      const distance = vectorDistance(field.shape!, vector, new Uint8Array(own.buffer), 0);
      if (!(least <= distance)) least = distance;
    }
    return least;
  }
}
