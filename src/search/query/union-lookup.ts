/**
 * Picks the parts of a wide union that a document or a shard can match, by the terms that it has.
 * So "one of N ids" costs each document its own terms, and not N. The parser numbers terms in
 * order, so each part has a range of them.
 */
import type { QueryNode, Term, Union } from "./query-tree.ts";

/** A narrower union is tested part by part. */
const WIDE_FROM = 12;

type Ranged = { readonly first: number; readonly end: number; readonly part: QueryNode };

function partsOf(node: QueryNode): readonly QueryNode[] {
  return "parts" in node ? node.parts : "part" in node ? [node.part] : [];
}

/** A document without any of the node's terms cannot match it. */
function needsTerm(node: QueryNode): boolean {
  if (node.kind === "or") return node.parts.every(needsTerm);
  if (node.kind === "and" || node.kind === "weight") return partsOf(node).some(needsTerm);
  return node.kind === "term";
}

function widen(range: { first: number; end: number }, node: QueryNode): void {
  if (node.kind === "term") {
    range.first = Math.min(range.first, node.number);
    range.end = Math.max(range.end, node.number + 1);
  }
  for (const part of partsOf(node)) widen(range, part);
}

/** The first index at which `isPast` holds. It must hold for all later ones. */
function firstWhere<T>(items: readonly T[], isPast: (item: T) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >> 1;
    if (isPast(items[middle]!)) high = middle;
    else low = middle + 1;
  }
  return low;
}

class UnionLookup {
  private readonly ranged: Ranged[] = [];
  private readonly others: QueryNode[] = [];

  constructor(parts: readonly QueryNode[]) {
    for (const part of parts) {
      const range = { first: Infinity, end: 0, part };
      if (!needsTerm(part)) this.others.push(part);
      else widen(range, part);
      if (range.end > 0) this.ranged.push(range);
    }
  }

  private firstAfter(number: number): Ranged | undefined {
    return this.ranged[firstWhere(this.ranged, ({ end }) => end > number)];
  }

  /** `terms` are in the query's order. */
  partsWith(terms: readonly Term[]): QueryNode[] {
    const { ranged } = this;
    const parts = this.others.slice();
    const first = ranged[0]?.first ?? Infinity;
    let next = first;
    for (let i = firstWhere(terms, (term) => term.number >= first); i < terms.length; i++) {
      const { number } = terms[i]!;
      if (number < next) continue;
      // That is its place if each part has one term.
      let range = ranged[number - first];
      if (range?.first !== number) range = this.firstAfter(number);
      if (range === undefined) break;
      if (number < range.first) continue;
      parts.push(range.part);
      next = range.end;
    }
    return parts;
  }
}

const lookups = new WeakMap<Union, UnionLookup>();

/** Includes every part that can match where there are only these of the query's terms. */
export function candidateParts(
  union: Union,
  holder: { queryTerms(): readonly Term[] },
): readonly QueryNode[] {
  if (union.parts.length < WIDE_FROM) return union.parts;
  let lookup = lookups.get(union);
  if (lookup === undefined) lookups.set(union, (lookup = new UnionLookup(union.parts)));
  return lookup.partsWith(holder.queryTerms());
}
