/**
 * Loads the time series of all versions of Redis's module; rdb-save.ts has the newest format. Each
 * chunk is decoded, and its state is taken from its bits rather than from its header.
 */
import { latin1 } from "../../base/bytes.ts";
import { int64 } from "../../base/int64.ts";
import { orReason } from "../../base/refuse.ts";
import { AGGREGATORS, DUPLICATE_POLICIES } from "../../config/directives/time-series.ts";
import type { Database } from "../../keyspace/database.ts";
import { makeValue } from "../../keyspace/values/large-value.ts";
import {
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import { SERIES_CHUNK_BYTES_MAX, SERIES_LABEL_BYTES_MAX, SERIES_TIME_MAX } from "../../limits.ts";
import { FIELD_END, readModuleId } from "../../rdb/module-value.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { TIME_SERIES } from "../../structures/record.ts";
import { type FieldReader, readFields } from "../core/module-type.ts";
import { type Aggregate, AVG, FIRST, fieldsOf } from "./aggregate.ts";
import { TIME_LIMIT } from "./arguments.ts";
import { callOf } from "./call.ts";
import { coder, storeChunk } from "./chunk.ts";
import { PLAIN_SAMPLE_BYTES } from "./coding.ts";
import { KEEP_LAST, NO_POLICY } from "./duplicates.ts";
import { LABELS_LIMIT, type Labels, setLabels } from "./labels.ts";
import { UNCOMPRESSED } from "./rdb-save.ts";
import { addRule, NO_BUCKET, Rule, setSource } from "./rules.ts";
import { Samples } from "./samples.ts";
import { HEAD_UNITS, type Series } from "./series.ts";

/** The version that brought each change. */
const SINCE = {
  encoding: 1,
  chunks: 2,
  policy: 3,
  overflow: 4,
  alignment: 6,
  plainState: 7,
  ignore: 8,
  nan: 9,
} as const;

/** Inserting into a full chunk grows it beyond CHUNK_SIZE. */
const CHUNK_BYTES_MAX: number = 2 * SERIES_CHUNK_BYTES_MAX;
const CHUNK_LIMIT = `${CHUNK_BYTES_MAX >> 20} MiB for a chunk of a time series`;
/** The labels that `ts-compaction-policy` adds may exceed the limit of a request. */
const LABEL_BYTES_MAX: number = SERIES_LABEL_BYTES_MAX + 64;

const decoded = new Samples();

/** Rounded above 2^53. */
function wide(from: FieldReader): number {
  from.halves();
  return (int64.hi >>> 0) * 2 ** 32 + (int64.lo >>> 0);
}

function duration(from: FieldReader): number {
  return Math.min(wide(from), SERIES_TIME_MAX);
}

function checkedTime(from: FieldReader, time: number): number {
  from.checkLimit(time >= 0 && time <= SERIES_TIME_MAX, TIME_LIMIT);
  return time;
}

function chunkSize(from: FieldReader, unit = 1): number {
  const size = unit * from.unsigned();
  from.checkLimit(size <= CHUNK_BYTES_MAX, CHUNK_LIMIT);
  return size;
}

function readLabels(from: FieldReader): Labels {
  const labels: [string, string][] = [];
  let bytes = 0;
  const text = (): string => {
    const source = from.bytes();
    bytes += source.length || 1;
    from.checkLimit(bytes <= LABEL_BYTES_MAX, LABELS_LIMIT);
    return latin1(source, 0, source.length);
  };
  for (let left = from.unsigned(); left > 0; left--) labels.push([text(), text()]);
  return labels;
}

function readState(from: FieldReader, version: number, bucket: Aggregate): void {
  const { aggregator, state } = bucket;
  const fields = fieldsOf(aggregator);
  const lacksLast =
    (aggregator === FIRST && version < SINCE.policy) ||
    (aggregator === AVG && version < SINCE.overflow);
  for (let n = 0; n < fields.length - Number(lacksLast); n++)
    state[n] = fields[n] === "d" ? from.doubleOrNaN() : duration(from);
  if (lacksLast && aggregator === FIRST) state[1] = Number(!bucket.hasSamples);
  // Older versions have a flag for a bucket without samples.
  if (fields === "d" && version >= SINCE.policy && version < SINCE.plainState) from.halves();
  if (fields === "dd" && version < SINCE.alignment && from.bytes(1)[0] !== 0)
    bucket.begin(aggregator);
}

function readRule(from: FieldReader, version: number): Rule {
  const length = duration(from);
  const alignment = version < SINCE.alignment ? 0 : checkedTime(from, wide(from));
  const rule = Rule.of(from.unsigned(1, AGGREGATORS.length), length, alignment);
  const start = wide(from);
  from.check(length > 0);
  rule.start = start === 2 ** 64 ? NO_BUCKET : checkedTime(from, start);
  const hasSamples = version < SINCE.nan || from.unsigned(0, 1) === 1;
  rule.bucket.hasSamples = hasSamples && rule.start !== NO_BUCKET;
  readState(from, version, rule.bucket);
  return rule;
}

/** Returns the number of chunks that follow, or of samples before there were chunks. */
function readHead(series: Series, from: FieldReader, version: number): number {
  const hasChunks = version >= SINCE.chunks;
  from.bytes();
  const retention = duration(from);
  const chunkBytes = chunkSize(from, hasChunks ? 1 : PLAIN_SAMPLE_BYTES);
  const isCompressed = version >= SINCE.encoding && (from.unsigned(0, 3) & UNCOMPRESSED) === 0;
  if (hasChunks) {
    // The chunks have the last sample and the number of samples too.
    from.halves();
    from.doubleOrNaN();
    from.halves();
  }
  const policy = version < SINCE.policy ? NO_POLICY : from.unsigned(0, DUPLICATE_POLICIES.length);
  if (hasChunks && from.unsigned(0, 1) === 1) setSource(series, from.bytes());
  const [ignoredTime, ignoredValue] =
    version < SINCE.ignore ? [0, 0] : [duration(from), from.double()];
  from.check(chunkBytes >= PLAIN_SAMPLE_BYTES && ignoredValue >= 0);
  series.configure({ retention, chunkBytes, isCompressed, policy, ignoredTime, ignoredValue });
  setLabels(series, readLabels(from));
  for (let left = from.unsigned(), last = 0; left > 0; left--) {
    const destination = from.bytes();
    last = addRule(series, readRule(from, version), destination, last);
  }
  return from.unsigned();
}

/** Reads a chunk's header into `coder`, and returns its size. */
function readChunkHeader(from: FieldReader, isCompressed: boolean): number {
  coder.reset(isCompressed);
  if (!isCompressed) {
    from.halves();
    coder.count = from.unsigned(0, CHUNK_BYTES_MAX);
    coder.bits = 8 * PLAIN_SAMPLE_BYTES * coder.count;
    return chunkSize(from);
  }
  const size = chunkSize(from);
  // Each sample after the first takes two bits or more.
  coder.count = from.unsigned(0, 4 * size + 1);
  coder.bits = from.unsigned(0, 8 * size);
  from.halves();
  [coder.firstHigh, coder.firstLow] = [int64.hi | 0, int64.lo | 0];
  coder.firstTime = checkedTime(from, wide(from));
  coder.lastTime = checkedTime(from, wide(from));
  for (let n = 0; n < 4; n++) from.halves();
  return size;
}

function readChunk(series: Series, from: FieldReader): void {
  const size = readChunkHeader(from, series.isCompressed);
  const { bits, count, isCompressed, lastTime } = coder;
  const words = new Int32Array(Math.ceil(size / 4));
  new Uint8Array(words.buffer).set(from.bytes(size));
  from.check(bits <= 8 * size);
  if (count === 0) return;
  from.check(coder.decode(words, 0, decoded, Infinity) && coder.bits === bits);
  const { halves, times } = decoded;
  from.check(!isCompressed || coder.lastTime === lastTime);
  for (let n = 1; n < count; n++) from.check(times[n]! > times[n - 1]!);
  checkedTime(from, coder.lastTime);
  from.check(series.endsBefore(checkedTime(from, times[0]!)));
  [coder.firstTime, coder.firstLow, coder.firstHigh] = [times[0]!, halves[0]!, halves[1]!];
  series.splice(series.chunkCount, series.chunkCount, [storeChunk(series, words, size)]);
}

function readSample(series: Series, from: FieldReader): void {
  series.put(checkedTime(from, wide(from)), from.doubleOrNaN(), KEEP_LAST);
}

/** Reads one part of a value completely, or changes nothing. */
function step(
  series: Series,
  from: RdbReader,
  into: LoadedValue,
  read: (fields: FieldReader) => void,
): number {
  const outcome = orReason(() =>
    readFields(from, into, (fields) => {
      read(fields);
      return LOADED;
    }),
  );
  if (outcome !== LOADED) {
    series.log.rollBack();
    return typeof outcome === "string" ? LOAD_NO_MEMORY : outcome;
  }
  series.log.commit();
  into.next = from.at;
  return LOADED;
}

export function loadSeries(
  db: Database,
  shard: number,
  _type: number,
  from: RdbReader,
  into: LoadedValue,
): number {
  const { heap } = db.store;
  if (into.kind === 0) {
    into.base = readModuleId(from).version;
    into.block = makeValue(heap, shard, TIME_SERIES, HEAD_UNITS);
    if (into.block === 0) return LOAD_NO_MEMORY;
    into.kind = TIME_SERIES;
    into.next = from.at;
  }
  const version = into.base;
  const series = callOf(db).own.open(into.block, shard);
  let outcome = LOADED;
  if (into.left < 0)
    outcome = step(series, from, into, (fields) => (into.left = readHead(series, fields, version)));
  const read = version < SINCE.chunks ? readSample : readChunk;
  while (outcome === LOADED && into.left > 0) {
    outcome = step(series, from, into, (fields) => read(series, fields));
    if (outcome === LOADED) into.left--;
  }
  if (outcome !== LOADED) return outcome;
  if (from.count() !== FIELD_END) return loadFailure(from);
  into.next = from.at;
  return LOADED;
}
