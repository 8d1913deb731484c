/** Removing entries from the front of a stream: XTRIM, and the same options of XADD. */
import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import type { CommandWriter } from "../../keyspace/effects.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { STREAM } from "../../structures/record.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { type Argument, block, int, oneOf, opt, since, str, token } from "../core/grammar.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import { B_LIVE, blockWord } from "./block.ts";
import { deleteEntry, lastIdOf, renewFirstId, StreamEntries } from "./entries.ts";
import { idOrReply, isCharacter } from "./id-argument.ts";
import { type Policy, policyAt, References } from "./references.ts";
import {
  addLength,
  blockPosition,
  blockWith,
  countBlocks,
  firstBlock,
  removeBlock,
  streamLength,
} from "./value.ts";

export const TRIM: Argument = block(
  "trim",
  oneOf("strategy", token("MAXLEN"), since("6.2.0", token("MINID"))),
  opt(oneOf("operator", token("=", "equal"), token("~", "approximately"))),
  str("threshold"),
  opt(since("6.2.0", token("LIMIT", int("count")))),
);

const NEGATIVE_LENGTH = "ERR The MAXLEN argument must be >= 0.";
const NEGATIVE_LIMIT = "ERR The LIMIT argument must be >= 0.";
const TWO_STRATEGIES =
  "ERR syntax error, MAXLEN and MINID options at the same time are not compatible";
const LIMIT_ALONE = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy";
const NO_STRATEGY = "ERR syntax error, XTRIM must be called with a trimming strategy";
const LIMIT_EXACT = "ERR syntax error, LIMIT cannot be used without the special ~ option";

const TILDE = 126;
const EQUALS = 61;
/** The default LIMIT, in full blocks. */
const LIMIT_BLOCKS = 100;
const LIMIT_DEFAULT = 10_000;
const LIMIT_MAX = 1_000_000;

export class TrimOptions {
  /** No trimming, MAXLEN or MINID. */
  strategy: "none" | "length" | "id" = "none";
  length = 0;
  readonly minId: StreamId = new StreamId();
  /** Approximate trimming (~): remove whole blocks only. */
  isRough = false;
  /** Maximum entries to remove; 0 for no limit, -1 if not given. */
  limit = 0;
  /** XADD's NOMKSTREAM. */
  isOnlyOld = false;
  policy: Policy | undefined = undefined;
  /** Indexes of XADD's producer (0 if absent) and token (0 for IDMPAUTO). */
  producerAt = 0;
  tokenAt = 0;

  /** Entries are removed one by one, since groups may refer to them. */
  get followsReferences(): boolean {
    return this.strategy !== "none" && (this.policy === "DELREF" || this.policy === "ACKED");
  }

  /**
   * Parses options from argument 2. Returns the index of the first non-option, which is XADD's ID,
   * or -1 after an error reply. Call `limitOrReply` next.
   */
  readOrReply(args: Args, isAdd: boolean, reply: Reply): number {
    this.strategy = "none";
    this.isRough = false;
    this.limit = -1;
    this.isOnlyOld = false;
    this.policy = undefined;
    this.producerAt = 0;
    this.tokenAt = 0;
    let i = 2;
    for (; i < args.count; i++) {
      if (isAdd && !mayBeOption(args, i)) break;
      const hasMore = i + 1 < args.count;
      if (hasMore && args.is(i, "MAXLEN")) {
        i = this.readThreshold(args, i, "length", reply);
      } else if (hasMore && args.is(i, "MINID")) {
        i = this.readThreshold(args, i, "id", reply);
      } else if (hasMore && args.is(i, "LIMIT")) {
        if (!int64OrReply(args, ++i, reply)) return -1;
        this.limit = int64ToNumber(int64.hi, int64.lo);
        if (this.limit < 0) {
          reply.error(NEGATIVE_LIMIT);
          return -1;
        }
      } else if (isAdd && args.is(i, "NOMKSTREAM")) {
        this.isOnlyOld = true;
      } else if (this.policy === undefined && policyAt(args, i) !== undefined) {
        this.policy = policyAt(args, i);
      } else if (isAdd && hasMore && args.is(i, "IDMPAUTO")) {
        i = this.readProducer(args, i + 1, 0, reply);
      } else if (isAdd && i + 2 < args.count && args.is(i, "IDMP")) {
        i = this.readProducer(args, i + 1, i + 2, reply);
      } else if (isAdd) {
        break;
      } else {
        reply.error(SYNTAX_ERROR);
        return -1;
      }
      if (i < 0) return -1;
    }
    return i;
  }

