/**
 * Loads an RDB file into a store, piece by piece. The caller holds all shard locks until `share`;
 * after that it holds none, and the keys go to a queue.
 */

import { keySlot } from "../../base/crc16.ts";
import type { Database } from "../../keyspace/database.ts";
import type { ShardLocks } from "../../keyspace/flush.ts";
import type { Store } from "../../keyspace/store.ts";
import { MODULE_TYPES_FIRST } from "../../keyspace/values/module-value.ts";
import { oneLine } from "../../protocol/errors.ts";
import { RdbFileReader, SEARCH_RECORD, SKIPPED_KEY, SKIPPED_MODULE } from "../../rdb/file.ts";
import { INDEXES_AUX_FIELD } from "../../rdb/indexes-aux.ts";
import { encodeIndexes } from "../../search/definitions/index-catalog.ts";
import { readRedisRecord } from "../../search/definitions/redis-record.ts";
import { BatchWriter } from "./batch-writer.ts";
import { KeyLoader } from "./key-loader.ts";
import type { LoadQueue } from "./load-queue.ts";

export type LoadedFile = {
  /** An aux field, such as "repl-id" or "aof-base". */
  auxField(name: string, value: string): void;
  /** Loads a function library. Returns an error or null. */
  library(code: Uint8Array): string | null;
  /** Loads the definitions of search indexes. Returns an error or null. */
  indexes(text: string): string | null;
  /** Names something in the file that is not loaded. */
  skipped?(what: string): void;
  /** Where the keys go. */
  readonly databases: readonly Database[];
};

/**
 * What the loader handles next: any item, a key's value, the rest of a value, or the queue's last
 * keys.
 */
type State = "item" | "value" | "rest" | "queue" | "done";

export class RdbLoader {
  /** Why the file cannot be loaded; "" while it can. */
  problem = "";
  /** The last `take` stopped to wait for something other than input. */
  isWaiting = false;
  /**
   * Makes `take` pause before the next value, so that the caller can call `share`. The aux fields
   * that affect the keys have been read by then.
   */
  stopsAtKey = false;
  skippedKeys = 0;
  /** An index, or data of a module that belongs to no key, was not loaded. */
  hasSkippedOther = false;
  readonly about: LoadedFile;
  private readonly store: Store;
  private readonly file: RdbFileReader = new RdbFileReader();
  private readonly own: KeyLoader;
  /**
   * ZeroHop's index field was read. Redis's index record, which follows and may hold less, is then
   * ignored.
   */
  private hasOwnIndexes = false;
  private state: State = "item";
  private slot = 0;
  private shared: { readonly batches: BatchWriter; readonly locks: ShardLocks } | null = null;

  constructor(store: Store, about: LoadedFile) {
    this.store = store;
    this.about = about;
    this.file.modules = store.databases[0]!.types.slice(MODULE_TYPES_FIRST);
    this.own = new KeyLoader(store, about.databases, this.file.head);
  }

  /** Only the load at startup may skip keys of an unsupported type. Any other load refuses them. */
  skipUnsupported(isOn: boolean): void {
    this.file.skipsUnsupported = isOn;
  }

  get isDone(): boolean {
    return this.state === "done";
  }

  get keys(): number {
    return this.own.keys + (this.shared?.batches.keys ?? 0);
  }

  /** Keys that had expired when they were read. */
  get expired(): number {
    return this.own.expired + (this.shared?.batches.expired ?? 0);
  }

  share(queue: LoadQueue, locks: ShardLocks): void {
    this.file.reader.checksSkipped = false;
    this.shared = { batches: new BatchWriter(queue, this.store.shards), locks };
  }

  /**
   * Consumes as much of `start..end` as possible; `view` has the same indices as `input`. Returns
   * the index of the first unconsumed byte, where the caller must resume.
   */
  take(input: Uint8Array, view: DataView, start: number, end: number): number {
    const batches = this.shared?.batches;
    batches?.collect();
    this.problem ||= batches?.problem ?? "";
    this.isWaiting = false;
    this.file.open(input, view, start, end);
    while (this.problem === "" && this.step());
    if (this.problem !== "" || this.isDone) batches?.queue.close();
    return this.file.close();
  }

  /** Stops the other threads, and frees a partly loaded value. All shards are locked. */
  release(): void {
    this.shared?.batches.queue.close();
    if (this.state === "rest") this.own.release();
  }

  /** Returns false if the loader cannot continue now. */
  private step(): boolean {
    switch (this.state) {
      case "item":
        return this.readItem();
      case "value":
        this.isWaiting = this.stopsAtKey;
        return !this.isWaiting && this.beginValue();
      case "rest":
        return this.shared === null ? this.loadValue() : this.lockAndLoad(this.shared.locks);
      case "queue":
        this.isWaiting = this.shared?.batches.drain() === false;
        if (!this.isWaiting) this.state = "done";
        return false;
      case "done":
        return false;
    }
  }

  private readItem(): boolean {
    const { about, file } = this;
    const item = file.next();
    if (item === "key") this.state = "value";
    else if (item === "end") this.state = "queue";
    else if (item === "bad") this.problem = file.problem;
    else if (item === "aux") this.readAuxField();
    else if (item === "library") this.problem = about.library(file.library) ?? "";
    return item !== "more";
  }

  private readAuxField(): void {
    const { about } = this;
    const { name, searchRecord, value } = this.file;
    if (name === INDEXES_AUX_FIELD) {
      this.hasOwnIndexes = true;
      this.problem = about.indexes(value) ?? "";
    } else if (name === SKIPPED_KEY) {
      this.skippedKeys++;
      about.skipped?.(oneLine(value));
    } else if (name === SKIPPED_MODULE) {
      this.skipOther(`data of the module type ${value}`);
    } else if (name !== SEARCH_RECORD) {
      about.auxField(name, value);
    } else if (!this.hasOwnIndexes) {
      const { indexes, lost } = readRedisRecord(searchRecord.version, searchRecord.fields);
      const problem = about.indexes(encodeIndexes(indexes));
      for (const what of problem === null ? lost : [...lost, problem])
        this.skipOther(oneLine(what));
    }
  }

  private skipOther(what: string): void {
    this.hasSkippedOther = true;
    this.about.skipped?.(what);
  }

  private beginValue(): boolean {
    const { file, store } = this;
    const { head, keyBuffer, keyLength, keyView } = file;
    if (head.database >= store.databases.length) {
      this.problem = `it has keys of database ${head.database}, and there are ${store.databases.length}`;
      return false;
    }
    this.slot = keySlot(keyBuffer, 0, keyLength);
    const outcome = this.shared?.batches.add(file, this.slot, store.shardOf(this.slot)) ?? "unfit";
    if (outcome === "added") return this.endValue();
    this.isWaiting = outcome === "full";
    if (outcome !== "unfit") return false;
    this.own.begin(keyBuffer, keyView, 0, keyLength, this.slot);
    this.state = "rest";
    return true;
  }

  private lockAndLoad(locks: ShardLocks): boolean {
    const { store } = this;
    this.isWaiting = !locks.tryShard(store.shardOf(this.slot), () => {
      this.loadValue();
      store.heap.work.settle(false);
    });
    return this.state === "item";
  }

  private loadValue(): boolean {
    const { file, own } = this;
    if (own.load(file.reader)) return this.endValue();
    this.problem = own.problem;
    if (own.problem === "") file.took(file.reader.at);
    return false;
  }

  private endValue(): true {
    const { file } = this;
    file.took(file.reader.at);
    file.forgetKey();
    this.state = "item";
    return true;
  }
}
