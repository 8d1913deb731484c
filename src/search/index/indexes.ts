/**
 * Keeps the indexes of database 0 in step with its keys. One object for each thread.
 *
 * A shard's index is *stale* until a first pass has seen all of its keys: after FT.CREATE, a load
 * or a swap, and when memory ran out in an update, which must not fail. Queries scan stale shards.
 */
import type { ByteRange } from "../../base/byte-range.ts";
import { latin1 } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { attempt, Refusal } from "../../base/refuse.ts";
import { switchTo } from "../../base/working-memory.ts";
import type { Database } from "../../keyspace/database.ts";
import type { ShardLocks } from "../../keyspace/flush.ts";
import {
  type IndexHooks,
  type KeyChange,
  markIndexesDue,
  setIndexGarbage,
} from "../../keyspace/indexes/index-hooks.ts";
import type { Store } from "../../keyspace/store.ts";
import type { SideTables } from "../../keyspace/tables/side-table.ts";
import { INDEXED_BYTES_MAX } from "../../limits.ts";
import { H_INDEXED_WRITES, S_INDEXES_DUE, shardRow } from "../../memory/layout.ts";
import type { Revision } from "../../rdb/indexes-aux.ts";
import { HASH_END, scanTable } from "../../structures/table-walks.ts";
import { Cursors } from "../aggregation/cursors.ts";
import { isTrue } from "../aggregation/expression-functions.ts";
import type { Definition } from "../definitions/definition.ts";
import {
  decodeCatalog,
  type Index,
  IndexCatalog,
  type NamedIndex,
} from "../definitions/index-catalog.ts";
import { startsWith } from "../definitions/prefix-table.ts";
import type { Row } from "../row-values.ts";
import { type Analysis, analyze, type Content, type Source, sourceOf } from "../text/analysis.ts";
import type { Rank } from "./document.ts";
import { R_WRITE, rowDouble } from "./document-rows.ts";
import { Heads } from "./heads.ts";
import { BUILT, IndexMemory, X_DOCUMENTS, X_HASH, X_ID, X_SLOT, X_UNITS } from "./index-memory.ts";
import { IndexWriter } from "./index-writer.ts";
import { digestOf } from "./source-digest.ts";
import { TemporaryIndexes } from "./temporary-indexes.ts";

/** Reads a record; null if it has another type. Fields that expire before `nowMs` are left out. */
export type ContentReader = (
  db: Database,
  memory: IndexMemory,
  p: number,
  isJson: boolean,
  nowMs: number,
) => Content | null;

/** A key that belongs to an index. A string says why it cannot be indexed. */
export type Analyzed = { readonly content: Content; readonly analysis: Analysis | string };

export type MemoryBudget = {
  /** More than `maxmemory` is in use. */
  isExceeded(): boolean;
  admitsNow(bytes: number): boolean;
};

type BuildState = "built" | "more" | "no-memory";

export type KeyCursor = { slot: number; hash: number };

/** Work under one lock, in units of about a cache miss. */
export const SLICE_WORK = 16_384;
const KEYS_PER_STEP = 16;
const FREED_PER_SLICE = 2048;
const FEW_INDEXES = 16;
/** After memory ran out. */
const RETRY_MS = 10_000;

export class Indexes implements IndexHooks {
  readonly catalog: IndexCatalog;
  readonly cursors: Cursors;
  readonly temporary: TemporaryIndexes;
  readonly store: Store;
  readonly db: Database;
  /** Done in the slice under way. */
  work = 0;
  private readonly read: ContentReader;
  private readonly budget: MemoryBudget;
  private ownMemory: IndexMemory | null = null;
  private ownHeads: Heads | null = null;
  /** By the last `define`, until `settle`. */
  private added: readonly Index[] = [];
  private retryAtMs = -Infinity;

  constructor(store: Store, tables: SideTables, budget: MemoryBudget, read: ContentReader) {
    this.catalog = new IndexCatalog(store.control, tables);
    this.cursors = new Cursors(tables, {
      nowMs: () => store.clock.monotonicMs(),
      newId: () => 1 + store.random.below(0x7fffffff),
      hasRoom: (bytes) => budget.admitsNow(bytes),
    });
    this.temporary = new TemporaryIndexes(tables, () => store.clock.unixMs);
    this.store = store;
    this.db = store.databases[0]!;
    this.budget = budget;
    this.read = read;
  }

  get memory(): IndexMemory {
    return (this.ownMemory ??= new IndexMemory(this.store));
  }

  private get heads(): Heads {
    return (this.ownHeads ??= new Heads(this.memory));
  }

  forgetViews(): void {
    this.ownMemory?.rows.forgetViews();
  }

