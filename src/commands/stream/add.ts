/** XADD. */
import type { Args } from "../../base/args.ts";
import { fromNumber, int64 } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { settleValue } from "../../keyspace/large-value.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { OOM, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ID_CHARS_MAX, StreamId } from "../../structures/stream-id.ts";
import { block, key, multiple, oneOf, opt, since, str, token } from "../grammar.ts";
import type { CommandSpec } from "../spec.ts";
import { replyId } from "./entries.ts";
import { isCharacter, newIdOrReply } from "./id-argument.ts";
import { POLICY } from "./references.ts";
import { TRIM, TrimOptions, tellLength, trim } from "./trim.ts";
import {
  appendEntry,
  isStreamOrReply,
  makeStream,
  readId,
  streamLength,
  V_LAST_ID,
} from "./value.ts";

const ZERO_ID = "ERR The ID specified in XADD must be greater than 0-0";
const SMALL_ID = "ERR The ID specified in XADD is equal or smaller than the target stream top item";
const LAST_ID = "ERR The stream has exhausted the last possible ID, unable to add more items";

const STAR = 42;

const options = new TrimOptions();
const id = new StreamId();
const last = new StreamId();
const idText = new Uint8Array(ID_CHARS_MAX);

/** What is asked for in place of an ID: nothing, a sequence number, or all of it. */
type Wanted = "nothing" | "sequence" | "all";

/**
 * Makes `id` that of an entry behind `last`. False if it is not behind it.
 */
function completeId(wanted: Wanted, nowMs: number): boolean {
  if (wanted === "all") {
    fromNumber(nowMs);
    id.set(int64.hi, int64.lo, 0, 0);
    if (id.compare(last) > 0) return true;
    id.copy(last);
    return id.increment();
  }
  if (wanted === "sequence" && id.msHi === last.msHi && id.msLo === last.msLo) {
    id.copy(last);
    return (last.seqHi & last.seqLo) !== -1 && id.increment();
  }
  return id.compare(last) > 0;
}

function add(db: Database, args: Args, reply: Reply): void {
  const { heap, thresholds } = db.store;
  const idAt = options.readOrReply(args, true, reply);
  if (idAt < 0) return;
  let wanted: Wanted = "all";
  if (idAt < args.count && !isCharacter(args, idAt, STAR)) {
    const isAsking = newIdOrReply(args, idAt, reply, id);
    if (isAsking === null) return;
    wanted = isAsking ? "sequence" : "nothing";
  }
  if (!options.limitOrReply(true, thresholds, reply)) return;
  const from = idAt + 1;
  if (args.count - from < 2 || (args.count - from) % 2 === 1) {
    reply.error(wrongArity("xadd"));
    return;
  }
  if (wanted === "nothing" && id.isZero()) {
    reply.error(ZERO_ID);
    return;
  }
  const p = db.findWrite(args, 1);
  if (!isStreamOrReply(db, p, reply)) return;
  if (p === 0 && options.isOnlyOld) {
    reply.nil();
    return;
  }
  last.toFirst();
  if (p !== 0) readId(heap, db.blockOf(p), V_LAST_ID, last);
  if (last.isLast()) {
    reply.error(LAST_ID);
    return;
  }
  if (!completeId(wanted, db.store.now)) {
    reply.error(SMALL_ID);
    return;
  }
  // A new stream has no groups, so that there are no references to follow.
  if (p === 0 && options.policy !== undefined) options.policy = "KEEPREF";
  const trimmed = addEntry(db, args, p, from);
  if (trimmed < 0) {
    reply.error(OOM);
    return;
  }
  replyId(id, reply);
  if (
    !options.followsReferences &&
    (wanted !== "nothing" || options.isRough || options.policy !== undefined)
  )
    tellAdd(db, args, from);
  db.changed("xadd", args, 1, trimmed > 0 ? "xtrim" : "");
}

/** Tells the journal which ID the entry got, and how many entries were left. */
function tellAdd(db: Database, args: Args, from: number): void {
  const { effects, heap } = db.store;
  if (effects === null) return;
  const hasTrimmed = options.strategy !== "none" && !options.followsReferences;
  const words = effects.command("XADD", 3 + (hasTrimmed ? 3 : 0) + args.count - from);
  words.word(args.source(1), args.start[1]!, args.end[1]!);
  if (hasTrimmed) tellLength(words, streamLength(heap, db.blockOf(db.find(args, 1))));
  words.word(idText, 0, id.format(idText, 0));
  for (let i = from; i < args.count; i++) words.word(args.source(i), args.start[i]!, args.end[i]!);
}

/**
 * Adds the entry `id` to the stream of record `p`, or to a new one, and trims it. Returns how many
 * entries went; -1 when memory is out, with nothing changed.
 */
function addEntry(db: Database, args: Args, p: number, from: number): number {
  const { heap } = db.store;
  const slot = args.slot[1]!;
  const shard = db.store.shardOf(slot);
  const head = p === 0 ? makeStream(heap, shard) : db.blockOf(p);
  if (head === 0) return -1;
  const before = heap.balance;
  const isAdded = appendEntry(db, shard, head, id, args, from);
  // Such trimming tells its own steps, which may delete this entry.
  if (isAdded && options.followsReferences) tellAdd(db, args, from);
  const trimmed = isAdded ? trim(db, args, head, options) : -1;
  if (p !== 0) {
    db.settle(slot, head, before);
    return trimmed;
  }
  settleValue(heap, head, before);
  if (isAdded && db.writeValue(args, 1, 0, head, NO_EXPIRY_MS) !== 0) return trimmed;
  db.dropUnlinked(shard, head);
  return -1;
}

export const XADD: CommandSpec = {
  name: "XADD",
  since: "5.0.0",
  complexity: "O(1), plus O(N) if N entries are trimmed.",
  summary: "Puts an entry at the end of a stream, and optionally trims the stream.",
  flags: ["write", "denyoom", "fast"],
  args: [
    key(["RW", "update"], {
      notes: "Trimming may remove entries",
    }),
    opt(since("6.2.0", token("NOMKSTREAM"))),
    since("8.2.0", POLICY),
    opt(TRIM),
    oneOf("id-selector", token("*", "auto-id"), str("id")),
    multiple(block("data", str("field"), str("value"))),
  ],
  tips: ["nondeterministic_output"],
  history: [
    ["6.2.0", "Takes `NOMKSTREAM`, and trims by `MINID` and with `LIMIT`."],
    ["7.0.0", "An ID written as `<ms>-*` gets its sequence number from the server."],
  ],
  locks: "keys",
  run: add,
};
