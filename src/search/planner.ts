/** Finds the cheapest lists of a shard's index that hold every match of a query. */
import { degreesUp } from "../base/haversine.ts";
import { AFTER, BEFORE } from "../structures/order-tree.ts";
import type { Field } from "./definition.ts";
import { E_NEXT, T_COUNT, T_FIRST, treeWord } from "./index-memory.ts";
import type { IndexReader } from "./index-reader.ts";
import type { Probe, Query, QueryNode, Term } from "./query-tree.ts";
import { SketchQuery, sketchCount } from "./sketches.ts";
import { candidateParts } from "./union-lookup.ts";

/** `count` bounds the number of documents; of sketches, it is their cost in documents. */
export type Plan = { readonly count: number } & (
  | { readonly kind: "list"; readonly term: number }
  | {
      readonly kind: "run";
      readonly root: number;
      readonly first: number;
      readonly mayRepeat: boolean;
    }
  | { readonly kind: "sketches"; readonly probe: Probe; readonly effort: number; reach(): number }
  | { readonly kind: "union"; readonly parts: readonly Plan[] }
);

/** Every document must be tested. */
const UNBOUNDED: Plan = { count: Infinity, kind: "union", parts: [] };
const EMPTY: Plan = { count: 0, kind: "union", parts: [] };
/** Smaller fields are searched exactly. */
const APPROXIMATE_FROM = 10_000;
/** Sketches that cost as much as one exact distance. */
const SKETCHES_PER_VECTOR = 32;
/** A range allows its estimates three standard deviations. */
const RANGE_EFFORT = 10_000;
/** So few documents cost less than another search of a tree. */
const FEW = 8;

export class Planner {
  private readonly reader: IndexReader;
  private readonly shards: number;
  private readonly sketchQueries: Map<Probe, SketchQuery> = new Map();

  /** The index has keys in so many shards. */
  constructor(reader: IndexReader, shards: number) {
    this.reader = reader;
    this.shards = shards;
  }

  /** For `candidateParts`: those that the shard has. */
  queryTerms(): readonly Term[] {
    return this.reader.terms.terms;
  }

  /** `reach` is the distance beyond which KNN needs no more documents. */
  planQuery({ nearest, root }: Query, reach: () => number): Plan {
    const plan = this.plan(root);
    const near = nearest === null ? UNBOUNDED : this.sketches(nearest.probe, nearest.effort, reach);
    return near.count < plan.count ? near : plan;
  }

  private plan(node: QueryNode): Plan {
    switch (node.kind) {
      case "term":
        return this.list(this.reader.rowOf(node));
      case "pattern": {
        const rows = this.reader.terms.expand(node)?.keys();
        return rows === undefined ? UNBOUNDED : unionOf([...rows].map((row) => this.list(row)));
      }
      case "ball":
        return this.sketches(node.probe, RANGE_EFFORT, () => node.probe.radius);
      case "range":
        return this.run(node.field, node.low.value, node.high.value);
      case "circle": {
        const degrees = degreesUp(node.metres + 1);
        return this.run(node.field, node.latitude - degrees, node.latitude + degrees);
      }
      case "weight":
        return this.plan(node.part);
      case "or":
        return unionOf(candidateParts(node, this).map((part) => this.plan(part)));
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
        return UNBOUNDED;
    }
  }

  /** Judges by the terms alone, which costs no lookup. */
  mayMatch(node: QueryNode): boolean {
    if (node.kind === "term") return this.reader.rowOf(node) !== 0;
    if (node.kind === "or") return candidateParts(node, this).some((part) => this.mayMatch(part));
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

  private sketches(probe: Probe, effort: number, reach: () => number): Plan {
    const count = sketchCount(this.reader.memory, this.reader.head, probe.field);
    if (count * this.shards < APPROXIMATE_FROM) return UNBOUNDED;
    return {
      count: Math.ceil(count / SKETCHES_PER_VECTOR),
      kind: "sketches",
      probe,
      effort,
      reach,
    };
  }

  /** Offers each document of a bounded plan once. */
  follow(plan: Plan, offer: (document: number) => void): void {
    const mayRepeat =
      plan.kind === "sketches"
        ? plan.probe.field.path !== null
        : plan.count > 1 && (plan.kind === "union" || (plan.kind === "run" && plan.mayRepeat));
    this.walk(plan, mayRepeat ? once(offer) : offer);
  }

  private walk(plan: Plan, offer: (document: number) => void): void {
    const { head, memory, terms } = this.reader;
    if (plan.kind === "union") {
      for (const part of plan.parts) this.walk(part, offer);
    } else if (plan.kind === "sketches") {
      const { effort, probe, reach } = plan;
      if (!this.sketchQueries.has(probe))
        this.sketchQueries.set(probe, new SketchQuery(probe, effort));
      this.sketchQueries.get(probe)!.scan(memory, head, reach, offer);
      terms.work += 2 * plan.count;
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

function once(offer: (document: number) => void): (document: number) => void {
  const seen = new Set<number>();
  return (document) => {
    if (seen.size < seen.add(document).size) offer(document);
  };
}
