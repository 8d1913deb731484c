/**
 * Sorted set methods. Scores are numbers. Members with scores are returned as pairs, which `new
 * Map` accepts. Use the options of `zrange` in place of ZRANGEBYSCORE and its relatives.
 */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, kindOf, optionKinds } from "./options.ts";
import {
  type ElementPage,
  type ElementScanOptions,
  elementPage,
  elementScanWords,
  type RawPage,
} from "./scan.ts";
import {
  countedList,
  countedWords,
  keyAndList,
  type Many,
  type Text,
  type Value,
  type Word,
} from "./words.ts";

const ADD_OPTIONS = optionKinds([], ["NX", "XX", "GT", "LT", "CH", "INCR"]);
const RANGE_OPTIONS = optionKinds(["LIMIT"], ["BYSCORE", "BYLEX", "REV", "WITHSCORES"]);
const COMBINE_OPTIONS = optionKinds(["WEIGHTS", "AGGREGATE"], ["WITHSCORES"]);

/** Scores by member: an object, a Map, or any list of pairs. */
export type Scores = Readonly<Record<string, number>> | Iterable<readonly [Text, number]>;

/** A member and its score. */
export type Scored<Member> = [member: Member, score: number];

/** An index, a score ("(5" excludes 5), or a BYLEX bound ("[a" inclusive, "(a", "-" or "+"). */
export type RangeBound = number | Text;

export type ZaddOptions = {
  /** Only add new members. */
  NX?: boolean | undefined;
  /** Only update existing members. */
  XX?: boolean | undefined;
  /** Only update a score if the new one is greater. */
  GT?: boolean | undefined;
  /** Only update a score if the new one is less. */
  LT?: boolean | undefined;
  /** Count changed members as well as new ones. */
  CH?: boolean | undefined;
};

/** A range is by index unless BYSCORE or BYLEX is set. */
export type ZrangeOptions = {
  BYSCORE?: boolean | undefined;
  /** A lexicographical range, for members with equal scores. */
  BYLEX?: boolean | undefined;
  /** Highest first. With BYSCORE or BYLEX, `start` is then the upper bound. */
  REV?: boolean | undefined;
  /** With BYSCORE or BYLEX, skip `offset` members and return at most `count`. */
  LIMIT?: readonly [offset: number, count: number] | undefined;
};

export type CombineOptions = {
  /** A multiplier for the scores of each key. */
  WEIGHTS?: readonly number[] | undefined;
  /** How a member's scores are combined; "SUM" by default. */
  AGGREGATE?: "SUM" | "MIN" | "MAX" | "COUNT" | undefined;
};

export type WithScores = { WITHSCORES: true };

export interface SortedSetMethods {
  /** Adds members or updates their scores. Returns the number of new members. */
  zadd(
    key: Text,
    scores: Scores | Iterable<readonly [Value, number]>,
    options?: ZaddOptions,
  ): number;

  /** With INCR, increments one score. Returns it, or null if a condition was not met. */
  zadd(
    key: Text,
    scores: Scores | Iterable<readonly [Value, number]>,
    options: ZaddOptions & { INCR: true },
  ): number | null;

  /** Increments a member's score, and returns the new score. */
  zincrby(key: Text, increment: number, member: Value): number;

  /** Removes members, and returns how many existed. */
  zrem(key: Text, ...members: Many<Value>): number;

  /** Returns the number of members, or 0 if the key is missing. */
  zcard(key: Text): number;

  /** Returns a member's score, or null if it is missing. */
  zscore(key: Text, member: Value): number | null;

  /** Like `zscore`, for several members. */
  zmscore(key: Text, ...members: Many<Value>): (number | null)[];

  /** Returns a member's rank, where 0 has the lowest score, or null if it is missing. */
  zrank(key: Text, member: Value): number | null;

  /** Like `zrank`, but 0 has the highest score. */
  zrevrank(key: Text, member: Value): number | null;

  /** Returns the number of members with scores from `min` to `max`. */
  zcount(key: Text, min: RangeBound, max: RangeBound): number;

