/**
 * Hash methods. A whole hash is returned as an object without a prototype, so any field name is
 * safe. Methods named ...Buffer return a Map or pairs of Buffers.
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
  pairWords,
  type ValuePairs,
} from "./string.ts";
import {
  countedList,
  countedWords,
  keyAndList,
  listOf,
  type Many,
  type Text,
  type Value,
  type Word,
} from "./words.ts";

const GETEX_OPTIONS = optionKinds(EXPIRY, ["PERSIST"]);
const GETEX_EXAMPLE = "hgetex(key, fields, { EX: 60 })";
const SETEX_OPTIONS = optionKinds(EXPIRY, ["KEEPTTL", "FNX", "FXX", "NX", "XX"]);
const SETEX_EXAMPLE = "hsetex(key, { field: value }, { EX: 60 })";

export type HsetexOptions = ExpiryOptions & {
  /** Keep the fields' expiry times. */
  KEEPTTL?: boolean | undefined;
  /** Only if none of the fields exists. */
  FNX?: boolean | undefined;
  /** Only if all of the fields exist. */
  FXX?: boolean | undefined;
  /** Only if the key does not exist. */
  NX?: boolean | undefined;
  /** Only if the key exists. */
  XX?: boolean | undefined;
};

/** A field with its value. */
export type Field<T> = [field: T, value: T];

export interface HashMethods {
  /** Returns the value of a field, or null if it is missing. */
  hget(key: Text, field: Value): string | null;

  hgetBuffer(key: Text, field: Value): Buffer | null;

  /** Sets one field, or several from an object, Map or pairs. Returns the number of new fields. */
  hset(key: Text, field: Value, value: Value): number;

  hset(key: Text, fields: ValuePairs): number;

  /** Sets a field unless it exists. Returns true if it was set. */
  hsetnx(key: Text, field: Value, value: Value): boolean;

  /** Returns the value of each field, or null for a missing field. */
  hmget(key: Text, ...fields: Many<Value>): (string | null)[];

  hmgetBuffer(key: Text, ...fields: Many<Value>): (Buffer | null)[];

  /** Returns all fields and values, or an empty object if the key is missing. */
  hgetall(key: Text): Record<string, string>;

  hgetallBuffer(key: Text): Map<Buffer, Buffer>;

  /** Returns all field names. */
  hkeys(key: Text): string[];

  hkeysBuffer(key: Text): Buffer[];

  /** Returns all values. */
  hvals(key: Text): string[];

  hvalsBuffer(key: Text): Buffer[];

  /** Removes fields, and returns how many existed. An emptied hash is deleted. */
  hdel(key: Text, ...fields: Many<Value>): number;

  /** Returns true if the field exists. */
  hexists(key: Text, field: Value): boolean;

  /** Returns the number of fields, or 0 if the key is missing. */
  hlen(key: Text): number;

  /** Returns the length of a field's value in bytes, or 0 if it is missing. */
  hstrlen(key: Text, field: Value): number;

  /** Like `incrby`, for a field. */
  hincrby(key: Text, field: Value, increment: number | bigint): number | bigint;

  /** Like `incrbyfloat`, for a field. */
  hincrbyfloat(key: Text, field: Value, increment: number | string): string;

  /** Returns a random field, or null if the key is missing. */
  hrandfield(key: Text): string | null;

  /** Returns up to `count` distinct fields. A negative `count` allows repeats. */
  hrandfield(key: Text, count: number): string[];

  hrandfieldBuffer(key: Text): Buffer | null;

  hrandfieldBuffer(key: Text, count: number): Buffer[];

  /** Like `hrandfield`, but returns [field, value] pairs. */
  hrandfieldWithValues(key: Text, count: number): Field<string>[];

  hrandfieldWithValuesBuffer(key: Text, count: number): Field<Buffer>[];

  /** Like `scan`, for the fields and values of a hash. */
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

  /** Like `scanIterator`, for the fields and values of a hash. */
  hscanIterator(key: Text, options?: ElementScanOptions): Generator<Field<string>, void, undefined>;

  hscanBufferIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<Field<Buffer>, void, undefined>;

  /**
   * Sets a time to live on fields. Returns for each field 1 (set), 0 (condition not met), -2 (no
   * such field) or 2 (deleted, because the time has already passed).
   */
  hexpire(
    key: Text,
    seconds: number,
    fields: readonly Value[],
    condition?: ExpireCondition,
  ): number[];

  /** Like `hexpire`, in milliseconds. */
  hpexpire(
    key: Text,
    milliseconds: number,
    fields: readonly Value[],
    condition?: ExpireCondition,
  ): number[];