  /** Sets the catalog, as `IndexCatalog.write` does. All shards are locked. */
  define(indexes: readonly NamedIndex[], revision: Revision | null): boolean {
    const change = this.catalog.write(indexes, revision);
    if (change === null) return false;
    if (change.removed.length > 0)
      this.cursors.keepOnly({ has: (name) => this.catalog.named(name) !== undefined });
    this.temporary.follow(change);
    this.added = change.added;
    const { control, shards } = this.store;
    for (let shard = 0; shard < shards; shard++) markIndexesDue(control, shard);
    return true;
  }

  /**
   * After `define`: builds and frees small indexes at once. All shards are locked. Freeing walks the
   * heads of all indexes, so among many it is left to housekeeping.
   */
  settle(): void {
    this.work = 0;
    const added = this.added;
    this.added = [];
    const areFew = this.catalog.all.length <= FEW_INDEXES;
    for (let shard = 0; shard < this.store.shards && this.work < SLICE_WORK; shard++) {
      if (areFew) this.tend(shard);
      else this.buildAll(shard, added);
    }
  }

  /** The revision stays, so that an outdated copy on another node remains outdated. */
  dropAll(): boolean {
    if (this.catalog.serial === 0 || !this.define([], this.catalog.contents.revision)) return false;
    this.settle();
    return true;
  }

  /** Takes the definitions of a snapshot. Returns what is wrong, or null. */
  load(text: string): string | null {
    const outcome = attempt(() => {
      const { indexes, revision } = decodeCatalog(text);
      this.define(indexes, revision);
    });
    return outcome instanceof Refusal ? `an index: ${outcome.text}` : null;
  }

  /** The shard's index, complete or not; 0 if there is none. */
  headOf(shard: number, index: Index): number {
    return this.heads.find(shard, index);
  }

  /** Makes a new index complete without the keys that are there. All shards are locked. */
  skipFirstPass(index: Index): void {
    const [first, last] = this.shardsOf(index.definition);
    for (let shard = first; shard <= last; shard++) this.heads.add(shard, index, BUILT);
  }

  /** Whether a query for all documents would find the key, unless it has expired. */
  hasDocument(shard: number, index: Index, key: string): boolean {
    const { memory } = this;
    const head = this.builtHead(shard, index);
    if (head !== 0 && memory.find(memory.word(head, X_DOCUMENTS), key) === 0) return false;
    return typeof this.analyzeKey(index.definition, key, 0)?.analysis === "object";
  }

  /** 0 if the shard is stale. */
  builtHead(shard: number, index: Index): number {
    const head = this.headOf(shard, index);
    return head !== 0 && this.memory.word(head, X_SLOT) === BUILT ? head : 0;
  }

  recordOf(key: string): number {
    const { end, source, view } = this.memory.bytesOf(key);
    return this.memory.rows.find(
      this.db.tables.rootOf(keySlot(source, 0, end)),
      source,
      view,
      0,
      end,
    );
  }

  /** Makes the cache misses of the first few records overlap. Needs no lock. */
  warmRecords(hits: readonly { readonly key: string }[]): void {
    const { db, memory } = this;
    const count = Math.min(hits.length, KEYS_PER_STEP);
    const roots = new Int32Array(count);
    const hashes = new Int32Array(count);
    for (let n = 0; n < count; n++) {
      const { end, source, view } = memory.bytesOf(hits[n]!.key);
      roots[n] = keySlot(source, 0, end);
      hashes[n] = memory.rows.table.hash(view, 0, end);
    }
    db.tables.rootsOf(roots, roots, count);
    memory.rows.table.warm(roots, hashes, new Int32Array(count), count);
  }

  contentOf({ isJson }: Definition, p: number, nowMs: number): Content | null {
    if (p === 0) return null;
    this.work += 8 + Math.floor(this.db.bytesUsed(p) / 32);
    return this.read(this.db, this.memory, p, isJson, nowMs);
  }

  /** Null if the key is no document of the index: it has another type, or FILTER rejects it. */
  private documentOf(
    definition: Definition,
    key: string,
    p: number,
    nowMs: number,
  ): Content | null {
    const content = this.contentOf(definition, p, nowMs);
    const { filter } = definition;
    if (content === null || filter === null) return content;
    const passes = attempt(() => {
      const row: Row = new Map([["__key", key]]);
      for (const [name, locator] of filter.reads) {
        const value = content.shown(locator, false);
        if (value !== undefined) row.set(name, value);
      }
      return isTrue(filter.test(row));
    });
    return passes === true ? content : null;
  }

