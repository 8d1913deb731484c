/** Time series: numbers by their timestamps, in milliseconds. */
import { asText, type Codecs } from "./codec.ts";
import { listed } from "./filters.ts";
import type { ReplyDecoder } from "./reply-decoder.ts";
import type { Text, Word } from "./words.ts";

export type DuplicatePolicy = "BLOCK" | "FIRST" | "LAST" | "MIN" | "MAX" | "SUM";

export type SeriesAggregator =
  | ("AVG" | "SUM" | "MIN" | "MAX" | "RANGE" | "FIRST" | "LAST" | "TWA")
  | ("COUNT" | "COUNTNAN" | "COUNTALL" | "STD.P" | "STD.S" | "VAR.P" | "VAR.S");

export type SeriesOptions = {
  /** Milliseconds before the last sample; 0 keeps all. */
  RETENTION?: number;
  /** For a second value of one timestamp; default BLOCK. */
  DUPLICATE_POLICY?: DuplicatePolicy;
  LABELS?: Readonly<Record<string, string>>;
};

export type SeriesRangeOptions = {
  COUNT?: number;
  /** An aggregator, and the milliseconds of a bucket. */
  AGGREGATION?: readonly [SeriesAggregator, number];
  /** Include the open bucket of the rule that fills this series. */
  LATEST?: boolean;
};

export type SeriesSample = { timestamp: number; value: number };

export type SeriesRange = { key: string; labels: Record<string, string>; samples: SeriesSample[] };

export interface TimeSeriesMethods {
  /** Creates an empty series. Throws if the key exists. */
  tsCreate(key: Text, options?: SeriesOptions): void;

  /** Adds a sample, and returns its timestamp; "*" is now. The options are for a new series. */
  tsAdd(key: Text, timestamp: number | "*", value: number, options?: SeriesOptions): number;

  /** Adds a sample now, with the last value plus an amount. Returns its timestamp. */
  tsIncrBy(key: Text, amount: number, options?: SeriesOptions): number;

  /** Returns the last sample. */
  tsGet(key: Text): SeriesSample | null;

  /** Returns the samples between two timestamps, both included. */
  tsRange(
    key: Text,
    from: number | "-",
    to: number | "+",
    options?: SeriesRangeOptions,
  ): SeriesSample[];

  /** Like `tsRange`, for each series that matches all filters, such as `room=hall`. */
  tsMRange(
    from: number | "-",
    to: number | "+",
    filters: readonly string[],
    options?: SeriesRangeOptions,
  ): SeriesRange[];

  /** Removes the samples between two timestamps. Returns how many. */
  tsDel(key: Text, from: number | "-", to: number | "+"): number;

  /** Aggregates the future samples of one series into another, in buckets of `bucketMs`. */
  tsCreateRule(
    source: Text,
    destination: Text,
    aggregator: SeriesAggregator,
    bucketMs: number,
  ): void;
}

/** In the order of `names`. */
function optionWords(options: object, names: readonly string[]): Word[] {
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new TypeError(`unknown option ${unknown}: use ${names.join(", ")}`);
  return names.flatMap((name): Word[] => {
    const value = (options as Record<string, unknown>)[name];
    if (value === undefined || value === false) return [];
    if (value === true) return [name];
    if (name === "LABELS") return [name, ...Object.entries(value as Record<string, string>).flat()];
    return [name, ...([value].flat() as Word[])];
  });
}

/** LABELS takes all the words after it. */
const SETTINGS = ["RETENTION", "DUPLICATE_POLICY", "LABELS"];
const RANGE_OPTIONS = ["LATEST", "COUNT", "AGGREGATION"];

type Row = [timestamp: number, value: number];

function sampleOf([timestamp, value]: Row): SeriesSample {
  return { timestamp, value };
}

/** Like `sampleOf` for each row, without an array for it. */
function readSamples(reply: ReplyDecoder): SeriesSample[] {
  reply.readValue();
  const samples: SeriesSample[] = [];
  for (let left = reply.count; left > 0; left--) {
    reply.readValue();
    samples.push({ timestamp: reply.value(false) as number, value: reply.value(false) as number });
  }
  return samples;
}

function valueWord(value: number): Word {
  return Number.isNaN(value) ? "nan" : value;
}

export const TIME_SERIES_CODECS: Codecs<TimeSeriesMethods> = {
  tsCreate: asText(
    "TS.CREATE",
    (key, options = {}) => [key, ...optionWords(options, SETTINGS)],
    () => {},
  ),
  tsAdd: asText("TS.ADD", (key, timestamp, value, options) =>
    options === undefined
      ? [key, timestamp, valueWord(value)]
      : [key, timestamp, valueWord(value), ...optionWords(options, SETTINGS)],
  ),
  tsIncrBy: asText("TS.INCRBY", (key, amount, options = {}) => [
    key,
    amount,
    ...optionWords(options, SETTINGS),
  ]),
  tsGet: asText(
    "TS.GET",
    (key) => [key],
    (row: Row | []) => (row.length === 0 ? null : sampleOf(row)),
  ),
  tsRange: {
    ...asText(
      "TS.RANGE",
      (key: Text, from: Word, to: Word, options?: SeriesRangeOptions) =>
        options === undefined
          ? [key, from, to]
          : [key, from, to, ...optionWords(options, RANGE_OPTIONS)],
      (rows: Row[]) => rows.map(sampleOf),
    ),
    read: readSamples,
  },
  tsMRange: asText(
    "TS.MRANGE",
    (from, to, filters, options = {}) => [
      from,
      to,
      "WITHLABELS",
      ...optionWords(options, RANGE_OPTIONS),
      "FILTER",
      ...listed(filters),
    ],
    (series: Map<string, [Map<string, string>, unknown, Row[]]>) =>
      Array.from(series, ([key, [labels, , rows]]) => ({
        key,
        labels: Object.fromEntries(labels),
        samples: rows.map(sampleOf),
      })),
  ),
  tsDel: asText("TS.DEL", (key, from, to) => [key, from, to]),
  tsCreateRule: asText(
    "TS.CREATERULE",
    (source, destination, aggregator, bucketMs) => [
      source,
      destination,
      "AGGREGATION",
      aggregator,
      bucketMs,
    ],
    () => {},
  ),
};
