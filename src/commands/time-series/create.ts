/**
 * Creates series and changes their settings. A creation is propagated as TS.CREATE with all
 * settings, and the rules of `ts-compaction-policy` as TS.CREATERULE, so no replay needs defaults.
 */
import type { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { refuse } from "../../base/refuse.ts";
import type { DefaultRule } from "../../config/directives/time-series.ts";
import { quote } from "../../config/quoting.ts";
import { LINKED, type LinkedKeys } from "../../keyspace/indexes/linked-keys.ts";
import { SERIES_CHUNK_BYTES_MAX, SERIES_CHUNK_BYTES_MIN } from "../../limits.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { OOM } from "../../protocol/errors.ts";
import { badArity, doubleAt, integerAt } from "../core/flat-command.ts";
import {
  type Argument,
  block,
  double,
  int,
  key,
  multiple,
  oneOf,
  opt,
  str,
  token,
} from "../core/grammar.ts";
import { areInOneScope } from "../core/links.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { aggregatorName } from "./aggregate.ts";
import { durationAt, findWord, optionAt, textsAt } from "./arguments.ts";
import { type Call, seriesCommand } from "./call.ts";
import { defaultsOf } from "./defaults.ts";
import { policyName, policyNamed } from "./duplicates.ts";
import { type Labels, list, setLabels } from "./labels.ts";
import { keyOf, link, Rule } from "./rules.ts";
import type { Series, Settings } from "./series.ts";

const EXISTS = dataError("ERR TSDB: key already exists");
const BAD_RETENTION = "TSDB: Couldn't parse RETENTION";
const BAD_IGNORE = "ERR TSDB: Couldn't parse IGNORE";
const BAD_CHUNK_SIZE =
  "ERR TSDB: CHUNK_SIZE value must be a multiple of 8 in the range " +
  `[${SERIES_CHUNK_BYTES_MIN} .. ${SERIES_CHUNK_BYTES_MAX}]`;
/** The first argument that may be an option. */
const OPTIONS = 2;

export function policyGrammar(option: string): Argument {
  const names = ["BLOCK", "FIRST", "LAST", "MIN", "MAX", "SUM"];
  return opt(token(option, oneOf(option.toLowerCase(), ...names.map((name) => token(name)))));
}

const RETENTION = opt(token("RETENTION", int("retention-period")));
const OTHER_SETTINGS = [
  opt(token("CHUNK_SIZE", int("size"))),
  policyGrammar("DUPLICATE_POLICY"),
  opt(token("IGNORE", block("ignore", int("max-time-diff"), double("max-value-diff")))),
];
export const LABELS_GRAMMAR: Argument = opt(
  token("LABELS", multiple(block("labels", str("label"), str("value")))),
);
export const SETTINGS_GRAMMAR: readonly Argument[] = [
  RETENTION,
  opt(token("ENCODING", oneOf("encoding", token("COMPRESSED"), token("UNCOMPRESSED")))),
  ...OTHER_SETTINGS,
];

/** The policy after argument `at`. */
export function policyAfter(args: Args, at: number): number {
  if (at + 1 === args.count) refuse("ERR TSDB: Couldn't parse DUPLICATE_POLICY");
  return policyNamed(optionAt(args, at + 1)) || refuse("ERR TSDB: Unknown DUPLICATE_POLICY");
}

/** Null without LABELS. As in Redis, they take all the rest, including any options there. */
function labelsIn(args: Args): Labels | null {
  const at = findWord(args, "LABELS", OPTIONS);
  if (at < 0) return null;
  const texts = textsAt(args, at + 1, args.count);
  return Array.from({ length: texts.length >>> 1 }, (_, n) => {
    const [name, value] = [texts[2 * n]!, texts[2 * n + 1]!];
    const isValid = name !== "" && /^[^(),]+$/.test(value);
    return isValid ? [name, value] : refuse("ERR TSDB: Couldn't parse LABELS");
  });
}

function isCompressedIn(args: Args): boolean {
  const at = findWord(args, "ENCODING", OPTIONS);
  if (at < 0)
    return findWord(args, "UNCOMPRESSED", OPTIONS) < 0 || findWord(args, "COMPRESSED", OPTIONS) > 0;
  if (at + 1 === args.count) refuse(badArity(args));
  if (args.is(at + 1, "UNCOMPRESSED")) return false;
  return args.is(at + 1, "COMPRESSED") || refuse("ERR TSDB: unknown ENCODING parameter");
}

/** The settings that a request names. As in Redis, the first of two like options counts. */
function settingsIn(args: Args): Partial<Settings> {
  const given: { -readonly [Name in keyof Settings]?: Settings[Name] } = {};
  let at = findWord(args, "RETENTION", OPTIONS);
  if (at > 0) {
    given.retention = durationAt(args, at + 1);
    if (!(given.retention >= 0))
      refuse(given.retention < 0 ? BAD_RETENTION : `ERR ${BAD_RETENTION}`);
  }
  at = findWord(args, "CHUNK_SIZE", OPTIONS);
  if (at > 0) {
    const bytes = integerAt(args, at + 1);
    if (Number.isNaN(bytes)) refuse("ERR TSDB: Couldn't parse CHUNK_SIZE");
    if (bytes < SERIES_CHUNK_BYTES_MIN || bytes > SERIES_CHUNK_BYTES_MAX || bytes % 8 !== 0)
      refuse(BAD_CHUNK_SIZE);
    given.chunkBytes = bytes;
  }
  given.isCompressed = isCompressedIn(args);
  at = findWord(args, "DUPLICATE_POLICY", OPTIONS);
  if (at > 0) given.policy = policyAfter(args, at);
  at = findWord(args, "IGNORE", OPTIONS);
  if (at > 0) {
    const [time, value] = [durationAt(args, at + 1), doubleAt(args, at + 2)];
    if (Number.isNaN(time) || Number.isNaN(value)) refuse(BAD_IGNORE);
    if (time < 0 || value < 0) refuse("ERR TSDB: IGNORE arguments cannot be negative");
    // Adding 0 turns -0 into 0, which is how it is propagated.
    [given.ignoredTime, given.ignoredValue] = [time, value + 0];
  }
  return given;
}

/** Cannot be undone, except by removing the key. */
function relabel({ db }: Call, series: Series, labels: Labels): void {
  setLabels(series, labels);
  if (list(db.store, series.args!, series.i, series.head, () => series.head) === 0) refuse(OOM);
}

function propagate({ db }: Call, name: string, keys: Series[], rest: (string | number)[]): void {
  const words = db.store.effects?.command(name, 1 + keys.length + rest.length);
  if (words === undefined) return;
  for (const key of keys.map(keyOf)) words.word(key, 0, key.length);
  for (const word of rest) words.text(String(word));
}

function define(call: Call, series: Series, settings: Settings, labels: Labels): void {
  series.configure(settings);
  if (labels.length > 0) relabel(call, series, labels);
  propagate(
    call,
    "TS.CREATE",
    [series],
    [
      ...["RETENTION", settings.retention, "CHUNK_SIZE", settings.chunkBytes],
      ...["ENCODING", settings.isCompressed ? "COMPRESSED" : "UNCOMPRESSED"],
      ...["DUPLICATE_POLICY", policyName(settings.policy)],
      ...["IGNORE", settings.ignoredTime, settings.ignoredValue],
      ...(labels.length > 0 ? ["LABELS", ...labels.flat()] : []),
    ],
  );
}

/** Adds the key of a default rule's destination, for the series in argument 1. */
export function addDefaultDestination(args: Args, rule: DefaultRule, into: LinkedKeys): Args {
  const { aggregator, alignment, duration } = rule;
  const parts = ["", aggregatorName(aggregator).toUpperCase(), duration];
  const suffix = latin1Bytes((alignment === 0 ? parts : [...parts, alignment]).join("_"));
  const name = new Uint8Array(args.length(1) + suffix.length);
  name.set(args.take(1));
  name.set(suffix, args.length(1));
  return into.add(name, 0, name.length, true);
}

/** Creates the series in argument 1 as `call.own`, with the rules of `ts-compaction-policy`. */
export function createForSample(call: Call, args: Args, session: Session): void {
  const { db, own, peer } = call;
  const { compressesDestinations: isCompressed, rules, settings } = defaultsOf(session);
  const labels = labelsIn(args) ?? [];
  const given = settingsIn(args);
  define(call, call.create(args, 1, own), { ...settings, ...given }, labels);
  for (const rule of rules) {
    const key = addDefaultDestination(args, rule, call.keys);
    const isNear = session.server.cluster === null || key.slot[LINKED] === args.slot[1];
    if (!isNear || !areInOneScope(session, args, 1, key, LINKED)) {
      warnOfSkippedRule(session, args);
      continue;
    }
    if (db.find(key, LINKED) !== 0) continue;
    const { aggregator, alignment, duration, retention } = rule;
    const name = aggregatorName(aggregator).toUpperCase();
    call.willChange(key, "");
    define(
      call,
      call.create(key, LINKED, peer),
      { ...settings, retention, isCompressed, ignoredTime: 0, ignoredValue: 0 },
      [...labels, ["aggregation", name], ["time_bucket", String(duration)]],
    );
    link(own, peer, Rule.of(aggregator, duration, alignment));
    propagate(call, "TS.CREATERULE", [own, peer], ["AGGREGATION", name, duration, alignment]);
  }
}

export const TS_CREATE: CommandSpec = seriesCommand(
  {
    name: "TS.CREATE",
    since: "1.0.0",
    complexity: "O(N) for N labels.",
    summary: "Creates an empty time series.",
    flags: ["write", "denyoom", "fast"],
    args: [key(["RW", "insert"]), ...SETTINGS_GRAMMAR, LABELS_GRAMMAR],
  },
  (call, args, reply, session) => {
    const labels = labelsIn(args) ?? [];
    const settings = { ...defaultsOf(session).settings, ...settingsIn(args) };
    if (call.db.findWrite(args, 1) !== 0) refuse(EXISTS);
    define(call, call.create(args, 1, call.own), settings, labels);
    call.commit();
    call.db.changes.key("ts.create", args, 1);
    reply.ok();
  },
);

export const TS_ALTER: CommandSpec = seriesCommand(
  {
    name: "TS.ALTER",
    since: "1.0.0",
    complexity: "O(N) for N labels.",
    summary: "Changes the settings of a time series, or replaces its labels.",
    flags: ["write", "denyoom"],
    args: [key(["RW", "update"]), RETENTION, ...OTHER_SETTINGS, LABELS_GRAMMAR],
  },
  (call, args, reply) => {
    const [labels, given] = [labelsIn(args), settingsIn(args)];
    const series = call.open(args, 1, call.db.findWrite(args, 1));
    const { chunkBytes, ignoredTime, ignoredValue, isCompressed, policy, retention } = series;
    const old = { chunkBytes, ignoredTime, ignoredValue, policy, retention };
    series.configure({ ...old, ...given, isCompressed });
    if (labels !== null) relabel(call, series, labels);
    call.commit();
    call.db.changes.key("ts.alter", args, 1);
    reply.ok();
  },
);

const WARNING_PAUSE_MS = 60_000;
const LOGGED_KEY_BYTES = 128;
const warnedAtMs = new WeakMap<Session["server"], number>();

function warnOfSkippedRule({ server }: Session, args: Args): void {
  const nowMs = server.store.clock.monotonicMs();
  if (nowMs - (warnedAtMs.get(server) ?? -Infinity) < WARNING_PAUSE_MS) return;
  warnedAtMs.set(server, nowMs);
  const isHidden = server.config.flag("hide-user-data-from-log");
  const series = isHidden ? "a new series" : quote(args.head(1, LOGGED_KEY_BYTES));
  server.log(
    "warning",
    `ts-compaction-policy is not applied to ${series}, since its destination would be in ` +
      "another slot or scope. In a cluster, give such keys a hash tag. This is logged once a minute",
  );
}
