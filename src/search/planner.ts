/** Finds the cheapest lists of a shard's index that hold every match of a query. */
import { degreesUp } from "../base/haversine.ts";
import { AFTER, BEFORE, PROBE } from "../structures/order-tree.ts";
import type { Field } from "./definition.ts";
import { E_NEXT, orderOf, T_COUNT, T_FIRST, treeWord, X_TERM_TREE } from "./index-memory.ts";
import type { IndexReader } from "./index-reader.ts";
import type { Pattern, QueryNode } from "./query-tree.ts";
import { SPACE_BYTES } from "./terms.ts";

/** `count` bounds the number of documents. */
export type Plan = { readonly count: number } & (
  | { readonly kind: "list"; readonly term: number }
  | {
      readonly kind: "run";
      readonly root: number;
      readonly first: number;
      readonly mayRepeat: boolean;
    }
  | { readonly kind: "union"; readonly parts: readonly Plan[] }
);

/** Every document must be tested. */
const UNBOUNDED: Plan = { count: Infinity, kind: "union", parts: [] };
const EMPTY: Plan = { count: 0, kind: "union", parts: [] };
/** Beyond so many terms, patterns are tested on each document instead, which can be paused. */
const TERMS_VISITED_MAX = 32_768;
/** So few documents cost less than another search of a tree. */
const FEW = 8;

export class Planner {
  termsVisited = 0;
  private readonly reader: IndexReader;

  constructor(reader: IndexReader) {
    this.reader = reader;
  }

  plan(node: QueryNode): Plan {
    switch (node.kind) {
      case "term":
        return this.list(this.reader.rowOf(node));
      case "pattern":
        return this.expand(node);
      case "range":
        return this.run(node.field, node.low.value, node.high.value);
      case "circle": {
        const degrees = degreesUp(node.metres + 1);
        return this.run(node.field, node.latitude - degrees, node.latitude + degrees);
      }
      case "weight":
        return this.plan(node.part);
      case "or":
        return unionOf(node.parts.map((part) => this.plan(part)));
      case "and": {
        let best = UNBOUNDED;
        for (const part of node.parts) {
          if (best.count === 0 || (best.count <= FEW && part.kind !== "term")) continue;
          const plan = this.plan(part);
          if (plan.count < best.count) best = plan;
        }
        return best;
      }
      case "all":
      case "not":
      case "optional":
      case "ball":
        return UNBOUNDED;
    }
  }

  /** Judges by the terms alone, which costs no lookup. */
  mayMatch(node: QueryNode): boolean {
    if (node.kind === "term") return this.reader.rowOf(node) !== 0;
    if (node.kind === "or") return node.parts.some((part) => this.mayMatch(part));
    return node.kind !== "and" || node.parts.every((part) => this.mayMatch(part));
  }

  private list(term: number): Plan {
    return term === 0
      ? EMPTY
      : { count: this.reader.memory.termWord(term, T_COUNT), kind: "list", term };
  }

  private run(field: Field, low: number, high: number): Plan {
    const { head, memory } = this.reader;
    const { numberTree } = memory;
    const root = memory.word(head, treeWord(field.number));
    numberTree.find(root, low, BEFORE);
    if (numberTree.next() === 0 || numberTree.key() > high) return EMPTY;
    const first = numberTree.rank();
    let count = 1;
    while (count < FEW && numberTree.next() !== 0 && numberTree.key() <= high) count++;
    if (count === FEW) {
      numberTree.find(root, high, AFTER);
      count = numberTree.rank() + 1 - first;
    }
    return {
      count,
      kind: "run",
      root,
      first,
      mayRepeat: field.path !== null,
    };
  }

  private expand(pattern: Pattern): Plan {
    const { expansions, head, memory } = this.reader;
    const { termTree } = memory;
    const { prefix } = pattern;
    const terms = new Set<number>();
    memory.find(0, prefix);
    let term = termTree.find(memory.word(head, X_TERM_TREE), orderOf(prefix), PROBE);
    if (term === 0 || memory.nameOf(term) !== prefix) term = termTree.next();
    for (; term !== 0; term = termTree.next()) {
      const name = memory.nameOf(term);
      if (!name.startsWith(prefix)) break;
      if (++this.termsVisited > TERMS_VISITED_MAX) return UNBOUNDED;
      if (pattern.test(name.slice(SPACE_BYTES))) terms.add(term);
    }
    expansions.set(pattern, terms);
    return unionOf([...terms].map((one) => this.list(one)));
  }

  /** Offers each document of a bounded plan once. */
  follow(plan: Plan, offer: (document: number) => void): void {
    const mayRepeat = plan.kind === "union" || (plan.kind === "run" && plan.mayRepeat);
    this.walk(plan, mayRepeat && plan.count > 1 ? once(offer) : offer);
  }

  private walk(plan: Plan, offer: (document: number) => void): void {
    const { memory } = this.reader;
    if (plan.kind === "union") {
      for (const part of plan.parts) this.walk(part, offer);
    } else if (plan.kind === "run") {
      memory.numberTree.seek(plan.root, plan.first);
      offer(memory.numberTree.item());
      for (let n = 1; n < plan.count; n++) offer(memory.numberTree.next());
    } else {
      for (let document = memory.termWord(plan.term, T_FIRST); document !== 0; ) {
        offer(document);
        document = memory.cells(document)[memory.entryOf(document, plan.term) + E_NEXT]!;
      }
    }
  }
}

function unionOf(parts: readonly Plan[]): Plan {
  let count = 0;
  for (const part of parts) count += part.count;
  for (const part of parts) if (part.count === count) return part;
  return { count, kind: "union", parts };
}

export function once(offer: (document: number) => void): (document: number) => void {
  const seen = new Set<number>();
  return (document) => {
    if (seen.size < seen.add(document).size) offer(document);
  };
}
