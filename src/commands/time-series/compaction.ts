/**
 * Changes the samples of `call.own`, and those of its destinations with them. A bucket reaches its
 * destination when a later one opens. A closed bucket that changes is computed again.
 */
import { refuse } from "../../base/refuse.ts";
import { valueWord } from "../../keyspace/values/large-value.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { Aggregate, bucketStart, TWA } from "./aggregate.ts";
import type { Call } from "./call.ts";
import { KEEP_LAST } from "./duplicates.ts";
import { NEXT, NO_BUCKET, openDestination, openSource, Rule, removeRule } from "./rules.ts";
import { RULES, type Sample, type Series } from "./series.ts";

const TOO_OLD = dataError("ERR TSDB: Timestamp is older than retention");
const BEYOND_RETENTION = dataError(
  "ERR TSDB: When a series has compactions, deleting samples or compaction buckets beyond the " +
    "series retention period is not possible",
);

/** The rule that is being applied. Its destination is `call.peer`. */
const rule = new Rule();
const closed = new Aggregate(0);

/** The first whole rule from this block on, or 0. It removes the broken ones before that. */
function openRule(call: Call, first: number): number {
  const { own } = call;
  let block = first;
  for (; block !== 0 && openDestination(call, block) === null; block = nextOf(own, block))
    removeRule(own, block);
  if (block !== 0) rule.read(own.heap, block);
  return block;
}

function nextOf({ heap }: Series, block: number): number {
  return valueWord(heap, block, NEXT);
}

/** May be negative. */
function startOf(time: number): number {
  return bucketStart(time, rule.duration, rule.alignment);
}

/** Whether IGNORE drops a sample. */
function isIgnored(series: Series, time: number, value: number, policy: number): boolean {
  if (policy !== KEEP_LAST || series.chunkCount === 0) return false;
  const gap = time - series.lastTime;
  const change = Math.abs(value - series.lastValue);
  return gap >= 0 && gap <= series.ignoredTime && change <= series.ignoredValue;
}

/** Aggregates the source's bucket that begins at `start`. */
function compute(source: Series, start: number, into: Aggregate): void {
  const [from, end] = [Math.max(start, 0), start + rule.duration];
  const isWeighted = rule.bucket.aggregator === TWA;
  into.begin(rule.bucket.aggregator);
  into.nextBucket(from, end);
  if (isWeighted) into.follow(source.nearest(from, true, 1)[0]);
  source.scan(from, end - 1, false, ({ begin, end, times, values }) => {
    for (let n = begin; n < end; n++) into.add(times[n]!, values[n]!);
    return true;
  });
  const [next] = isWeighted ? source.nearest(end, false, 1) : [];
  if (next !== undefined) into.precede(next.time, next.value);
}

/** Makes the bucket of the source's last sample the open one. */
function reopen(source: Series): void {
  const start = startOf(source.lastTime);
  compute(source, start, rule.bucket);
  rule.start = source.chunkCount === 0 ? NO_BUCKET : Math.max(start, 0);
}

function rewriteClosed({ own, peer }: Call, start: number): void {
  compute(own, start, closed);
  if (closed.hasSamples) peer.put(Math.max(start, 0), closed.result, KEEP_LAST);
}

function applyLater(call: Call, time: number, value: number): void {
  const { bucket } = rule;
  const start = startOf(time);
  if (Math.max(start, 0) > rule.start) {
    const { peer } = call;
    if (rule.start !== NO_BUCKET && bucket.hasSamples) {
      bucket.precede(time, value);
      const { result } = bucket;
      call.willChange(peer.args!, "ts.add:dest");
      if (rule.start >= peer.keptFrom && !isIgnored(peer, rule.start, result, KEEP_LAST))
        peer.put(rule.start, result, KEEP_LAST);
    }
    rule.start = Math.max(start, 0);
    bucket.nextBucket(rule.start, start + rule.duration);
  }
  bucket.add(time, value);
}

function applyEarlier(call: Call, time: number): void {
  if (time >= startOf(call.own.lastTime)) {
    reopen(call.own);
  } else {
    call.willChange(call.peer.args!, "");
    rewriteClosed(call, startOf(time));
  }
}

/** False if IGNORE has dropped the sample. */
export function addSample(call: Call, time: number, value: number, policy: number): boolean {
  const { own } = call;
  if (time < own.keptFrom) refuse(TOO_OLD);
  if (isIgnored(own, time, value, policy)) return false;
  const isLater = own.endsBefore(time);
  own.put(time, value, policy);
  for (let at = openRule(call, own.word(RULES)); at !== 0; at = openRule(call, nextOf(own, at))) {
    if (isLater) applyLater(call, time, value);
    else applyEarlier(call, time);
    rule.write(own, at);
  }
  return true;
}

/** `lastTime` is that of the source before the removal. */
function applyRemoval(call: Call, from: number, to: number, lastTime: number): void {
  const { own, peer } = call;
  const [first, last, open] = [startOf(from), startOf(Math.min(to, lastTime)), startOf(lastTime)];
  call.willChange(peer.args!, "");
  peer.remove(Math.max(first, 0), last < open ? Math.max(last, 0) : open - 1);
  for (const start of new Set([first, last])) if (start < open) rewriteClosed(call, start);
  if (last < open) return;
  reopen(own);
  if (rule.start !== NO_BUCKET && rule.start < open) peer.remove(rule.start, rule.start);
}

/** Returns how many. */
export function removeSamples(call: Call, from: number, to: number): number {
  const { own } = call;
  const { keptFrom, lastTime } = own;
  for (let at = openRule(call, own.word(RULES)); at !== 0; at = openRule(call, nextOf(own, at)))
    if (Math.max(startOf(from), 0) < keptFrom) refuse(BEYOND_RETENTION);
  const count = own.remove(from, to);
  if (count === 0) return 0;
  for (let at = openRule(call, own.word(RULES)); at !== 0; at = openRule(call, nextOf(own, at))) {
    applyRemoval(call, from, to, lastTime);
    rule.write(own, at);
  }
  return count;
}

/** LATEST: the open bucket of the rule whose destination is `call.own`, or null. */
export function openBucketOf(call: Call): Sample | null {
  const block = openSource(call);
  if (block === 0) return null;
  const { bucket, start } = rule.read(call.own.heap, block);
  const hasResult = start !== NO_BUCKET && (bucket.hasSamples || bucket.isCount);
  return hasResult ? { time: start, value: bucket.result } : null;
}
