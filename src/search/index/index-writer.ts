/** Adds documents to one shard's index, removes them, and takes a whole index apart. */

import { assert } from "../../base/assert.ts";
import { fence, KEEPS_ORDER } from "../../env/memory-order.ts";
import { S_INDEX_STAMP, shardRow } from "../../memory/layout.ts";
import { MEMBER } from "../../structures/record.ts";
import {
  depthOf,
  dismantle,
  eachOfSegment,
  eachRecord,
  eachSegment,
} from "../../structures/table-walks.ts";
import type { Field } from "../definitions/definition.ts";
import type { Analysis } from "../text/analysis.ts";
import { addSketch, removeSketch } from "../vectors/sketches.ts";
import { storedBytes } from "../vectors/vectors.ts";
import {
  addRow,
  DOCUMENT_ROWS,
  FAILED,
  R_DUE,
  R_LENGTH,
  R_SCORE,
  R_WRITE,
  removeRow,
  rowDouble,
} from "./document-rows.ts";
import { tailWords, writeTail } from "./document-tail.ts";
import {
  D_DIGEST,
  D_ENTRIES,
  D_ENTRIES_AT,
  D_MAX_FREQUENCY,
  D_NUMBER,
  D_STAMP,
  D_VALUES,
  D_WORDS,
  firstWord,
  type IndexMemory,
  orderOf,
  sketchWord,
  T_COUNT,
  TERM_BYTES,
  treeWord,
  UNLINKED,
  V_LINK,
  V_NUMBER,
  VALUE_WORDS,
  X_DOCUMENTS,
  X_EXPIRING,
  X_FAILURES,
  X_FIELD_COUNT,
  X_LAST_FAILURE,
  X_LENGTH,
  X_RECORDS,
  X_ROWS,
  X_SIGNATURES,
  X_TERM_TREE,
  X_TERMS,
  X_VECTOR_BYTES,
} from "./index-memory.ts";
import { ANY_POSITION, eachPostingBlock, PostingWriter } from "./postings.ts";
import type { Digest } from "./source-digest.ts";
import { addSignature, removeSignature } from "./term-signatures.ts";

/** What a document says about the write that made it. */
export type Version = { readonly digest: Digest; readonly dueMs: number; readonly write: number };

export class IndexWriter {
  private readonly memory: IndexMemory;
  private readonly shard: number;
  private readonly head: number;

  constructor(memory: IndexMemory, shard: number, head: number) {
    this.memory = memory;
    this.shard = shard;
    this.head = head;
  }

  /** The key must be absent. False when memory is out: the index is then only good for `free`. */
  add(fields: readonly Field[], key: string, analysis: Analysis | null, version: Version): boolean {
    const { head, memory, shard } = this;
    const { rows } = memory;
    let values = 0;
    let floats = 0;
    for (const numbers of analysis?.numbers ?? []) values += numbers.length;
    for (const vectors of analysis?.vectors ?? []) {
      values += vectors.length;
      floats += vectors.length * ((vectors[0]?.byteLength ?? 0) >> 2);
    }
    const words = D_WORDS + VALUE_WORDS * values + (analysis === null ? 0 : tailWords(analysis));
    const bytes = 4 * (words + floats) + 3;
    const stamp = this.countChange();
    memory.find(0, key);
    const document = rows.add(
      shard,
      memory.cells(head),
      firstWord(head) + X_DOCUMENTS,
      MEMBER,
      bytes,
    );
    if (document === 0) return false;
    const number = addRow(memory, shard, head, document);
    if (number < 0) return false;
    const cells = memory.cells(document);
    const header = memory.headerOf(document);
    cells[header + D_NUMBER] = number;
    cells[header + D_VALUES] = values;
    cells[header + D_ENTRIES] = 0;
    cells[header + D_STAMP] = stamp;
    cells.set(version.digest, header + D_DIGEST);
    const block = DOCUMENT_ROWS.block(memory, head);
    const row = DOCUMENT_ROWS.cellOf(block, number);
    memory.cells(block)[row + R_LENGTH] = analysis?.length ?? FAILED;
    memory.setDouble(block, row + R_DUE, Infinity);
    this.setVersion(number, version.dueMs, version.write);
    if (analysis === null) {
      memory.addToWord(head, X_FAILURES, 1);
      memory.setWord(head, X_LAST_FAILURE, document);
      return true;
    }
    cells[header + D_MAX_FREQUENCY] = analysis.maxFrequency;
    memory.setDouble(block, row + R_SCORE, analysis.score);
    this.addToSum(X_LENGTH, analysis.length);
    return (
      this.addEntries(document, analysis) &&
      this.addValues(document, fields, analysis, 4 * (header + words))
    );
  }

