/**
 * Commands that change samples. They are propagated without `*`, without samples that were refused,
 * and with any policy that a default has supplied.
 */
import type { Args } from "../../base/args.ts";
import { reasonOf, refuse } from "../../base/refuse.ts";
import type { Database } from "../../keyspace/database.ts";
import type { CommandWriter } from "../../keyspace/effects.ts";
import type { LinkedKeys } from "../../keyspace/indexes/linked-keys.ts";
import { H_HAS_LINKS } from "../../memory/layout.ts";
import { dataError } from "../../protocol/data-errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { TIME_SERIES } from "../../structures/record.ts";
import { badArity } from "../core/flat-command.ts";
import { block, double, int, key, multiple, opt, str, token } from "../core/grammar.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { findWord, numberAt, timeAt, valueAt } from "./arguments.ts";
import { type Call, OTHER_TYPE, seriesCommand } from "./call.ts";
import { addSample, removeSamples } from "./compaction.ts";
import {
  addDefaultDestination,
  createForSample,
  LABELS_GRAMMAR,
  policyAfter,
  policyGrammar,
  SETTINGS_GRAMMAR,
} from "./create.ts";
import { defaultsOf } from "./defaults.ts";
import { KEEP_LAST, NO_POLICY, policyName } from "./duplicates.ts";
import { boundsAt } from "./range-query.ts";
import { addDestinations } from "./rules.ts";

const NO_SERIES = dataError("ERR TSDB: the key is not a TSDB key");
const BEFORE_LAST = dataError(
  "TSDB: timestamp must be equal to or higher than the maximum existing timestamp",
);
const LAST_IS_NAN = dataError("ERR TSDB: cannot increment/decrement NaN value");
const BAD_TIME = "ERR TSDB: invalid timestamp";
const NEGATIVE_TIME = `${BAD_TIME}, must be a nonnegative integer`;
const ADD_COST = "O(R) for R rules; an earlier sample also costs its chunk and its buckets.";

function destinationsOf(db: Database, p: number, into: LinkedKeys): void {
  if (p !== 0 && db.kindOf(p) === TIME_SERIES) addDestinations(db.store.heap, db.blockOf(p), into);
}

function linksOfAdd(db: Database, args: Args, into: LinkedKeys, session: Session): void {
  const p = db.findStored(args, 1);
  destinationsOf(db, p, into);
  if (p === 0 || (db.expiryOf(p) !== 0 && db.store.hasPassed(db.expiryOf(p))))
    for (const rule of defaultsOf(session).rules) addDefaultDestination(args, rule, into);
}

/** For keys at every third argument. */
function linksOfEach(db: Database, args: Args, into: LinkedKeys): void {
  if (db.store.control[H_HAS_LINKS] === 0) return;
  for (let i = 1; i < args.count; i += 3) {
    into.origin = i;
    destinationsOf(db, db.findStored(args, i), into);
  }
}

function sampleTimeAt({ db }: Call, args: Args, i: number): number {
  if (i < args.count && args.is(i, "*")) return Math.floor(db.store.stampMs);
  return timeAt(args, i, i < args.count && args.int64(i) ? NEGATIVE_TIME : BAD_TIME);
}

function put(words: CommandWriter, args: Args, i: number): void {
  words.word(args.source(i), args.start[i]!, args.end[i]!);
}

/** The key in argument `i`, a time, and the value two arguments on. */
function putSample(words: CommandWriter, args: Args, i: number, time: number): void {
  put(words, args, i);
  words.integer(time);
  put(words, args, i + 2);
}

function propagateAdd({ db }: Call, args: Args, i: number, time: number, policy: number): void {
  const words = db.store.effects?.command("TS.ADD", policy === NO_POLICY ? 4 : 6);
  if (words === undefined) return;
  putSample(words, args, i, time);
  if (policy === NO_POLICY) return;
  words.text("ON_DUPLICATE");
  words.text(policyName(policy));
}

function openForSample(call: Call, args: Args, i: number, p: number): void {
  if (p === 0 || call.db.kindOf(p) !== TIME_SERIES) refuse(NO_SERIES);
  call.open(args, i, p);
}

/** The policy of a sample for `call.own`; NO_POLICY if the series has one. */
function defaultPolicy({ own }: Call, session: Session): number {
  return own.policy === NO_POLICY ? defaultsOf(session).settings.policy : NO_POLICY;
}

/** Adds a sample to `call.own`, and replies. False if IGNORE has dropped it. */
function addAndReply(
  call: Call,
  time: number,
  value: number,
  policy: number,
  reply: Reply,
): boolean {
  const isAdded = addSample(call, time, value, policy || call.own.policy);
  reply.integer(isAdded ? time : call.own.lastTime);
  call.commit();
  return isAdded;
}

