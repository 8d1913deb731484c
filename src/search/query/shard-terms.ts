/**
 * The terms of one shard's index that a query names or fits. A query keeps them from one lock to
 * the next, for as long as no write changes that index.
 */
import { type IndexMemory, X_TERM_TREE, X_TERMS } from "../index/index-memory.ts";
import { listNumbers, postingCount } from "../index/postings.ts";
import { SIGNATURE_GROUPS, signatureOf, termsWithBits } from "../index/term-signatures.ts";
import { SPACE_BYTES } from "../text/terms.ts";
import { addTerm, type Pattern, type Query, type Term } from "./query-tree.ts";

/** Beyond so many terms, patterns are tested on each document instead, which can be paused. */
const TERMS_VISITED_MAX = 32_768;
/** So many groups of signatures cost as much as one term. */
const GROUPS_PER_TERM = 4;
/** A query with fewer terms looks each of them up. */
const WALKED_FROM = 64;
/** Terms with so few documents on average are listed by document. */
const INVERTED_PER_TERM = 4;

/** Scratch space of the thread. */
let numbers = new Int32Array(0);

/** The hashes of the names of a query's terms. */
export class TermNames {
  /** By the number of the term. */
  readonly hashes: readonly number[];
  /** The first and the last name, by their bytes; only of a query with many terms. */
  readonly least: string = "";
  readonly greatest: string = "";
  /** Likewise: a hash table with chains, of 1 + the numbers of the terms. */
  private readonly buckets: Int32Array | null = null;
  private readonly chains: Int32Array | null = null;

  constructor(memory: IndexMemory, { terms }: Query) {
    this.hashes = terms.map(({ name }) => {
      const { end, view } = memory.bytesOf(name);
      return memory.rows.table.hash(view, 0, end);
    });
    if (terms.length < WALKED_FROM) return;
    this.least = terms[0]!.name;
    this.buckets = new Int32Array(1 << (33 - Math.clz32(terms.length)));
    this.chains = new Int32Array(terms.length);
    for (const { name, number } of terms) {
      const bucket = this.hashes[number]! & (this.buckets.length - 1);
      this.chains[number] = this.buckets[bucket]!;
      this.buckets[bucket] = number + 1;
      if (name < this.least) this.least = name;
      if (name > this.greatest) this.greatest = name;
    }
  }