  /** Applies the default limit. Replies with an error and returns false if the options conflict. */
  limitOrReply(isAdd: boolean, { store }: Database, reply: Reply): boolean {
    const { streamEntries } = store.thresholds;
    // Redis logs "~" as "=" with the threshold that was reached, and leaves the LIMIT in place.
    if (store.isApplying && !this.isRough) this.limit = -1;
    const problem = this.problem(isAdd);
    if (problem !== "") {
      reply.error(problem);
      return false;
    }
    if (this.limit >= 0) return true;
    const usual = streamEntries > 0 ? LIMIT_BLOCKS * streamEntries : LIMIT_DEFAULT;
    this.limit = this.isRough ? Math.min(usual, LIMIT_MAX) : 0;
    return true;
  }

  private problem(isAdd: boolean): string {
    if (this.strategy === "none") {
      if (this.limit > 0) return LIMIT_ALONE;
      if (!isAdd) return NO_STRATEGY;
    }
    return this.limit >= 0 && !this.isRough ? LIMIT_EXACT : "";
  }

  /** Returns the last argument of the option, -1 if it is wrong. */
  private readProducer(args: Args, producerAt: number, tokenAt: number, reply: Reply): number {
    const requires = tokenAt === 0 ? "IDMPAUTO requires" : "IDMP requires";
    let problem = "";
    if (this.producerAt !== 0) problem = "IDMP/IDMPAUTO specified multiple times";
    else if (args.length(producerAt) === 0) problem = `${requires} a non-empty producer ID`;
    else if (tokenAt !== 0 && args.length(tokenAt) === 0)
      problem = `${requires} a non-empty idempotent ID`;
    this.producerAt = producerAt;
    this.tokenAt = tokenAt;
    if (problem === "") return tokenAt || producerAt;
    reply.error(`${SYNTAX_ERROR}, ${problem}`);
    return -1;
  }

  /** Returns the last argument of the option, -1 if it is wrong. */
  private readThreshold(args: Args, i: number, strategy: "length" | "id", reply: Reply): number {
    if (this.strategy !== "none") {
      reply.error(TWO_STRATEGIES);
      return -1;
    }
    this.strategy = strategy;
    this.isRough = false;
    let at = i + 1;
    if (at + 1 < args.count) {
      this.isRough = isCharacter(args, at, TILDE);
      if (this.isRough || isCharacter(args, at, EQUALS)) at++;
    }
    if (strategy === "id") return idOrReply(args, at, reply, this.minId) ? at : -1;
    if (!int64OrReply(args, at, reply)) return -1;
    this.length = int64ToNumber(int64.hi, int64.lo);
    if (this.length >= 0) return at;
    reply.error(NEGATIVE_LENGTH);
    return -1;
  }
}

const entries = new StreamEntries();
const from = new StreamId();
const last = new StreamId();
const blockEnd = new StreamId();

const expected = new TrimOptions();

/** About what share of record `p` an XADD or XTRIM will trim. */
export function trimmedShare(
  db: Database,
  args: Args,
  p: number,
  isAdd: boolean,
  reply: Reply,
): number {
  if (db.kindOf(p) !== STREAM || expected.readOrReply(args, isAdd, reply) < 0) return 0;
  if (expected.strategy === "none" || !expected.limitOrReply(isAdd, db, reply)) return 0;
  const head = db.blockOf(p);
  const length = Math.max(streamLength(db.store.heap, head), 1);
  const most = expected.limit > 0 ? expected.limit / length : 1;
  if (expected.strategy === "length")
    return Math.min(Math.max(1 - expected.length / length, 0), most);
  const block = blockWith(db, head, expected.minId);
  return block === 0 ? 0 : Math.min(blockPosition(db, head, block) / countBlocks(db, head), most);
}

