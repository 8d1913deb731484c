/** HGETEX, HGETDEL and HSETEX: field values together with their TTLs. */

import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { valkeyOnly } from "../core/availability.ts";
import { EXPIRATION_OR_PERSIST } from "../core/expiration-argument.ts";
import {
  available,
  block,
  int,
  key,
  multiple,
  oneOf,
  opt,
  str,
  token,
  unixTime,
} from "../core/grammar.ts";
import { beginPop, confirmPop } from "../core/pop-reply.ts";
import type { CommandSpec } from "../core/spec.ts";
import { nameFields, propagateFields, propagateTimedFields, TimeChanges } from "./changes.ts";
import { liveField, met } from "./field-expiry.ts";
import {
  FIELDS,
  fieldsOrReply,
  NOT_POSITIVE,
  options,
  timedOptionsOrReply,
} from "./field-options.ts";
import { lateOptions } from "./late-options.ts";
import { hashToWrite, NO_HASH } from "./lookup.ts";
import { KEY } from "./packed-hash.ts";
import {
  allowTimes,
  fieldReplyBytes,
  fieldTime,
  findArgument,
  KEEP_TIME,
  removeField,
  replyField,
  setArgument,
  setFieldTime,
} from "./value.ts";

const NIL_BYTES: number = "$-1\r\n".length;

const changes = new TimeChanges();

/** Fields are removed as they are written, so the reply must have its room before the first. */
function reserveReply(db: Database, args: Args, p: number, first: number, reply: Reply): void {
  let bytes = 0;
  for (let i = first; i < args.count; i++) {
    const field = findArgument(db, args, p, i);
    bytes += field === 0 ? NIL_BYTES : fieldReplyBytes(db, p, field);
  }
  beginPop(db, reply);
  reply.expect(bytes);
  confirmPop(reply);
}

export const HGETDEL: CommandSpec = {
  name: "HGETDEL",
  since: "8.0.0",
  availability: { valkey: "9.1" },
  complexity: "O(N) for N fields.",
  summary: "Reads hash fields and removes them.",
  flags: ["write", "fast"],
  traits: { pops: true },
  args: [key(["RW", "access", "delete"]), FIELDS],
  locks: "keys",
  run(db, args, reply) {
    let p = hashToWrite(db, args, reply);
    if (p === NO_HASH) return;
    const first = fieldsOrReply(args, 2, NOT_POSITIVE, reply);
    if (first === 0) return;
    changes.begin();
    reply.array(args.count - first);
    if (db.store.budget.isLimited) reserveReply(db, args, p, first, reply);
    reply.isBinding = true;
    for (let i = first; i < args.count; i++) {
      const field = liveField(db, args, p, i);
      p = met.hash;
      if (field === 0) {
        reply.nil();
        continue;
      }
      replyField(db, p, field, reply);
      p = removeField(db, args, p, field);
      changes.removed.push(i);
    }
    reply.isBinding = false;
    changes.finish(db, args, 0, p === 0);
  },
};

function getWithTime(db: Database, args: Args, reply: Reply): void {
  let p = hashToWrite(db, args, reply);
  if (p === NO_HASH || !timedOptionsOrReply(db, args, "hgetex", reply)) return;
  const { first, ms, keeps: isPersisting } = options;
  const isChanging = ms >= 0 || isPersisting;
  if (ms > 0 && p !== 0) {
    p = allowTimes(db, args, p);
    if (p === 0) {
      reply.error(OOM);
      return;
    }
  }
  changes.begin();
  let isFull = false;
  const mark = reply.length;
  reply.array(options.end - first);
  for (let i = first; i < options.end && !isFull; i++) {
    const field = liveField(db, args, p, i);
    p = met.hash;
    if (field === 0) {
      reply.nil();
      continue;
    }
    replyField(db, p, field, reply);
    if (!isChanging || (isPersisting && fieldTime(db, p, field) === 0)) continue;
    if (!isPersisting && ms <= db.store.now) {
      p = removeField(db, args, p, field);
      changes.removed.push(i);
    } else {
      const q = setFieldTime(db, args, p, field, isPersisting ? 0 : ms);
      isFull = q === 0;
      if (isFull) break;
      p = q;
      changes.changed.push(i);
    }
  }
  changes.finish(db, args, isPersisting ? 0 : ms, p === 0);
  if (!isFull) return;
  reply.truncate(mark);
  reply.error(OOM);
}