  /** True if the key's document has the same digest, so that only its version had to change. */
  refresh(key: string, { digest, dueMs, write }: Version): boolean {
    const { head, memory } = this;
    const document = memory.find(memory.word(head, X_DOCUMENTS), key);
    if (document === 0) return false;
    const cells = memory.cells(document);
    const header = memory.headerOf(document);
    if (digest.some((word, i) => cells[header + D_DIGEST + i] !== word)) return false;
    // As in Redis, a new expiry does not change the order of documents.
    const isExpiry = rowDouble(memory, head, document, R_DUE) !== dueMs;
    const last = rowDouble(memory, head, document, R_WRITE);
    cells[header + D_STAMP] = this.countChange();
    this.setVersion(cells[header + D_NUMBER]!, dueMs, isExpiry ? last : write);
    return true;
  }

  /** False if the key has no document. */
  setDue(key: string, dueMs: number): boolean {
    const { head, memory } = this;
    const document = memory.find(memory.word(head, X_DOCUMENTS), key);
    if (document === 0) return false;
    memory.cells(document)[memory.headerOf(document) + D_STAMP] = this.countChange();
    this.setVersion(memory.numberOf(document), dueMs, rowDouble(memory, head, document, R_WRITE));
    return true;
  }

  private setVersion(number: number, dueMs: number, write: number): void {
    const { head, memory } = this;
    const block = DOCUMENT_ROWS.block(memory, head);
    const row = DOCUMENT_ROWS.cellOf(block, number);
    const wasExpiring = memory.double(block, row + R_DUE) < Infinity;
    memory.addToWord(head, X_EXPIRING, Number(dueMs < Infinity) - Number(wasExpiring));
    memory.setDouble(block, row + R_DUE, dueMs);
    memory.setDouble(block, row + R_WRITE, write);
  }

  /**
   * Precedes every change, since queries keep pointers into the shard, and follow some without its
   * lock, for as long as the stamp stays. Returns an odd number.
   */
  private countChange(): number {
    const stamp = Atomics.add(this.memory.heap.control, shardRow(this.shard) + S_INDEX_STAMP, 2);
    if (!KEEPS_ORDER) fence();
    return stamp | 1;
  }

  private addToSum(word: number, change: number): void {
    const { head, memory } = this;
    const cell = firstWord(head) + word;
    memory.setDouble(head, cell, memory.double(head, cell) + change);
  }

  private addEntries(document: number, analysis: Analysis): boolean {
    const { memory } = this;
    const postings = new PostingWriter(memory, this.shard);
    const positions = writeTail(memory, document, analysis);
    const cells = memory.cells(document);
    const first = cells[memory.headerOf(document) + D_ENTRIES_AT]!;
    const number = memory.numberOf(document);
    memory.addToWord(this.head, X_RECORDS, analysis.terms.size);
    let entry = 0;
    for (const [name, posting] of analysis.terms) {
      const term = this.needTerm(name);
      if (term === 0 || !postings.add(term, number, posting, positions[entry] || ANY_POSITION))
        return false;
      cells[first + entry++] = term;
    }
    return true;
  }

