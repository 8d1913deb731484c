/** A document as a query sees it, and the kind that is analyzed on the spot, without an index. */
import type { Analysis, Content } from "./analysis.ts";
import type { Field } from "./definition.ts";
import type { Pattern, Probe, Term } from "./query-tree.ts";
import { FREQUENCY_MASK, MASK_SHIFT, SPACE_BYTES } from "./terms.ts";
import { vectorDistance } from "./vectors.ts";

/** In place of a frequency or a score. */
export const NO_MATCH = -1;

/** Valid only while it is being visited. */
export type Document = {
  readonly key: string;
  readonly content: Content;
  readonly length: number;
  readonly score: number;
  /** Changes with each write of the key; 0 without an index. */
  readonly stamp: number;
  /** 0 if it lacks the term. */
  posting(term: Term): number;
  /** The sum over the terms that fit, or NO_MATCH. */
  frequency(pattern: Pattern): number;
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

export class ScannedDocument implements Document {
  readonly key: string;
  readonly content: Content;
  readonly length: number;
  readonly score: number;
  readonly stamp = 0;
  private readonly analysis: Analysis;

  constructor(key: string, content: Content, analysis: Analysis) {
    this.key = key;
    this.content = content;
    this.length = analysis.length;
    this.score = analysis.score;
    this.analysis = analysis;
  }

  posting({ name }: Term): number {
    return this.analysis.terms.get(name) ?? 0;
  }

  frequency(pattern: Pattern): number {
    let sum = NO_MATCH;
    for (const [term, posting] of this.analysis.terms) {
      if (isInFields(posting, pattern) && fitsPattern(pattern, term))
        sum = Math.max(sum, 0) + (posting & FREQUENCY_MASK);
    }
    return sum;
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