  /** Like `zcount`, for a lexicographical range of members with equal scores. */
  zlexcount(key: Text, min: Text, max: Text): number;

  /** Returns the members from `start` to `stop`, inclusive, lowest score first. */
  zrange(key: Text, start: RangeBound, stop: RangeBound, options?: ZrangeOptions): string[];

  zrange(
    key: Text,
    start: RangeBound,
    stop: RangeBound,
    options: ZrangeOptions & WithScores,
  ): Scored<string>[];

  zrangeBuffer(key: Text, start: RangeBound, stop: RangeBound, options?: ZrangeOptions): Buffer[];

  zrangeBuffer(
    key: Text,
    start: RangeBound,
    stop: RangeBound,
    options: ZrangeOptions & WithScores,
  ): Scored<Buffer>[];

  /** Stores the result of `zrange` in `destination`, and returns its size. */
  zrangestore(
    destination: Text,
    source: Text,
    start: RangeBound,
    stop: RangeBound,
    options?: ZrangeOptions,
  ): number;

  /** Removes the members ranked `start` to `stop`, inclusive. Returns how many it removed. */
  zremrangebyrank(key: Text, start: number, stop: number): number;

  /** Like `zremrangebyrank`, for a range of scores. */
  zremrangebyscore(key: Text, min: RangeBound, max: RangeBound): number;

  /** Like `zremrangebyrank`, for a lexicographical range of members with equal scores. */
  zremrangebylex(key: Text, min: Text, max: Text): number;

  /** Removes and returns the member with the lowest score, or null if the key is missing. */
  zpopmin(key: Text): Scored<string> | null;

  /** Removes and returns up to `count` members, lowest score first. */
  zpopmin(key: Text, count: number): Scored<string>[];

  zpopminBuffer(key: Text): Scored<Buffer> | null;

  zpopminBuffer(key: Text, count: number): Scored<Buffer>[];

  /** Removes and returns the member with the highest score, or null if the key is missing. */
  zpopmax(key: Text): Scored<string> | null;

  /** Removes and returns up to `count` members, highest score first. */
  zpopmax(key: Text, count: number): Scored<string>[];

  zpopmaxBuffer(key: Text): Scored<Buffer> | null;

  zpopmaxBuffer(key: Text, count: number): Scored<Buffer>[];

  /** Pops up to `count` members (default 1) from the first non-empty key. Null if all are empty. */
  zmpop(
    keys: readonly Text[],
    end: "MIN" | "MAX",
    count?: number,
  ): [key: string, members: Scored<string>[]] | null;

  zmpopBuffer(
    keys: readonly Text[],
    end: "MIN" | "MAX",
    count?: number,
  ): [key: Buffer, members: Scored<Buffer>[]] | null;

  /** Returns a random member, or null if the key is missing. */
  zrandmember(key: Text): string | null;

  /** Returns up to `count` distinct members. A negative `count` allows repeats. */
  zrandmember(key: Text, count: number): string[];

  zrandmember(key: Text, count: number, options: WithScores): Scored<string>[];

  zrandmemberBuffer(key: Text): Buffer | null;

  zrandmemberBuffer(key: Text, count: number): Buffer[];

  zrandmemberBuffer(key: Text, count: number, options: WithScores): Scored<Buffer>[];

  /** Returns the union, lowest score first. Members of a plain set have the score 1. */
  zunion(keys: readonly Text[], options?: CombineOptions): string[];

  zunion(keys: readonly Text[], options: CombineOptions & WithScores): Scored<string>[];

  /** Like `zunion`, for the intersection. */
  zinter(keys: readonly Text[], options?: CombineOptions): string[];

  zinter(keys: readonly Text[], options: CombineOptions & WithScores): Scored<string>[];

  /** Returns the members of the first key that are in none of the others. */
  zdiff(keys: readonly Text[]): string[];

  zdiff(keys: readonly Text[], options: WithScores): Scored<string>[];

  /** Returns the size of the intersection, counting up to `limit` (default 0: no limit). */
  zintercard(keys: readonly Text[], limit?: number): number;

