/** Count-Min Sketches, Top-Ks and t-digests. */
import { asText, type Codecs } from "./codec.ts";
import { allOrThrow, asGiven, asRecord, listed, optionWords } from "./filters.ts";
import { keyAndList, type Many, type Text, tuplesOf, type Value, type Word } from "./words.ts";

export type Increment = readonly [item: Text, increment: number];
export type TDigestOptions = { COMPRESSION?: number };
export type TDigestMergeOptions = TDigestOptions & {
  /** Discard the destination's existing observations. */
  OVERRIDE?: boolean;
};

export interface SketchMethods {
  /** Creates a Count-Min Sketch. */
  cmsInitByDim(key: Text, width: number, depth: number): "OK";

  /** Creates a sketch that overcounts by more than `error` times the total with `probability`. */
  cmsInitByProb(key: Text, error: number, probability: number): "OK";

  /** Increments the counts of items, and returns the new counts. */
  cmsIncrBy(key: Text, ...increments: Many<Increment>): number[];

  /** Returns each item's estimated count, which may be too high. */
  cmsQuery(key: Text, ...items: Many<Value>): number[];

  /** Sets the destination, which must exist, to the weighted sum of the sources. */
  cmsMerge(destination: Text, sources: readonly Text[], weights?: readonly number[]): "OK";

  /** Returns the width, depth and total count. */
  cmsInfo(key: Text): Record<string, number>;

  /** Creates a Top-K. */
  topkReserve(
    key: Text,
    k: number,
    ...shape: [] | [width: number, depth: number, decay: number]
  ): "OK";

  /** Adds items. Returns for each the item that it pushed out of the top list, or null. */
  topkAdd(key: Text, ...items: Many<Value>): (string | null)[];

  /** Like `topkAdd`, with increments. */
  topkIncrBy(key: Text, ...increments: Many<Increment>): (string | null)[];

  /** Returns whether each item is in the top list. */
  topkQuery(key: Text, ...items: Many<Value>): boolean[];

  /** Returns each item's estimated count. */
  topkCount(key: Text, ...items: Many<Value>): number[];

  /** Returns the top items, most frequent first. */
  topkList(key: Text): string[];

  /** Like `topkList`, with the counts. */
  topkListWithCount(key: Text): { item: string; count: number }[];

  /** Returns k, width, depth and decay. */
  topkInfo(key: Text): Record<string, number>;

  /** Creates a t-digest. */
  tdigestCreate(key: Text, options?: TDigestOptions): "OK";

  /** Drops all observations. */
  tdigestReset(key: Text): "OK";

  /** Adds observations. */
  tdigestAdd(key: Text, ...values: Many<number>): "OK";

  /** Adds the observations of the sources to the destination. */
  tdigestMerge(destination: Text, sources: readonly Text[], options?: TDigestMergeOptions): "OK";

  /** Returns the smallest observation, or NaN if there is none. */
  tdigestMin(key: Text): number;

  /** Returns the largest observation, or NaN if there is none. */
  tdigestMax(key: Text): number;

  /** Estimates the value at each quantile, from 0 to 1. */
  tdigestQuantile(key: Text, ...quantiles: Many<number>): number[];

  /** Estimates the fraction of observations below each value. */
  tdigestCdf(key: Text, ...values: Many<number>): number[];

  /** Estimates each value's rank: -1 if it is below the minimum, -2 if the t-digest is empty. */
  tdigestRank(key: Text, ...values: Many<number>): number[];

  /** Like `tdigestRank`, counting from the largest observation. */
  tdigestRevRank(key: Text, ...values: Many<number>): number[];

  /** Estimates the value at each rank. */
  tdigestByRank(key: Text, ...ranks: Many<number>): number[];

  /** Like `tdigestByRank`, counting from the largest observation. */
  tdigestByRevRank(key: Text, ...ranks: Many<number>): number[];

  /** Estimates the mean of the observations between two quantiles. */
  tdigestTrimmedMean(key: Text, low: number, high: number): number;

  /** Returns the fields of TDIGEST.INFO. */
  tdigestInfo(key: Text): Record<string, number>;
}

const withIncrements = (key: Text, ...increments: Many<Increment>): Word[] => [
  key,
  ...tuplesOf<Increment>(increments).flat(),
];
const withSources = (key: Text, sources: readonly Text[]): Word[] => [
  key,
  listed(sources).length,
  ...sources,
];
const COMPRESSION = { COMPRESSION: "number" } as const;

export const SKETCH_CODECS: Codecs<SketchMethods> = {
  cmsInitByDim: asText("CMS.INITBYDIM", asGiven),
  cmsInitByProb: asText("CMS.INITBYPROB", asGiven),
  cmsIncrBy: asText("CMS.INCRBY", withIncrements, allOrThrow<number>),
  cmsQuery: asText("CMS.QUERY", keyAndList),
  cmsMerge: asText("CMS.MERGE", (key, sources, weights) => [
    ...withSources(key, sources),
    ...(weights === undefined ? [] : ["WEIGHTS", ...weights]),
  ]),
  cmsInfo: asText("CMS.INFO", asGiven, asRecord<number>),
  topkReserve: asText("TOPK.RESERVE", asGiven),
  topkAdd: asText("TOPK.ADD", keyAndList),
  topkIncrBy: asText("TOPK.INCRBY", withIncrements, allOrThrow<string | null>),
  topkQuery: asText("TOPK.QUERY", keyAndList),
  topkCount: asText("TOPK.COUNT", keyAndList),
  topkList: asText("TOPK.LIST", asGiven),
  topkListWithCount: asText(
    "TOPK.LIST",
    (key) => [key, "WITHCOUNT"],
    (words: (string | number)[]) =>
      words.flatMap((item, i) =>
        i % 2 === 0 ? { item: String(item), count: Number(words[i + 1]) } : [],
      ),
  ),
  topkInfo: asText("TOPK.INFO", asGiven, asRecord<number>),
  tdigestCreate: asText("TDIGEST.CREATE", (key, options = {}) => [
    key,
    ...optionWords(options, COMPRESSION, "tdigestCreate(key, { COMPRESSION: 200 })"),
  ]),
  tdigestReset: asText("TDIGEST.RESET", asGiven),
  tdigestAdd: asText("TDIGEST.ADD", keyAndList),
  tdigestMerge: asText("TDIGEST.MERGE", (key, sources, options = {}) => [
    ...withSources(key, sources),
    ...optionWords(
      options,
      { ...COMPRESSION, OVERRIDE: "boolean" },
      'tdigestMerge(key, ["a"], { OVERRIDE: true })',
    ),
  ]),
  tdigestMin: asText("TDIGEST.MIN", asGiven),
  tdigestMax: asText("TDIGEST.MAX", asGiven),
  tdigestQuantile: asText("TDIGEST.QUANTILE", keyAndList),
  tdigestCdf: asText("TDIGEST.CDF", keyAndList),
  tdigestRank: asText("TDIGEST.RANK", keyAndList),
  tdigestRevRank: asText("TDIGEST.REVRANK", keyAndList),
  tdigestByRank: asText("TDIGEST.BYRANK", keyAndList),
  tdigestByRevRank: asText("TDIGEST.BYREVRANK", keyAndList),
  tdigestTrimmedMean: asText("TDIGEST.TRIMMED_MEAN", asGiven),
  tdigestInfo: asText("TDIGEST.INFO", asGiven, asRecord<number>),
};
