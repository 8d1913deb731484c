/** A parsed query. */
import type { Field } from "../definitions/definition.ts";

export type Term = {
  readonly kind: "term";
  readonly name: string;
  /** The fields of the term's group that count. An attribute may clear it during parsing. */
  mask: number;
  /** Words have positions; tags do not. */
  readonly isText: boolean;
  /** Its place in `Query.terms`. */
  readonly number: number;
};

/** All terms that begin with `prefix` and whose text passes the test. */
export type Pattern = {
  readonly kind: "pattern";
  readonly prefix: string;
  /** A text that all of them contain, for a quick first test. */
  readonly literal: string;
  readonly mask: number;
  readonly isText: boolean;
  test(text: string): boolean;
};

export type Bound = { readonly value: number; readonly isOpen: boolean };
export type Range = {
  readonly kind: "range";
  readonly field: Field;
  readonly low: Bound;
  readonly high: Bound;
};

export type Circle = {
  readonly kind: "circle";
  readonly field: Field;
  readonly longitude: number;
  readonly latitude: number;
  readonly metres: number;
};

/** The bytes of a vector to measure distances from. Replies show them as `alias`, if any. */
export type Probe = {
  readonly field: Field;
  readonly vector: Uint8Array;
  /** Infinite for KNN. */
  readonly radius: number;
  alias: string;
};

export type Union = { readonly kind: "or"; readonly parts: readonly QueryNode[] };

export type Intersection = {
  readonly kind: "and";
  readonly parts: readonly QueryNode[];
  /** How many other words may lie between the parts. */
  slop: number;
  inOrder: boolean;
};

export type QueryNode =
  | Term
  | Pattern
  | Range
  | Circle
  | Intersection
  | { readonly kind: "all" }
  | Union
  | { readonly kind: "not" | "optional"; readonly part: QueryNode }
  | { readonly kind: "weight"; readonly part: QueryNode; readonly weight: number }
  | { readonly kind: "ball"; readonly probe: Probe };

export type Nearest = { readonly probe: Probe; readonly count: number; effort: number };

export type Query = {
  root: QueryNode;
  nearest: Nearest | null;
  readonly terms: Term[];
  /** See `termsNamed`. */
  termsByName: Map<string, Term[]> | null;
  readonly patterns: Pattern[];
  readonly probes: Probe[];
  /** It has a term, a pattern or `*`, which the default scorer counts. */
  hasWeights: boolean;
  /** 0 for none. */
  timeoutMs: number;
  failsOnTimeout: boolean;
  /** The number of its conditions. */
  size: number;
};

export const EVERYTHING: QueryNode = { kind: "all" };
export const NOTHING: QueryNode = { kind: "or", parts: [] };

export function queryOfAll(): Query {
  return {
    root: EVERYTHING,
    nearest: null,
    terms: [],
    termsByName: null,
    patterns: [],
    probes: [],
    hasWeights: false,
    timeoutMs: 0,
    failsOnTimeout: false,
    size: 1,
  };
}

/** The query must be complete. */
export function termsNamed(query: Query, name: string): readonly Term[] {
  if (query.termsByName === null) {
    query.termsByName = new Map();
    for (const term of query.terms) addTerm(query.termsByName, term.name, term);
  }
  return query.termsByName.get(name) ?? [];
}

export function addTerm<K>(map: Map<K, Term[]>, key: K, term: Term): void {
  const terms = map.get(key);
  if (terms === undefined) map.set(key, [term]);
  else terms.push(term);
}

export function allOf(
  parts: readonly QueryNode[],
  slop: number = Infinity,
  inOrder = false,
): QueryNode {
  return parts.length === 1 ? parts[0]! : { kind: "and", parts, slop, inOrder };
}

export function anyOf(parts: readonly QueryNode[]): QueryNode {
  return parts.length === 1 ? parts[0]! : { kind: "or", parts };
}
