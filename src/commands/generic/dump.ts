/**
 * DUMP, RESTORE and RESTORE-ASKING. A payload is
 *
 *   u8 type | value | u16 RDB version | u64 CRC64 of all before it      little-endian
 *
 * Redis does not mind bytes between the value and the version. Payloads that go straight to another
 * server have an appendix there, with what the version cannot hold or a hint (rdb/final-size.ts).
 */

import type { Args } from "../../base/args.ts";
import { addInt64, fromNumber, int64, int64ToNumber } from "../../base/int64.ts";
import { type Database, SAVED } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { beginValue } from "../../keyspace/snapshot/save-key.ts";
import { dropLoaded, linkLoaded } from "../../keyspace/values/link-loaded.ts";
import {
  LOAD_ABOVE_LIMIT,
  LOAD_BAD,
  LOAD_NO_MEMORY,
  LOADED,
  LoadedValue,
} from "../../keyspace/values/loaded-value.ts";
import { EXPIRY_MS_MAX } from "../../limits.ts";
import { statIndex } from "../../observe/counters.ts";
import { BUSYKEY, invalidExpire, OOM, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { versionOfType } from "../../rdb/file.ts";
import { isPayload, payloadVersion, RdbReader, typeInVersion } from "../../rdb/reader.ts";
import { skipValue, unsupportedType } from "../../rdb/value-extent.ts";
import { KEPT_BYTES, RdbWriter } from "../../rdb/writer.ts";
import { hasBlock } from "../../structures/record.ts";
import { int, key, opt, since, str, token } from "../core/grammar.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import { propagateDeletion, propagateRequest } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";

const BAD_PAYLOAD = "ERR DUMP payload version or checksum are wrong";
const BAD_FORMAT = "ERR Bad data format";
/** The RDB version of Redis 8.8. */
const LAST_FULL_VERSION = 14;
const BAD_TTL = "ERR Invalid TTL value, must be >= 0";
const BAD_IDLETIME = "ERR Invalid IDLETIME value, must be >= 0";
const BAD_FREQ = "ERR Invalid FREQ value, must be >= 0 and <= 255";

const TTL = 2;
const PAYLOAD = 3;
const OPTIONS = 4;
const FREQ_MAX = 255;
const FOOTER_BYTES = 10;
/** Compressing a value this short costs two servers more than sending it does. */
const SENT_PLAIN_BYTES_MAX = 256;

const RESTORED = statIndex("restored_payloads");
const NOTHING = new Uint8Array(0);

const writer = new RdbWriter();
const reader = new RdbReader();
const loaded = new LoadedValue();

/** A long payload is not copied: the reply keeps the buffer after `clear`. */
function replyPayload(reply: Reply): void {
  const { bytes, length } = writer;
  if (length <= KEPT_BYTES) reply.bulk(bytes, 0, length);
  else reply.bulkOf(NOTHING, { source: bytes, start: 0, end: length, done: () => {} }, NOTHING);
}

/** Writes the payload of a record into `writer`. */
function writePayload(db: Database, p: number, isForServer: boolean): void {
  const type = db.typeOf(p);
  const rdbType = beginValue(db, p, writer);
  const version = Math.max(db.store.rdbFormat.version, versionOfType(rdbType));
  const isShort = !hasBlock(db.kindOf(p)) && db.valueLength(p) <= SENT_PLAIN_BYTES_MAX;
  writer.clear();
  writer.isCompressing = db.store.rdbFormat.isCompressing && !(isForServer && isShort);
  writer.budget = db.store.budget;
  writer.keepsLinks = isForServer;
  writer.byte(rdbType);
  for (let at = 0; at !== SAVED;) at = type.save!(db, p, writer, at);
  if (isForServer) type.saveAppendix?.(db, p, writer);
  writer.footer(version);
}

/** The length of a value in a payload, or -1 without memory. Holds one step at a time. */
export function savedLength(db: Database, p: number): number {
  beginValue(db, p, writer);
  writer.clear();
  writer.isCompressing = db.store.rdbFormat.isCompressing;
  writer.budget = db.store.budget;
  writer.keepsLinks = false;
  let length = 0;
  for (let at = 0; at !== SAVED; writer.length = 0) {
    at = db.typeOf(p).save!(db, p, writer, at);
    length += writer.length;
  }
  const { isFull } = writer;
  writer.clear();
  return isFull ? -1 : length;
}

/**
 * The payload of a record, with its appendix; null unless there is room for it and one copy. The
 * next payload may overwrite it.
 */
export function lendPayload(db: Database, p: number): Uint8Array | null {
  writePayload(db, p, true);
  const { bytes, isFull, length } = writer;
  writer.clear();
  if (isFull || !db.store.budget.mayFill(0, 0, length)) return null;
  return bytes.subarray(0, length);
}

/** Like `lendPayload`, for a payload that is kept. A long one has its buffer to itself. */
export function payloadOf(db: Database, p: number): Uint8Array | null {
  const payload = lendPayload(db, p);
  return payload !== null && payload.length <= KEPT_BYTES ? payload.slice() : payload;
}

export const DUMP: CommandSpec = {
  name: "DUMP",
  since: "2.6.0",
  complexity: "O(1) to find the key, plus time in proportion to the size of the value.",
  summary: "Serializes a value in the format that RESTORE reads.",
  flags: ["readonly"],
  args: [key(["RO", "access"])],
  tips: ["nondeterministic_output"],
  differs:
    "Payloads have the version that rdb-write-version says: by default the oldest from 10 on " +
    "that holds the value. Compressed bytes may be others than Redis's.",
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (p === 0) {
      reply.nil();
      return;
    }
    writePayload(db, p, false);
    if (writer.isFull) reply.error(OOM);
    else replyPayload(reply);
    writer.clear();
  },
};