export const TS_ADD: CommandSpec = seriesCommand(
  {
    name: "TS.ADD",
    since: "1.0.0",
    complexity: ADD_COST,
    summary: "Adds a sample to a time series, which it creates if needed.",
    differs: "A timestamp is at most 2^53 - 1.",
    flags: ["write", "denyoom"],
    args: [
      key(["RW", "insert"]),
      str("timestamp"),
      double("value"),
      ...SETTINGS_GRAMMAR,
      policyGrammar("ON_DUPLICATE"),
      LABELS_GRAMMAR,
    ],
    links: linksOfAdd,
  },
  (call, args, reply, session) => {
    const value = valueAt(args, 3);
    const time = sampleTimeAt(call, args, 2);
    const p = call.db.findWrite(args, 1);
    if (p === 0) createForSample(call, args, session);
    else openForSample(call, args, 1, p);
    const at = p === 0 ? -1 : findWord(args, "ON_DUPLICATE", 4);
    const policy = at < 0 ? defaultPolicy(call, session) : policyAfter(args, at);
    if (!addAndReply(call, time, value, policy, reply)) return;
    if (args.count > 4 || p === 0 || policy !== NO_POLICY || args.is(2, "*"))
      propagateAdd(call, args, 1, time, policy);
    call.db.changes.key("ts.add", args, 1);
  },
);

/** For each sample that TS.MADD has added: the argument of its key, its time and its policy. */
const added: number[] = [];

function propagateAdded(call: Call, args: Args, hasPolicies: boolean): void {
  const { effects } = call.db.store;
  if (effects === null || added.length === 0) return;
  const words = hasPolicies ? null : effects.command("TS.MADD", 1 + added.length);
  for (let n = 0; n < added.length; n += 3) {
    if (words === null) propagateAdd(call, args, added[n]!, added[n + 1]!, added[n + 2]!);
    else putSample(words, args, added[n]!, added[n + 1]!);
  }
}

export const TS_MADD: CommandSpec = seriesCommand(
  {
    name: "TS.MADD",
    since: "1.0.0",
    complexity: "That of TS.ADD for each sample.",
    summary: "Adds samples to existing time series, and answers each one by itself.",
    flags: ["write", "denyoom"],
    args: [multiple(block("sample", key(["RW", "insert"]), str("timestamp"), double("value")))],
    writes: "each key",
    links: linksOfEach,
  },
  (call, args, reply, session) => {
    if (args.count % 3 !== 1) refuse(badArity(args));
    let hasPolicies = false;
    reply.array((args.count - 1) / 3);
    for (let i = 1; i < args.count; i += 3) {
      try {
        const value = valueAt(args, i + 2);
        const time = sampleTimeAt(call, args, i + 1);
        openForSample(call, args, i, call.db.findWrite(args, i));
        const policy = defaultPolicy(call, session);
        if (!addAndReply(call, time, value, policy, reply)) continue;
        added.push(i, time, policy);
        hasPolicies ||= policy !== NO_POLICY;
        call.db.changes.key("ts.add", args, i);
      } catch (thrown) {
        reply.error(reasonOf(thrown));
        call.rollBack();
      }
    }
    propagateAdded(call, args, hasPolicies);
    added.length = 0;
  },
);

function counter(name: string, sign: number, summary: string): CommandSpec {
  const event = name.toLowerCase();
  return seriesCommand(
    {
      name,
      since: "1.0.0",
      complexity: ADD_COST,
      summary,
      flags: ["write", "denyoom"],
      args: [
        key(["RW", "access", "update"]),
        double("amount"),
        opt(token("TIMESTAMP", int("timestamp"))),
        ...SETTINGS_GRAMMAR,
        LABELS_GRAMMAR,
      ],
      links: linksOfAdd,
    },
    (call, args, reply, session) => {
      const { db, own } = call;
      const p = db.findWrite(args, 1);
      if (p !== 0 && db.kindOf(p) !== TIME_SERIES) refuse(OTHER_TYPE);
      const amount = numberAt(args, 2, "ERR TSDB: invalid increase/decrease value");
      const at = findWord(args, "TIMESTAMP", 3);
      const time = at < 0 ? Math.floor(db.store.stampMs) : sampleTimeAt(call, args, at + 1);
      if (p === 0) createForSample(call, args, session);
      else call.open(args, 1, p);
      if (time < own.lastTime) refuse(BEFORE_LAST);
      if (Number.isNaN(own.lastValue)) refuse(LAST_IS_NAN);
      if (!addAndReply(call, time, own.lastValue + sign * amount, KEEP_LAST, reply)) return;
      const words = db.store.effects?.command(name, 5);
      if (words !== undefined) {
        put(words, args, 1);
        put(words, args, 2);
        words.text("TIMESTAMP");
        words.integer(time);
      }
      db.changes.key(event, args, 1);
    },
  );
}

export const TS_INCRBY: CommandSpec = counter(
  "TS.INCRBY",
  1,
  "Adds a sample whose value is the last one plus an amount.",
);

export const TS_DECRBY: CommandSpec = counter(
  "TS.DECRBY",
  -1,
  "Adds a sample whose value is the last one minus an amount.",
);

export const TS_DEL: CommandSpec = seriesCommand(
  {
    name: "TS.DEL",
    since: "1.6.0",
    complexity: "O(N) for N chunks in the range, plus two buckets of each rule.",
    summary: "Removes the samples between two timestamps.",
    differs: "Encodes up to two chunks again, so it can answer -OOM.",
    flags: ["write"],
    args: [key(["RW", "delete"]), int("from-timestamp"), int("to-timestamp")],
    links: linksOfEach,
  },
  (call, args, reply) => {
    const [from, to] = boundsAt(args, 2);
    call.open(args, 1, call.db.findWrite(args, 1));
    const count = removeSamples(call, from, to);
    reply.integer(count);
    if (count === 0) return;
    call.commit();
    call.db.changes.key("ts.del", args, 1);
  },
);
