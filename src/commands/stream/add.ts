/** XADD. */

import type { Args } from "../../base/args.ts";
import { fromNumber, int64 } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { settleValue } from "../../keyspace/values/large-value.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { OOM, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ID_CHARS_MAX, StreamId } from "../../structures/stream-id.ts";
import { block, key, multiple, oneOf, opt, since, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { replyId } from "./entries.ts";
import { INVALID_ID, isCharacter, newIdOrReply } from "./id-argument.ts";
import { tokenOfFields } from "./idempotence.ts";
import {
  DUPLICATES,
  figureOf,
  recall,
  remember,
  reserve,
  setFigure,
  stateOf,
  sweep,
  type TokenName,
} from "./producers.ts";
import { POLICY } from "./references.ts";
import { mayBeOption, propagateLength, TRIM, TrimOptions, trim, trimmedShare } from "./trim.ts";
import {
  appendEntry,
  isStreamOrReply,
  makeStream,
  readId,
  streamLength,
  V_LAST_ID,
} from "./value.ts";

const ZERO_ID = "ERR The ID specified in XADD must be greater than 0-0";
const SMALL_ID: string = dataError(
  "ERR The ID specified in XADD is equal or smaller than the target stream top item",
);
const LAST_ID: string = dataError(
  "ERR The stream has exhausted the last possible ID, unable to add more items",
);
const NOT_AUTOMATIC = "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs";

const STAR = 42;

const options = new TrimOptions();
const id = new StreamId();
const last = new StreamId();
const idText = new Uint8Array(ID_CHARS_MAX);

/** How much of the ID must be generated. */
type Wanted = "nothing" | "sequence" | "all";

/** Generates the missing parts of `id`. False if the result is not greater than `last`. */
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
  const { heap } = db.store;
  const idAt = options.readOrReply(args, true, reply);
  if (idAt < 0) return;
  let wanted: Wanted = "all";
  if (idAt < args.count && !isCharacter(args, idAt, STAR)) {
    const isAsking = newIdOrReply(args, idAt, reply, id);
    if (isAsking === null) return;
    wanted = isAsking ? "sequence" : "nothing";
  }
  if (options.producerAt !== 0 && wanted !== "all" && !db.store.isApplying) {
    reply.error(NOT_AUTOMATIC);
    return;
  }
  if (!options.limitOrReply(true, db, reply)) return;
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
  const name = tokenNameOf(args, from);
  if (name !== null && p !== 0 && isDuplicate(db, db.blockOf(p), name, wanted)) {
    countDuplicate(db, args, db.blockOf(p), from, name);
    replyId(id, reply);
    return;
  }
  if (last.isLast()) {
    reply.error(LAST_ID);
    return;
  }
  if (!completeId(wanted, db.store.now)) {
    reply.error(SMALL_ID);
    return;
  }
  // A new stream has no groups, so the reference policy does not matter.
  if (p === 0 && options.policy !== undefined) options.policy = "KEEPREF";
  const trimmed = addEntry(db, args, p, from, name);
  if (trimmed < 0) {
    reply.error(OOM);
    return;
  }
  replyId(id, reply);
  if (
    !options.followsReferences &&
    (wanted !== "nothing" || options.isRough || options.policy !== undefined)
  )
    propagateAdd(db, args, from, name);
  db.changes.key("xadd", args, 1, trimmed > 0 ? "xtrim" : "");
}

function tokenNameOf(args: Args, from: number): TokenName | null {
  const { producerAt, tokenAt } = options;
  if (producerAt === 0) return null;
  const token = tokenAt === 0 ? tokenOfFields(args, from) : args.range(tokenAt);
  return { producer: args.range(producerAt), token };
}

/** True if the token already added an entry. That entry's ID is then in `id`. */
function isDuplicate(db: Database, head: number, name: TokenName, wanted: Wanted): boolean {
  if (!db.store.isApplying) return recall(db, head, name, id);
  // On replay, the logged ID shows whether the primary found a duplicate: Redis logs a duplicate
  // with the ID *, and we log it with the original entry's ID.
  if (wanted === "all") id.copy(last);
  return id.compare(last) <= 0;
}

/**
 * A duplicate is logged to update the counter, and so that its reply waits for the original's
 * commit.
 */