type Options = { isReplacing: boolean; isAbsolute: boolean; idleSeconds: number; freq: number };

const UNSAID = -1;

/** The options from argument 4 on; null after an error reply. */
function optionsOrReply(args: Args, reply: Reply): Options | null {
  const options = { isReplacing: false, isAbsolute: false, idleSeconds: UNSAID, freq: UNSAID };
  for (let i = OPTIONS; i < args.count; i++) {
    const hasValue = i + 1 < args.count;
    if (args.is(i, "REPLACE")) {
      options.isReplacing = true;
    } else if (args.is(i, "ABSTTL")) {
      options.isAbsolute = true;
    } else if (args.is(i, "IDLETIME") && hasValue && options.freq === UNSAID) {
      if (!int64OrReply(args, ++i, reply)) return null;
      options.idleSeconds = int64ToNumber(int64.hi, int64.lo);
      if (options.idleSeconds < 0) return failed(reply, BAD_IDLETIME);
    } else if (args.is(i, "FREQ") && hasValue && options.idleSeconds === UNSAID) {
      if (!int64OrReply(args, ++i, reply)) return null;
      options.freq = int64ToNumber(int64.hi, int64.lo);
      if (options.freq < 0 || options.freq > FREQ_MAX) return failed(reply, BAD_FREQ);
    } else {
      return failed(reply, SYNTAX_ERROR);
    }
  }
  return options;
}

function failed(reply: Reply, text: string): null {
  reply.error(text);
  return null;
}

/** Converts argument 2 to Unix ms, 0 for no TTL, Infinity for an overflow; NaN after an error. */
function expiryOrReply(db: Database, args: Args, isAbsolute: boolean, reply: Reply): number {
  if (!int64OrReply(args, TTL, reply)) return Number.NaN;
  const { hi, lo } = int64;
  if (hi < 0) {
    reply.error(BAD_TTL);
    return Number.NaN;
  }
  if ((hi === 0 && lo === 0) || isAbsolute) return expiryMs(hi, lo);
  fromNumber(db.store.now);
  return addInt64(hi, lo, int64.hi, int64.lo) ? expiryMs(int64.hi, int64.lo) : Infinity;
}

function expiryMs(hi: number, lo: number): number {
  return Math.min(int64ToNumber(hi, lo), EXPIRY_MS_MAX);
}

/** A loader takes memory for an announced length before it knows that the bytes are there. */
function isDamaged(valueAt: number, rdbType: number): boolean {
  reader.rewind(valueAt);
  skipValue(reader, rdbType);
  return reader.problem === "short" || reader.problem === "bad";
}