  /** Null as for `documentOf`. Fields that expire before `nowMs` are left out. */
  analyzeKey(definition: Definition, key: string, nowMs: number): Analyzed | null {
    const content = this.documentOf(definition, key, this.recordOf(key), nowMs);
    return (
      content && { content, analysis: this.analyze(definition, sourceOf(definition, content)) }
    );
  }

  private analyze(definition: Definition, source: Source): Analysis | string {
    const analysis = analyze(definition, source);
    this.work += 32 + 8 * (typeof analysis === "string" ? 0 : analysis.terms.size);
    return analysis;
  }

  /** The rank that the key has in the shard's index, or would get from a build. */
  rankOf(shard: number, index: Index, key: string): Rank {
    const { memory } = this;
    const head = this.headOf(shard, index);
    const document = head && memory.find(memory.word(head, X_DOCUMENTS), key);
    return (document && rowDouble(memory, head, document, R_WRITE)) || key;
  }

  /** Numbers the indexed writes of all threads. One that races with a carry gets a low number. */
  private nextWrite(): number {
    const { control } = this.store;
    const low = (Atomics.add(control, H_INDEXED_WRITES, 1) >>> 0) + 1;
    const high = control[H_INDEXED_WRITES + 1]!;
    if (low === 2 ** 32) control[H_INDEXED_WRITES + 1] = high + 1;
    return high * 2 ** 32 + low;
  }

  /** The earliest expiry of a record or one of its fields. */
  dueOf(p: number): number {
    return Math.min(this.db.expiryOf(p) || Infinity, this.db.elementsDue(p) || Infinity);
  }

  changed(shard: number, { end, source, start }: ByteRange, change: KeyChange): void {
    if (end - start > INDEXED_BYTES_MAX) return;
    for (let found = this.catalog.prefixes.find(source, start, end); found; found = found.parent) {
      for (const index of found.indexes) {
        const head = this.headOf(shard, index);
        this.temporary.useLocally(index.definition);
        if (head !== 0) this.update(shard, head, index, latin1(source, start, end), change);
      }
    }
  }

  /** False if memory ran out, which makes the shard stale. */
  private update(
    shard: number,
    head: number,
    index: Index,
    key: string,
    cause: KeyChange | "build",
  ): boolean {
    // The key has changed already, so no claim may fail.
    const previous = switchTo(null);
    try {
      return this.reindex(shard, head, index, key, cause);
    } finally {
      switchTo(previous);
    }
  }

  private reindex(
    shard: number,
    head: number,
    { definition }: Index,
    key: string,
    cause: KeyChange | "build",
  ): boolean {
    const { memory } = this;
    const { heap } = memory;
    const { balance } = heap;
    const writer = new IndexWriter(memory, shard, head);
    const p = cause === "removal" ? 0 : this.recordOf(key);
    if (cause === "expiry" && p !== 0 && writer.setDue(key, this.dueOf(p))) return true;
    const content = this.documentOf(definition, key, p, 0);
    let isDone = true;
    if (content === null) {
      writer.remove(definition.fields, key);
    } else {
      const source = sourceOf(definition, content);
      const write = cause === "build" ? 0 : this.nextWrite();
      const version = { digest: digestOf(source), dueMs: this.dueOf(p), write };
      if (writer.refresh(key, version)) return true;
      writer.remove(definition.fields, key);
      const analysis = this.analyze(definition, source);
      isDone = writer.add(
        definition.fields,
        key,
        typeof analysis === "string" ? null : analysis,
        version,
      );
    }
    memory.addToWord(head, X_UNITS, heap.balance - balance);
    // The running command must not count these blocks as its value's.
    heap.balance = balance;
    if (!isDone) {
      memory.setWord(head, X_ID, 0);
      this.retryLater(shard);
    }
    return isDone;
  }

  private retryLater(shard: number): void {
    markIndexesDue(this.store.control, shard);
    this.retryAtMs = this.store.clock.monotonicMs() + RETRY_MS;
  }

  /** The first and the last shard that can have keys of an index. */
  shardsOf({ slot }: Definition): [number, number] {
    const { store } = this;
    return slot < 0 ? [0, store.shards - 1] : [store.shardOf(slot), store.shardOf(slot)];
  }

  firstKeys(shard: number, { slot }: Definition): KeyCursor {
    return { slot: slot < 0 ? this.store.firstSlot(shard) : slot, hash: 0 };
  }

  /** Leaves out the keys without a prefix of the index. */
  keysByShard(definition: Definition, keys: Iterable<string>): Map<number, string[]> {
    const groups = new Map<number, string[]>();
    for (const key of keys) {
      const { end, source } = this.memory.bytesOf(key);
      if (!hasPrefix(definition, source, 0, end)) continue;
      const shard = this.store.shardOf(keySlot(source, 0, end));
      if (groups.get(shard)?.push(key) === undefined) groups.set(shard, [key]);
    }
    return groups;
  }

