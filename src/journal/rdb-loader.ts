/**
 * Loads an RDB file into a store, in pieces as they come. Whoever calls it has all shards for
 * itself: nobody else runs commands on them.
 */

import { Args } from "../base/args.ts";
import { keySlot } from "../base/crc16.ts";
import type { Database } from "../keyspace/database.ts";
import { dropLoaded, linkLoaded } from "../keyspace/link-loaded.ts";
import { LOAD_MORE, LOAD_NO_MEMORY, LOADED, LoadedValue } from "../keyspace/loaded-value.ts";
import type { Store } from "../keyspace/store.ts";
import { SLOTS } from "../limits.ts";
import { RdbFileReader } from "../rdb/file.ts";

const KEY = 1;
const SHOWN_BYTES = 100;

export type LoadedFile = {
  /** A fact about the file: "repl-id", "aof-base" and their like. */
  fact(name: string, value: string): void;
  /** A library of functions. Returns what is wrong with it, or null. */
  library(code: Uint8Array): string | null;
  /** Where the keys go. */
  readonly databases: readonly Database[];
};

/** Keys that five slots of six do not exceed: one standard deviation above the mean. */
function keysPerSlot(keys: number): number {
  const mean = keys / SLOTS;
  return Math.floor(mean + Math.sqrt(mean));
}

export class RdbLoader {
  /** Why the file cannot be loaded; "" while it can. */
  problem = "";
  isDone = false;
  keys = 0;
  /** Keys that had expired when they were read. */
  expired = 0;
  private readonly store: Store;
  private readonly about: LoadedFile;
  private readonly file: RdbFileReader = new RdbFileReader();
  private readonly value: LoadedValue = new LoadedValue();
  private readonly args: Args = new Args();
  /** A key was read whose value is not whole yet. */
  private hasKey = false;

  constructor(store: Store, about: LoadedFile) {
    this.store = store;
    this.about = about;
    this.args.count = KEY + 1;
  }

  /**
   * Takes what it can of bytes `start..end`, whose view has the same indices. Returns the place of
   * the first byte that must come again, with those behind it.
   */
  take(input: Uint8Array, view: DataView, start: number, end: number): number {
    const { file } = this;
    file.open(input, view, start, end);
    while (this.problem === "" && !this.isDone) {
      if (this.hasKey) {
        if (!this.loadValue()) break;
        continue;
      }
      const item = file.next();
      if (item === "more") break;
      if (item === "bad") this.problem = file.problem;
      else if (item === "end") this.isDone = true;
      else if (item === "fact") this.about.fact(file.name, file.value);
      else if (item === "library") this.problem = this.about.library(file.library) ?? "";
      else if (item === "key") this.beginValue();
    }
    return file.close();
  }

  /** Frees a value whose end will never come. */
  release(): void {
    if (this.hasKey) dropLoaded(this.db!, this.store.shardOf(this.args.slot[KEY]!), this.value);
    this.hasKey = false;
  }

  private get db(): Database | undefined {
    return this.about.databases[this.file.database];
  }

  private beginValue(): void {
    const { args, file, store, value } = this;
    if (this.db === undefined) {
      this.problem = `it has keys of database ${file.database}, and there are ${store.databases.length}`;
      return;
    }
    const { keyBuffer, keyView, keyLength } = file;
    args.buffer = keyBuffer;
    args.view = keyView;
    args.end[KEY] = keyLength;
    args.slot[KEY] = keySlot(keyBuffer, 0, keyLength);
    args.hash[KEY] = store.table.hash(keyView, 0, keyLength);
    value.begin();
    this.hasKey = true;
  }

  /** False if there are not enough bytes. */
  private loadValue(): boolean {
    const { args, file, store, value } = this;
    const db = this.db!;
    const shard = store.shardOf(args.slot[KEY]!);
    const type = db.typeOfRdb(file.rdbType);
    if (type === null) {
      this.problem = `it has a value of type ${file.rdbType}, which is not known here`;
      return false;
    }
    store.enterShard(shard);
    // A piece may hold no whole element, and the place in the last piece means nothing in this one.
    value.next = file.taken;
    const outcome = type.load!(db, shard, file.rdbType, file.reader, value);
    if (outcome === LOAD_MORE) {
      file.took(value.next);
      return false;
    }
    if (outcome !== LOADED) {
      dropLoaded(db, shard, value);
      this.problem =
        outcome === LOAD_NO_MEMORY
          ? "there is no memory for it"
          : `it has a value that makes no sense: ${JSON.stringify(args.head(KEY, SHOWN_BYTES))}`;
      return false;
    }
    file.took(file.reader.at);
    this.link(db, shard);
    file.forgetKey();
    this.hasKey = false;
    return this.problem === "";
  }

  private link(db: Database, shard: number): void {
    const { args, file, store, value } = this;
    const { expiryMs, frequency, idleSeconds } = file;
    if (expiryMs > 0 && expiryMs <= store.now) {
      dropLoaded(db, shard, value);
      this.expired++;
      return;
    }
    const slot = args.slot[KEY]!;
    const isFirst = db.rootOf(slot) === 0;
    const p = linkLoaded(db, args, KEY, db.find(args, KEY), value, expiryMs);
    if (p === 0) {
      this.problem = "there is no memory for it";
      return;
    }
    db.restoreAccess(p, idleSeconds, frequency);
    this.keys++;
    if (isFirst) db.reserveKeys(slot, keysPerSlot(file.expectedKeys));
  }
}
