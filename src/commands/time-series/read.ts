/** Commands that read one series. */
import type { Args } from "../../base/args.ts";
import { refuse } from "../../base/refuse.ts";
import type { Database } from "../../keyspace/database.ts";
import type { LinkedKeys } from "../../keyspace/indexes/linked-keys.ts";
import { valueWord } from "../../keyspace/values/large-value.ts";
import type { Reply } from "../../protocol/reply.ts";
import { badArity, READ_KEY } from "../core/flat-command.ts";
import { opt, token } from "../core/grammar.ts";
import { linksOfKey } from "../core/links.ts";
import type { CommandSpec } from "../core/spec.ts";
import { aggregatorName } from "./aggregate.ts";
import { findWord } from "./arguments.ts";
import { bytesOf, doubleIn } from "./blocks.ts";
import { type Call, seriesCommand } from "./call.ts";
import { COUNT, FIRST_TIME, LAST_TIME, SIZE } from "./chunk.ts";
import { NO_POLICY, policyName } from "./duplicates.ts";
import { labelsOf } from "./labels.ts";
import { collectLast, collectRange, widthOf } from "./range.ts";
import { AGGREGATION_GRAMMAR, BOUNDS_GRAMMAR, rangeQueryAt } from "./range-query.ts";
import { rows, writeRows } from "./rows.ts";
import { DESTINATION, keyOf, openDestination, openSource, Rule, rulesOf } from "./rules.ts";
import type { Series } from "./series.ts";

function linksIfLatest(db: Database, args: Args, into: LinkedKeys): void {
  if (findWord(args, "LATEST", 2) > 0) linksOfKey(db, args, into);
}

/** Begins a map whose entries are arrays in RESP2. */
export function replyEntries(reply: Reply, count: number): void {
  if (reply.proto === 3) reply.map(count);
  else reply.array(count);
}

/** Begins such an entry, with its key. `count` values follow. */
export function replyEntry(reply: Reply, key: string | Uint8Array, count: number): void {
  if (reply.proto !== 3) reply.array(1 + count);
  if (typeof key === "string") reply.text(key);
  else reply.bulk(key, 0, key.length);
  if (reply.proto === 3 && count > 1) reply.array(count);
}

export function replyLabels(
  reply: Reply,
  labels: readonly (readonly [string, string | null])[],
): void {
  replyEntries(reply, labels.length);
  for (const [name, value] of labels) {
    replyEntry(reply, name, 1);
    if (value === null) reply.nil();
    else reply.text(value);
  }
}

/** A single sample, or an empty array. */
export function replyLast(reply: Reply, numbers: Float64Array, length: number): void {
  if (length === 0) reply.array(0);
  else writeRows(reply, numbers, length, 2);
}

export const TS_GET: CommandSpec = seriesCommand(
  {
    name: "TS.GET",
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Returns the last sample of a time series.",
    flags: ["readonly", "fast"],
    args: [READ_KEY, opt(token("LATEST"))],
    links: linksIfLatest,
  },
  (call, args, reply) => {
    if (args.count > 3) refuse(badArity(args));
    call.open(args, 1, call.db.findRead(args, 1));
    if (args.count === 3 && !args.is(2, "LATEST")) refuse("ERR TSDB: wrong 3rd argument");
    rows.clear();
    collectLast(call, args.count === 3);
    replyLast(reply, rows.numbers, rows.length);
  },
);

function range(name: string, isReversed: boolean): CommandSpec {
  const order = isReversed ? "newest" : "oldest";
  return seriesCommand(
    {
      name,
      since: isReversed ? "1.4.0" : "1.0.0",
      complexity: "O(log(C) + N) for C chunks, and N samples in the chunks of the range.",
      summary: `Returns the samples or aggregated buckets between two timestamps, ${order} first.`,
      flags: ["readonly"],
      args: [READ_KEY, ...BOUNDS_GRAMMAR, ...AGGREGATION_GRAMMAR],
      links: linksIfLatest,
    },
    (call, args, reply) => {
      call.open(args, 1, call.db.findRead(args, 1));
      const query = rangeQueryAt(args, 2, args.count, isReversed);
      rows.clear();
      collectRange(call, query);
      reply.array(rows.length / widthOf(query));
      writeRows(reply, rows.numbers, rows.length, widthOf(query));
      rows.clear();
    },
  );
}

