/** Adds the keys of an RDB file to the store, one at a time. The key's shard must be locked. */
import { Args } from "../../base/args.ts";
import type { Database, ValueType } from "../../keyspace/database.ts";
import { outdateIndexes } from "../../keyspace/indexes/index-hooks.ts";
import type { Store } from "../../keyspace/store.ts";
import { dropLoaded, linkLoaded } from "../../keyspace/values/link-loaded.ts";
import {
  LOAD_ABOVE_LIMIT,
  LOAD_MORE,
  LOAD_NO_MEMORY,
  LOADED,
  LoadedValue,
} from "../../keyspace/values/loaded-value.ts";
import { SLOTS } from "../../limits.ts";
import { H_SPANS_LIMIT } from "../../memory/layout.ts";
import type { KeyHead } from "../../rdb/file.ts";
import { RDB_MODULE_VALUE } from "../../rdb/module-value.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { NO_MEMORY } from "./lack-of-memory.ts";
import { LongElements } from "./long-elements.ts";

const KEY = 1;
const SHOWN_BYTES = 100;

/**
 * The number of keys to expect in a slot: the mean plus one standard deviation, which is enough for
 * five slots in six.
 */
function keysPerSlot(keys: number): number {
  const mean = keys / SLOTS;
  return Math.floor(mean + Math.sqrt(mean));
}

export class KeyLoader {
  /** Why a key failed to load, or "". */
  problem = "";
  keys = 0;
  /** Keys that had expired when they were read. */
  expired = 0;
  private readonly store: Store;
  private readonly databases: readonly Database[];
  private readonly head: KeyHead;
  private readonly value: LoadedValue = new LoadedValue();
  /** Null unless the heap has a limit. */
  private readonly longElements: LongElements | null;
  private readonly args: Args = new Args();
  private readonly types: (ValueType | null)[] = [];
  /** The current value's module type. Cached, since only the start of a value names it. */
  private moduleType: ValueType | null = null;

  /** The caller updates `head` for each key. */
  constructor(store: Store, databases: readonly Database[], head: KeyHead) {
    this.store = store;
    this.databases = databases;
    this.head = head;
    this.longElements = store.control[H_SPANS_LIMIT] === 0 ? null : new LongElements(store.heap);
    this.args.count = KEY + 1;
  }

  /**
   * Starts a key. Its name is not copied, so it must stay in `source` until the value is loaded.
   */
  begin(source: Uint8Array, view: DataView, start: number, end: number, slot: number): void {
    const { args } = this;
    args.buffer = source;
    args.view = view;
    args.start[KEY] = start;
    args.end[KEY] = end;
    args.slot[KEY] = slot;
    args.hash[KEY] = this.store.table.hash(view, start, end);
    this.value.begin();
    this.moduleType = null;
  }

  /** False on error, or if more input is needed; reading then resumes at `from.at`. */
  load(from: RdbReader): boolean {
    const { args, store, value } = this;
    const { database, rdbType } = this.head;
    const db = this.databases[database]!;
    const shard = store.shardOf(args.slot[KEY]!);
    const { at } = from;
    const type =
      rdbType === RDB_MODULE_VALUE
        ? (this.moduleType ??= db.typeOfRdb(rdbType, from))
        : (this.types[rdbType] ??= db.typeOfRdb(rdbType, from));
    if (type === null) {
      if (from.problem === "short") from.at = at;
      else this.problem = `it has a value of type ${rdbType}, which is not known here`;
      return false;
    }
    // Reset the resume offset, which still points into the previous piece of input. `load` may not
    // set it if this piece holds no complete element.
    value.next = from.at;
    const outcome =
      this.longElements === null
        ? type.load!(db, shard, rdbType, from, value)
        : this.longElements.load(from, value, (reader) =>
            type.load!(db, shard, rdbType, reader, value),
          );
    from.releaseText(db.store.budget);
    if (outcome === LOADED) return this.link(db, shard);
    if (outcome === LOAD_MORE) from.at = value.next;
    else if (outcome === LOAD_ABOVE_LIMIT)
      this.reject(`it has a value above the limit of ${value.limit}: ${this.shownName}`);
    else this.reject(outcome === LOAD_NO_MEMORY ? NO_MEMORY : undefined);
    return false;
  }

  /** Abandons the current value. The default reason is that it is corrupt. */
  reject(problem?: string): void {
    this.release();
    this.problem ||= problem ?? `it has a value that makes no sense: ${this.shownName}`;
  }

  private get shownName(): string {
    return JSON.stringify(this.args.head(KEY, SHOWN_BYTES));
  }

  /** Frees a partly loaded value. */
  release(): void {
    this.longElements?.release();
    const shard = this.store.shardOf(this.args.slot[KEY]!);
    dropLoaded(this.databases[this.head.database]!, shard, this.value);
  }

  private link(db: Database, shard: number): boolean {
    const { args, head, store, value } = this;
    const { expiryMs } = head;
    if (expiryMs > 0 && expiryMs <= store.now) {
      dropLoaded(db, shard, value);
      this.expired++;
      return true;
    }
    const slot = args.slot[KEY]!;
    const isFirst = db.tables.rootOf(slot) === 0;
    // As in Redis, a key of a snapshot causes no event.
    const { listener } = store;
    store.listener = null;
    const p = linkLoaded(db, args, KEY, db.find(args, KEY), value, expiryMs);
    store.listener = listener;
    if (p === 0) {
      this.problem = NO_MEMORY;
      return false;
    }
    if (db === db.databases[0]) outdateIndexes(store.control, shard);
    db.restoreAccess(p, head.idleSeconds, head.frequency);
    this.keys++;
    if (isFirst) db.tables.reserveKeys(slot, keysPerSlot(head.expectedKeys));
    return true;
  }
}
