/**
 * Commands on hashes, as methods. All fields of a hash come as an object without a prototype, whose
 * keys are any texts; methods named ...Buffer give a Map or pairs of bytes.
 */
import { asBytes, asText, type Codecs, isOne } from "./codec.ts";
import type { ExpireCondition } from "./keys.ts";
import { checkOptions, optionKinds } from "./options.ts";
import {
  type ElementPage,
  type ElementScanOptions,
  elementPage,
  elementScanWords,
  type RawPage,
} from "./scan.ts";
import {
  addExpiry,
  EXPIRY,
  type ExpiryOptions,
  type GetexOptions,
  type Pairs,
  pairWords,
} from "./string.ts";
import { countedWords, type Text, type Word } from "./words.ts";

const GETEX_OPTIONS = optionKinds(EXPIRY, ["PERSIST"]);
const GETEX_EXAMPLE = "hgetex(key, fields, { EX: 60 })";
const SETEX_OPTIONS = optionKinds(EXPIRY, ["KEEPTTL", "FNX", "FXX", "NX", "XX"]);
const SETEX_EXAMPLE = "hsetex(key, { field: value }, { EX: 60 })";

export type HsetexOptions = ExpiryOptions & {
  /** Leave the fields' times as they are. */
  KEEPTTL?: boolean | undefined;
  /** Only if none of the fields is there. */
  FNX?: boolean | undefined;
  /** Only if all of the fields are there. */
  FXX?: boolean | undefined;
  /** Only if there is no such key. */
  NX?: boolean | undefined;
  /** Only if there is such a key. */
  XX?: boolean | undefined;
};

/** A field with its value. */
export type Field<T> = [field: T, value: T];

export interface HashMethods {
  /** The value of a field, null without it. */
  hget(key: Text, field: Text): string | null;

  hgetBuffer(key: Text, field: Text): Buffer | null;

  /** Sets a field, or several of an object, a Map or a list of pairs; how many of them are new. */
  hset(key: Text, field: Text, value: Text): number;

  hset(key: Text, fields: Pairs): number;

  /** False if the field is there already. */
  hsetnx(key: Text, field: Text, value: Text): boolean;

  /** The value of each field, null for one that is not there. */
  hmget(key: Text, ...fields: Text[]): (string | null)[];

  hmgetBuffer(key: Text, ...fields: Text[]): (Buffer | null)[];

  /** All fields with their values; an empty object without a key. */
  hgetall(key: Text): Record<string, string>;

  hgetallBuffer(key: Text): Map<Buffer, Buffer>;

  hkeys(key: Text): string[];

  hkeysBuffer(key: Text): Buffer[];

  hvals(key: Text): string[];

  hvalsBuffer(key: Text): Buffer[];

  /** Removes fields; how many of them there were. The key goes with its last field. */
  hdel(key: Text, ...fields: Text[]): number;

  hexists(key: Text, field: Text): boolean;

  /** Number of fields, 0 without a key. */
  hlen(key: Text): number;

  /** Bytes of a field's value, 0 without it. */
  hstrlen(key: Text, field: Text): number;

  /** Adds to a whole number, 0 without the field. The new value is a bigint from 2^53 on. */
  hincrby(key: Text, field: Text, increment: number | bigint): number | bigint;

  /** The new value as Redis writes it, up to 17 digits after the point. */
  hincrbyfloat(key: Text, field: Text, increment: number | string): string;

  /** A field by chance, null without a key. */
  hrandfield(key: Text): string | null;

  /** Up to so many different ones; with a negative count as many, and some may come again. */
  hrandfield(key: Text, count: number): string[];

  hrandfieldBuffer(key: Text): Buffer | null;

  hrandfieldBuffer(key: Text, count: number): Buffer[];

  /** As `hrandfield` with a count, with the values. */
  hrandfieldWithValues(key: Text, count: number): Field<string>[];

  hrandfieldWithValuesBuffer(key: Text, count: number): Field<Buffer>[];

