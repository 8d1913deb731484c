/** Adds documents to one shard's index, removes them, and takes a whole index apart. */
import { assert } from "../base/assert.ts";
import { S_INDEX_STAMP, shardRow } from "../memory/layout.ts";
import { MEMBER } from "../structures/record.ts";
import { depthOf, dismantle, eachOfSegment, eachSegment } from "../structures/table-walks.ts";
import type { Analysis } from "./analysis.ts";
import type { Field } from "./definition.ts";
import { tailBytes, writeTail } from "./document-tail.ts";
import {
  D_DIGEST,
  D_DUE,
  D_ENTRIES,
  D_LENGTH,
  D_MAX_FREQUENCY,
  D_SCORE,
  D_STAMP,
  D_TAIL,
  D_TOKENS,
  D_VALUES,
  D_WORDS,
  D_WRITE,
  E_NEXT,
  E_POSTING,
  E_PREVIOUS,
  firstWord,
  type IndexMemory,
  ITEM_WORDS,
  orderOf,
  sketchWord,
  T_COUNT,
  T_FIRST,
  TERM_BYTES,
  treeWord,
  UNLINKED,
  V_LINK,
  V_NUMBER,
  X_DOCUMENTS,
  X_FAILURES,
  X_FIELD_COUNT,
  X_LAST_FAILURE,
  X_LENGTH,
  X_TERM_TREE,
  X_TERMS,
} from "./index-memory.ts";
import { addSketch, removeSketch } from "./sketches.ts";
import type { Digest } from "./source-digest.ts";