  /** Advances over a few keys of a shard, and returns those with a prefix. Null at the end. */
  nextKeys(shard: number, definition: Definition, cursor: KeyCursor): string[] | null {
    const { db, store } = this;
    const last = definition.slot < 0 ? store.firstSlot(shard + 1) - 1 : definition.slot;
    const slot = db.tables.nextSlot(cursor.slot, last);
    if (slot > last) return null;
    const keys: string[] = [];
    const from = slot === cursor.slot ? cursor.hash : 0;
    const next = scanTable(store.table, db.tables.rootOf(slot), from, KEYS_PER_STEP, (p) => {
      const start = db.keyAt(p);
      const end = start + db.keyLength(p);
      const bytes = db.bytesOf(p);
      if (hasPrefix(definition, bytes, start, end)) keys.push(latin1(bytes, start, end));
      this.work += 2;
    });
    cursor.slot = next < HASH_END ? slot : slot + 1;
    cursor.hash = next < HASH_END ? next : 0;
    return keys;
  }

  /** Goes on with the first pass over a shard, until the slice is used up. */
  build(shard: number, index: Index): BuildState {
    const { memory, store } = this;
    if (this.builtHead(shard, index) !== 0) return "built";
    if (this.budget.isExceeded() || store.clock.monotonicMs() < this.retryAtMs) return "no-memory";
    const head =
      this.headOf(shard, index) ||
      this.heads.add(shard, index, this.firstKeys(shard, index.definition).slot);
    if (head === 0) return "no-memory";
    const cursor = { slot: memory.word(head, X_SLOT), hash: memory.word(head, X_HASH) >>> 0 };
    while (this.work < SLICE_WORK) {
      const keys = this.nextKeys(shard, index.definition, cursor);
      memory.setWord(head, X_SLOT, keys === null ? BUILT : cursor.slot);
      memory.setWord(head, X_HASH, cursor.hash);
      if (keys === null) return "built";
      for (const key of keys) {
        const isKnown = memory.find(memory.word(head, X_DOCUMENTS), key) !== 0;
        if (!isKnown && !this.update(shard, head, index, key, "build")) return "no-memory";
      }
    }
    return "more";
  }

  freeDiscarded(shard: number, limit: number): boolean {
    const { catalog, heads, memory } = this;
    let previous = 0;
    for (const head of heads.list(shard)) {
      this.work++;
      if (catalog.has(memory.word(head, X_ID)) && heads.isCurrent(shard, head)) previous = head;
      else if (new IndexWriter(memory, shard, head).free(limit))
        heads.remove(shard, head, previous);
      else return false;
    }
    setIndexGarbage(this.store.control, shard, 0);
    return true;
  }

  /** A slice of freeing and building in a locked shard. True if it could go on at once. */
  private tend(shard: number): boolean {
    const { store } = this;
    if (!this.freeDiscarded(shard, FREED_PER_SLICE)) {
      this.work += FREED_PER_SLICE;
      return true;
    }
    const state = this.buildAll(shard, this.catalog.all);
    if (state === "built") store.control[shardRow(shard) + S_INDEXES_DUE] = 0;
    return state === "more";
  }

  private buildAll(shard: number, indexes: readonly Index[]): BuildState {
    for (const index of indexes) {
      const [first, last] = this.shardsOf(index.definition);
      const state = shard < first || shard > last ? "built" : this.build(shard, index);
      if (state !== "built") return state;
    }
    return "built";
  }

  /** Housekeeping: one slice in a shard that is not locked yet. True if there is more to do. */
  maintain(shard: number, locks: ShardLocks): boolean {
    if (shard === 0) this.cursors.sweep(false);
    if (this.store.control[shardRow(shard) + S_INDEXES_DUE] === 0) return false;
    let hasMore = false;
    this.work = 0;
    locks.tryShard(shard, () => {
      hasMore = this.tend(shard);
    });
    return hasMore;
  }

  eachBlock(shard: number, visit: (block: number) => void): void {
    for (const head of this.heads.list(shard))
      new IndexWriter(this.memory, shard, head).eachBlock(visit);
  }
}

function hasPrefix(
  { prefixes }: Definition,
  source: Uint8Array,
  start: number,
  end: number,
): boolean {
  if (end - start > INDEXED_BYTES_MAX) return false;
  for (const prefix of prefixes) if (startsWith(prefix, source, start, end)) return true;
  return false;
}