  /** One step of a walk over the fields, which begins and ends with cursor "0". */
  hscan(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<Field<string>>;

  hscanBuffer(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<Field<Buffer>>;

  /** Walks over all fields, a few at a time, as `scanIterator` does over keys. */
  hscanIterator(key: Text, options?: ElementScanOptions): Generator<Field<string>, void, undefined>;

  hscanBufferIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<Field<Buffer>, void, undefined>;

  /**
   * Lets fields expire in so many seconds. For each: 1, or 0 if the condition does not hold, -2
   * without such a field, 2 if the time has passed and the field is gone.
   */
  hexpire(key: Text, seconds: number, fields: Text[], condition?: ExpireCondition): number[];

  /** As `hexpire`, in milliseconds. */
  hpexpire(key: Text, milliseconds: number, fields: Text[], condition?: ExpireCondition): number[];

  /** As `hexpire`, at a unix time in seconds. */
  hexpireat(key: Text, unixSeconds: number, fields: Text[], condition?: ExpireCondition): number[];

  /** As `hexpire`, at a unix time in milliseconds. */
  hpexpireat(
    key: Text,
    unixMilliseconds: number,
    fields: Text[],
    condition?: ExpireCondition,
  ): number[];

  /** Takes the time of fields away. For each: 1, or -1 if it had none, -2 without such a field. */
  hpersist(key: Text, ...fields: Text[]): number[];

  /** Seconds left of each field; -1 if it does not expire, -2 without it. */
  httl(key: Text, ...fields: Text[]): number[];

  /** As `httl`, in milliseconds. */
  hpttl(key: Text, ...fields: Text[]): number[];

  /** As `httl`: the unix time in seconds at which each field expires. */
  hexpiretime(key: Text, ...fields: Text[]): number[];

  /** As `hexpiretime`, in milliseconds. */
  hpexpiretime(key: Text, ...fields: Text[]): number[];

  /** Gets the values of fields, as `hmget`, and removes them. */
  hgetdel(key: Text, ...fields: Text[]): (string | null)[];

  hgetdelBuffer(key: Text, ...fields: Text[]): (Buffer | null)[];

  /** Gets the values of fields, as `hmget`, and changes their times. */
  hgetex(key: Text, fields: readonly Text[], options?: GetexOptions): (string | null)[];

  hgetexBuffer(key: Text, fields: readonly Text[], options?: GetexOptions): (Buffer | null)[];

  /** Sets fields with a time for all; false if a condition did not hold. */
  hsetex(key: Text, fields: Pairs, options?: HsetexOptions): boolean;
}

export const HASH_CODECS: Codecs<HashMethods> = {
  hget: asText("HGET", (key, field) => [key, field]),
  hgetBuffer: asBytes("HGET", (key, field) => [key, field]),
  hset: asText("HSET", hsetWords),
  hsetnx: asText("HSETNX", (key, field, value) => [key, field, value], isOne),
  hmget: asText("HMGET", (key, ...fields) => [key, ...fields]),
  hmgetBuffer: asBytes("HMGET", (key, ...fields) => [key, ...fields]),
  hgetall: asText("HGETALL", (key) => [key], objectOf),
  hgetallBuffer: asBytes("HGETALL", (key) => [key]),
  hkeys: asText("HKEYS", (key) => [key]),
  hkeysBuffer: asBytes("HKEYS", (key) => [key]),
  hvals: asText("HVALS", (key) => [key]),
  hvalsBuffer: asBytes("HVALS", (key) => [key]),
  hdel: asText("HDEL", (key, ...fields) => [key, ...fields]),
  hexists: asText("HEXISTS", (key, field) => [key, field], isOne),
  hlen: asText("HLEN", (key) => [key]),
  hstrlen: asText("HSTRLEN", (key, field) => [key, field]),
  hincrby: asText("HINCRBY", (key, field, increment) => [key, field, increment]),
  hincrbyfloat: asText("HINCRBYFLOAT", (key, field, increment) => [key, field, increment]),
  hrandfield: asText("HRANDFIELD", countedWords),
  hrandfieldBuffer: asBytes("HRANDFIELD", countedWords),
  hrandfieldWithValues: asText("HRANDFIELD", (key, count) => [key, count, "WITHVALUES"]),
  hrandfieldWithValuesBuffer: asBytes("HRANDFIELD", (key, count) => [key, count, "WITHVALUES"]),
  hscan: asText("HSCAN", elementScanWords("hscan"), (page: RawPage<string>) =>
    elementPage(page, pairsOf),
  ),
  hscanBuffer: asBytes("HSCAN", elementScanWords("hscanBuffer"), (page: RawPage<Buffer>) =>
    elementPage(page, pairsOf),
  ),
  hexpire: asText("HEXPIRE", expireWords),
  hpexpire: asText("HPEXPIRE", expireWords),
  hexpireat: asText("HEXPIREAT", expireWords),
  hpexpireat: asText("HPEXPIREAT", expireWords),
  hpersist: asText("HPERSIST", fieldWords),
  httl: asText("HTTL", fieldWords),
  hpttl: asText("HPTTL", fieldWords),
  hexpiretime: asText("HEXPIRETIME", fieldWords),
  hpexpiretime: asText("HPEXPIRETIME", fieldWords),
  hgetdel: asText("HGETDEL", fieldWords),
  hgetdelBuffer: asBytes("HGETDEL", fieldWords),
  hgetex: asText("HGETEX", (key, fields, options = {}) => getexWords(key, fields, options)),
  hgetexBuffer: asBytes("HGETEX", (key, fields, options = {}) => getexWords(key, fields, options)),
  hsetex: asText(
    "HSETEX",
    (key, fields, options = {}) => {
      checkOptions(options, SETEX_OPTIONS, SETEX_EXAMPLE);
      const words: Word[] = [key];
      if (options.NX === true) words.push("NX");
      if (options.XX === true) words.push("XX");
      if (options.FNX === true) words.push("FNX");
      if (options.FXX === true) words.push("FXX");
      if (options.KEEPTTL === true) words.push("KEEPTTL");
      addExpiry(words, options);
      const pairs = pairWords(fields);
      words.push("FIELDS", pairs.length / 2, ...pairs);
      return words;
    },
    isOne,
  ),
};

function getexWords(key: Text, fields: readonly Text[], options: GetexOptions): Word[] {
  checkOptions(options, GETEX_OPTIONS, GETEX_EXAMPLE);
  const words: Word[] = [key];
  if (options.PERSIST === true) words.push("PERSIST");
  addExpiry(words, options);
  words.push("FIELDS", fields.length, ...fields);
  return words;
}

function pairsOf<T>(texts: readonly T[]): Field<T>[] {
  const pairs: Field<T>[] = [];
  for (let i = 0; i < texts.length; i += 2) pairs.push([texts[i]!, texts[i + 1]!]);
  return pairs;
}

function hsetWords(key: Text, field: Text | Pairs, value?: Text, surplus?: unknown): Word[] {
  if (surplus !== undefined) {
    throw new TypeError("write several fields as in hset(key, { a: 1, b: 2 })");
  }
  return value === undefined ? [key, ...pairWords(field as Pairs)] : [key, field as Text, value];
}

function fieldWords(key: Text, ...fields: Text[]): Word[] {
  return [key, "FIELDS", fields.length, ...fields];
}

function expireWords(key: Text, time: number, fields: Text[], condition?: ExpireCondition): Word[] {
  const words: Word[] = condition === undefined ? [key, time] : [key, time, condition];
  return [...words, "FIELDS", fields.length, ...fields];
}

/** Without a prototype, because a field may be called "__proto__". */
function objectOf(fields: Map<string, string>): Record<string, string> {
  const object = Object.create(null) as Record<string, string>;
  for (const [field, value] of fields) object[field] = value;
  return object;
}