export const HGETEX: CommandSpec = {
  name: "HGETEX",
  since: "8.0.0",
  forms: [lateOptions(1)],
  availability: { valkey: "9.0" },
  complexity: "O(N) for N fields.",
  summary: "Reads hash fields and sets or clears their expiry.",
  flags: ["write", "fast"],
  args: [
    key(["RW", "access", "update"], { notes: "Written if the expiry changes" }),
    EXPIRATION_OR_PERSIST,
    FIELDS,
  ],
  locks: "keys",
  run: getWithTime,
};

/** True if the condition of HSETEX holds for all fields. `met.hash` is the hash afterwards. */
function isConditionMet(db: Database, args: Args, found: number): boolean {
  const { first, condition, keyCondition } = options;
  met.hash = found;
  if (keyCondition === (found === 0 ? "XX" : "NX")) return false;
  if (condition === "") return true;
  for (let i = first; i < options.end; i += 2) {
    const isThere = liveField(db, args, met.hash, i) !== 0;
    if (isThere !== (condition === "FXX")) return false;
  }
  return true;
}

function setWithTime(db: Database, args: Args, reply: Reply): void {
  if (!timedOptionsOrReply(db, args, "hsetex", reply)) return;
  const found = hashToWrite(db, args, reply);
  if (found === NO_HASH) return;
  if (!isConditionMet(db, args, found)) {
    reply.integer(0);
    return;
  }
  if (options.ms >= 0 && options.ms <= db.store.now) removeFields(db, args, met.hash, reply);
  else setFields(db, args, met.hash, reply);
}

/** HSETEX with a past expiry deletes the fields, as in Redis. */
function removeFields(db: Database, args: Args, found: number, reply: Reply): void {
  let p = found;
  changes.begin();
  for (let i = options.first; i < options.end && p !== 0; i += 2) {
    const field = findArgument(db, args, p, i);
    if (field === 0) continue;
    p = removeField(db, args, p, field);
    changes.removed.push(i);
  }
  changes.finish(db, args, 0, p === 0);
  reply.integer(1);
}

function setFields(db: Database, args: Args, found: number, reply: Reply): void {
  const { first, keeps } = options;
  const ms = keeps ? KEEP_TIME : Math.max(options.ms, 0);
  let p = ms > 0 && found !== 0 ? allowTimes(db, args, found) : found;
  const isFull = p === 0 && found !== 0;
  let i = first;
  for (; i < options.end && !isFull; i += 2) {
    // KEEPTTL must not keep a past expiry, so delete an expired field first.
    if (keeps) liveField(db, args, p, i);
    if (keeps) p = met.hash;
    const q = setArgument(db, args, p, findArgument(db, args, p, i), i + 1, ms);
    if (q === 0) break;
    p = q;
  }
  if (i > first) {
    if (ms === 0) propagateFields(db, args, first, i);
    else propagateTimedFields(db, args, first, i, ms);
    nameFields(db, args, first, i);
    db.changes.key("hset", args, KEY, ms > 0 ? "hexpire" : "");
    db.changes.addCount((i - first) / 2 - 1);
  }
  if (i === options.end) reply.integer(1);
  else reply.error(OOM);
}

export const HSETEX: CommandSpec = {
  name: "HSETEX",
  since: "8.0.0",
  optionError: "ERR unknown argument: NX or XX",
  forms: [lateOptions(2)],
  availability: { valkey: "9.0" },
  complexity: "O(N) for N fields.",
  summary: "Writes fields of a hash, optionally with a condition or an expiry.",
  flags: ["write", "denyoom", "fast"],
  args: [
    key(["RW", "update"]),
    opt(available(valkeyOnly("9.0"), oneOf("key-condition", token("NX"), token("XX")))),
    opt(oneOf("condition", token("FNX"), token("FXX"))),
    opt(
      oneOf(
        "expiration",
        token("EX", int("seconds")),
        token("PX", int("milliseconds")),
        token("EXAT", unixTime("unix-time-seconds")),
        token("PXAT", unixTime("unix-time-milliseconds")),
        token("KEEPTTL"),
      ),
    ),
    token(
      "FIELDS",
      block("fields", int("numfields"), multiple(block("data", str("field"), str("value")))),
    ),
  ],
  locks: "keys",
  run: setWithTime,
};
