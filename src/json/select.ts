/** Finds the matches of a path by scanning a document's bytes. */

import type { ByteRange } from "../base/byte-range.ts";
import { fromBinary } from "../base/bytes.ts";
import { orReason, refuse } from "../base/refuse.ts";
import { JSON_MATCHES_MAX } from "../limits.ts";
import { OPEN_ARRAY, OPEN_OBJECT, opens, QUOTE } from "./characters.ts";
import { isSameValue } from "./equality.ts";
import type { Filter, Operand, Operator, Path, Step } from "./path.ts";
import {
  countAt,
  elementAt,
  firstChild,
  memberAt,
  NONE,
  nextChild,
  numberAt,
  stringAt,
  stringEnd,
  textAt,
  typeAt,
  valueEnd,
} from "./read.ts";
import { Regex } from "./regex.ts";
import { ITEM_COST, WorkBudget } from "./work-budget.ts";

type Value = { readonly doc: ByteRange; readonly at: number };

/** The cost of applying a step to a value, beside the bytes scanned. */
const STEP_COST = 8;

export function checkMatchCount(count: number): void {
  if (count > JSON_MATCHES_MAX)
    refuse(`ERR the JSON path has more than ${JSON_MATCHES_MAX} matches`);
}

/** Negative, 0 or positive; NaN for values that have no order. */
function order(a: Value, b: Value): number {
  const sign = <T>(x: T, y: T): number => (x < y ? -1 : x > y ? 1 : 0);
  const typeA = typeAt(a.doc, a.at);
  const typeB = typeAt(b.doc, b.at);
  if ((typeA === "integer" || typeA === "number") && (typeB === "integer" || typeB === "number")) {
    const rounded = sign(numberAt(a.doc, a.at), numberAt(b.doc, b.at));
    if (rounded !== 0 || typeA === "number" || typeB === "number") return rounded;
    return sign(BigInt(textAt(a.doc, a.at)), BigInt(textAt(b.doc, b.at)));
  }
  if (typeA !== typeB || typeA === "object" || typeA === "array") return Number.NaN;
  const read = typeA === "string" ? stringAt : textAt;
  return sign(read(a.doc, a.at), read(b.doc, b.at));
}

class Selector {
  readonly #doc: ByteRange;
  readonly #budget: WorkBudget;
  #regexes: Map<string, Regex> | undefined;
  /** The operands that start at the root are the same for every candidate. */
  #constants: Map<Operand, Value[]> | undefined;

  constructor(doc: ByteRange, budget: WorkBudget) {
    this.#doc = doc;
    this.#budget = budget;
  }

  follow(steps: readonly Step[], from: number): number[] {
    let matches = [from];
    for (let i = 0; i < steps.length && matches.length > 0; i++) {
      const next: number[] = [];
      for (const at of matches) if (opens(this.#doc.source[at]!)) this.#step(steps[i]!, at, next);
      matches = next;
    }
    return matches;
  }

  /** Pays for one scan of a value, and returns its end. */
  #scan(at: number, doc: ByteRange = this.#doc): number {
    const end = valueEnd(doc, at);
    this.#budget.spend(STEP_COST + end - at);
    return end;
  }

  #add(at: number, to: number[]): void {
    this.#budget.spend(ITEM_COST);
    checkMatchCount(to.push(at));
  }

