/**
 * SCAN and KEYS.
 *
 * SCAN goes through the slots, and in a slot through the hashes: the cursor is slot * 2^32 + next
 * hash, below 2^46, and 0 is both start and end. Growth, splits and merges of tables leave the
 * order of hashes as it is, and a page takes whole ranges of them, so a key that is there from the
 * first to the last call is returned.
 *
 * SCAN goes from shard to shard under one lock at a time, and a page is bounded in slots and
 * records. KEYS locks all shards, so that it sees one point in time. A pattern with a literal hash
 * tag has one slot, and only that is looked at.
 */

import type { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { Glob } from "../../base/glob.ts";
import type { MemoryBudget } from "../../base/memory-budget.ts";
import type { Database } from "../../keyspace/database.ts";
import { firstSlotOf, isExpired, lastSlotOf, shownRoot } from "../../keyspace/tables/walk.ts";
import { INVALID_CURSOR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { scanPage } from "../../structures/table-pages.ts";
import { eachRecord, HASH_END } from "../../structures/table-walks.ts";
import { cursorOf, PAGE_VISITS_MAX, type ScanOptions, scanOptions } from "../core/cursor.ts";
import { int, opt, pattern, since, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { CopiedKeys } from "./copied-keys.ts";
import { typeName } from "./type-name.ts";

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

/** Calls `visit` with each record that a session sees in slots `first` to `last`. */
function eachShown(db: Database, first: number, last: number, visit: (p: number) => void): void {
  const { store, tables } = db;
  for (
    let slot = tables.nextSlot(first, last);
    slot <= last;
    slot = tables.nextSlot(slot + 1, last)
  )
    eachRecord(store.table, shownRoot(db, slot), visit);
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
  locks: "all",
  run(db, args, reply) {
    const glob = new Glob(args.take(1));
    const first = Math.max(db.firstVisibleSlot, glob.slot);
    const last = glob.slot < 0 ? db.lastVisibleSlot : Math.min(db.lastVisibleSlot, glob.slot);
    const mark = reply.beginArray();
    let count = 0;
    eachShown(db, first, last, (p) => {
      const bytes = db.bytesOf(p);
      const start = db.keyAt(p);
      const end = start + db.keyLength(p);
      if (!(glob.isAll || glob.matches(bytes, start, end)) || isExpired(db, p)) return;
      reply.bulk(bytes, start, end);
      count++;
    });
    reply.endArray(mark, count);
  },
};
