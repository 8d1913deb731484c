/**
 * Numbers a shard's documents. The row of a number has what a query needs to score and order a
 * document, so that a broad query reads one array and not the documents. Free rows are used again.
 */
import { type IndexMemory, X_ROWS } from "./index-memory.ts";
import { A_OWN, RowArray } from "./row-arrays.ts";

/** 0 in a free row. */
export const R_DOCUMENT = 0;
/** FAILED for a key that could not be indexed. In a free row: 1 + the next free number, or 0. */
export const R_LENGTH = 1;
/** Three f64: the earliest expiry of the key or a field, its score, and its write's number or 0. */
export const R_DUE = 2;
export const R_SCORE = 4;
export const R_WRITE = 6;
export const ROW_WORDS = 8;
export const FAILED = -1;

export const DOCUMENT_ROWS: RowArray = new RowArray(X_ROWS, ROW_WORDS);

/** Returns the document's number; -1 when memory is out. */
export function addRow(memory: IndexMemory, shard: number, head: number, document: number): number {
  const old = DOCUMENT_ROWS.block(memory, head);
  const free = old === 0 ? 0 : memory.word(old, A_OWN);
  if (free === 0 && !DOCUMENT_ROWS.push(memory, shard, head)) return -1;
  const number = (free || DOCUMENT_ROWS.count(memory, head)) - 1;
  const block = DOCUMENT_ROWS.block(memory, head);
  const cells = memory.cells(block);
  const row = DOCUMENT_ROWS.cellOf(block, number);
  if (free !== 0) memory.setWord(block, A_OWN, cells[row + R_LENGTH]!);
  cells[row + R_DOCUMENT] = document;
  return number;
}

/** The document has left the table of documents. */
export function removeRow(memory: IndexMemory, shard: number, head: number, number: number): void {
  const block = DOCUMENT_ROWS.block(memory, head);
  const cells = memory.cells(block);
  const row = DOCUMENT_ROWS.cellOf(block, number);
  cells[row + R_DOCUMENT] = 0;
  cells[row + R_LENGTH] = memory.word(block, A_OWN);
  memory.setWord(block, A_OWN, number + 1);
  if (memory.documentCount(head) === 0) DOCUMENT_ROWS.truncate(memory, shard, head, 0);
}

/** R_DUE, R_SCORE or R_WRITE of a document. */
export function rowDouble(
  memory: IndexMemory,
  head: number,
  document: number,
  word: number,
): number {
  const block = DOCUMENT_ROWS.block(memory, head);
  return memory.double(block, DOCUMENT_ROWS.cellOf(block, memory.numberOf(document)) + word);
}
