/**
 * Turns a plan into the numbers of its documents, in ascending order: unions by a bitmap, and
 * intersections by skipping through postings. The matcher still tests each of them.
 */
import { isInFields } from "../index/document.ts";
import { DOCUMENT_ROWS } from "../index/document-rows.ts";
import { ANY_POSITION, listNumbers, nextPositions } from "../index/postings.ts";
import { SketchQuery } from "../vectors/sketches.ts";
import type { IndexReader } from "./index-reader.ts";
import type { Plan } from "./planner.ts";
import type { Intersection, Probe, Term } from "./query-tree.ts";
import { SIFTED_MAX, type Sieve } from "./sieve.ts";

/** Documents whose cache misses overlap. */
const BATCH = 32;
/** Further terms are left to the matcher, which can be paused. */
const INTERSECTED_MAX = 8;
/** A union is sorted instead if the shard has so many times as many documents. */
const SPARSE_FROM = 256;

/** Scratch space of the thread. The bitmap is all zeros between its uses. */
let numbers = new Int32Array(0);
let bitmap = new Int32Array(0);

function reserve(length: number): void {
  if (length <= numbers.length) return;
  const old = numbers;
  numbers = new Int32Array(2 * length);
  numbers.set(old);
}

/** Sorts some numbers below `rows`, and drops the repeated ones. Returns their new end. */
function distinct(start: number, end: number, rows: number): number {
  let to = start;
  if (SPARSE_FROM * (end - start) <= rows) {
    numbers.subarray(start, end).sort();
    for (let n = start; n < end; n++)
      if (to === start || numbers[n] !== numbers[to - 1]) numbers[to++] = numbers[n]!;
    return to;
  }
  const words = (rows + 31) >> 5;
  if (words > bitmap.length) bitmap = new Int32Array(2 * words);
  for (let n = start; n < end; n++) bitmap[numbers[n]! >> 5]! |= 1 << numbers[n]!;
  for (let word = 0; word < words; word++) {
    for (let bits = bitmap[word]!; bits !== 0; bits &= bits - 1)
      numbers[to++] = 32 * word + 31 - Math.clz32(bits & -bits);
    bitmap[word] = 0;
  }
  return to;
}

export class Candidates {
  private readonly reader: IndexReader;
  private sketchQueries: Map<Probe, SketchQuery> | null = null;

  constructor(reader: IndexReader) {
    this.reader = reader;
  }

  /** Offers each number of a bounded plan once. Some may be free, and the sieve may take some. */
  offer(plan: Plan, sieve: Sieve | null, offer: (number: number) => void): void {
    if (plan.kind === "sketches") {
      // Each offer may narrow the scan, so these cannot be listed first.
      this.scan(plan, plan.probe.field.path === null ? offer : once(offer));
      return;
    }
    const end = this.list(plan, 0);
    for (let start = 0; start < end; start += SIFTED_MAX) {
      const stop = Math.min(start + SIFTED_MAX, end);
      this.offerEach(start, sieve === null ? stop : sieve.sift(numbers, start, stop), offer);
    }
  }

  private offerEach(first: number, end: number, offer: (number: number) => void): void {
    for (let start = first; start < end; start += BATCH) {
      const stop = Math.min(start + BATCH, end);
      this.reader.warm(numbers, start, stop);
      for (let n = start; n < stop; n++) offer(numbers[n]!);
    }
  }

  private scan(plan: Extract<Plan, { kind: "sketches" }>, offer: (number: number) => void): void {
    const { head, memory, terms } = this.reader;
    const { effort, probe, reach } = plan;
    const queries = (this.sketchQueries ??= new Map());
    if (!queries.has(probe)) queries.set(probe, new SketchQuery(probe, effort));
    queries
      .get(probe)!
      .scan(memory, head, reach, (document: number) => offer(memory.numberOf(document)));
    terms.work += 2 * plan.count;
  }

  /** Writes the plan's numbers from `start` on. Returns where they end. */
  private list(plan: Plan, start: number): number {
    const { head, memory } = this.reader;
    const end = this.append(plan, start);
    const isSorted = plan.kind === "list" || plan.kind === "all" || plan.kind === "and";
    if (isSorted || end - start < 2) return end;
    return distinct(start, end, DOCUMENT_ROWS.count(memory, head));
  }

  /** Like `list`, but in any order and with repetitions. */
  private append(plan: Plan, start: number): number {
    const { memory } = this.reader;
    const { numberTree } = memory;
    let end = start;
    reserve(start + plan.count);
    switch (plan.kind) {
      case "list":
        return listNumbers(memory, plan.term, numbers, start);
      case "and":
        return this.intersect(plan.node, start, this.list(plan.first, start));
      case "all":
        for (let n = 0; n < plan.count; n++) numbers[end++] = n;
        return end;
      case "union":
        for (const part of plan.parts) end = this.append(part, end);
        return end;
      case "run":
        numberTree.seek(plan.root, plan.first);
        numbers[end++] = numberTree.item();
        while (end < start + plan.count) numbers[end++] = numberTree.next();
        for (let n = start; n < end; n++) numbers[n] = memory.numberOf(numbers[n]!);
        return end;
      case "sketches":
        this.scan(plan, (number) => {
          reserve(end + 1);
          numbers[end++] = number;
        });
        return end;
    }
  }

  /** Keeps the numbers that have the node's own terms, and for a phrase at fitting positions. */
  private intersect({ inOrder, parts, slop }: Intersection, start: number, end: number): number {
    const { reader } = this;
    const terms = parts
      .filter((part): part is Term => part.kind === "term")
      .slice(0, INTERSECTED_MAX);
    if (terms.some((term) => reader.rowOf(term) === 0)) return start;
    const isPhrase =
      inOrder && slop === 0 && parts.every((part) => part.kind === "term" && part.isText);
    const cursors = terms.map((term) => reader.cursorOf(term));
    let to = start;
    for (let n = start; n < end; n++) {
      const number = numbers[n]!;
      let positions = ANY_POSITION;
      for (let i = 0; i < terms.length && positions !== 0; i++) {
        const cursor = cursors[i]!;
        if (!isInFields(cursor.find(number), terms[i]!)) positions = 0;
        else if (isPhrase) positions = nextPositions(positions & cursor.positions);
      }
      if (positions !== 0) numbers[to++] = number;
    }
    reader.terms.work += ((end - start) * terms.length) >> 3;
    return to;
  }
}

function once(offer: (number: number) => void): (number: number) => void {
  const seen = new Set<number>();
  return (number) => {
    if (seen.size < seen.add(number).size) offer(number);
  };
}
