/** Commands that remove stream entries, and XSETID. */

import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { NO_SUCH_KEY, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { int, key, multiple, opt, since, str, token } from "../core/grammar.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { renewFirstId, StreamEntries } from "./entries.ts";
import { idOrReply, isId } from "./id-argument.ts";
import { deleteById, POLICY } from "./references.ts";
import { propagateLength, TRIM, TrimOptions, trim, trimmedShare } from "./trim.ts";
import {
  isStreamOrReply,
  readId,
  setEntriesAdded,
  streamLength,
  V_LAST_ID,
  V_MAX_DELETED,
  writeId,
} from "./value.ts";

const NEGATIVE_ADDED = "ERR entries_added must be positive";
const BELOW_GIVEN: string = dataError(
  "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id",
);
const BELOW_DELETED: string = dataError(
  "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id",
);
const BELOW_TOP: string = dataError(
  "ERR The ID specified in XSETID is smaller than the target stream top item",
);
const FEW_ADDED: string = dataError(
  "ERR The entries_added specified in XSETID is smaller than the target stream length",
);

const options = new TrimOptions();
const id = new StreamId();
const first = new StreamId();
const last = new StreamId();
const deleted = new StreamId();
const entries = new StreamEntries();

function deleteIds(db: Database, args: Args, reply: Reply): void {
  const p = db.findWrite(args, 1);
  if (!isStreamOrReply(db, p, reply)) return;
  if (p === 0) {
    reply.integer(0);
    return;
  }
  for (let i = 2; i < args.count; i++) if (!idOrReply(args, i, reply, id)) return;
  const { heap } = db.store;
  const slot = args.slot[1]!;
  const head = db.blockOf(p);
  const before = heap.balance;
  let deleted = 0;
  for (let i = 2; i < args.count; i++) {
    isId(args, i, id);
    if (deleteById(db, db.store.shardOf(slot), head, id)) deleted++;
  }
  db.writer.settle(slot, head, before);
  reply.integer(deleted);
  if (deleted === 0) return;
  renewFirstId(db, head);
  db.changes.key("xdel", args, 1);
  db.changes.addCount(deleted - 1);
}

export const XDEL: CommandSpec = {
  name: "XDEL",
  since: "5.0.0",
  complexity: "O(1) for each ID.",
  needsWorkingMemory: false,
  summary: "Deletes stream entries by ID.",
  flags: ["write", "fast"],
  args: [key(["RW", "delete"]), multiple(str("id"))],
  locks: "keys",
  run: deleteIds,
};

/** XSETID. An `added` of -1 or a `deleted` of 0-0 leaves that field unchanged. */
function setId(db: Database, args: Args, reply: Reply): void {
  if (!idOrReply(args, 2, reply, id)) return;
  let added = -1;
  deleted.toFirst();
  for (let i = 3; i < args.count; i += 2) {
    const hasMore = i + 1 < args.count;
    if (hasMore && args.is(i, "ENTRIESADDED")) {
      if (!int64OrReply(args, i + 1, reply)) return;
      added = int64ToNumber(int64.hi, int64.lo);
      if (added < 0) {
        reply.error(NEGATIVE_ADDED);
        return;
      }
    } else if (hasMore && args.is(i, "MAXDELETEDID")) {
      if (!idOrReply(args, i + 1, reply, deleted)) return;
      if (id.compare(deleted) < 0) {
        reply.error(BELOW_GIVEN);
        return;
      }
    } else {
      reply.error(SYNTAX_ERROR);
      return;
    }
  }
  const p = db.findWrite(args, 1);
  if (p === 0) reply.error(NO_SUCH_KEY);
  if (p === 0 || !isStreamOrReply(db, p, reply)) return;
  const { heap } = db.store;
  const head = db.blockOf(p);
  const problem = problemOfId(db, head, added);
  if (problem !== "") {
    reply.error(problem);
    return;
  }
  writeId(heap, head, V_LAST_ID, id);
  if (added >= 0) setEntriesAdded(heap, head, added);
  if (!deleted.isZero()) writeId(heap, head, V_MAX_DELETED, deleted);
  reply.ok();
  db.changes.key("xsetid", args, 1);
}

/** Validates a new last `id` and entries-added count (-1: unchanged). Returns the error, or "". */
function problemOfId(db: Database, head: number, added: number): string {
  const { heap } = db.store;
  readId(heap, head, V_MAX_DELETED, last);
  if (id.compare(last) < 0) return BELOW_DELETED;
  const length = streamLength(heap, head);
  if (length === 0) return "";
  first.toFirst();
  last.toLast();
  entries.begin(db, head, first, last, true);
  entries.next();
  if (id.compare(entries.id) < 0) return BELOW_TOP;
  return added >= 0 && added < length ? FEW_ADDED : "";
}

export const XSETID: CommandSpec = {
  name: "XSETID",
  since: "5.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Overwrites a stream's last ID and counters. Replication uses it.",
  flags: ["write", "denyoom", "fast"],
  args: [
    key(["RW", "update"]),
    str("last-id"),
    opt(since("7.0.0", token("ENTRIESADDED", int("entries-added")))),
    opt(since("7.0.0", token("MAXDELETEDID", str("max-deleted-id")))),
  ],
  history: [["7.0.0", "Takes `ENTRIESADDED` and `MAXDELETEDID`."]],
  locks: "keys",
  run: setId,
};

function trimKey(db: Database, args: Args, reply: Reply): void {
  const { heap } = db.store;
  if (options.readOrReply(args, false, reply) < 0) return;
  if (!options.limitOrReply(false, db, reply)) return;
  const p = db.findWrite(args, 1);
  if (!isStreamOrReply(db, p, reply)) return;
  if (p === 0) {
    reply.integer(0);
    return;
  }
  const slot = args.slot[1]!;
  const head = db.blockOf(p);
  const before = heap.balance;
  const trimmed = trim(db, args, head, options);
  db.writer.settle(slot, head, before);
  reply.integer(trimmed);
  if (trimmed === 0) return;
  const { effects } = db.store;
  if (
    !options.followsReferences &&
    (options.isRough || options.policy !== undefined) &&
    effects !== null
  ) {
    const words = effects.command("XTRIM", 5);
    words.word(args.source(1), args.start[1]!, args.end[1]!);
    propagateLength(words, streamLength(heap, head));
  }
  db.changes.key("xtrim", args, 1);
  db.changes.addCount(trimmed - 1);
}

export const XTRIM: CommandSpec = {
  name: "XTRIM",
  since: "5.0.0",
  complexity: "O(N) for N entries dropped; whole blocks go in one step.",
  summary: "Drops the oldest entries of a stream, by length or by ID.",
  flags: ["write"],
  args: [key(["RW", "delete"]), { ...TRIM, parts: [...TRIM.parts!, POLICY] }],
  tips: ["nondeterministic_output"],
  history: [
    ["6.2.0", "Trims by `MINID` and with `LIMIT`."],
    ["8.2.0", "Takes `KEEPREF`, `DELREF` or `ACKED`."],
  ],
  locks: "keys",
  copiedShare: (db, args, p, reply) => trimmedShare(db, args, p, false, reply),
  run: trimKey,
};