  /** Pays for the search for a child, and adds the child if it exists. */
  #addChild(parent: number, child: number, to: number[]): void {
    if (child === NONE) {
      this.#scan(parent);
      return;
    }
    this.#budget.spend(child - parent);
    this.#add(child, to);
  }

  #position(array: number, index: number): number {
    if (index >= 0) return index;
    this.#scan(array);
    // Redis: an index before the start means the first element.
    return Math.max(countAt(this.#doc, array) + index, 0);
  }

  #step(step: Step, parent: number, to: number[]): void {
    const doc = this.#doc;
    const { source } = doc;
    if (step.kind === "names") {
      if (source[parent] !== OPEN_OBJECT) return;
      for (const name of step.names) this.#addChild(parent, memberAt(doc, parent, name), to);
    } else if (step.kind === "indexes") {
      if (source[parent] !== OPEN_ARRAY) return;
      for (const index of step.indexes)
        this.#addChild(parent, elementAt(doc, parent, this.#position(parent, index)), to);
    } else if (step.kind === "slice") {
      if (source[parent] !== OPEN_ARRAY) return;
      this.#scan(parent);
      const from = this.#position(parent, step.from);
      const count = this.#position(parent, step.to) - from;
      let at = elementAt(doc, parent, from);
      for (let i = 0; i < count && at !== NONE; i++, at = nextChild(doc, parent, at))
        if (i % step.stride === 0) this.#add(at, to);
    } else if (step.kind === "descendants") {
      // Another step follows, which can only match in arrays and objects.
      for (let at = parent, end = this.#scan(parent); at < end; at++) {
        if (source[at] === QUOTE) at = stringEnd(source, at) - 1;
        else if (opens(source[at]!)) this.#add(at, to);
      }
    } else {
      this.#scan(parent);
      for (let at = firstChild(doc, parent); at !== NONE; at = nextChild(doc, parent, at))
        if (step.kind !== "filter" || this.#holds(step.filter, at)) this.#add(at, to);
    }
  }

  #holds(filter: Filter, at: number): boolean {
    this.#budget.spend(ITEM_COST);
    switch (filter.kind) {
      case "and":
        return filter.parts.every((part) => this.#holds(part, at));
      case "or":
        return filter.parts.some((part) => this.#holds(part, at));
      case "exists":
        return this.#valuesOf(filter.operand, at).length > 0;
      case "compare": {
        // A comparison holds if it does for any pair of matches; "!=" if no pair is equal.
        const isNegated = filter.operator === "!=";
        const operator = isNegated ? "==" : filter.operator;
        const right = this.#valuesOf(filter.right, at);
        const holds = (a: Value): boolean => right.some((b) => this.#compare(a, operator, b));
        return (right.length > 0 && this.#valuesOf(filter.left, at).some(holds)) !== isNegated;
      }
    }
  }

  #valuesOf(operand: Operand, current: number): Value[] {
    if (operand.kind === "literal") return [{ doc: operand.doc, at: operand.doc.start }];
    const doc = this.#doc;
    const from = (start: number): Value[] =>
      this.follow(operand.steps, start).map((at) => ({ doc, at }));
    if (operand.kind === "current") return from(current);
    this.#constants ??= new Map();
    const values = this.#constants.get(operand) ?? from(doc.start);
    this.#constants.set(operand, values);
    return values;
  }

  #compare(a: Value, operator: Operator, b: Value): boolean {
    this.#budget.spend(ITEM_COST);
    if (opens(a.doc.source[a.at]!))
      return operator === "==" && isSameValue(a.doc, a.at, b.doc, b.at, this.#budget);
    this.#scan(a.at, a.doc);
    this.#scan(b.at, b.doc);
    if (operator === "=~") return this.#matches(a, b);
    const sign = order(a, b);
    return !Number.isNaN(sign) && operator.includes(sign < 0 ? "<" : sign > 0 ? ">" : "=");
  }

  #matches(text: Value, pattern: Value): boolean {
    if (text.doc.source[text.at] !== QUOTE || pattern.doc.source[pattern.at] !== QUOTE)
      return false;
    const source = stringAt(pattern.doc, pattern.at);
    this.#regexes ??= new Map();
    const regex = this.#regexes.get(source) ?? new Regex(fromBinary(source), this.#budget);
    this.#regexes.set(source, regex);
    return regex.test(fromBinary(stringAt(text.doc, text.at)));
  }
}

/** The offsets of the matches in Redis's order, or an error reply once the budget is spent. */
export function select(
  { steps }: Pick<Path, "steps">,
  doc: ByteRange,
  budget: WorkBudget = new WorkBudget(),
): number[] | string {
  return orReason(() => new Selector(doc, budget).follow(steps, doc.start));
}