/** What a document's header says about the write that made it. */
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
      floats += vectors.length * (vectors[0]?.length ?? 0);
    }
    const entries = analysis?.terms.size ?? 0;
    const tail = 4 * (D_WORDS + ITEM_WORDS * (entries + values) + floats);
    const bytes = tail + (analysis === null ? 0 : tailBytes(analysis)) + 7;
    memory.find(0, key);
    const document = rows.add(
      shard,
      memory.cells(head),
      firstWord(head) + X_DOCUMENTS,
      MEMBER,
      bytes,
    );
    if (document === 0) return false;
    const cells = memory.cells(document);
    const header = memory.headerOf(document);
    cells[header + D_ENTRIES] = entries;
    cells[header + D_VALUES] = values;
    cells[header + D_STAMP] = analysis === null ? 0 : 1;
    cells.set(version.digest, header + D_DIGEST);
    this.stamp(document, version);
    if (analysis === null) {
      memory.addToWord(head, X_FAILURES, 1);
      memory.setWord(head, X_LAST_FAILURE, document);
      return true;
    }
    cells[header + D_TAIL] = tail;
    cells[header + D_TOKENS] = analysis.tokens.length;
    cells[header + D_LENGTH] = analysis.length;
    cells[header + D_MAX_FREQUENCY] = analysis.maxFrequency;
    memory.setDouble(document, header + D_SCORE, analysis.score);
    this.addLength(analysis.length);
    return this.addEntries(document, analysis) && this.addValues(document, fields, analysis);
  }

  /** True if the key's document has the same digest, so that only its header had to change. */
  refresh(key: string, { digest, dueMs, write }: Version): boolean {
    const { head, memory } = this;
    const document = memory.find(memory.word(head, X_DOCUMENTS), key);
    if (document === 0) return false;
    const cells = memory.cells(document);
    const header = memory.headerOf(document);
    if (digest.some((word, i) => cells[header + D_DIGEST + i] !== word)) return false;
    // As in Redis, a new expiry does not change the order of documents.
    const isExpiry = memory.double(document, header + D_DUE) !== dueMs;
    const last = memory.double(document, header + D_WRITE);
    this.stamp(document, { digest, dueMs, write: isExpiry ? last : write });
    return true;
  }

  private stamp(document: number, { dueMs, write }: Version): void {
    const { memory } = this;
    const cells = memory.cells(document);
    const header = memory.headerOf(document);
    const stamp = this.countChange();
    if (cells[header + D_STAMP] !== 0) cells[header + D_STAMP] = stamp;
    memory.setDouble(document, header + D_DUE, dueMs);
    memory.setDouble(document, header + D_WRITE, write);
  }

  /** Returns an odd number. Queries drop their pointers into the shard when it changes. */
  private countChange(): number {
    return (this.memory.heap.control[shardRow(this.shard) + S_INDEX_STAMP]! += 2) | 1;
  }

  private addLength(change: number): void {
    const { head, memory } = this;
    const cell = firstWord(head) + X_LENGTH;
    memory.setDouble(head, cell, memory.double(head, cell) + change);
  }

  private addEntries(document: number, analysis: Analysis): boolean {
    const { memory } = this;
    const { terms } = analysis;
    const names = new Map<number, string>();
    const sorted = new Int32Array(terms.size);
    for (const name of terms.keys()) {
      const term = this.needTerm(name);
      if (term === 0) return false;
      sorted[names.size] = term;
      names.set(term, name);
    }
    const cells = memory.cells(document);
    const numbers = new Map<string, number>();
    let entry = memory.headerOf(document) + D_WORDS;
    for (const term of sorted.sort()) {
      const name = names.get(term)!;
      numbers.set(name, numbers.size);
      const next = memory.termWord(term, T_FIRST);
      cells[entry] = term;
      cells[entry + E_PREVIOUS] = 0;
      cells[entry + E_NEXT] = next;
      cells[entry + E_POSTING] = terms.get(name)!;
      if (next !== 0) this.link(next, term, E_PREVIOUS, document);
      memory.setTermWord(term, T_FIRST, document);
      memory.setTermWord(term, T_COUNT, memory.termWord(term, T_COUNT) + 1);
      entry += ITEM_WORDS;
    }
    writeTail(memory, document, analysis, numbers);
    return true;
  }

  private link(document: number, term: number, side: number, neighbor: number): void {
    const entry = this.memory.entryOf(document, term);
    assert(entry !== 0, "a document is in the list of a term that it lacks");
    this.memory.cells(document)[entry + side] = neighbor;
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
    memory.setTermWord(term, T_FIRST, 0);
    const root = memory.termTree.insert(shard, memory.word(head, X_TERM_TREE), orderOf(name), term);
    if (root === 0) return 0;
    memory.setWord(head, X_TERM_TREE, root);
    return term;
  }

  private addValues(document: number, fields: readonly Field[], analysis: Analysis): boolean {
    const { head, memory, shard } = this;
    const cells = memory.cells(document);
    const header = memory.headerOf(document);
    let value = memory.valuesOf(document, header);
    let vectorAt = 4 * (value + ITEM_WORDS * cells[header + D_VALUES]!);
    const put = (field: Field, link: number, number: number): void => {
      cells[value] = field.number;
      cells[value + V_LINK] = link;
      memory.setDouble(document, value + V_NUMBER, number);
      value += ITEM_WORDS;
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
        if (
          field.shape!.algorithm === "HNSW" &&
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
    if (cells[header + D_STAMP] === 0) memory.addToWord(head, X_FAILURES, -1);
    else this.addLength(-cells[header + D_LENGTH]!);
    if (memory.word(head, X_LAST_FAILURE) === document) memory.setWord(head, X_LAST_FAILURE, 0);
    this.countChange();
    let item = header + D_WORDS;
    for (let n = cells[header + D_ENTRIES]!; n > 0; n--, item += ITEM_WORDS)
      this.unlink(cells[item]!, cells[item + E_PREVIOUS]!, cells[item + E_NEXT]!);
    for (let n = cells[header + D_VALUES]!; n > 0; n--, item += ITEM_WORDS) {
      const field = fields[cells[item]!]!;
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
  }

  private unlink(term: number, previous: number, next: number): void {
    const { head, memory, shard } = this;
    const { rows, termTree } = memory;
    if (next !== 0) this.link(next, term, E_PREVIOUS, previous);
    if (previous !== 0) this.link(previous, term, E_NEXT, next);
    else memory.setTermWord(term, T_FIRST, next);
    memory.setTermWord(term, T_COUNT, memory.termWord(term, T_COUNT) - 1);
    if (next !== 0 || previous !== 0) return;
    const root = memory.word(head, X_TERM_TREE);
    const found = termTree.find(root, orderOf(memory.nameOf(term)), term);
    assert(found === term, "a term is missing from its tree");
    memory.setWord(head, X_TERM_TREE, termTree.remove(shard, root));
    rows.findAgain(memory.word(head, X_TERMS), term);
    rows.remove(shard, memory.cells(head), firstWord(head) + X_TERMS, term);
  }

  /** Frees about `most` items of an index that is garbage. True once only the head is left. */
  free(most: number): boolean {
    const { head, memory, shard } = this;
    const { heap, numberTree, rows } = memory;
    let left = most;
    for (const word of this.fieldWords(sketchWord)) {
      heap.free(shard, memory.word(head, word));
      memory.setWord(head, word, 0);
    }
    for (const word of [X_TERM_TREE, ...this.fieldWords(treeWord)]) {
      const rest = numberTree.free(shard, memory.word(head, word), left, () => left--);
      memory.setWord(head, word, rest);
      if (rest !== 0 || left <= 0) return false;
    }
    for (const word of [X_TERMS, X_DOCUMENTS]) {
      left -= dismantle(rows.table, shard, memory.cells(head), firstWord(head) + word, left, (p) =>
        heap.free(shard, p),
      );
      if (left <= 0) return false;
    }
    return true;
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
    for (const word of this.fieldWords(sketchWord)) visit(memory.word(head, word));
    for (const word of [X_TERM_TREE, ...this.fieldWords(treeWord)])
      memory.numberTree.eachNode(memory.word(head, word), visit);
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
