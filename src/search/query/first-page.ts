/**
 * Serves a query for all documents of which only a short page is wanted, in the order of writing
 * or of a number. Documents that cannot reach the page are counted, and not read.
 */
import type { Field } from "../definitions/definition.ts";
import type { Rank } from "../index/document.ts";
import { DOCUMENT_ROWS } from "../index/document-rows.ts";
import { treeWord, X_EXPIRING } from "../index/index-memory.ts";
import type { Value } from "../row-values.ts";
import type { IndexReader } from "./index-reader.ts";

export type FirstPage = {
  /** The rows that it keeps, including those before its offset. */
  readonly size: number;
  /** Null for the order of ranks, which is ascending. */
  readonly field: Field | null;
  readonly direction: number;
  /** The sort key or rank of its last row; undefined until it is full. */
  last(): Value | undefined;
  count(matches: number): void;
};

type Offer = (number: number) => void;

/** These bound the work under one lock. */
const SIZE_MAX = 4096;
const ROWS_MAX = 1 << 20;
const TIES_MAX = 65_536;
/** Rows that are read in sequence for the cost of one cache miss, as a shift. */
const ROWS_PER_MISS = 5;

/** Whether all documents of the open shard are known to be unexpired. */
export function areAllLive(reader: IndexReader): boolean {
  const { head, indexes, memory } = reader;
  if (memory.word(head, X_EXPIRING) === 0) return true;
  const rows = DOCUMENT_ROWS.count(memory, head);
  if (rows > ROWS_MAX) return false;
  indexes.work += rows >> ROWS_PER_MISS;
  const { now } = indexes.store;
  for (let number = 0; number < rows; number++)
    if (reader.moveTo(number) && reader.dueMs < now) return false;
  return true;
}

/** False if it has offered nothing, and all documents of the open shard must be tested. */
export function offerFirstPage(reader: IndexReader, page: FirstPage, offer: Offer): boolean {
  if (page.size > SIZE_MAX || !areAllLive(reader)) return false;
  const offered =
    page.field === null ? byRank(reader, page, offer) : byNumber(reader, page, page.field, offer);
  if (offered >= 0) page.count(reader.memory.indexedCount(reader.head) - offered);
  return offered >= 0;
}

/** Returns how many documents it has offered, or -1. */
function byRank(reader: IndexReader, page: FirstPage, offer: Offer): number {
  const rows = DOCUMENT_ROWS.count(reader.memory, reader.head);
  if (rows > ROWS_MAX) return -1;
  reader.indexes.work += rows >> ROWS_PER_MISS;
  let offered = 0;
  for (let number = 0; ; number++, offered++) {
    number = reader.nextBefore(page.last() as Rank | undefined, number, rows);
    if (number === rows) return offered;
    offer(number);
  }
}

function byNumber(reader: IndexReader, page: FirstPage, field: Field, offer: Offer): number {
  const { head, memory } = reader;
  const { numberTree: tree } = memory;
  const { direction, size } = page;
  const root = memory.word(head, treeWord(field.number));
  const last = page.last();
  let bound = typeof last === "number" ? direction * last : null;
  const numbers: number[] = [];
  let document = direction > 0 ? tree.first(root) : tree.last(root);
  for (let seen = 0; document !== 0; document = direction > 0 ? tree.next() : tree.previous()) {
    const key = tree.key();
    if (bound !== null && direction * key > bound) break;
    if (++seen > TIES_MAX) return -1;
    const number = memory.numberOf(document);
    reader.moveTo(number);
    // The tree has every number of a document, and the first one is its sort key.
    if (reader.numbers(field)[0] === key && numbers.push(number) === size) bound = direction * key;
  }
  // Documents without a number come last, so they matter only while the page has room.
  if (bound === null && numbers.length < memory.indexedCount(head)) return -1;
  for (const number of numbers) offer(number);
  return numbers.length;
}
