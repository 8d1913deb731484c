/**
 * Commands on sorted sets, as methods. Scores are numbers; members with scores come as pairs, which
 * `new Map` takes. ZRANGE has the options of the commands that it has replaced.
 */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import {
  type ElementPage,
  type ElementScanOptions,
  elementPage,
  elementScanWords,
  type RawPage,
} from "./scan.ts";
import { countedWords, type Text, type Word } from "./words.ts";

const ADD_OPTIONS = optionKinds([], ["NX", "XX", "GT", "LT", "CH", "INCR"]);
const RANGE_OPTIONS = optionKinds(["LIMIT"], ["BYSCORE", "BYLEX", "REV", "WITHSCORES"]);
const COMBINE_OPTIONS = optionKinds(["WEIGHTS", "AGGREGATE"], ["WITHSCORES"]);

/** Scores by member: an object, a Map, or any list of pairs. */
export type Scores = Readonly<Record<string, number>> | Iterable<readonly [Text, number]>;

/** A member and its score. */
export type Scored<Member> = [member: Member, score: number];

/** An index, or a score ("(5" leaves 5 out), or a name ("[a" with a, "(a" without, "-" and "+"). */
export type RangeBound = number | Text;

export type ZaddOptions = {
  /** Only new members. */
  NX?: boolean | undefined;
  /** Only members that are there. */
  XX?: boolean | undefined;
  /** Leave a score that is as high or higher. */
  GT?: boolean | undefined;
  /** Leave a score that is as low or lower. */
  LT?: boolean | undefined;
  /** Count those that got another score, too. */
  CH?: boolean | undefined;
};

/** By index, if nothing else is said. */
export type ZrangeOptions = {
  BYSCORE?: boolean | undefined;
  /** By name, among members with equal scores. */
  BYLEX?: boolean | undefined;
  /** From the highest on; `start` is the higher end then. */
  REV?: boolean | undefined;
  /** With BYSCORE and BYLEX: so many are passed over, and so many come at most. */
  LIMIT?: readonly [offset: number, count: number] | undefined;
};

export type CombineOptions = {
  /** What the scores of each key are multiplied by. */
  WEIGHTS?: readonly number[] | undefined;
  /** What becomes of the scores of one member; their sum if not said. */
  AGGREGATE?: "SUM" | "MIN" | "MAX" | "COUNT" | undefined;
};

export type WithScores = { WITHSCORES: true };

export interface SortedSetMethods {
  /** Gives members their scores; how many of them are new. */
  zadd(key: Text, scores: Scores, options?: ZaddOptions): number;

  /** Adds to the score of one member: its new score, null if the options leave it. */
  zadd(key: Text, scores: Scores, options: ZaddOptions & { INCR: true }): number | null;

  /** The new score. */
  zincrby(key: Text, increment: number, member: Text): number;

  /** Removes members; how many of them there were. */
  zrem(key: Text, ...members: Text[]): number;

  /** Number of members, 0 without a key. */
  zcard(key: Text): number;

  /** Null if there is no such member. */
  zscore(key: Text, member: Text): number | null;

  /** As `zscore`, for several members. */
  zmscore(key: Text, ...members: Text[]): (number | null)[];

  /** How many members have a lower score; null if there is no such member. */
  zrank(key: Text, member: Text): number | null;

  /** How many have a higher one. */
  zrevrank(key: Text, member: Text): number | null;

  /** How many members have scores from `min` to `max`. */
  zcount(key: Text, min: RangeBound, max: RangeBound): number;

  /** How many names there are from `min` to `max`, among members with equal scores. */
  zlexcount(key: Text, min: Text, max: Text): number;

  /** Members from `start` to `stop`, both included, lowest first. */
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

  /** Makes what `zrange` finds the sorted set of `destination`; how many members that has. */
  zrangestore(
    destination: Text,
    source: Text,
    start: RangeBound,
    stop: RangeBound,
    options?: ZrangeOptions,
  ): number;

  /** Removes members by index, `stop` included; how many those were. */
  zremrangebyrank(key: Text, start: number, stop: number): number;

  /** As `zremrangebyrank`, by score. */
  zremrangebyscore(key: Text, min: RangeBound, max: RangeBound): number;

  /** As `zremrangebyrank`, by name among members with equal scores. */
  zremrangebylex(key: Text, min: Text, max: Text): number;

  /** Takes the member with the lowest score out, null without a key. */
  zpopmin(key: Text): Scored<string> | null;

  /** Takes up to so many. */
  zpopmin(key: Text, count: number): Scored<string>[];

