/** Commands that give pending entries to another consumer. */
import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import { OOM, oneLine, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { int, key, multiple, opt, str, token, unixTime } from "../core/grammar.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import {
  claim,
  claimed,
  deleted,
  groupOrReply,
  NAMES,
  propagateAll,
  readIdle,
  replyClaimed,
  replyIds,
  type Terms,
} from "./claim-entries.ts";
import { askingConsumer } from "./deliver.ts";
import { replyId } from "./entries.ts";
import { propagateProgress } from "./group-effects.ts";
import { V_DELIVERED } from "./groups.ts";
import { boundOrReply, idOrReply, isId } from "./id-argument.ts";
import { pendingFrom } from "./pending-entries.ts";
import { readId, writeId } from "./value.ts";

const COUNT_NOT_POSITIVE = "ERR COUNT must be > 0";
/** XAUTOCLAIM scans up to this many entries for each that it may claim. */
const LOOKS = 10;
const COUNT_DEFAULT = 100;
/** Redis's limit, since it allocates 16 bytes per ID. */
const COUNT_MAX = Math.floor(2 ** 63 / 16);
/** Index of XCLAIM's first ID, and its numeric options. */
const FIRST_ID = 5;
const NUMBERS = ["IDLE", "TIME", "RETRYCOUNT"];
const id = new StreamId();
const from = new StreamId();
const last = new StreamId();

/** Reads the options of XCLAIM from argument `i` on; false after an error reply. */
function optionsOrReply(args: Args, i: number, nowMs: number, terms: Terms, reply: Reply): boolean {
  let unixMs = -1;
  last.toFirst();
  for (let j = i; j < args.count; j++) {
    const hasMore = j + 1 < args.count;
    const name = hasMore ? NUMBERS.find((one) => args.is(j, one)) : undefined;
    if (name !== undefined) {
      const problem = `ERR Invalid ${name} option argument for XCLAIM`;
      if (!int64OrReply(args, ++j, reply, problem)) return false;
      const value = int64ToNumber(int64.hi, int64.lo);
      if (name === "RETRYCOUNT") terms.deliveries = value;
      else unixMs = name === "IDLE" ? nowMs - value : value;
    } else if (hasMore && args.is(j, "LASTID")) {
      if (!idOrReply(args, ++j, reply, last)) return false;
    } else if (args.is(j, "FORCE")) {
      terms.isForced = true;
    } else if (args.is(j, "JUSTID")) {
      terms.isQuiet = true;
    } else {
      reply.error(oneLine(`ERR Unrecognized XCLAIM option '${cString(args.text(j))}'`));
      return false;
    }
  }
  // A client's clock may differ from ours, so a negative or future time becomes now.
  terms.unixMs = unixMs < 0 || unixMs > nowMs ? nowMs : unixMs;
  return true;
}

function claimIds(db: Database, args: Args, reply: Reply): void {
  const { heap, stampMs: now } = db.store;
  const p = db.findRead(args, NAMES.key);
  const group = groupOrReply(db, args, p, reply);
  const idleMs = group === 0 ? Number.NaN : readIdle(args, "XCLAIM", reply);
  if (Number.isNaN(idleMs)) return;
  let end = FIRST_ID;
  while (end < args.count && isId(args, end, id)) end++;
  const terms: Terms = { idleMs, unixMs: now, deliveries: -1, isQuiet: false, isForced: false };
  if (!optionsOrReply(args, end, now, terms, reply)) return;
  const head = db.blockOf(p);
  const slot = args.slot[NAMES.key]!;
  const shard = db.store.shardOf(slot);
  readId(heap, group, V_DELIVERED, id);
  const isLater = last.compare(id) > 0;
  if (isLater) writeId(heap, group, V_DELIVERED, last);
  const before = heap.balance;
  claimed.clear();
  deleted.clear();
  const consumer = askingConsumer(db, args, NAMES, head, group);
  let isFull = consumer === 0;
  for (let i = FIRST_ID; i < end && !isFull; i++) {
    isId(args, i, id);
    isFull = claim(db, shard, head, group, consumer, id, terms) === "full";
  }
  db.writer.settle(slot, head, before);
  // If memory ran out, reply with the entries claimed so far.
  if (isFull && claimed.count === 0) reply.error(OOM);
  else replyClaimed(db, head, terms.isQuiet, reply);
  if (isLater) propagateProgress(db, args, NAMES, group);
  propagateAll(db, args, terms, isLater ? 1 : 0);
}

