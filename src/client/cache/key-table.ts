/**
 * The cache's entries, bounded in bytes. An entry is in the row of its first key from its request
 * on, so an invalidation also drops a read in flight. Rows are dropped and evicted whole.
 */
import type { LRUCache } from "lru-cache";
import type { Reading } from "../../api/reply-decoder.ts";
import { latin1 } from "../../base/bytes.ts";
import type { Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import type { Entry, Named } from "./entry.ts";
import type { Lease } from "./lease.ts";

type Row = Named & {
  bytes: number;
  /** Most keys are read in one way. The other entries are in `more`, by `labelOf`. */
  first: Entry | null;
  more: Map<string, Entry> | null;
};

/** What V8 takes for a row and for an entry, beside their text, with room for tables to grow. */
const ROW_BYTES = 300;
const ENTRY_BYTES = 480;
/** So much is counted for a result in advance, which saves most misses a second update. */
const PREPAID_BYTES = 256;
/** One row takes at most this share, so that it cannot displace all others. */
const ROW_SHARE = 1 / 8;

/** A key as text. Keys that are no UTF-8 may share a name, and are then dropped together. */
export function nameOf(key: Word): string {
  if (typeof key === "string") return key.toWellFormed();
  return typeof key === "object" ? Buffer.from(key).toString() : String(key);
}

/** Among the requests of one row, it is equal only for those with equal bytes. */
export function idOf(words: Request): string {
  let id = words[0] as string;
  for (let i = typeof words[1] === "string" ? 2 : 1; i < words.length; i++) {
    const word = words[i]!;
    if (typeof word === "string") id += ` ${word.length}:${word}`;
    else if (typeof word === "object") id += ` ${i}=${word.length}:${latin1(word, 0, word.length)}`;
    else id += ` ${i}#${word}`;
  }
  return words.length > 2 ? detached(id) : id;
}

const readingNumbers = new WeakMap<Reading, number>();
let readingCount = 0;

function labelOf(id: string, reading: Reading): string {
  return `${readingNumbers.getOrInsertComputed(reading, () => readingCount++)} ${id}`;
}

/** V8 keeps a whole string alive for a slice of it, or for a concatenation that is not yet flat. */
function detached(text: string): string {
  return text.length < 13 ? text : ` ${text}`.slice(1);
}

function entryIn({ first, more }: Row, id: string, reading: Reading): Entry | undefined {
  if (first?.id === id && first.reading === reading) return first;
  return more?.get(labelOf(id, reading));
}

function bytesOf({ bytes, id, rows }: Entry): number {
  const ofRows = rows?.reduce((sum, { name }) => sum + ROW_BYTES / 2 + 2 * name.length, 0) ?? 0;
  return ENTRY_BYTES + 4 * id.length + ofRows + Math.max(bytes, PREPAID_BYTES);
}

function empty(row: Row): void {
  row.first = row.more = null;
}

export class KeyTable {
  readonly #rows: LRUCache<string, Row>;

  constructor(Lru: typeof LRUCache, maxBytes: number) {
    const maxEntrySize = Math.ceil(maxBytes * ROW_SHARE);
    this.#rows = new Lru({ maxSize: maxBytes, maxEntrySize, dispose: empty });
  }

  get keys(): number {
    return this.#rows.size;
  }

  get bytes(): number {
    return this.#rows.calculatedSize;
  }

  find(name: string, id: string, reading: Reading): Entry | undefined {
    const row = this.#rows.get(name);
    const entry = row && entryIn(row, id, reading);
    return entry?.rows?.every(this.#isLive) === false ? undefined : entry;
  }

  readonly #isLive = (row: Named): boolean => this.#rows.get(row.name) === row;

  /** Replaces any entry of the same read. Returns what counts its result, once it has one. */
  add(names: readonly string[], entry: Entry): () => void {
    if (names.length > 1) entry.rows = names.slice(1).map((key) => this.#grow(this.#rowOf(key), 0));
    const row = this.#rowOf(names[0]!);
    const old = entryIn(row, entry.id, entry.reading);
    if (row.first === null || row.first === old) row.first = entry;
    else (row.more ??= new Map()).set(labelOf(entry.id, entry.reading), entry);
    this.#grow(row, bytesOf(entry) - (old === undefined ? 0 : bytesOf(old)));
    return () => {
      if (entry.bytes > PREPAID_BYTES && entryIn(row, entry.id, entry.reading) === entry)
        this.#grow(row, entry.bytes - PREPAID_BYTES);
    };
  }

  #rowOf(name: string): Row {
    const bytes = ROW_BYTES + 2 * name.length;
    return this.#rows.peek(name) ?? { name: detached(name), bytes, first: null, more: null };
  }

  #grow(row: Row, bytes: number): Row {
    const size = (row.bytes += bytes);
    this.#rows.set(row.name, row, { size });
    if (size > this.#rows.maxEntrySize) empty(row);
    return row;
  }

  drop(name: string): boolean {
    return this.#rows.delete(name);
  }

  /** Drops the rows in which this lease has an entry, or all. Returns their number. */
  dropAll(lease?: Lease): number {
    const isIts = (entry: Entry | null): boolean => entry?.lease === lease;
    const rows = [...this.#rows.values()].filter(
      ({ first, more }) => lease === undefined || isIts(first) || more?.values().some(isIts),
    );
    for (const { name } of rows) this.drop(name);
    return rows.length;
  }
}