  private needTerm(name: string): number {
    const { head, memory, shard } = this;
    const found = memory.find(memory.word(head, X_TERMS), name);
    if (found !== 0) return found;
    const term = memory.rows.add(
      shard,
      memory.cells(head),
      firstWord(head) + X_TERMS,
      MEMBER,
      TERM_BYTES,
    );
    if (term === 0) return 0;
    memory.setTermWord(term, T_COUNT, 0);
    if (!addSignature(memory, shard, head, term, name)) return 0;
    const root = memory.termTree.insert(shard, memory.word(head, X_TERM_TREE), orderOf(name), term);
    if (root === 0) return 0;
    memory.setWord(head, X_TERM_TREE, root);
    return term;
  }

  private addValues(
    document: number,
    fields: readonly Field[],
    analysis: Analysis,
    vectorsAt: number,
  ): boolean {
    const { head, memory, shard } = this;
    const cells = memory.cells(document);
    let value = memory.headerOf(document) + D_WORDS;
    let vectorAt = vectorsAt;
    const put = (field: Field, link: number, number: number): void => {
      cells[value] = field.number;
      cells[value + V_LINK] = link;
      memory.setDouble(document, value + V_NUMBER, number);
      value += VALUE_WORDS;
    };
    for (const field of fields) {
      const word = treeWord(field.number);
      for (const [i, number] of analysis.numbers[field.number]!.entries()) {
        const { numberTree } = memory;
        const root = memory.word(head, word);
        // Points are ordered by latitude alone.
        const isLongitude = field.type === "GEO" && i % 2 === 0;
        const isRepeated =
          i > 0 &&
          numberTree.find(root, number, document) === document &&
          numberTree.key() === number;
        put(field, isLongitude || isRepeated ? UNLINKED : 0, number);
        if (!isLongitude) memory.addToWord(head, X_RECORDS, 1);
        if (isLongitude || isRepeated) continue;
        const grown = numberTree.insert(shard, root, number, document);
        if (grown === 0) return false;
        memory.setWord(head, word, grown);
      }
      for (const vector of analysis.vectors[field.number]!) {
        const cell = value;
        memory.rows.bytesOf(document).set(new Uint8Array(vector.buffer), vectorAt);
        put(field, UNLINKED, vectorAt);
        vectorAt += vector.byteLength;
        this.addToSum(X_VECTOR_BYTES, storedBytes(field.shape!));
        if (
          field.shape!.algorithm !== "FLAT" &&
          !addSketch(memory, shard, head, field, document, cell)
        )
          return false;
      }
    }
    return true;
  }

  /** Needs no memory. */
  remove(fields: readonly Field[], key: string): void {
    const { head, memory, shard } = this;
    const { numberTree, rows } = memory;
    const document = memory.find(memory.word(head, X_DOCUMENTS), key);
    if (document === 0) return;
    const cells = memory.cells(document);
    const header = memory.headerOf(document);
    const number = cells[header + D_NUMBER]!;
    const block = DOCUMENT_ROWS.block(memory, head);
    const length = memory.cells(block)[DOCUMENT_ROWS.cellOf(block, number) + R_LENGTH]!;
    this.countChange();
    this.setVersion(number, Infinity, 0);
    if (length === FAILED) memory.addToWord(head, X_FAILURES, -1);
    else this.addToSum(X_LENGTH, -length);
    if (memory.word(head, X_LAST_FAILURE) === document) memory.setWord(head, X_LAST_FAILURE, 0);
    const postings = new PostingWriter(memory, shard);
    memory.addToWord(head, X_RECORDS, -cells[header + D_ENTRIES]!);
    for (let entry = 0; entry < cells[header + D_ENTRIES]!; entry++) {
      const term = cells[cells[header + D_ENTRIES_AT]! + entry]!;
      if (postings.remove(term, number)) this.removeTerm(term);
    }
    let item = header + D_WORDS;
    for (let n = cells[header + D_VALUES]!; n > 0; n--, item += VALUE_WORDS) {
      const field = fields[cells[item]!]!;
      if (field.shape !== null) this.addToSum(X_VECTOR_BYTES, -storedBytes(field.shape));
      // A point is two adjacent values, and one record.
      else if (field.type !== "GEO" || n % 2 === 0) memory.addToWord(head, X_RECORDS, -1);
      if (cells[item + V_LINK] === UNLINKED) continue;
      if (field.shape !== null) {
        removeSketch(memory, shard, head, field, cells[item + V_LINK]!);
        continue;
      }
      const root = memory.word(head, treeWord(field.number));
      const found = numberTree.find(root, memory.double(document, item + V_NUMBER), document);
      assert(found === document, "a number is missing from its tree");
      memory.setWord(head, treeWord(field.number), numberTree.remove(shard, root));
    }
    rows.findAgain(memory.word(head, X_DOCUMENTS), document);
    rows.remove(shard, memory.cells(head), firstWord(head) + X_DOCUMENTS, document);
    removeRow(memory, shard, head, number);
  }