  zpopminBuffer(key: Text): Scored<Buffer> | null;

  zpopminBuffer(key: Text, count: number): Scored<Buffer>[];

  /** Takes the member with the highest score out, null without a key. */
  zpopmax(key: Text): Scored<string> | null;

  /** Takes up to so many. */
  zpopmax(key: Text, count: number): Scored<string>[];

  zpopmaxBuffer(key: Text): Scored<Buffer> | null;

  zpopmaxBuffer(key: Text, count: number): Scored<Buffer>[];

  /**
   * Takes up to `count` members out of the first sorted set that is there: its key, and them.
   * Default: `count` 1.
   */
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

  /** A member by chance, null without a key. */
  zrandmember(key: Text): string | null;

  /** Up to so many different ones; with a negative count as many, and some may come again. */
  zrandmember(key: Text, count: number): string[];

  zrandmember(key: Text, count: number, options: WithScores): Scored<string>[];

  zrandmemberBuffer(key: Text): Buffer | null;

  zrandmemberBuffer(key: Text, count: number): Buffer[];

  zrandmemberBuffer(key: Text, count: number, options: WithScores): Scored<Buffer>[];

  /** Members that any key has, lowest first. The members of a set have score 1. */
  zunion(keys: readonly Text[], options?: CombineOptions): string[];

  zunion(keys: readonly Text[], options: CombineOptions & WithScores): Scored<string>[];

  /** Members that all keys have, as `zunion`. */
  zinter(keys: readonly Text[], options?: CombineOptions): string[];

  zinter(keys: readonly Text[], options: CombineOptions & WithScores): Scored<string>[];

  /** Members of the first key that no other one has, with their scores there. */
  zdiff(keys: readonly Text[]): string[];

  zdiff(keys: readonly Text[], options: WithScores): Scored<string>[];

  /** How many members all keys have; it stops counting at `limit`. Default: `limit` 0. */
  zintercard(keys: readonly Text[], limit?: number): number;

  /** Makes what `zunion` finds the sorted set of `destination`; how many members that has. */
  zunionstore(destination: Text, keys: readonly Text[], options?: CombineOptions): number;

  /** As `zunionstore`, with what `zinter` finds. */
  zinterstore(destination: Text, keys: readonly Text[], options?: CombineOptions): number;

  /** As `zunionstore`, with what `zdiff` finds. */
  zdiffstore(destination: Text, keys: readonly Text[]): number;

  /** One step of a walk over the members, which begins and ends with cursor "0". */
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

  /** Walks over all members, a few at a time, as `scanIterator` does over keys. */
  zscanIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<Scored<string>, void, undefined>;

  zscanBufferIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<Scored<Buffer>, void, undefined>;

  /** As `zscan`, without the scores: NOSCORES. */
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

  /** As `zscanIterator`, without the scores. */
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
    const pairs = Symbol.iterator in scores ? scores : Object.entries(scores);
    for (const [member, score] of pairs as Iterable<readonly [Text, number]>) {
      words.push(score, member);
    }
    return words;
  }),
  zincrby: asText("ZINCRBY", (key, increment, member) => [key, increment, member]),
  zrem: asText("ZREM", (key, ...members) => [key, ...members]),
  zcard: asText("ZCARD", (key) => [key]),
  zscore: asText("ZSCORE", (key, member) => [key, member]),
  zmscore: asText("ZMSCORE", (key, ...members) => [key, ...members]),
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
  zmpop: asText("ZMPOP", (keys, end, count = 1) => [keys.length, ...keys, end, "COUNT", count]),
  zmpopBuffer: asBytes("ZMPOP", (keys, end, count = 1) => [
    keys.length,
    ...keys,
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
  zintercard: asText("ZINTERCARD", (keys, limit = 0) => [keys.length, ...keys, "LIMIT", limit]),
  zunionstore: asText("ZUNIONSTORE", (destination, keys, options) => {
    const words = combineWords("zunionstore", keys, options);
    return [destination, ...words];
  }),
  zinterstore: asText("ZINTERSTORE", (destination, keys, options) => {
    const words = combineWords("zinterstore", keys, options);
    return [destination, ...words];
  }),
  zdiffstore: asText("ZDIFFSTORE", (destination, keys) => [destination, keys.length, ...keys]),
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
  const words: Word[] = [keys.length, ...keys, ...flagsOf(options)];
  if (WEIGHTS !== undefined) words.push("WEIGHTS", ...WEIGHTS);
  if (AGGREGATE !== undefined) words.push("AGGREGATE", AGGREGATE);
  return words;
}

/** Members and texts of scores by turns, as pairs. */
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
