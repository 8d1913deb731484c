/**
 * Time series in files, in Redis's format. The fields of version 9 are
 *
 *   key, retention, chunk size, encoding, last time, last value, samples, duplicate policy
 *   0, or 1 and the source's key; the two numbers of IGNORE
 *   a counted list of labels: name, value
 *   a counted list of rules: destination, duration, alignment, aggregator, start of the open
 *     bucket or 2^64 - 1, whether it has samples, and its state (aggregate.ts)
 *   a counted list of chunks, and at least one
 *
 *   uncompressed chunk   first time, samples, size, bytes
 *   compressed chunk     size, samples, bits, first value, first time, last time, last delta, last
 *                        value, leading zeros, trailing zeros, bytes. A value is its 64 bits.
 */
import { latin1Bytes } from "../../base/bytes.ts";
import { SAVED } from "../../keyspace/database.ts";
import { valueWord } from "../../keyspace/values/large-value.ts";
import { SERIES_TIME_MAX } from "../../limits.ts";
import { FIELD_END, writeModuleId } from "../../rdb/module-value.ts";
import { SERIES_NAME } from "../../rdb/series-rules.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import { FlatBytes } from "../core/flat-value.ts";
import { FieldWriter } from "../core/module-type.ts";
import { fieldsOf } from "./aggregate.ts";
import { bytesOf } from "./blocks.ts";
import { coder, dataOf, readHeader, SIZE } from "./chunk.ts";
import { labelsOf } from "./labels.ts";
import { DESTINATION, NO_BUCKET, Rule, rulesOf } from "./rules.ts";
import { type Series, SOURCE } from "./series.ts";

export const VERSION = 9;
export const UNCOMPRESSED = 1;
const COMPRESSED = 2;
const STEP_BYTES: number = 1 << 16;

function saveBytes(bytes: Uint8Array, to: FieldWriter): void {
  to.range(FlatBytes.of(bytes));
}

function saveRule({ heap }: Series, block: number, to: FieldWriter): void {
  const { alignment, bucket, duration, start } = new Rule().read(heap, block);
  saveBytes(bytesOf(heap, valueWord(heap, block, DESTINATION)).slice(), to);
  to.unsigned(duration, alignment, bucket.aggregator);
  if (start === NO_BUCKET) to.halves(-1, -1);
  else to.unsigned(start);
  to.unsigned(Number(bucket.hasSamples));
  for (const [n, kind] of [...fieldsOf(bucket.aggregator)].entries()) {
    if (kind === "d") to.double(bucket.state[n]!);
    else to.unsigned(Math.min(bucket.state[n]!, SERIES_TIME_MAX));
  }
}

function saveHead(series: Series, key: Uint8Array, keepsLinks: boolean, to: FieldWriter): void {
  const { head, heap } = series;
  const source = keepsLinks ? series.word(SOURCE) : 0;
  const rules = keepsLinks ? rulesOf(heap, head) : [];
  const labels = labelsOf(heap, head);
  saveBytes(key, to);
  to.unsigned(series.retention, series.chunkBytes, series.isCompressed ? COMPRESSED : UNCOMPRESSED);
  to.unsigned(series.lastTime);
  to.double(series.lastValue);
  to.unsigned(series.storedSamples, series.policy, Number(source !== 0));
  if (source !== 0) saveBytes(bytesOf(heap, source).slice(), to);
  to.unsigned(series.ignoredTime);
  to.double(series.ignoredValue);
  to.unsigned(labels.length);
  for (const text of labels.flat()) saveBytes(latin1Bytes(text), to);
  to.unsigned(rules.length);
  for (const rule of rules) saveRule(series, rule, to);
  to.unsigned(series.chunkCount || 1);
}

/** Writes the chunk whose header is in `coder`. Redis appends to it, and needs zeros for that. */
function saveChunk(words: Int32Array, size: number, to: FieldWriter): void {
  const padded = new Int32Array(Math.ceil(size / 4));
  padded.set(words);
  if (coder.bits % 32 !== 0) padded[coder.bits >>> 5]! &= ~(-1 << coder.bits);
  if (coder.isCompressed) {
    to.unsigned(size, coder.count, coder.bits);
    to.halves(coder.firstHigh, coder.firstLow);
    to.unsigned(coder.firstTime, coder.lastTime, coder.delta);
    to.halves(coder.lastHigh, coder.lastLow);
    to.unsigned(coder.leading, coder.trailing);
  } else {
    to.unsigned(coder.firstTime, coder.count, size);
  }
  saveBytes(new Uint8Array(padded.buffer, 0, size), to);
}

/** One step of `ValueType.save`. `from` is the next chunk. */
export function saveSeries(series: Series, key: Uint8Array, to: RdbWriter, from: number): number {
  const { chunkCount, heap } = series;
  const fields = new FieldWriter(to);
  if (from === 0) {
    writeModuleId(to, SERIES_NAME, VERSION);
    saveHead(series, key, to.keepsLinks, fields);
  }
  if (chunkCount === 0) {
    coder.reset(series.isCompressed);
    saveChunk(new Int32Array(0), series.chunkBytes, fields);
  }
  for (let n = from, bytes = 0; n < chunkCount; n++) {
    if (bytes >= STEP_BYTES) return n;
    const chunk = series.chunkAt(n);
    readHeader(series, chunk);
    saveChunk(dataOf(heap, chunk), valueWord(heap, chunk, SIZE), fields);
    bytes += valueWord(heap, chunk, SIZE);
  }
  to.count(FIELD_END);
  return SAVED;
}