  /** Stores the result of `zunion` in `destination`, and returns its size. */
  zunionstore(destination: Text, keys: readonly Text[], options?: CombineOptions): number;

  /** Stores the result of `zinter` in `destination`, and returns its size. */
  zinterstore(destination: Text, keys: readonly Text[], options?: CombineOptions): number;

  /** Stores the result of `zdiff` in `destination`, and returns its size. */
  zdiffstore(destination: Text, keys: readonly Text[]): number;

  /** Like `scan`, for the members and scores of a sorted set. */
  zscan(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<Scored<string>>;

  zscanBuffer(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<Scored<Buffer>>;

  /** Like `scanIterator`, for the members and scores of a sorted set. */
  zscanIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<Scored<string>, void, undefined>;

  zscanBufferIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<Scored<Buffer>, void, undefined>;

  /** Like `zscan`, without the scores. */
  zscanNoScores(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<string>;

  zscanNoScoresBuffer(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<Buffer>;

  /** Like `zscanIterator`, without the scores. */
  zscanNoScoresIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<string, void, undefined>;

  zscanNoScoresBufferIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<Buffer, void, undefined>;
}

export const SORTED_SET_CODECS: Codecs<SortedSetMethods> = {
  zadd: asText("ZADD", (key, scores, options: ZaddOptions = {}) => {
    checkOptions(options, ADD_OPTIONS, "zadd(key, { member: 1 }, { NX: true })");
    const words: Word[] = [key, ...flagsOf(options)];
    if (!(Symbol.iterator in scores)) {
      for (const member of Object.keys(scores)) words.push(scores[member]!, member);
      return words;
    }
    for (const pair of scores as Iterable<readonly [Value, number]>) {
      if (!Array.isArray(pair))
        throw new TypeError(`a pair is ${kindOf(pair)}: write zadd(key, [[member, score]])`);
      words.push(pair[1], pair[0]);
    }
    return words;
  }),
  zincrby: asText("ZINCRBY", (key, increment, member) => [key, increment, member]),
  zrem: asText("ZREM", keyAndList),
  zcard: asText("ZCARD", (key) => [key]),
  zscore: asText("ZSCORE", (key, member) => [key, member]),
  zmscore: asText("ZMSCORE", keyAndList),
  zrank: asText("ZRANK", (key, member) => [key, member]),
  zrevrank: asText("ZREVRANK", (key, member) => [key, member]),
  zcount: asText("ZCOUNT", (key, min, max) => [key, min, max]),
  zlexcount: asText("ZLEXCOUNT", (key, min, max) => [key, min, max]),
  zrange: asText("ZRANGE", (key, start, stop, options) => [
    key,
    ...rangeWords("zrange(key", start, stop, options),
  ]),
  zrangeBuffer: asBytes("ZRANGE", (key, start, stop, options) => [
    key,
    ...rangeWords("zrangeBuffer(key", start, stop, options),
  ]),
  zrangestore: asText("ZRANGESTORE", (destination, source, start, stop, options) => {
    const words = rangeWords("zrangestore(destination, source", start, stop, options);
    return [destination, source, ...words];
  }),
  zremrangebyrank: asText("ZREMRANGEBYRANK", (key, start, stop) => [key, start, stop]),
  zremrangebyscore: asText("ZREMRANGEBYSCORE", (key, min, max) => [key, min, max]),
  zremrangebylex: asText("ZREMRANGEBYLEX", (key, min, max) => [key, min, max]),
  zpopmin: asText("ZPOPMIN", countedWords, poppedMembers<string>),
  zpopminBuffer: asBytes("ZPOPMIN", countedWords, poppedMembers<Buffer>),
  zpopmax: asText("ZPOPMAX", countedWords, poppedMembers<string>),
  zpopmaxBuffer: asBytes("ZPOPMAX", countedWords, poppedMembers<Buffer>),
  zmpop: asText("ZMPOP", (keys, end, count = 1) => [...countedList(keys), end, "COUNT", count]),
  zmpopBuffer: asBytes("ZMPOP", (keys, end, count = 1) => [
    ...countedList(keys),
    end,
    "COUNT",
    count,
  ]),
  zrandmember: asText("ZRANDMEMBER", (key, count, options) => [
    ...countedWords(key, count),
    ...flagsOf(options),
  ]),
  zrandmemberBuffer: asBytes("ZRANDMEMBER", (key, count, options) => [
    ...countedWords(key, count),
    ...flagsOf(options),
  ]),
  zunion: asText("ZUNION", (keys, options) => combineWords("zunion", keys, options)),
  zinter: asText("ZINTER", (keys, options) => combineWords("zinter", keys, options)),
  zdiff: asText("ZDIFF", (keys, options) => combineWords("zdiff", keys, options)),
  zintercard: asText("ZINTERCARD", (keys, limit = 0) => [...countedList(keys), "LIMIT", limit]),
  zunionstore: asText("ZUNIONSTORE", (destination, keys, options) => {
    const words = combineWords("zunionstore", keys, options);
    return [destination, ...words];
  }),
  zinterstore: asText("ZINTERSTORE", (destination, keys, options) => {
    const words = combineWords("zinterstore", keys, options);
    return [destination, ...words];
  }),
  zdiffstore: asText("ZDIFFSTORE", (destination, keys) => [destination, ...countedList(keys)]),
  zscan: asText("ZSCAN", elementScanWords("zscan"), (page: RawPage<string>) =>
    elementPage(page, scored),
  ),
  zscanBuffer: asBytes("ZSCAN", elementScanWords("zscanBuffer"), (page: RawPage<Buffer>) =>
    elementPage(page, scored),
  ),
  zscanNoScores: asText(
    "ZSCAN",
    elementScanWords("zscanNoScores", "NOSCORES"),
    (page: RawPage<string>) => elementPage(page, (members) => members),
  ),
  zscanNoScoresBuffer: asBytes(
    "ZSCAN",
    elementScanWords("zscanNoScoresBuffer", "NOSCORES"),
    (page: RawPage<Buffer>) => elementPage(page, (members) => members),
  ),
};

/** Names of the options that are true. */
function flagsOf(options: object = {}): string[] {
  return Object.entries(options).flatMap(([name, value]) => (value === true ? [name] : []));
}

function rangeWords(
  begin: string,
  start: RangeBound,
  stop: RangeBound,
  options: ZrangeOptions = {},
): Word[] {
  checkOptions(options, RANGE_OPTIONS, `${begin}, 0, 9, { REV: true })`);
  const { LIMIT } = options;
  return [start, stop, ...flagsOf(options), ...(LIMIT === undefined ? [] : ["LIMIT", ...LIMIT])];
}

function combineWords(
  method: string,
  keys: readonly Text[],
  options: CombineOptions & { WITHSCORES?: boolean } = {},
): Word[] {
  checkOptions(options, COMBINE_OPTIONS, `${method}(keys, { AGGREGATE: "MAX" })`);
  const { WEIGHTS, AGGREGATE } = options;
  const words: Word[] = [...countedList(keys), ...flagsOf(options)];
  if (WEIGHTS !== undefined) words.push("WEIGHTS", ...WEIGHTS);
  if (AGGREGATE !== undefined) words.push("AGGREGATE", AGGREGATE);
  return words;
}

/** Turns alternating members and scores into pairs. */
function scored<Member extends string | Buffer>(texts: readonly Member[]): Scored<Member>[] {
  return Array.from({ length: texts.length / 2 }, (_, i) => {
    const score = String(texts[2 * i + 1]).replace("inf", "Infinity");
    return [texts[2 * i]!, Number(score)];
  });
}

/** Without a count, a missing key gives null. */
function poppedMembers<Member>(
  reply: Scored<Member> | Scored<Member>[],
  [, count]: readonly unknown[],
): Scored<Member> | Scored<Member>[] | null {
  return count === undefined && reply.length === 0 ? null : reply;
}
