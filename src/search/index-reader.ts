/** One query's view of a shard's index. It stands for one document at a time. */
import type { Content } from "./analysis.ts";
import type { Definition, Field } from "./definition.ts";
import { type Document, fitsPattern, isInFields, NO_MATCH } from "./document.ts";
import {
  D_DUE,
  D_LENGTH,
  D_SCORE,
  D_STAMP,
  D_VALUES,
  D_WORDS,
  E_POSTING,
  type IndexMemory,
  ITEM_WORDS,
  V_NUMBER,
  X_TERMS,
} from "./index-memory.ts";
import type { Indexes } from "./indexes.ts";
import type { Pattern, Probe, Query, Term } from "./query-tree.ts";
import { prefetchOf, type TermPrefetch } from "./term-prefetch.ts";
import { FREQUENCY_MASK } from "./terms.ts";
import { vectorDistance } from "./vectors.ts";

const PREFETCHED_MAX = 16;

export class IndexReader implements Document {
  readonly memory: IndexMemory;
  head = 0;
  /** The terms of the shard that fit a pattern, where the planner has listed them. */
  readonly expansions: Map<Pattern, Set<number>> = new Map();
  private readonly indexes: Indexes;
  private readonly definition: Definition;
  /** The names of the query's terms, one after another. */
  private readonly names: DataView;
  private readonly lookups: { start: number; end: number; hash: number; row: number }[];
  private readonly prefetch: TermPrefetch;
  private document = 0;
  private header = 0;

  constructor(indexes: Indexes, definition: Definition, { terms }: Query) {
    const bytes = Buffer.from(terms.map(({ name }) => name).join(""), "latin1");
    this.memory = indexes.memory;
    this.indexes = indexes;
    this.definition = definition;
    this.names = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let end = 0;
    this.lookups = terms.map(({ name }) => {
      const start = end;
      end += name.length;
      return { start, end, hash: this.memory.rows.table.hash(this.names, start, end), row: 0 };
    });
    this.prefetch = prefetchOf(definition, indexes.store.shards);
    if (definition.slot < 0)
      for (const { hash } of this.lookups.slice(0, PREFETCHED_MAX))
        this.prefetch.warm(this.memory.rows.table, hash);
  }

  /** A lock was taken, so all earlier pointers are void. `head` is 0 for a stale shard. */
  open(shard: number, head: number): void {
    const { expansions, lookups, memory, names } = this;
    this.head = head;
    if (expansions.size > 0) expansions.clear();
    if (head === 0) return;
    const root = memory.word(head, X_TERMS);
    this.prefetch.roots[shard] = root;
    for (const one of lookups)
      one.row = memory.rows.table.find(root, one.hash, names, one.start, one.end);
    this.indexes.work += lookups.length;
  }

  /** 0 if no document of the shard has the term. */
  rowOf({ number }: Term): number {
    return this.lookups[number]!.row;
  }

  moveTo(document: number): void {
    this.document = document;
    this.header = this.memory.headerOf(document);
  }

  get key(): string {
    return this.memory.nameOf(this.document);
  }

  get content(): Content {
    return this.indexes.contentOf(this.definition, this.indexes.recordOf(this.key), 0)!;
  }

  get stamp(): number {
    return this.memory.cells(this.document)[this.header + D_STAMP]!;
  }

  get dueMs(): number {
    return this.memory.double(this.document, this.header + D_DUE);
  }

  get length(): number {
    return this.memory.double(this.document, this.header + D_LENGTH);
  }

  get score(): number {
    return this.memory.double(this.document, this.header + D_SCORE);
  }

  posting(term: Term): number {
    const { document, header, memory } = this;
    const row = this.rowOf(term);
    const entry = row === 0 ? 0 : memory.entryOf(document, row, header);
    return entry === 0 ? 0 : memory.cells(document)[entry + E_POSTING]!;
  }

  frequency(pattern: Pattern): number {
    const { document, header, memory } = this;
    const cells = memory.cells(document);
    const listed = this.expansions.get(pattern);
    const end = memory.valuesOf(document, header);
    let sum = NO_MATCH;
    for (let entry = header + D_WORDS; entry < end; entry += ITEM_WORDS) {
      const posting = cells[entry + E_POSTING]!;
      if (!isInFields(posting, pattern)) continue;
      if (listed?.has(cells[entry]!) ?? fitsPattern(pattern, memory.nameOf(cells[entry]!)))
        sum = Math.max(sum, 0) + (posting & FREQUENCY_MASK);
    }
    this.indexes.work += (end - header) >> (listed === undefined ? 2 : 5);
    return sum;
  }

  /** Of a vector field: the byte offsets of the vectors. */
  numbers(field: Field): readonly number[] {
    const { document, header, memory } = this;
    const cells = memory.cells(document);
    let numbers: number[] | null = null;
    let value = memory.valuesOf(document, header);
    for (let n = cells[header + D_VALUES]!; n > 0; n--, value += ITEM_WORDS) {
      if (cells[value] !== field.number) continue;
      const number = memory.double(document, value + V_NUMBER);
      if (numbers === null) numbers = [number];
      else numbers.push(number);
    }
    return numbers ?? [];
  }

  distance({ field, vector }: Probe): number {
    const source = this.memory.rows.bytesOf(this.document);
    let least = Number.NaN;
    for (const at of this.numbers(field)) {
      const distance = vectorDistance(field.shape!, vector, source, at);
      if (!(least <= distance)) least = distance;
      this.indexes.work += vector.length >> 9;
    }
    return least;
  }
}