function countDuplicate(
  db: Database,
  args: Args,
  head: number,
  from: number,
  name: TokenName,
): void {
  if (stateOf(db, head) === 0) return;
  setFigure(db, head, DUPLICATES, figureOf(db, head, DUPLICATES) + 1);
  options.strategy = "none";
  propagateAdd(db, args, from, name);
  db.changes.streamGroups("", args, 1);
}

/** Propagates XADD with the actual ID and the length after trimming. */
function propagateAdd(db: Database, args: Args, from: number, name: TokenName | null): void {
  const { effects, heap } = db.store;
  if (effects === null) return;
  const hasTrimmed = options.strategy !== "none" && !options.followsReferences;
  const words = effects.command(
    "XADD",
    3 + (hasTrimmed ? 3 : 0) + (name === null ? 0 : 3) + args.count - from,
  );
  words.word(args.source(1), args.start[1]!, args.end[1]!);
  if (hasTrimmed) propagateLength(words, streamLength(heap, db.blockOf(db.find(args, 1))));
  if (name !== null) {
    words.text("IDMP");
    for (const { source, start, end } of [name.producer, name.token])
      words.word(source, start, end);
  }
  words.word(idText, 0, id.format(idText, 0));
  for (let i = from; i < args.count; i++) words.word(args.source(i), args.start[i]!, args.end[i]!);
}

/**
 * Adds the entry `id` to the stream of record `p`, or to a new one, and trims it. Returns how many
 * entries were trimmed; -1 if out of memory, with nothing changed.
 */
function addEntry(
  db: Database,
  args: Args,
  p: number,
  from: number,
  name: TokenName | null,
): number {
  const { heap } = db.store;
  const slot = args.slot[1]!;
  const shard = db.store.shardOf(slot);
  const head = p === 0 ? makeStream(heap, shard) : db.blockOf(p);
  if (head === 0) return -1;
  const before = heap.balance;
  sweep(db, shard, head);
  const hasRoom = name === null || reserve(db, shard, head, name) !== 0;
  const isAdded = hasRoom && appendEntry(db, shard, head, id, args, from);
  if (isAdded && name !== null) remember(db, shard, head, name, id);
  // Propagate the XADD first: this trimming logs its own steps, which may delete the new entry.
  if (isAdded && options.followsReferences) propagateAdd(db, args, from, name);
  const trimmed = isAdded ? trim(db, args, head, options) : -1;
  if (p !== 0) {
    db.writer.settle(slot, head, before);
    return trimmed;
  }
  settleValue(heap, head, before);
  if (isAdded && db.writer.writeValue(args, 1, 0, head, NO_EXPIRY_MS) !== 0) return trimmed;
  db.dropUnlinked(shard, head);
  return -1;
}

/** Options, which may trim the stream, precede the ID. */
function hasOptions(args: Args): boolean {
  return mayBeOption(args, 2);
}

export const XADD: CommandSpec = {
  name: "XADD",
  since: "5.0.0",
  forms: [
    {
      redis: "7.0",
      isUsed: (args, used) => used.has("id") && args.text(used.get("id")!).endsWith("-*"),
    },
  ],
  optionError: INVALID_ID,
  complexity: "O(1), plus O(N) if N entries are trimmed.",
  summary: "Puts an entry at the end of a stream, and optionally trims the stream.",
  flags: ["write", "denyoom", "fast"],
  boundedWords: 5,
  mayBeSlow: hasOptions,
  copiedShare: (db, args, p, reply) => trimmedShare(db, args, p, true, reply),
  args: [
    key(["RW", "update"], {
      notes: "Trimming may remove entries",
    }),
    opt(since("6.2.0", token("NOMKSTREAM"))),
    POLICY,
    opt(
      since(
        "8.6.0",
        oneOf(
          "idmp",
          token("IDMPAUTO", str("pid")),
          token("IDMP", block("idmp", str("pid"), str("iid"))),
        ),
      ),
    ),
    opt(TRIM),
    oneOf("id-selector", token("*", "auto-id"), str("id")),
    multiple(block("data", str("field"), str("value"))),
  ],
  tips: ["nondeterministic_output"],
  history: [
    ["6.2.0", "Takes `NOMKSTREAM`, and trims by `MINID` and with `LIMIT`."],
    ["7.0.0", "An ID written as `<ms>-*` gets its sequence number from the server."],
    ["8.2.0", "Takes `KEEPREF`, `DELREF` or `ACKED`."],
  ],
  locks: "keys",
  run: add,
};