/** Parses XAUTOCLAIM's COUNT at argument `i`; NaN after an error reply. */
function mostOrReply(args: Args, i: number, reply: Reply): number {
  const count = args.int64(i) ? int64ToNumber(int64.hi, int64.lo) : 0;
  if (count > 0 && count <= COUNT_MAX) return count;
  reply.error(COUNT_NOT_POSITIVE);
  return Number.NaN;
}

function claimOld(db: Database, args: Args, reply: Reply): void {
  const { heap, stampMs: now } = db.store;
  const idleMs = readIdle(args, "XAUTOCLAIM", reply);
  if (Number.isNaN(idleMs) || !boundOrReply(args, 5, reply, true, from)) return;
  const terms: Terms = { idleMs, unixMs: now, deliveries: -1, isQuiet: false, isForced: false };
  let count = COUNT_DEFAULT;
  for (let i = 6; i < args.count; i++) {
    if (i + 1 < args.count && args.is(i, "COUNT")) {
      count = mostOrReply(args, ++i, reply);
      if (Number.isNaN(count)) return;
    } else if (args.is(i, "JUSTID")) {
      terms.isQuiet = true;
    } else {
      reply.error(SYNTAX_ERROR);
      return;
    }
  }
  const p = db.findRead(args, NAMES.key);
  const group = groupOrReply(db, args, p, reply);
  if (group === 0) return;
  const head = db.blockOf(p);
  const slot = args.slot[NAMES.key]!;
  const shard = db.store.shardOf(slot);
  const before = heap.balance;
  claimed.clear();
  deleted.clear();
  const consumer = askingConsumer(db, args, NAMES, head, group);
  let isFull = consumer === 0;
  let pending = pendingFrom(db, valueWord(heap, group, V_TREE), from);
  for (let looks = LOOKS * count; looks > 0 && pending !== 0 && !isFull; looks--) {
    if (claimed.count + deleted.count === count) break;
    id.readItem(heap, pending);
    from.copy(id);
    isFull = claim(db, shard, head, group, consumer, id, terms) === "full";
    if (!isFull)
      pending = from.increment() ? pendingFrom(db, valueWord(heap, group, V_TREE), from) : 0;
  }
  db.writer.settle(slot, head, before);
  if (isFull && claimed.count + deleted.count === 0) {
    reply.error(OOM);
    return;
  }
  reply.array(3);
  if (pending === 0) id.toFirst();
  else id.readItem(heap, pending);
  replyId(id, reply);
  replyClaimed(db, head, terms.isQuiet, reply);
  replyIds(deleted, reply);
  propagateAll(db, args, terms, 0);
}

export const XAUTOCLAIM: CommandSpec = {
  name: "XAUTOCLAIM",
  since: "6.2.0",
  complexity: "O(1) per entry examined, at most ten times COUNT.",
  summary: "Finds pending entries that have been idle for long and hands them to a consumer.",
  flags: ["write", "fast"],
  boundedWords: 0,
  args: [
    key(["RW", "delete"]),
    str("group"),
    str("consumer"),
    str("min-idle-time"),
    str("start"),
    opt(token("COUNT", int("count"))),
    opt(token("JUSTID")),
  ],
  tips: ["nondeterministic_output"],
  history: [
    [
      "7.0.0",
      "The reply also lists the pending IDs that were dropped because their entries are gone.",
    ],
  ],
  locks: "keys",
  run: claimOld,
};

export const XCLAIM: CommandSpec = {
  name: "XCLAIM",
  since: "5.0.0",
  complexity: "O(log(N)) for each ID, with N entries pending in the group.",
  summary: "Hands the given pending entries to a consumer.",
  flags: ["write", "fast"],
  args: [
    key(["RW", "update"]),
    str("group"),
    str("consumer"),
    str("min-idle-time"),
    multiple(str("id")),
    opt(token("IDLE", int("ms"))),
    opt(token("TIME", unixTime("unix-time-milliseconds"))),
    opt(token("RETRYCOUNT", int("count"))),
    opt(token("FORCE")),
    opt(token("JUSTID")),
    opt(token("LASTID", str("lastid"))),
  ],
  tips: ["nondeterministic_output"],
  locks: "keys",
  run: claimIds,
};
