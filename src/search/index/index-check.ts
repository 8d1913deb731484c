/** Compares the indexes with the keys, for DEBUG INDEX-CHECK. All shards are locked. */
import { equalBytes } from "../../base/bytes.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import type { Definition, Field } from "../definitions/definition.ts";
import { IndexReader } from "../query/index-reader.ts";
import { queryOfAll } from "../query/query-tree.ts";
import type { Analysis } from "../text/analysis.ts";
import { sketchCount } from "../vectors/sketches.ts";
import { refuse } from "../word-reader.ts";
import { DOCUMENT_ROWS, R_DUE, rowDouble } from "./document-rows.ts";
import {
  D_TOKENS,
  treeWord,
  X_DOCUMENTS,
  X_EXPIRING,
  X_FAILURES,
  X_TERM_TREE,
  X_TERMS,
} from "./index-memory.ts";
import type { Indexes } from "./indexes.ts";
import { listNumbers, postingCount } from "./postings.ts";

/** Refuses at the first difference. Returns how many keys it has compared, in shards not stale. */
export function checkIndexes(indexes: Indexes): number {
  let keys = 0;
  for (const index of indexes.catalog.all) {
    for (let shard = 0; shard < indexes.store.shards; shard++) {
      const head = indexes.builtHead(shard, index);
      if (head !== 0) keys += new ShardCheck(indexes, index.definition).run(shard, head);
    }
  }
  return keys;
}

class ShardCheck {
  private readonly indexes: Indexes;
  private readonly definition: Definition;
  private readonly reader: IndexReader;
  private readonly sums = { keys: 0, failures: 0, length: 0, entries: 0, expiring: 0 };
  /** By field: the items that its tree or its sketches must have. */
  private readonly items: number[];

  constructor(indexes: Indexes, definition: Definition) {
    this.indexes = indexes;
    this.definition = definition;
    this.reader = new IndexReader(indexes, definition, queryOfAll());
    this.items = definition.fields.map(() => 0);
  }

  private expect(what: string, found: unknown, wanted: unknown): void {
    if (found !== wanted)
      refuse(`ERR index ${this.definition.name}: ${what} is ${found}, not ${wanted}`);
  }

  run(shard: number, head: number): number {
    const { definition, indexes, sums } = this;
    const { memory } = this.reader;
    this.reader.open(shard, head);
    const cursor = indexes.firstKeys(shard, definition);
    for (
      let keys: string[] | null = [];
      keys !== null;
      keys = indexes.nextKeys(shard, definition, cursor)
    )
      for (const key of keys) this.checkKey(key);
    this.expect("the number of keys", memory.documentCount(head), sums.keys);
    this.expect("the number of failures", memory.word(head, X_FAILURES), sums.failures);
    this.expect("the length", memory.totalLength(head), sums.length);
    for (const field of definition.fields) {
      const items = this.items[field.number];
      const found =
        field.shape === null
          ? memory.numberTree.total(memory.word(head, treeWord(field.number)))
          : sketchCount(memory, head, field) || items;
      this.expect(`the number of values of ${field.name}`, found, items);
    }
    const terms = memory.word(head, X_TERMS);
    const numbers = new Int32Array(DOCUMENT_ROWS.count(memory, head));
    this.expect("the number of expiries", memory.word(head, X_EXPIRING), sums.expiring);
    this.expect(
      "the number of terms",
      memory.termTree.total(memory.word(head, X_TERM_TREE)),
      memory.rows.table.count(terms),
    );
    eachRecord(memory.rows.table, terms, (term) => {
      const count = postingCount(memory, term);
      listNumbers(memory, term, numbers.fill(-1, 0, count), 0);
      const isAscending = numbers.subarray(0, count).every((x, n) => x > (numbers[n - 1] ?? -1));
      this.expect("the order of a term's postings", isAscending, true);
      sums.entries -= count;
    });
    this.expect("the number of unlisted entries", sums.entries, 0);
    return sums.keys;
  }

  private checkKey(key: string): void {
    const { definition, indexes, reader, sums } = this;
    const { head, memory } = reader;
    const p = indexes.recordOf(key);
    const analysis = indexes.analyzeKey(definition, key, 0)?.analysis;
    if (analysis === undefined) return;
    const document = memory.find(memory.word(head, X_DOCUMENTS), key);
    if (document === 0 && definition.skipsInitialScan) return;
    this.expect(`the presence of ${key}`, document !== 0, true);
    const isIndexed = reader.moveTo(memory.numberOf(document));
    this.expect(`the row of ${key}`, reader.key, key);
    if (rowDouble(memory, head, document, R_DUE) < Infinity) sums.expiring++;
    this.expect(`the failure of ${key}`, !isIndexed, typeof analysis === "string");
    sums.keys++;
    if (typeof analysis === "string") {
      sums.failures++;
      return;
    }
    sums.length += analysis.length;
    sums.entries += analysis.terms.size;
    this.expect(`the expiry of ${key}`, reader.dueMs, Math.min(reader.dueMs, indexes.dueOf(p)));
    this.expect(`the score of ${key}`, reader.score, analysis.score);
    const entries: number[] = [];
    reader.eachEntry((term) => entries.push(term));
    this.expect(`the number of terms of ${key}`, entries.length, analysis.terms.size);
    for (const [n, [name, posting]] of [...analysis.terms].entries()) {
      const term = memory.find(memory.word(head, X_TERMS), name);
      this.expect(`a term of ${key}`, entries[n], term);
      this.expect(`a posting of ${key}`, reader.postingOfRow(term), posting);
    }
    for (const field of definition.fields) this.checkValues(document, field, analysis);
    this.checkTail(document, analysis);
  }

  private checkTail(document: number, { columns, maxFrequency, tokens }: Analysis): void {
    const { definition, reader } = this;
    const { key, memory } = reader;
    this.expect(`the greatest frequency of ${key}`, reader.maxFrequency, maxFrequency);
    const count = memory.cells(document)[memory.headerOf(document) + D_TOKENS];
    this.expect(`the number of tokens of ${key}`, count, tokens.length);
    for (const field of definition.fields)
      this.expect(`a column of ${key}`, reader.column(field), columns.get(field.number));
  }

  private checkValues(document: number, field: Field, analysis: Analysis): void {
    const { head, key, memory } = this.reader;
    const what = `${field.name} of ${key}`;
    const found = this.reader.numbers(field);
    const numbers = analysis.numbers[field.number]!;
    const vectors = analysis.vectors[field.number]!;
    const ordered = new Set(numbers.filter((_, i) => field.type !== "GEO" || i % 2 === 1));
    this.items[field.number]! += ordered.size + vectors.length;
    if (field.shape === null) this.expect(what, found.join(), numbers.join());
    else this.expect(`the number of ${what}`, found.length, vectors.length);
    for (const number of ordered) {
      const item = memory.numberTree.find(
        memory.word(head, treeWord(field.number)),
        number,
        document,
      );
      this.expect(`${what} in its tree`, item === document && memory.numberTree.key(), number);
    }
    for (const [i, { buffer, byteLength }] of vectors.entries()) {
      const isSame = equalBytes(
        memory.rows.bytesOf(document),
        found[i]!,
        found[i]! + byteLength,
        new Uint8Array(buffer),
        0,
        byteLength,
      );
      this.expect(`the equality of ${what}`, isSame, true);
    }
  }
}