export const TS_RANGE: CommandSpec = range("TS.RANGE", false);
export const TS_REVRANGE: CommandSpec = range("TS.REVRANGE", true);

function replyIntegers(reply: Reply, fields: Readonly<Record<string, number>>): void {
  for (const [name, integer] of Object.entries(fields)) {
    reply.simple(name);
    reply.integer(integer);
  }
}

function replyBytes(reply: Reply, bytes: Uint8Array): void {
  reply.bulk(bytes, 0, bytes.length);
}

function replyLinks(call: Call, reply: Reply): void {
  const { head, heap } = call.own;
  reply.simple("sourceKey");
  if (openSource(call) === 0) reply.nil();
  else replyBytes(reply, keyOf(call.peer));
  const rules = rulesOf(heap, head).filter((rule) => openDestination(call, rule) !== null);
  reply.simple("rules");
  replyEntries(reply, rules.length);
  for (const block of rules) {
    const { alignment, bucket, duration } = new Rule().read(heap, block);
    replyEntry(reply, bytesOf(heap, valueWord(heap, block, DESTINATION)), 3);
    reply.integer(duration);
    reply.simple(aggregatorName(bucket.aggregator).toUpperCase());
    reply.integer(alignment);
  }
}

/** In Redis, an empty series has one empty chunk. */
function replyChunks(series: Series, reply: Reply): void {
  const { chunkCount, heap } = series;
  reply.array(chunkCount || 1);
  for (let n = 0; n < (chunkCount || 1); n++) {
    const chunk = chunkCount === 0 ? 0 : series.chunkAt(n);
    const samples = chunk && valueWord(heap, chunk, COUNT);
    const size = chunk === 0 ? series.chunkBytes : valueWord(heap, chunk, SIZE);
    const timeOf = (field: number): number => (chunk === 0 ? -1 : doubleIn(heap, chunk, field));
    reply.map(5);
    replyIntegers(reply, { startTimestamp: timeOf(FIRST_TIME), endTimestamp: timeOf(LAST_TIME) });
    replyIntegers(reply, { samples, size });
    reply.simple("bytesPerSample");
    reply.double(samples && Math.fround(size / samples));
  }
}

export const TS_INFO: CommandSpec = seriesCommand(
  {
    name: "TS.INFO",
    since: "1.0.0",
    complexity: "O(N) for N labels and rules, and for the chunks with DEBUG.",
    summary: "Returns the size, settings, labels and rules of a time series.",
    flags: ["readonly", "fast"],
    boundedWords: 2,
    args: [READ_KEY, opt(token("DEBUG"))],
    links: linksOfKey,
  },
  (call, args, reply) => {
    if (args.count > 3) refuse(badArity(args));
    const p = call.db.findRead(args, 1);
    const series = call.open(args, 1, p);
    const isDebug = args.count === 3 && args.is(2, "DEBUG");
    const { hidden, time } = series.visibleStart();
    reply.map(isDebug ? 16 : 14);
    replyIntegers(reply, {
      totalSamples: series.storedSamples - hidden,
      memoryUsage: call.db.bytesUsed(p),
      firstTimestamp: time,
      lastTimestamp: series.lastTime,
      retentionTime: series.retention,
      chunkCount: series.chunkCount || 1,
      chunkSize: series.chunkBytes,
    });
    reply.simple("chunkType");
    reply.simple(series.isCompressed ? "compressed" : "uncompressed");
    reply.simple("duplicatePolicy");
    if (series.policy === NO_POLICY) reply.nil();
    else reply.simple(policyName(series.policy));
    reply.simple("labels");
    replyLabels(reply, labelsOf(series.heap, series.head));
    replyLinks(call, reply);
    replyIntegers(reply, { ignoreMaxTimeDiff: series.ignoredTime });
    reply.simple("ignoreMaxValDiff");
    reply.double(series.ignoredValue);
    if (!isDebug) return;
    reply.simple("keySelfName");
    replyBytes(reply, keyOf(series));
    reply.simple("Chunks");
    replyChunks(series, reply);
  },
);