/** Trims the stream of the key in argument 1. Returns the number of entries removed. */
export function trim(db: Database, args: Args, head: number, options: TrimOptions): number {
  if (options.followsReferences) return trimReferenced(db, args, head, options);
  const { heap } = db.store;
  const shard = db.store.shardOf(args.slot[1]!);
  const { isRough, limit, minId, strategy } = options;
  const before = streamLength(heap, head);
  let left = before;
  for (let block = firstBlock(db, head); block !== 0; block = firstBlock(db, head)) {
    if (strategy === "none" || (strategy === "length" && left <= options.length)) break;
    const live = blockWord(heap, block, B_LIVE);
    if (limit > 0 && before - left + live > limit) break;
    if (strategy === "id") lastIdOf(heap, block, last);
    if (strategy === "id" ? last.compare(minId) >= 0 : left - live < options.length) {
      if (!isRough) trimBlock(db, shard, head, options);
      break;
    }
    removeBlock(db, shard, head, block);
    addLength(heap, head, -live);
    left -= live;
  }
  const removed = before - streamLength(heap, head);
  if (removed > 0) renewFirstId(db, head);
  return removed;
}

/**
 * Like `trim`, for DELREF and ACKED, but propagates its own changes. It continues past entries
 * that must stay.
 */
function trimReferenced(db: Database, args: Args, head: number, options: TrimOptions): number {
  const { effects, heap } = db.store;
  const { length, limit, minId, strategy } = options;
  const references = new References(db, args, head);
  const before = streamLength(heap, head);
  let left = before;
  let hasKept = false;
  let isLastBlock = false;
  let block = 0;
  from.toFirst();
  last.toLast();
  if (options.policy === "ACKED") references.limitToRead(last);
  entries.begin(db, head, from, last);
  while (entries.next()) {
    if (strategy === "id" ? entries.id.compare(minId) >= 0 : left <= length) break;
    if (block === 0 || entries.id.compare(blockEnd) > 0) {
      block = entries.block;
      const live = blockWord(heap, block, B_LIVE);
      lastIdOf(heap, block, blockEnd);
      if (isLastBlock || (limit > 0 && before - left + live > limit)) break;
      // Redis 8.8 logs the request as it came, and stops at this block even if its entries stay.
      isLastBlock = db.store.isApplying && strategy === "length" && left - live < length;
    }
    from.copy(entries.id);
    if (!references.release(options.policy!, from)) {
      hasKept = true;
      continue;
    }
    if (hasKept) references.delete(from);
    else deleteEntry(db, db.store.shardOf(args.slot[1]!), head, entries);
    left = streamLength(heap, head);
    if (!from.increment()) break;
    entries.begin(db, head, from, last);
  }
  if (left === before) return 0;
  renewFirstId(db, head);
  if (effects !== null) {
    const words = effects.command("XTRIM", 5);
    words.word(args.source(1), args.start[1]!, args.end[1]!);
    propagateLength(words, left);
  }
  return before - left;
}

/** Trims part of the first block. */
function trimBlock(db: Database, shard: number, head: number, options: TrimOptions): void {
  const { heap } = db.store;
  const { length, minId, strategy } = options;
  from.toFirst();
  last.toLast();
  entries.begin(db, head, from, last);
  while (entries.next()) {
    const isKept =
      strategy === "id" ? entries.id.compare(minId) >= 0 : streamLength(heap, head) <= length;
    if (isKept || !deleteEntry(db, shard, head, entries)) return;
  }
}

/** Propagates any trimming strategy as an exact MAXLEN, which removes the same entries. */
export function propagateLength(words: CommandWriter, length: number): void {
  words.text("MAXLEN");
  words.text("=");
  words.integer(length);
}

/** Every option begins with a letter, and no ID does. */
export function mayBeOption(args: Args, i: number): boolean {
  return args.source(i)[args.start[i]!]! >= "A".charCodeAt(0);
}