  /** Like `hexpire`, with a Unix time in seconds. */
  hexpireat(
    key: Text,
    unixSeconds: number,
    fields: readonly Value[],
    condition?: ExpireCondition,
  ): number[];

  /** Like `hexpire`, with a Unix time in milliseconds. */
  hpexpireat(
    key: Text,
    unixMilliseconds: number,
    fields: readonly Value[],
    condition?: ExpireCondition,
  ): number[];

  /** Removes each field's expiry. Returns 1 (removed), -1 (had none) or -2 (no such field). */
  hpersist(key: Text, ...fields: Many<Value>): number[];

  /** Returns each field's time to live in seconds, -1 if it has none, or -2 if it is missing. */
  httl(key: Text, ...fields: Many<Value>): number[];

  /** Like `httl`, in milliseconds. */
  hpttl(key: Text, ...fields: Many<Value>): number[];

  /** Like `httl`, but returns the Unix time in seconds at which each field expires. */
  hexpiretime(key: Text, ...fields: Many<Value>): number[];

  /** Like `hexpiretime`, in milliseconds. */
  hpexpiretime(key: Text, ...fields: Many<Value>): number[];

  /** Like `hmget`, but also removes the fields. */
  hgetdel(key: Text, ...fields: Many<Value>): (string | null)[];

  hgetdelBuffer(key: Text, ...fields: Many<Value>): (Buffer | null)[];

  /** Like `hmget`, but also sets or removes the fields' expiry. */
  hgetex(key: Text, fields: readonly Value[], options?: GetexOptions): (string | null)[];

  hgetexBuffer(key: Text, fields: readonly Value[], options?: GetexOptions): (Buffer | null)[];

  /** Sets fields and their expiry. Returns false if a condition was not met. */
  hsetex(key: Text, fields: ValuePairs, options?: HsetexOptions): boolean;
}

export const HASH_CODECS: Codecs<HashMethods> = {
  hget: asText("HGET", (key, field) => [key, field]),
  hgetBuffer: asBytes("HGET", (key, field) => [key, field]),
  hset: asText("HSET", hsetWords),
  hsetnx: asText("HSETNX", (key, field, value) => [key, field, value], isOne),
  hmget: asText("HMGET", keyAndList),
  hmgetBuffer: asBytes("HMGET", keyAndList),
  hgetall: { ...asText("HGETALL", (key) => [key], objectOf), read: (reply) => reply.record() },
  hgetallBuffer: asBytes("HGETALL", (key) => [key]),
  hkeys: asText("HKEYS", (key) => [key]),
  hkeysBuffer: asBytes("HKEYS", (key) => [key]),
  hvals: asText("HVALS", (key) => [key]),
  hvalsBuffer: asBytes("HVALS", (key) => [key]),
  hdel: asText("HDEL", keyAndList),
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
      return [...words, "FIELDS", pairs.length / 2, ...pairs];
    },
    isOne,
  ),
};

function getexWords(key: Text, fields: readonly Value[], options: GetexOptions): Word[] {
  checkOptions(options, GETEX_OPTIONS, GETEX_EXAMPLE);
  const words: Word[] = [key];
  if (options.PERSIST === true) words.push("PERSIST");
  addExpiry(words, options);
  return [...words, "FIELDS", ...countedList(fields)];
}

function pairsOf<T>(texts: readonly T[]): Field<T>[] {
  const pairs: Field<T>[] = [];
  for (let i = 0; i < texts.length; i += 2) pairs.push([texts[i]!, texts[i + 1]!]);
  return pairs;
}

function hsetWords(key: Text, field: Value | ValuePairs, value?: Value, surplus?: unknown): Word[] {
  if (surplus !== undefined) {
    throw new TypeError("write several fields as in hset(key, { a: 1, b: 2 })");
  }
  return value === undefined ? pairWords(field as ValuePairs, [key]) : [key, field as Text, value];
}

function fieldWords(key: Text, ...fields: Many<Value>): Word[] {
  return [key, "FIELDS", ...countedList(listOf(fields))];
}

function expireWords(
  key: Text,
  time: number,
  fields: readonly Value[],
  condition?: ExpireCondition,
): Word[] {
  const words: Word[] = condition === undefined ? [key, time] : [key, time, condition];
  return [...words, "FIELDS", ...countedList(fields)];
}

/** Without a prototype, because a field may be called "__proto__". */
function objectOf(fields: Map<string, string>): Record<string, string> {
  const object = Object.create(null) as Record<string, string>;
  for (const [field, value] of fields) object[field] = value;
  return object;
}
