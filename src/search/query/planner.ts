/** Finds the cheapest lists of a shard's index that hold every match of a query. */
import { degreesUp } from "../../base/haversine.ts";
import { AFTER, BEFORE } from "../../structures/order-tree.ts";
import type { Field } from "../definitions/definition.ts";
import { DOCUMENT_ROWS } from "../index/document-rows.ts";
import { treeWord } from "../index/index-memory.ts";
import { postingCount } from "../index/postings.ts";
import { sketchCount } from "../vectors/sketches.ts";
import type { IndexReader } from "./index-reader.ts";
import type { Intersection, Pattern, Probe, Query, QueryNode, Term } from "./query-tree.ts";
import { candidateParts } from "./union-lookup.ts";

/** `count` bounds the number of documents; of sketches, it is their cost in documents. */
export type Plan = { readonly count: number } & (
  | { readonly kind: "list"; readonly term: number }
  | { readonly kind: "run"; readonly root: number; readonly first: number }
  | { readonly kind: "all" }
  | { readonly kind: "and"; readonly first: Plan; readonly node: Intersection }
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
    if (near.count < plan.count) return near;
    if (plan.count < Infinity) return plan;
    return { count: DOCUMENT_ROWS.count(this.reader.memory, this.reader.head), kind: "all" };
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
        const isFinal = best.kind === "sketches" || best.count <= FEW || best.count === Infinity;
        return isFinal ? best : { count: best.count, kind: "and", first: best, node };
      }
      case "all":
      case "not":
      case "optional":
        return UNBOUNDED;
    }
  }

  private list(term: number): Plan {
    return term === 0
      ? EMPTY
      : { count: postingCount(this.reader.memory, term), kind: "list", term };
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
    return { count, kind: "run", root, first };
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
}

/** False if no document can match where there are only some of the query's terms. */
export function mayMatch(node: QueryNode, has: (leaf: Term | Pattern) => boolean): boolean {
  if (node.kind === "term" || node.kind === "pattern") return has(node);
  if (node.kind === "or") return node.parts.some((part) => mayMatch(part, has));
  return node.kind !== "and" || node.parts.every((part) => mayMatch(part, has));
}

function unionOf(parts: readonly Plan[]): Plan {
  let count = 0;
  for (const part of parts) count += part.count;
  for (const part of parts) if (part.count === count) return part;
  return { count, kind: "union", parts };
}