  /** The number of the next term with this hash, or -1. `last` is -1 at first. */
  next(hash: number, last: number): number {
    const { buckets, chains, hashes } = this;
    let number = (last < 0 ? buckets![hash & (buckets!.length - 1)]! : chains![last]!) - 1;
    while (number >= 0 && hashes[number] !== hash) number = chains![number]! - 1;
    return number;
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
  private termsOfDocuments: Map<number, Term[]> | null | undefined;
  private expansions: Map<Pattern, Map<number, string> | null> | null = null;
  private visited = 0;

  constructor(memory: IndexMemory, head: number, stamp: number) {
    this.memory = memory;
    this.head = head;
    this.stamp = stamp;
  }

  /** Goes through the query's terms or those of the shard that lie between them, if fewer. */
  lookUp({ terms }: Query, names: TermNames): void {
    const { memory } = this;
    const own = terms.length < WALKED_FROM ? Infinity : this.seekBetween(names);
    this.work += Math.min(terms.length, own);
    if (own < terms.length) {
      this.walk(own, terms, names);
      return;
    }
    const root = memory.word(this.head, X_TERMS);
    for (const term of terms) {
      const { end, view } = memory.bytesOf(term.name);
      const row = memory.rows.table.find(root, names.hashes[term.number]!, view, 0, end);
      if (row === 0) continue;
      this.terms.push(term);
      this.rows.push(row);
    }
  }

  /** Picks the query's terms from so many at the tree's place. */
  private walk(count: number, terms: readonly Term[], names: TermNames): void {
    const { rows, termTree } = this.memory;
    const met: number[] = [];
    for (let n = 0; n < count; n++) met.push(n === 0 ? termTree.item() : termTree.next());
    this.warm(met);
    // Each has the term's number above the row's place in `met`, so they sort in the query's order.
    const found: number[] = [];
    for (let n = 0; n < count; n++) {
      const row = met[n]!;
      const hash = rows.table.hashOf(row);
      for (let number = names.next(hash, -1); number >= 0; number = names.next(hash, number)) {
        const { name } = terms[number]!;
        if (
          rows.nameLength(row) === name.length &&
          hasAt(rows.bytesOf(row), rows.nameAt(row), name)
        )
          found.push(number * count + n);
      }
    }
    for (const pair of new Float64Array(found).sort()) {
      this.terms.push(terms[Math.floor(pair / count)]!);
      this.rows.push(met[pair % count]!);
    }
  }

  /** These loads do not wait for one another, so their cache misses overlap. */
  private warm(terms: readonly number[]): void {
    const { memory } = this;
    for (const term of terms) memory.rows.table.seen ^= memory.word(term, 0);
  }

  private seek(name: string): number {
    return this.memory.seekTerm(this.head, name);
  }

  /** Moves the tree to the first term between the names. Returns how many there are. */
  private seekBetween({ greatest, least }: TermNames): number {
    const { termTree } = this.memory;
    const all = termTree.total(this.memory.word(this.head, X_TERM_TREE));
    const end = this.seek(`${greatest}\0`) === 0 ? all : termTree.rank();
    return this.seek(least) === 0 ? 0 : end - termTree.rank();
  }

  /** A query may name a term more than once. */
  get byRow(): ReadonlyMap<number, readonly Term[]> {
    if (this.termsOfRows !== null) return this.termsOfRows;
    const map = new Map<number, Term[]>();
    for (const [n, row] of this.rows.entries()) addTerm(map, row, this.terms[n]!);
    return (this.termsOfRows = map);
  }

  /** The query's terms by the numbers of their documents. Null if these are many. */
  get byDocument(): ReadonlyMap<number, readonly Term[]> | null {
    if (this.termsOfDocuments !== undefined) return this.termsOfDocuments;
    const { memory, rows, terms } = this;
    let postings = 0;
    for (const row of rows) postings += postingCount(memory, row);
    if (postings > INVERTED_PER_TERM * rows.length) return (this.termsOfDocuments = null);
    const map = new Map<number, Term[]>();
    if (numbers.length < postings) numbers = new Int32Array(2 * postings);
    for (let n = 0; n < rows.length; n++) {
      const end = listNumbers(memory, rows[n]!, numbers, 0);
      for (let i = 0; i < end; i++) addTerm(map, numbers[i]!, terms[n]!);
    }
    this.work += postings;
    return (this.termsOfDocuments = map);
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
    const names = new Map<number, string>();
    const bits = signatureOf(pattern.literal, 0);
    if (bits === 0) {
      let term = this.seek(pattern.prefix);
      for (; term !== 0 && this.test(pattern, term, names); term = memory.termTree.next())
        if (!this.visit(1)) return null;
      return names;
    }
    if (!this.visit(Math.floor(SIGNATURE_GROUPS.count(memory, head) / GROUPS_PER_TERM)))
      return null;
    const terms = termsWithBits(memory, head, bits);
    if (!this.visit(terms.length)) return null;
    this.warm(terms);
    for (const term of terms) this.test(pattern, term, names);
    return names;
  }

  /** False if that is too many. */
  private visit(terms: number): boolean {
    this.visited += terms;
    if (this.visited <= TERMS_VISITED_MAX) this.work += terms;
    return this.visited <= TERMS_VISITED_MAX;
  }

  /** Adds the term to `names` if it fits. False if it lacks even the prefix. */
  private test(pattern: Pattern, term: number, names: Map<number, string>): boolean {
    const { rows } = this.memory;
    const { literal, prefix } = pattern;
    const source = rows.bytesOf(term);
    const start = rows.nameAt(term);
    const end = start + rows.nameLength(term);
    if (end - start < prefix.length || !hasAt(source, start, prefix)) return false;
    if (!includes(source, start + SPACE_BYTES, end, literal)) return true;
    const name = this.memory.nameOf(term);
    if (pattern.test(name.slice(SPACE_BYTES))) names.set(term, name);
    return true;
  }
}
