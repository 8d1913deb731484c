/**
 * Moves the fields of hashes and the members of sets out of sparse spans. An element does not name
 * its owner, so a walk over the keys finds them. Only its table points to it.
 */
import { UNIT_BYTES } from "../limits.ts";
import { H_HELD, H_SNAPSHOT } from "../memory/layout.ts";
import { SLAB_BLOCK_MAX } from "../memory/size-classes.ts";
import { HASH, SET } from "../structures/record.ts";
import { eachRecord, HASH_END, scanTable } from "../structures/table-walks.ts";
import { copyBlock, SPARSE_UNITS, usedOfSpan } from "./compaction.ts";
import type { Database } from "./database.ts";
import { unitsOfValue, V_COUNT, V_TABLE, valueWord } from "./large-value.ts";
import type { Store } from "./store.ts";

/** A value moves under one lock, so larger ones stay. */
const VALUE_BYTES_MAX = 128 * 1024;
const ELEMENTS_MAX = 1024;
const KEYS_PER_STEP = 64;
/** The most blocks tried for one element. */
const TRIES = 4;

/** A walk over the keys of one shard, in all databases. */
export class ElementCompaction {
  readonly shard: number;
  private readonly store: Store;
  private database = 0;
  private slot: number;
  private hash = 0;

  constructor(store: Store, shard: number) {
    this.store = store;
    this.shard = shard;
    this.slot = store.firstSlot(shard);
  }

  get isDone(): boolean {
    return this.database === this.store.databases.length;
  }

  /** Visits a few keys. The shard is locked. */
  step(): void {
    const { shard, store } = this;
    const db = store.databases[this.database]!;
    const end = store.firstSlot(shard + 1);
    const records: number[] = [];
    if (db.tables.shardKeys(shard) === 0) this.slot = end;
    while (this.slot < end && records.length < KEYS_PER_STEP) {
      const root = db.tables.rootOf(this.slot);
      const next = scanTable(store.table, root, this.hash, KEYS_PER_STEP, (p) => records.push(p));
      this.hash = next % HASH_END;
      if (next === HASH_END) this.slot++;
    }
    // Freed last, or the allocator would hand them out again.
    const freed: number[] = [];
    // A snapshot and MIGRATE read values over several steps.
    if (store.control[H_SNAPSHOT] === 0 && store.control[H_HELD] === 0)
      for (const p of records) moveElements(store, shard, db, p, freed);
    for (const p of freed) store.heap.free(shard, p);
    store.heap.trim(shard, 0);
    if (this.slot < end) return;
    this.database++;
    this.slot = store.firstSlot(shard);
    this.hash = 0;
  }
}

function moveElements(
  store: Store,
  shard: number,
  db: Database,
  record: number,
  freed: number[],
): void {
  const { elements, heap } = store;
  if (db.kindOf(record) !== HASH && db.kindOf(record) !== SET) return;
  const head = db.blockOf(record);
  if (unitsOfValue(heap, head) * UNIT_BYTES > VALUE_BYTES_MAX) return;
  if (valueWord(heap, head, V_COUNT) > ELEMENTS_MAX) return;
  const root = valueWord(heap, head, V_TABLE);
  eachRecord(elements.table, root, (p) => {
    const units = heap.blockUnits(p);
    if (units > SLAB_BLOCK_MAX || usedOfSpan(store, p) > SPARSE_UNITS) return;
    for (let n = 0; n < TRIES; n++) {
      const q = heap.alloc(shard, units);
      if (q === 0) return;
      // Elements go only to fuller spans.
      const isFuller = usedOfSpan(store, q) > usedOfSpan(store, p);
      freed.push(isFuller ? p : q);
      if (!isFuller) continue;
      copyBlock(heap, q, p, units);
      elements.findAgain(root, p);
      elements.table.replaceFound(q);
      return;
    }
  });
}
