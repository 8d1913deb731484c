/** XCFGSET, XIDMPRECORD, and the token of an XADD with IDMP or IDMPAUTO. */
import type { Args } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import { rotateLeft, xxh128 } from "../../kernels/xxh3.ts";
import type { Database } from "../../keyspace/database.ts";
import { STREAM_TOKEN_SECONDS_MAX, STREAM_TOKENS_MAX } from "../../limits.ts";
import { NO_SUCH_KEY, NOT_AN_INTEGER, OOM, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { int, key, opt, str, token } from "../core/grammar.ts";
import { propagateRequest } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";
import { StreamEntries } from "./entries.ts";
import { idOrReply } from "./id-argument.ts";
import {
  DURATION,
  figureOf,
  forgetProducers,
  MAX_SIZE,
  needState,
  recall,
  remember,
  reserve,
  setFigure,
} from "./producers.ts";
import { addParts, isStreamOrReply } from "./value.ts";

const LIMITS = [
  { word: "IDMP-DURATION", figure: DURATION, most: STREAM_TOKEN_SECONDS_MAX, unit: "seconds" },
  { word: "IDMP-MAXSIZE", figure: MAX_SIZE, most: STREAM_TOKENS_MAX, unit: "entries" },
] as const;

const id = new StreamId();
const known = new StreamId();
const entries = new StreamEntries();

/**
 * The token of IDMPAUTO for the fields from argument `from` on, in any order. It has the same bytes
 * as in Redis, so that a retry is recognized after the data has moved.
 */
export function tokenOfFields(args: Args, from: number): ViewedRange {
  let [sumLow, sumHigh, xorLow, xorHigh] = [0n, 0n, 0n, 0n];
  for (let i = from; i < args.count; i += 2) {
    const length = args.length(i);
    const pair = new Uint8Array(length + 8 + args.length(i + 1));
    const view = new DataView(pair.buffer);
    pair.set(args.source(i).subarray(args.start[i]!, args.end[i]!));
    view.setUint32(length, length, true);
    pair.set(args.source(i + 1).subarray(args.start[i + 1]!, args.end[i + 1]!), length + 8);
    const [low, high] = xxh128(view);
    sumLow += low;
    sumHigh += high;
    xorLow ^= low;
    xorHigh ^= high;
  }
  const source = new Uint8Array(16);
  const view = new DataView(source.buffer);
  view.setBigUint64(0, sumLow ^ rotateLeft(xorHigh, 1n), true);
  view.setBigUint64(8, sumHigh ^ rotateLeft(xorLow, 1n), true);
  return { source, view, start: 0, end: source.length };
}

/** The stream's header; 0 after an error reply, including for a missing key. */
function streamOrReply(db: Database, args: Args, reply: Reply): number {
  const p = db.findWrite(args, 1);
  if (p === 0) reply.error(NO_SUCH_KEY);
  return p === 0 || !isStreamOrReply(db, p, reply) ? 0 : db.blockOf(p);
}

/** The values of LIMITS, 0 for one that is not given; or the error. */
function limitsOf(args: Args): number[] | string {
  if (args.count === 2) return "ERR At least one parameter must be specified";
  const values = [0, 0];
  for (let i = 2; i < args.count; i += 2) {
    const n = LIMITS.findIndex(({ word }) => args.is(i, word));
    if (n < 0 || i + 1 === args.count) return SYNTAX_ERROR;
    const { most, unit, word } = LIMITS[n]!;
    if (values[n] !== 0) return `ERR ${word} specified multiple times`;
    if (!args.int64(i + 1)) return NOT_AN_INTEGER;
    const value = int64ToNumber(int64.hi, int64.lo);
    if (value < 1 || value > most) return `ERR ${word} must be between 1 and ${most} ${unit}`;
    values[n] = value;
  }
  return values;
}

function configure(db: Database, args: Args, reply: Reply): void {
  const head = streamOrReply(db, args, reply);
  if (head === 0) return;
  const given = limitsOf(args);
  if (typeof given === "string") {
    reply.error(given);
    return;
  }
  const values = LIMITS.map(({ figure }, n) => given[n] || figureOf(db, head, figure));
  if (LIMITS.every(({ figure }, n) => values[n] === figureOf(db, head, figure))) {
    reply.ok();
    return;
  }
  const { heap } = db.store;
  const slot = args.slot[1]!;
  const shard = db.store.shardOf(slot);
  const before = heap.balance;
  if (!needState(db, shard, head)) {
    reply.error(OOM);
    return;
  }
  addParts(heap, head, -forgetProducers(db, shard, head, Number.MAX_SAFE_INTEGER));
  for (const [n, { figure }] of LIMITS.entries()) setFigure(db, head, figure, values[n]!);
  db.writer.settle(slot, head, before);
  // Propagate both limits, since a replica may have different defaults.
  propagateRequest(
    db,
    args,
    "XCFGSET",
    2,
    LIMITS.flatMap(({ word }, n) => [word, String(values[n])]),
  );
  db.changes.streamGroups("", args, 1);
  reply.ok();
}

export const XCFGSET: CommandSpec = {
  name: "XCFGSET",
  since: "8.6.0",
  complexity: "O(N) for N idempotent IDs that are forgotten.",
  summary:
    "Sets how long and how many idempotent IDs a stream keeps. A change forgets all of them.",
  flags: ["write", "fast"],
  boundedWords: 0,
  args: [
    key(["RW", "update"]),
    ...LIMITS.map(({ word }) => opt(token(word, int(word.toLowerCase())))),
  ],
  locks: "keys",
  run: configure,
};

function emptyNameError(args: Args): string | null {
  if (args.length(2) === 0) return "ERR producer ID must be non-empty";
  return args.length(3) === 0 ? "ERR idempotent ID must be non-empty" : null;
}

function record(db: Database, args: Args, reply: Reply): void {
  if (!idOrReply(args, 4, reply, id)) return;
  const empty = emptyNameError(args);
  if (empty !== null) {
    reply.error(empty);
    return;
  }
  const head = streamOrReply(db, args, reply);
  if (head === 0) return;
  entries.begin(db, head, id, id);
  if (!entries.next()) {
    reply.error("ERR No such message in stream");
    return;
  }
  const name = { producer: args.range(2), token: args.range(3) };
  // A replayed command already succeeded, even if our clock says that the old token is still live.
  if (!db.store.isApplying && recall(db, head, name, known)) {
    if (known.compare(id) === 0) reply.ok();
    else reply.error("ERR IID already exists for this producer with a different stream ID");
    return;
  }
  const slot = args.slot[1]!;
  const shard = db.store.shardOf(slot);
  const before = db.store.heap.balance;
  const hasRoom = reserve(db, shard, head, name) !== 0;
  if (hasRoom) remember(db, shard, head, name, id);
  db.writer.settle(slot, head, before);
  if (hasRoom) db.changes.key("", args, 1);
  if (hasRoom) reply.ok();
  else reply.error(OOM);
}

export const XIDMPRECORD: CommandSpec = {
  name: "XIDMPRECORD",
  since: "8.6.2",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Gives an entry of a stream an idempotent ID. Append-only files of Redis use it.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "update"]), str("pid"), str("iid"), str("stream-id")],
  locks: "keys",
  run: record,
};
