/**
 * Reports changes to keys: updates counters, sends key events, and updates the rows of clients that
 * watch the key or wait for it. Everything runs under the lock of the key's shard.
 */
import { Args } from "../base/args.ts";
import { scratchViewedRange, type ViewedRange } from "../base/byte-range.ts";
import { keySlot } from "../base/crc16.ts";
import { H_FLUSHES, S_INTEREST, S_TRACKED, shardRow } from "../memory/layout.ts";
import { statIndex } from "../observe/counters.ts";
import type { StoreContext } from "./context.ts";
import { changeOf, INDEXED, outdateIndexes } from "./indexes/index-hooks.ts";
import type { Records } from "./records.ts";
import type { ReadyKey } from "./watch/waiters.ts";
import { I_FIRST, INTEREST_KEYS } from "./watch/watched-keys.ts";

export const DIRTY: number = statIndex("dirty");

/**
 * Events that replace a whole value, split by whether Redis sends "overwritten" before or after
 * them.
 */
const OVERWRITES_FIRST = /^set$|(?<!^re)store$/;
const OVERWRITES_LAST: ReadonlySet<string> = new Set(["rename_to", "copy_to", "restore"]);

type Database = Records & {
  readonly index: number;
  readonly firstVisibleSlot: number;
  readonly lastVisibleSlot: number;
  readonly changes: Changes;
  typeOf(p: number): { readonly name: string };
};

const changedKey = scratchViewedRange();

export class Changes {
  private readonly db: Database;
  private readonly store: StoreContext;
  private readonly index: number;

  constructor(db: Database) {
    this.db = db;
    this.store = db.store;
    this.index = db.index;
  }

  /**
   * Reports a change to the key in argument `i`, once per key. `event` names the key event, and
   * `also` a second one that Redis sends for the same change, such as "expire" after SET with a
   * TTL. Either may be empty.
   */
  key(event: string, args: Args, i: number, also = ""): void {
    this.store.stats.add(DIRTY, 1);
    this.secondKey(event, args, i, also);
  }

  /** Sends "new" for a restored or copied value that replaces `old`, as Redis does. */
  replacedWhole(args: Args, i: number, old: number): void {
    if (old !== 0) this.notifyOf("new", args, i);
  }

  /** Reports a change to a function library or an index. */
  withoutKey(): void {
    this.store.stats.add(DIRTY, 1);
    this.store.changes++;
  }

  /** Reports the second key of the change just passed to `key`: RENAME counts as one change. */
  secondKey(event: string, args: Args, i: number, also = ""): void {
    const { store } = this;
    store.changes++;
    // On a replica, remember the keys that clients write, since the primary will not expire them.
    // Skip PFCOUNT (no event): it only refreshes a cache, so the key stays the primary's.
    if (store.ownKeys !== null && !store.isApplying && event !== "")
      store.ownKeys.written(this.index, args, i);
    this.notify(event, args, i, also);
  }

  /** Adds `elements` to the dirty counter after a call to `key`, such as one for each member. */
  addCount(elements: number): void {
    this.store.stats.add(DIRTY, elements);
  }

  /**
   * Reports a change to the groups of the stream in argument `i`, which WATCH does not see. `event`
   * is the key event, or empty.
   */
  streamGroups(event: string, args: Args, i: number, changes = 1): void {
    const { store } = this;
    store.stats.add(DIRTY, changes);
    store.changes++;
    if (event === "") return;
    const { listener } = store;
    listener?.changed(this.index, event, args.source(i), args.start[i]!, args.end[i]!, "");
  }

  /** Wakes the clients blocked on the key in argument `i`, after a change outside of its value. */
  wake(args: Args, i: number): void {
    const { store } = this;
    const shard = store.shardOf(args.slot[i]!);
    if ((store.control[shardRow(shard) + S_INTEREST]! & INTEREST_KEYS) === 0) return;
    const row = store.interest.find(shard, this.index, args.range(i));
    if (row === 0 || store.interest.word(row, I_FIRST) === 0) return;
    store.ready.push({ database: this.index, args: store.waiters.keys.of(args, i) });
  }

  /**
   * Tells indexes, watchers, blocked clients, trackers and the listener about the key in argument
   * `i`.
   */
  notify(event: string, args: Args, i: number, also: string): void {
    const { store } = this;
    const shard = store.shardOf(args.slot[i]!);
    if (store.heap.isChecked) store.kept.check(this.index, args, i);
    const interest = store.control[shardRow(shard) + S_INTEREST]!;
    if ((interest & (INTEREST_KEYS | INDEXED)) !== 0) {
      const key = changedKey;
      key.source = args.source(i);
      key.view = args.viewOf(i);
      key.start = args.start[i]!;
      key.end = args.end[i]!;
      if ((interest & INDEXED) !== 0 && this.index === 0)
        store.indexes!.changed(shard, key, changeOf(event, also));
      if (store.interest.changed(shard, this.index, key)) {
        store.ready.push({ database: this.index, args: store.waiters.keys.of(args, i) });
      }
    }
    if (store.control[shardRow(shard) + S_TRACKED] !== 0)
      store.tracker?.changed(shard, args.range(i), true);
    const { listener } = store;
    if (listener === null || event === "") return;
    if (OVERWRITES_FIRST.test(event) || OVERWRITES_FIRST.test(also)) this.notifyOverwrite(args, i);
    listener.changed(this.index, event, args.source(i), args.start[i]!, args.end[i]!, also);
    if (OVERWRITES_LAST.has(event)) this.notifyOverwrite(args, i);
  }

