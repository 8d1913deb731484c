/** DEBUG's subcommands about keys and the heap they are in. */

import { tryBytes } from "../../base/allocate.ts";
import { Args } from "../../base/args.ts";
import { latin1, latin1Bytes, writeLatin1 } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { int64, int64ToNumber, isInt32 } from "../../base/int64.ts";
import { checkHeap } from "../../keyspace/check/heap-check.ts";
import type { Database } from "../../keyspace/database.ts";
import { eachKey, keyDigest } from "../../keyspace/dataset-digest.ts";
import { Digest } from "../../keyspace/digest.ts";
import { NO_COMMAND } from "../../keyspace/effects.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { CHUNK_BYTES_MAX, SLOTS, UNIT_BYTES } from "../../limits.ts";
import { NO_SUCH_KEY, OOM, unknownSubcommandOrArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { eachSegment, segmentInfo } from "../../structures/table-walks.ts";
import { countOrReply, int64OrReply } from "../core/integer-arguments.ts";
import type { Session } from "../core/session.ts";
import { savedLength } from "../generic/dump.ts";
import { isNumber, isString, readInteger, setString, stringLength } from "../string/value.ts";
import type { DebugSubcommand } from "./debug-subcommand.ts";

const KEY = 2;
/** Lines of the heap check that its error shows. */
const HEAP_LINES_SHOWN = 5;
/** Longest string that RDB may encode as an integer. */
const DUMPED_NUMBER_MAX = 11;
const PREFIX = "key";

const HEAP_CHECK_HELP: readonly string[] = [
  "    Walk the whole heap with all shards locked and report what is not sound.",
];

function replyHeapCheck(db: Database, _args: Args, reply: Reply): void {
  const lines = checkHeap(db.databases);
  if (lines.length === 0) {
    reply.ok();
    return;
  }
  const more = lines.length > HEAP_LINES_SHOWN ? ` (${lines.length} in all)` : "";
  reply.error(`ERR ${lines.slice(0, HEAP_LINES_SHOWN).join("; ")}${more}`);
}

/** Like Redis, shows an expired key without deleting it. */
function replyObject(db: Database, args: Args, reply: Reply): void {
  const { view, start, end } = args.range(KEY);
  const p = db.store.table.find(
    db.tables.rootOf(args.slot[KEY]!),
    args.hash[KEY]!,
    view,
    start,
    end,
  );
  if (p === 0) {
    reply.error(NO_SUCH_KEY);
    return;
  }
  reply.simple(
    `Value at:0x${((p >>> 0) * UNIT_BYTES).toString(16)} refcount:1 ` +
      `encoding:${db.typeOf(p).encoding(db, p)} serializedlength:${serializedLength(db, p)} ` +
      `lru:${db.accessOf(p)} lru_seconds_idle:${db.idleSeconds(p)}`,
  );
}

/** Bytes of the value in a payload. A string counts uncompressed. */
function serializedLength(db: Database, p: number): number {
  if (!isString(db, p)) return savedLength(db, p);
  const length = stringLength(db, p);
  if (length <= DUMPED_NUMBER_MAX && readInteger(db, p) && isInt32(int64.hi, int64.lo)) {
    const value = int64.lo | 0;
    if (value >= -128 && value < 128) return 2;
    return value >= -32768 && value < 32768 ? 3 : 5;
  }
  return length + (length < 64 ? 1 : length < 16384 ? 2 : 5);
}

/** Nothing is preallocated, so the available space is 0. Sizes are block sizes. */
function replyStringLengths(db: Database, args: Args, reply: Reply): void {
  const p = db.find(args, KEY);
  if (p === 0) {
    reply.error(NO_SUCH_KEY);
    return;
  }
  if (!isString(db, p) || isNumber(db, p)) {
    reply.error("ERR Not an sds encoded string.");
    return;
  }
  const key = args.length(KEY);
  const value = stringLength(db, p);
  reply.simple(
    `key_sds_len:${key}, key_sds_avail:0, key_zmalloc: ${key}, ` +
      `val_sds_len:${value}, val_sds_avail:0, val_zmalloc: ${db.bytesUsed(p) - key}`,
  );
}

const EXPIRES = latin1Bytes("!!expire!!");

function withExpiry(db: Database, p: number, digest: Digest): Digest {
  if (db.expiryOf(p) !== 0) digest.add(EXPIRES);
  return digest;
}

function addDatabase(db: Database, all: Digest): void {
  const index = new Uint8Array(4);
  new DataView(index.buffer).setUint32(0, db.index);
  all.mix(index);
  eachKey(db, (p) => all.add(withExpiry(db, p, keyDigest(db, p)).bytes));
}

function replyDigest(db: Database, _args: Args, reply: Reply): void {
  const all = new Digest();
  for (const each of db.databases) if (each.tables.hasKeys()) addDatabase(each, all);
  reply.simple(all.text);
}

function replyValueDigests(db: Database, args: Args, reply: Reply): void {
  reply.array(args.count - KEY);
  for (let i = KEY; i < args.count; i++) {
    const digest = new Digest();
    const p = db.find(args, i);
    if (p !== 0) db.typeOf(p).digest(db, p, digest);
    reply.simple((p === 0 ? digest : withExpiry(db, p, digest)).text);
  }
}

/** Redis's hash table statistics, where they apply to segmented tables. */
function replyTables(db: Database, args: Args, reply: Reply): void {
  if (!int64OrReply(args, 2, reply)) return;
  const index = int64ToNumber(int64.hi, int64.lo);
  const wanted = db.databases[index];
  if (wanted === undefined) {
    reply.error("ERR Out of range database");
    return;
  }
  const { table } = db.store;
  const sum = { places: 0, keys: 0, expires: 0, segments: 0, slots: 0 };
  for (let slot = 0; slot < SLOTS; slot++) {
    const root = wanted.tables.rootOf(slot);
    if (root === 0) continue;
    sum.slots++;
    eachSegment(table, root, (segment) => {
      const { capacity, count, expires } = segmentInfo(table, segment);
      sum.segments++;
      sum.places += capacity;
      sum.keys += count;
      sum.expires += expires;
    });
  }
  const isFull = args.count > 3 && args.is(3, "FULL");
  const more = isFull ? ` segments: ${sum.segments}\n slots: ${sum.slots}\n` : "";
  const shown = (name: string, size: number, elements: number): string =>
    `Hash table 0 stats (${name}):\n table size: ${size}\n number of elements: ${elements}\n`;
  reply.verbatim(
    `[Dictionary HT]\n${sum.keys > 0 ? shown("main hash table", sum.places, sum.keys) + more : ""}` +
      `[Expires HT]\n${sum.expires > 0 ? shown("main hash table", sum.places, sum.expires) : ""}`,
    "txt",
  );
}

/** Null if an array of this size cannot be allocated. */
function zeros(size: number): Uint8Array | null {
  return size >= CHUNK_BYTES_MAX ? null : tryBytes(size);
}

/** Creates a key with "value:<n>", truncated or zero-padded to a size. False if out of memory. */
function addSample(db: Database, request: Args, prefix: string, n: number, size: number): boolean {
  const bytes = request.buffer;
  // Names and values only get longer, so each fully overwrites the previous one.
  const keyEnd = writeLatin1(bytes, 0, `${prefix}:${n}`);
  const textEnd = writeLatin1(bytes, keyEnd, `value:${n}`);
  const end = size === 0 ? textEnd : keyEnd + size;
  request.start[1] = 0;
  request.end[1] = keyEnd;
  request.start[2] = keyEnd;
  request.end[2] = end;
  request.slot[1] = keySlot(bytes, 0, keyEnd);
  request.hash[1] = db.store.table.hash(request.view, 0, keyEnd);
  if (db.find(request, 1) !== 0) return true;
  db.store.kept.keep(db.index, request, 1);
  if (!setString(db, request, 1, 2, 0, NO_EXPIRY_MS)) return false;
  db.changes.key("set", request, 1);
  const { effects } = db.store;
  if (effects === null) return true;
  const words = effects.command("SET", 3);
  words.word(bytes, 0, keyEnd);
  words.word(bytes, keyEnd, end);
  effects.commit(NO_COMMAND, db.index, request.slot[1]!, request);
  return true;
}

/** In a quorum: why this member may not write one of the samples, or null. */
function samplesRefusal(session: Session, prefix: string, count: number): string | null {
  const { mustFinish, groups } = session.server;
  if (groups === null || session.isApplying) return null;
  // A scope's prefix may include digits, as in "key:12". The first key that it covers has that
  // number.
  const firsts = groups.prefixes.map((one) =>
    Number(latin1(one, 0, one.length).slice(prefix.length + 1)),
  );
  // If 0 to 9 are each in a scope, so are all longer numbers.
  for (const n of [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, ...firsts]) {
    if (!Number.isInteger(n) || n < 0 || n >= count) continue;
    const key = latin1Bytes(`${prefix}:${n}`);
    const group = groups.groupOf(key, 0, key.length);
    const refusal = groups.admit(group, mustFinish);
    if (refusal !== null) return refusal;
  }
  return null;
}

function populate(db: Database, args: Args, reply: Reply, session: Session): void {
  const count = countOrReply(args, 2, reply);
  if (Number.isNaN(count)) return;
  const size = args.count < 5 ? 0 : countOrReply(args, 4, reply);
  if (Number.isNaN(size)) return;
  const prefix = args.count < 4 ? PREFIX : args.text(3);
  const refusal = samplesRefusal(session, prefix, count);
  if (refusal !== null) {
    reply.error(refusal);
    return;
  }
  const bytes = zeros(`${prefix}:${count}value:${count}`.length + size);
  const request = new Args();
  request.count = 3;
  if (bytes !== null) Object.assign(request, { buffer: bytes, view: new DataView(bytes.buffer) });
  for (let n = 0; n < count; n++) {
    if (bytes !== null && addSample(db, request, prefix, n, size)) continue;
    reply.error(OOM);
    return;
  }
  reply.ok();
}

export const DEBUG_KEYS: readonly DebugSubcommand[] = [
  {
    name: "ARENA",
    words: 3,
    help: ["ARENA CHECK", ...HEAP_CHECK_HELP],
    locks: "all",
    run(db, args, reply): void {
      if (args.is(2, "CHECK")) replyHeapCheck(db, args, reply);
      else reply.error(unknownSubcommandOrArity(args));
    },
  },
  {
    name: "DIGEST",
    words: 2,
    help: ["DIGEST", "    Hashes all keys and values, to compare servers."],
    locks: "all",
    run: replyDigest,
  },
  {
    name: "DIGEST-VALUE",
    words: 2,
    most: Number.POSITIVE_INFINITY,
    help: [
      "DIGEST-VALUE <key> [<key> ...]",
      "    Hashes the value of each key, to compare servers.",
    ],
    locks: "keys",
    run: replyValueDigests,
  },
  {
    name: "HEAP-CHECK",
    words: 2,
    help: ["HEAP-CHECK", ...HEAP_CHECK_HELP],
    locks: "all",
    run: replyHeapCheck,
  },
  {
    name: "HTSTATS",
    words: 3,
    most: 4,
    help: ["HTSTATS <dbid> [full]", "    Shows the size and fill of a database's tables."],
    locks: "all",
    run: replyTables,
  },
  {
    name: "OBJECT",
    words: 3,
    help: ["OBJECT <key>", "    Shows how a value is stored. Its refcount is always 1."],
    locks: "keys",
    run: replyObject,
  },
  {
    name: "POPULATE",
    words: 3,
    most: 5,
    help: [
      "POPULATE <count> [<prefix>] [<size>]",
      "    Writes <count> strings named key:0, key:1 and so on, or with <prefix> in place of",
      '    "key". They reach replicas and the append-only file. In a cluster it also writes',
      "    keys of slots that this node does not own.",
    ],
    locks: "all",
    run: populate,
  },
  {
    name: "SDSLEN",
    words: 3,
    help: ["SDSLEN <key>", "    Shows the lengths of a key and its string."],
    locks: "keys",
    run: replyStringLengths,
  },
];
