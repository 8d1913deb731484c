/**
 * Offers all blocks of a shard's keys to a `BlockMover`, in short steps: tables, records, and the
 * parts of large values. No pointer is kept between steps, so clients may change anything
 * meanwhile. The cursors of snapshots and MIGRATE survive a move. A snapshot's delta points into
 * its value, so such a value stays where it is.
 */
import { ALL_MOVED, type BlockMover } from "../../memory/block-mover.ts";
import { isLarge } from "../../structures/record.ts";
import { moveSegment } from "../../structures/table-moves.ts";
import { HASH_END } from "../../structures/table-walks.ts";
import type { Database } from "../database.ts";
import type { Store } from "../store.ts";

/** A large value being compacted. `walk` indexes its type's `moveWalks`. */
type Pending = {
  readonly key: DataView;
  readonly kind: number;
  readonly slot: number;
  walk: number;
  cursor: number;
};

export class ShardCompaction {
  private readonly store: Store;
  readonly mover: BlockMover;
  private database = 0;
  private slot: number;
  private hash = 0;
  /** The large values in the table segment just moved, whose own blocks still have to move. */
  private values: Pending[] = [];

  constructor(store: Store, mover: BlockMover) {
    this.store = store;
    this.mover = mover;
    this.slot = store.firstSlot(mover.shard);
  }

  get isDone(): boolean {
    return this.database === this.store.databases.length;
  }

  /** Call with the shard locked. */
  step(): void {
    const { mover, store } = this;
    const { shard } = mover;
    for (mover.beginStep(); !this.isDone && !mover.isStepOver;) {
      const db = store.databases[this.database]!;
      const value = this.values.at(-1);
      if (value !== undefined) {
        if (this.moveValue(db, value)) this.values.pop();
      } else if (this.slot < store.firstSlot(shard + 1) && db.tables.shardKeys(shard) > 0) {
        this.moveKeys(db);
      } else {
        this.database++;
        this.slot = store.firstSlot(shard);
        this.hash = 0;
      }
    }
  }

  private moveKeys(db: Database): void {
    const { hash, mover, slot, store } = this;
    const { tables } = db;
    const large: number[] = [];
    const visit = (p: number): void => {
      if (isLarge(db.kindOf(p))) large.push(p);
    };
    const next =
      tables.rootOf(slot) === 0
        ? HASH_END
        : moveSegment(store.table, mover, tables.cells, tables.base + slot, hash, visit);
    if (next === hash) return;
    this.hash = next % HASH_END;
    if (next === HASH_END) this.slot++;
    this.values = large.map((p) => {
      const name = db.bytesOf(p).slice(db.keyAt(p), db.keyAt(p) + db.keyLength(p));
      return { key: new DataView(name.buffer), kind: db.kindOf(p), slot, walk: 0, cursor: 0 };
    });
  }

  /** Moves some blocks of a large value. True once the value is finished or has been removed. */
  private moveValue(db: Database, value: Pending): boolean {
    const { mover } = this;
    const { table } = this.store;
    const { key } = value;
    const hash = table.hash(key, 0, key.byteLength);
    const p = table.find(db.tables.rootOf(value.slot), hash, key, 0, key.byteLength);
    if (p === 0 || db.kindOf(p) !== value.kind || db.deltaOf(p) !== 0) return true;
    const { headMoved, moveWalks = [] } = db.typeOf(p);
    const head = mover.move(db.blockOf(p), (_, to) => {
      db.viewOf(p).setInt32(db.valueAt(p), to, true);
      headMoved?.(db, to);
    });
    while (value.walk < moveWalks.length && !mover.isStepOver) {
      value.cursor = moveWalks[value.walk]!(db, mover, head, value.cursor);
      if (value.cursor !== ALL_MOVED) continue;
      value.walk++;
      value.cursor = 0;
    }
    return value.walk === moveWalks.length;
  }
}