  /** Sends "overwritten" and "type_changed" if the key in argument `i` had a value before. */
  private notifyOverwrite(args: Args, i: number): void {
    const { writtenArgument, writtenType } = this.store;
    if (writtenArgument !== i || writtenType === "") return;
    this.notifyOf("overwritten", args, i);
    // Bypass `find`, which could remove an expired value before its change is reported.
    const root = this.db.tables.cells[this.db.tables.base + args.slot[i]!]!;
    const p =
      root === 0
        ? 0
        : this.store.table.find(root, args.hash[i]!, args.viewOf(i), args.start[i]!, args.end[i]!);
    if (p !== 0 && this.db.typeOf(p).name !== writtenType) this.notifyOf("type_changed", args, i);
  }

  /** Only sends a key event, such as "keymiss". Does not count a change or affect WATCH. */
  notifyOf(event: string, args: Args, i: number): void {
    const { listener } = this.store;
    if (listener === null) return;
    listener.changed(this.index, event, args.source(i), args.start[i]!, args.end[i]!, "");
  }

  /**
   * Reports that every key in the visible slots is about to change; `keys` is their count. With
   * `other`, the two databases are swapped. All shards are locked.
   */
  allKeys(keys: number, other: Database | null = null): void {
    const { store } = this;
    Atomics.add(store.control, H_FLUSHES, 1);
    store.stats.add(DIRTY, keys);
    store.changes++;
    const last = store.shardOf(this.db.lastVisibleSlot);
    const tracked = store.control[shardRow(last) + S_TRACKED]!;
    if (tracked !== 0) store.tracker?.changedAll(store.shardOf(this.db.firstVisibleSlot), last);
    for (let shard = store.shardOf(this.db.firstVisibleSlot); shard <= last; shard++) {
      if (this.index === 0) outdateIndexes(store.control, shard);
      if ((store.control[shardRow(shard) + S_INTEREST]! & INTEREST_KEYS) === 0) continue;
      store.interest.eachKey(shard, this.index, (row, key) => {
        // A key counts as changed if it is stored here, even if expired, or if the swap brings in
        // an unexpired key of that name.
        if (!this.has(key, true) && other?.changes.has(key, false) !== true) return;
        if (store.interest.raise(row)) store.ready.push(this.readyKey(key));
      });
    }
    // This comes last, because it takes the keys out of the database.
    if (other === null && keys > 0)
      store.kept.keepAll(this.index, this.db.firstVisibleSlot, this.db.lastVisibleSlot);
  }

  private readyKey({ source, start, end }: ViewedRange): ReadyKey {
    const args = new Args();
    args.reserve(2);
    args.buffer = source.slice(start, end);
    args.view = new DataView(args.buffer.buffer);
    args.end[1] = end - start;
    args.slot[1] = keySlot(args.buffer, 0, end - start);
    args.hash[1] = this.store.table.hash(args.view, 0, end - start);
    return { database: this.index, args };
  }

  private has({ source, view, start, end }: ViewedRange, countsExpired: boolean): boolean {
    const { table } = this.store;
    const slot = keySlot(source, start, end);
    if (slot < this.db.firstVisibleSlot || slot > this.db.lastVisibleSlot) return false;
    const p = table.find(
      this.db.tables.rootOf(slot),
      table.hash(view, start, end),
      view,
      start,
      end,
    );
    const expiry = p === 0 || countsExpired ? 0 : this.db.expiryOf(p);
    return p !== 0 && (expiry === 0 || expiry >= this.store.now);
  }

  /** Reports a key about to expire or be evicted. As in Redis, the dirty counter is unchanged. */
  removing(event: string, p: number, slot: number): void {
    const { store } = this;
    store.kept.keepRecord(this.index, slot, p);
    const shard = store.shardOf(slot);
    const interest = store.control[shardRow(shard) + S_INTEREST]!;
    const hasInterest = (interest & (INTEREST_KEYS | INDEXED)) !== 0;
    const tracked = store.control[shardRow(shard) + S_TRACKED]!;
    const isSilent = store.listener === null && store.effects === null && tracked === 0;
    if (!hasInterest && isSilent) return;
    const key = changedKey;
    key.source = this.db.bytesOf(p);
    key.view = this.db.viewOf(p);
    key.start = this.db.keyAt(p);
    key.end = key.start + this.db.keyLength(p);
    if (tracked !== 0) store.tracker?.changed(shard, key, false);
    store.effects?.removed(this.index, slot, key.source, key.start, key.end);
    if ((interest & INDEXED) !== 0 && this.index === 0)
      store.indexes!.changed(shard, key, "removal");
    const hasWaiters = hasInterest && store.interest.changed(shard, this.index, key);
    // The waiters of a key that has moved are redirected instead.
    if (hasWaiters && (event === "expired" || event === "evicted"))
      store.onVanished(this.readyKey(key));
    if (event !== "")
      store.listener?.changed(this.index, event, key.source, key.start, key.end, "");
  }
}