/** Loads the payload in argument 3 into `loaded`; false after an error reply. */
function loadOrReply(db: Database, args: Args, reply: Reply): boolean {
  const source = args.source(PAYLOAD);
  const start = args.start[PAYLOAD]!;
  const end = args.end[PAYLOAD]!;
  const view = args.viewOf(PAYLOAD);
  if (!isPayload(source, start, end, view)) {
    reply.error(BAD_PAYLOAD);
    return false;
  }
  db.store.stats.add(RESTORED, 1);
  // As in Redis, a value that runs into the footer is accepted.
  reader.open(source, view, start, end);
  const version = payloadVersion(source, end);
  const rdbType = typeInVersion(reader.byte(), version);
  const unsupported = unsupportedType(rdbType);
  // In a fully supported version, an unknown type means corruption.
  if (unsupported !== null && version > LAST_FULL_VERSION) {
    reply.error(`${BAD_FORMAT}: it is ${unsupported.name}, which is not supported`);
    return false;
  }
  const type = db.typeOfRdb(rdbType, reader);
  const shard = db.store.shardOf(args.slot[1]!);
  loaded.begin();
  const outcome = type === null ? LOAD_BAD : type.load!(db, shard, rdbType, reader, loaded);
  const lacksMemory = outcome === LOAD_NO_MEMORY && !isDamaged(start + 1, rdbType);
  reader.releaseText(db.store.budget);
  if (outcome === LOADED) {
    const left = end - FOOTER_BYTES - reader.at;
    if (left > 0) type!.loadAppendix?.(db, loaded.block, reader, left, shard);
    return true;
  }
  dropLoaded(db, shard, loaded);
  if (outcome === LOAD_ABOVE_LIMIT)
    reply.error(`ERR the value is above the limit of ${loaded.limit}`);
  else reply.error(lacksMemory ? OOM : BAD_FORMAT);
  return false;
}

function restore(db: Database, args: Args, reply: Reply): void {
  const options = optionsOrReply(args, reply);
  if (options === null) return;
  const old = db.findWrite(args, 1);
  if (old !== 0 && !options.isReplacing) {
    reply.error(BUSYKEY);
    return;
  }
  const expiry = expiryOrReply(db, args, options.isAbsolute, reply);
  if (Number.isNaN(expiry) || !loadOrReply(db, args, reply)) return;
  // A bad payload is reported first.
  if (expiry === Infinity) {
    dropLoaded(db, db.store.shardOf(args.slot[1]!), loaded);
    reply.error(invalidExpire("restore"));
    return;
  }
  if (expiry !== NO_EXPIRY_MS && expiry <= db.store.now) {
    dropLoaded(db, db.store.shardOf(args.slot[1]!), loaded);
    if (old !== 0) {
      db.remove(args, 1, old);
      propagateDeletion(db, args, 1);
      db.changes.key("del", args, 1);
    }
    reply.ok();
    return;
  }
  const p = linkLoaded(db, args, 1, old, loaded, expiry);
  if (p === 0) {
    reply.error(OOM);
    return;
  }
  db.restoreAccess(p, options.idleSeconds, options.freq);
  if (expiry !== NO_EXPIRY_MS && !options.isAbsolute) {
    propagateRequest(db, args, "RESTORE", args.count, ["ABSTTL"], new Map([[TTL, expiry]]));
  }
  db.changes.replacedWhole(args, 1, old);
  db.changes.key("restore", args, 1);
  reply.ok();
}

export const RESTORE: CommandSpec = {
  name: "RESTORE",
  mayFailOnCopy: true,
  since: "2.6.0",
  complexity:
    "O(1) to add the key, plus time in proportion to the payload; a sorted set of N members " +
    "takes O(N*log(N)).",
  summary: "Builds a key from a payload of DUMP.",
  flags: ["write", "denyoom"],
  categories: ["dangerous"],
  args: [
    key(["OW", "update"]),
    int("ttl"),
    str("serialized-value"),
    opt(since("3.0.0", token("REPLACE"))),
    opt(since("5.0.0", token("ABSTTL"))),
    opt(since("5.0.0", token("IDLETIME", int("seconds")))),
    opt(since("5.0.0", token("FREQ", int("frequency")))),
  ],
  history: [
    ["3.0.0", "Takes `REPLACE`."],
    ["5.0.0", "Takes `ABSTTL`."],
    ["5.0.0", "Takes `IDLETIME` and `FREQ`."],
  ],
  locks: "keys",
  run: restore,
};