  private removeTerm(term: number): void {
    const { head, memory, shard } = this;
    const { rows, termTree } = memory;
    const name = memory.nameOf(term);
    removeSignature(memory, shard, head, term, name);
    const root = memory.word(head, X_TERM_TREE);
    const found = termTree.find(root, orderOf(name), term);
    assert(found === term, "a term is missing from its tree");
    memory.setWord(head, X_TERM_TREE, termTree.remove(shard, root));
    rows.findAgain(memory.word(head, X_TERMS), term);
    rows.remove(shard, memory.cells(head), firstWord(head) + X_TERMS, term);
  }

  /** Frees about `limit` items of an index that is garbage. True once only the head is left. */
  free(limit: number): boolean {
    const { head, memory, shard } = this;
    const { heap, numberTree, rows } = memory;
    let left = limit;
    for (const word of this.arrayWords()) {
      heap.free(shard, memory.word(head, word));
      memory.setWord(head, word, 0);
    }
    for (const word of [X_TERM_TREE, ...this.fieldWords(treeWord)]) {
      const rest = numberTree.free(shard, memory.word(head, word), left, () => left--);
      memory.setWord(head, word, rest);
      if (rest !== 0 || left <= 0) return false;
    }
    const release = (block: number): void => heap.free(shard, block);
    for (const word of [X_TERMS, X_DOCUMENTS]) {
      left -= dismantle(
        rows.table,
        shard,
        memory.cells(head),
        firstWord(head) + word,
        left,
        (p) => {
          if (word === X_TERMS) eachPostingBlock(memory, p, release);
          release(p);
        },
      );
      if (left <= 0) return false;
    }
    return true;
  }

  /** Those that point to a single block. */
  private arrayWords(): number[] {
    const words = [X_ROWS, X_SIGNATURES, ...this.fieldWords(sketchWord)];
    return words.filter((word) => this.memory.word(this.head, word) !== 0);
  }

  /** Those that are in use. */
  private fieldWords(wordOf: (field: number) => number): number[] {
    const { head, memory } = this;
    const words = Array.from({ length: memory.word(head, X_FIELD_COUNT) }, (_, n) => wordOf(n));
    return words.filter((word) => memory.word(head, word) !== 0);
  }

  eachBlock(visit: (block: number) => void): void {
    const { head, memory } = this;
    const { table } = memory.rows;
    visit(head);
    for (const word of this.arrayWords()) visit(memory.word(head, word));
    for (const word of [X_TERM_TREE, ...this.fieldWords(treeWord)])
      memory.numberTree.eachNode(memory.word(head, word), visit);
    eachRecord(table, memory.word(head, X_TERMS), (term) => eachPostingBlock(memory, term, visit));
    for (const root of [memory.word(head, X_TERMS), memory.word(head, X_DOCUMENTS)]) {
      if (root === 0) continue;
      if (depthOf(table, root) > 0) visit(root);
      eachSegment(table, root, (segment) => {
        visit(segment);
        eachOfSegment(table, segment, visit);
      });
    }
  }
}
