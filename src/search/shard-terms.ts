/**
 * The terms of one shard's index that a query names or fits. A query keeps them from one lock to
 * the next, for as long as no write changes that index.
 */
import { PROBE } from "../structures/order-tree.ts";
import { eachRecord } from "../structures/table-walks.ts";
import { byNumber } from "./document.ts";
import { type IndexMemory, orderOf, X_TERM_TREE, X_TERMS } from "./index-memory.ts";
import type { Pattern, Query, Term } from "./query-tree.ts";
import { SPACE_BYTES } from "./terms.ts";

/** Beyond so many terms, patterns are tested on each document instead, which can be paused. */
const TERMS_VISITED_MAX = 32_768;

/** The names of a query's terms, one after another, and where each is. */
export class TermNames {
  readonly view: DataView;
  readonly places: readonly { start: number; end: number; hash: number }[];

  constructor({ rows }: IndexMemory, { terms }: Query) {
    const bytes = Buffer.from(terms.map(({ name }) => name).join(""), "latin1");
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let end = 0;
    this.places = terms.map(({ name }) => {
      const start = end;
      end += name.length;
      return { start, end, hash: rows.table.hash(this.view, start, end) };
    });
  }
}

function hasAt(source: Uint8Array, at: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) if (source[at + i] !== text.charCodeAt(i)) return false;
  return true;
}

function includes(source: Uint8Array, start: number, end: number, text: string): boolean {
  for (let at = start; at + text.length <= end; at++) if (hasAt(source, at, text)) return true;
  return false;
}

export class ShardTerms {
  readonly head: number;
  /** S_INDEX_STAMP when they were looked up. */
  readonly stamp: number;
  /** Those that some document has, in the query's order, and their rows. */
  readonly terms: Term[] = [];
  readonly rows: number[] = [];
  /** Terms looked up or visited since the caller set it to 0. */
  work = 0;
  private readonly memory: IndexMemory;
  private termsOfRows: Map<number, Term[]> | null = null;
  private expansions: Map<Pattern, Map<number, string> | null> | null = null;
  private visited = 0;

  constructor(memory: IndexMemory, head: number, stamp: number) {
    this.memory = memory;
    this.head = head;
    this.stamp = stamp;
  }

  /** Goes through the query's terms or the shard's, whichever are fewer. */
  lookUp({ terms, termsByName }: Query, names: TermNames): void {
    const { memory } = this;
    const { table } = memory.rows;
    const root = memory.word(this.head, X_TERMS);
    const own = terms.length > 64 ? table.count(root) : Infinity;
    this.work += Math.min(terms.length, own);
    if (2 * own >= terms.length) {
      for (let n = 0; n < terms.length; n++) {
        const { end, hash, start } = names.places[n]!;
        const row = table.find(root, hash, names.view, start, end);
        if (row === 0) continue;
        this.terms.push(terms[n]!);
        this.rows.push(row);
      }
      return;
    }
    const found = new Map<Term, number>();
    eachRecord(table, root, (row) => {
      for (const term of termsByName.get(memory.nameOf(row)) ?? []) found.set(term, row);
    });
    for (const term of [...found.keys()].sort(byNumber)) {
      this.terms.push(term);
      this.rows.push(found.get(term)!);
    }
  }

  /** A query may name a term more than once. */
  get byRow(): ReadonlyMap<number, readonly Term[]> {
    if (this.termsOfRows !== null) return this.termsOfRows;
    const map = new Map<number, Term[]>();
    for (const [n, row] of this.rows.entries()) {
      if (map.has(row)) map.get(row)!.push(this.terms[n]!);
      else map.set(row, [this.terms[n]!]);
    }
    return (this.termsOfRows = map);
  }

  /** The names of the terms that fit, by their rows, if `expand` has listed them. */
  expansionOf(pattern: Pattern): ReadonlyMap<number, string> | null {
    return this.expansions?.get(pattern) ?? null;
  }

  /** Null if there are too many terms to look at. */
  expand(pattern: Pattern): ReadonlyMap<number, string> | null {
    this.expansions ??= new Map();
    if (!this.expansions.has(pattern)) this.expansions.set(pattern, this.list(pattern));
    return this.expansionOf(pattern);
  }

  private list(pattern: Pattern): Map<number, string> | null {
    const { head, memory } = this;
    const { rows, termTree } = memory;
    const { literal, prefix } = pattern;
    const names = new Map<number, string>();
    memory.find(0, prefix);
    let term = termTree.find(memory.word(head, X_TERM_TREE), orderOf(prefix), PROBE);
    if (term === 0 || memory.nameOf(term) !== prefix) term = termTree.next();
    for (; term !== 0; term = termTree.next()) {
      const source = rows.bytesOf(term);
      const start = rows.nameAt(term);
      const end = start + rows.nameLength(term);
      if (end - start < prefix.length || !hasAt(source, start, prefix)) break;
      if (++this.visited > TERMS_VISITED_MAX) return null;
      this.work++;
      if (!includes(source, start + SPACE_BYTES, end, literal)) continue;
      const name = memory.nameOf(term);
      if (pattern.test(name.slice(SPACE_BYTES))) names.set(term, name);
    }
    return names;
  }
}
