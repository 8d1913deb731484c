/**
 * SCAN and KEYS.
 *
 * SCAN goes through the slots, and in a slot through the hashes: the cursor is slot * 2^32 + next
 * hash, below 2^46, and 0 is both start and end. Growth, splits and merges of tables leave the
 * order of hashes as it is, and a page takes whole ranges of them, so a key that is there from the
 * first to the last call is returned.
 *
 * A call goes from shard to shard under one lock at a time. A page is bounded in slots and records,
 * and so is what KEYS looks at under one lock. A pattern with a literal hash tag has one slot, and
 * only that is looked at.
 */

import type { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { Glob } from "../../base/glob.ts";
import type { MemoryBudget } from "../../base/memory-budget.ts";
import type { Database } from "../../keyspace/database.ts";
import {
  firstSlotOf,
  hidesKeys,
  isExpired,
  lastSlotOf,
  shownRoot,
} from "../../keyspace/tables/walk.ts";
import { INVALID_CURSOR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { scanPage } from "../../structures/table-pages.ts";
import { eachRecord, HASH_END, scanTable } from "../../structures/table-walks.ts";
import { cursorOf, PAGE_VISITS_MAX, type ScanOptions, scanOptions } from "../core/cursor.ts";
import { int, opt, pattern, since, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { CopiedKeys } from "./copied-keys.ts";
import { typeName } from "./type-name.ts";

/** Maximum records that KEYS visits under one lock. The last hash range may overshoot it. */
const KEYS_VISITS_MAX = 2048;
/** One SCAN page: its remaining budget, its results and its cursor. */
export class Page {
  readonly options: ScanOptions;
  readonly found: CopiedKeys;
  /** Where the next page begins. It is out of range once the scan is complete. */
  slot: number;
  hash: number;
  private count: number;
  private visits: number = PAGE_VISITS_MAX;

  constructor(budget: MemoryBudget, options: ScanOptions, slot: number, hash: number) {
    this.found = new CopiedKeys(budget);
    this.options = options;
    this.slot = slot;
    this.hash = hash;
    this.count = options.count;
  }

  get isFull(): boolean {
    return this.count <= 0 || this.visits <= 0;
  }

  /** The slots before this one are empty. */
  skipTo(slot: number): void {
    if (slot <= this.slot) return;
    this.slot = slot;
    this.hash = 0;
  }

  /** Scans until the page is full or slot `last` is done. That slot's shard is locked. */
  walk(db: Database, last: number): void {
    while (this.slot <= last && !this.isFull) {
      const root = shownRoot(db, this.slot);
      const next = root === 0 ? HASH_END : this.take(db, root);
      if (next >= HASH_END)
        this.slot = this.isFull ? this.slot + 1 : db.tables.nextSlot(this.slot + 1, last);
      this.hash = next >= HASH_END ? 0 : next;
    }
  }

  private take(db: Database, root: number): number {
    const { slot } = this;
    const { work } = db.store.heap;
    const due: number[] = [];
    const most = Math.min(this.count, Math.max(this.visits, 1));
    const visit = (p: number): void => {
      this.count--;
      this.visits--;
      if (isExpired(db, p)) due.push(p);
      else this.add(db, p);
    };
    const next = scanPage(db.store.table, root, this.hash, most, visit);
    for (const p of due) if (work.mayRemove) db.expireIfDue(p, slot);
    return next;
  }

  private add(db: Database, p: number): void {
    const { glob, hasTypes, type } = this.options;
    if (type !== null && typeName(db, p).toLowerCase() !== type) return;
    const at = db.keyAt(p);
    const end = at + db.keyLength(p);
    if (glob !== null && !glob.matches(db.bytesOf(p), at, end)) return;
    this.found.add(db.bytesOf(p), at, end);
    if (!hasTypes) return;
    const name = latin1Bytes(typeName(db, p));
    this.found.add(name, 0, name.length);
  }
}

function replyPage(reply: Reply, cursor: number, found: CopiedKeys): void {
  if (!found.isFull) {
    reply.array(2);
    reply.text(String(cursor));
  }
  found.reply(reply);
}

/** Parses SCAN's arguments into a page, or returns an error message. */
function pageOf(db: Database, args: Args, isHttp: boolean): Page | string {
  const cursor = cursorOf(args, 1);
  if (cursor < 0) return INVALID_CURSOR;
  const options = scanOptions(args, 2, "SCAN", isHttp);
  if (typeof options === "string") return options;
  const only = options.glob === null ? -1 : options.glob.slot;
  const slot = Math.floor(cursor / HASH_END);
  const first = Math.max(only, db.firstVisibleSlot);
  if (slot < first) return new Page(db.store.budget, options, first, 0);
  const isPast = only >= 0 && slot !== only;
  return new Page(
    db.store.budget,
    options,
    isPast ? db.lastVisibleSlot + 1 : slot,
    cursor % HASH_END,
  );
}

export const SCAN: CommandSpec = {
  name: "SCAN",
  since: "2.8.0",
  complexity: "O(1) per call; O(N) for a full pass over N keys.",
  summary: "Lists keys a few at a time, following a cursor.",
  flags: ["readonly", "touches_arbitrary_keys"],
  traits: { findsKeys: true },
  args: [
    int("cursor"),
    opt(token("MATCH", pattern("pattern"))),
    opt(token("COUNT", int("count"))),
    opt(since("6.0.0", token("TYPE", str("type")))),
  ],
  tips: ["nondeterministic_output", "request_policy:special", "response_policy:special"],
  history: [["6.0.0", "Can select keys by `TYPE`."]],
  differs:
    "One call looks at 4,096 places at most, so that a page may hold fewer keys than COUNT, or " +
    "none, before the end.",
  locks: "each",
  skipsEmpty: true,
  begin: (db, args, session): Page | string => pageOf(db, args, session.isHttp === true),
  firstShard(db, state) {
    const slot = typeof state === "string" ? db.firstVisibleSlot : (state as Page).slot;
    return db.store.shardOf(Math.min(slot, db.lastVisibleSlot));
  },
  part(db, shard, state) {
    if (typeof state === "string") return "stop";
    const page = state as Page;
    if (page.slot > db.lastVisibleSlot) return "stop";
    const only = page.options.glob?.slot ?? -1;
    page.skipTo(firstSlotOf(db, shard));
    page.walk(db, only >= 0 ? only : lastSlotOf(db, shard));
    if (only >= 0 && page.slot > only) page.slot = db.lastVisibleSlot + 1;
    return page.isFull ? "stop" : "next";
  },
  finish(db, state, _args, reply) {
    if (typeof state === "string") {
      reply.error(state);
      return;
    }
    const { slot, hash, found, isFull } = state as Page;
    replyPage(reply, slot > db.lastVisibleSlot || !isFull ? 0 : slot * HASH_END + hash, found);
  },
};

/** A walk over all keys, and those that match. */
class Matches {
  readonly glob: Glob;
  readonly keys: CopiedKeys;
  /** The cursor. */
  private slot = 0;
  private hash = 0;

  constructor(budget: MemoryBudget, glob: Glob) {
    this.keys = new CopiedKeys(budget);
    this.glob = glob;
  }

  /** Scans some keys in a shard's slots `first` to `last`. True if more remain. */
  walk(db: Database, shard: number, first: number, last: number): boolean {
    const { table } = db.store;
    const visit = (p: number): void => this.visit(db, p);
    let unseen = db.tables.shardKeys(shard);
    // Another client may have emptied the slot in which the last part stopped.
    if (first > this.slot) this.hash = 0;
    this.slot = Math.max(this.slot, first);
    if (unseen <= KEYS_VISITS_MAX && this.hash === 0 && !hidesKeys(db, shard)) {
      db.tables.eachRecord(this.slot, last, visit);
      table.work.visited(unseen);
      return false;
    }
    for (let left = KEYS_VISITS_MAX; this.slot <= last; ) {
      const root = shownRoot(db, this.slot);
      const count = root === 0 ? 0 : table.count(root);
      if (left < KEYS_VISITS_MAX && count > left) return true;
      if (count <= KEYS_VISITS_MAX && this.hash === 0) {
        eachRecord(table, root, visit);
        table.work.visited(1 + count);
        left -= count;
        unseen -= count;
        this.slot = unseen === 0 ? last + 1 : db.tables.nextSlot(this.slot + 1, last);
      } else {
        // One large slot, as with a hash tag: scan it in pages, in a stable order.
        const next = scanTable(table, root, this.hash, KEYS_VISITS_MAX, visit);
        this.hash = next >= HASH_END ? 0 : next;
        if (next >= HASH_END) this.slot++;
        left = 0;
      }
    }
    return false;
  }

  private visit(db: Database, p: number): void {
    const { glob } = this;
    const u8 = db.bytesOf(p);
    const at = db.keyAt(p);
    const end = at + db.keyLength(p);
    if ((glob.isAll || glob.matches(u8, at, end)) && !isExpired(db, p)) this.keys.add(u8, at, end);
  }
}

export const KEYS: CommandSpec = {
  name: "KEYS",
  since: "1.0.0",
  complexity: "O(N) for a database of N keys.",
  summary: "Lists every key that matches a glob pattern.",
  flags: ["readonly", "slow_clock"],
  traits: { findsKeys: true },
  categories: ["dangerous"],
  args: [pattern("pattern")],
  tips: ["request_policy:all_shards", "nondeterministic_output_order"],
  differs:
    "Slots are looked at one after another: of a command that changes several keys at once " +
    "meanwhile, a part may be seen.",
  locks: "each",
  skipsEmpty: true,
  begin: (db, args): Matches => new Matches(db.store.budget, new Glob(args.take(1))),
  prepare: (state) => (state as Matches).keys.prepare(),
  part(db, shard, state) {
    const matches = state as Matches;
    if (db.tables.shardKeys(shard) === 0) return "next";
    const { slot: only } = matches.glob;
    let first = firstSlotOf(db, shard);
    let last = lastSlotOf(db, shard);
    if (only >= 0) {
      first = Math.max(first, only);
      last = Math.min(last, only);
    }
    return matches.walk(db, shard, first, last) ? "again" : "next";
  },
  finish(_db, state, _args, reply) {
    (state as Matches).keys.reply(reply);
  },
};
