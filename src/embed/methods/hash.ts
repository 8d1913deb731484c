/**
 * Commands on hashes, as methods. All fields of a hash come as an object without a prototype, whose
 * keys are any texts; methods named ...Buffer give a Map or pairs of bytes.
 */
import { checkOptions, optionKinds } from "../checks.ts";
import { eachElement, elementScanWords } from "../element-scan.ts";
import { commandName } from "../request.ts";
import type { ElementPage, ElementScanOptions, Text, Word } from "../types.ts";
import { HyperLogLogMethods } from "./hyperloglog.ts";
import type { ExpireCondition } from "./keys.ts";
import {
  addExpiry,
  EXPIRY,
  type ExpiryOptions,
  type GetexOptions,
  type Pairs,
  pairWords,
} from "./string.ts";

const HDEL = commandName("HDEL");
const HEXISTS = commandName("HEXISTS");
const HEXPIRE = commandName("HEXPIRE");
const HEXPIREAT = commandName("HEXPIREAT");
const HEXPIRETIME = commandName("HEXPIRETIME");
const HGET = commandName("HGET");
const HGETALL = commandName("HGETALL");
const HGETDEL = commandName("HGETDEL");
const HGETEX = commandName("HGETEX");
const HINCRBY = commandName("HINCRBY");
const HINCRBYFLOAT = commandName("HINCRBYFLOAT");
const HKEYS = commandName("HKEYS");
const HLEN = commandName("HLEN");
const HMGET = commandName("HMGET");
const HPERSIST = commandName("HPERSIST");
const HPEXPIRE = commandName("HPEXPIRE");
const HPEXPIREAT = commandName("HPEXPIREAT");
const HPEXPIRETIME = commandName("HPEXPIRETIME");
const HPTTL = commandName("HPTTL");
const HRANDFIELD = commandName("HRANDFIELD");
const HSCAN = commandName("HSCAN");
const HSET = commandName("HSET");
const HSETEX = commandName("HSETEX");
const HSETNX = commandName("HSETNX");
const HSTRLEN = commandName("HSTRLEN");
const HTTL = commandName("HTTL");
const HVALS = commandName("HVALS");

const GETEX_OPTIONS = optionKinds(EXPIRY, ["PERSIST"]);
const GETEX_EXAMPLE = "hgetex(key, fields, { EX: 60 })";
const SETEX_OPTIONS = optionKinds(EXPIRY, ["KEEPTTL", "FNX", "FXX"]);
const SETEX_EXAMPLE = "hsetex(key, { field: value }, { EX: 60 })";

export type HsetexOptions = ExpiryOptions & {
  /** Leave the fields' times as they are. */
  KEEPTTL?: boolean | undefined;
  /** Only if none of the fields is there. */
  FNX?: boolean | undefined;
  /** Only if all of the fields are there. */
  FXX?: boolean | undefined;
};

/** A field with its value. */
export type Field<T> = [field: T, value: T];

export class HashMethods extends HyperLogLogMethods {
  /** The value of a field, null without it. */
  hget(key: Text, field: Text): string | null {
    this.beginGet(key, field);
    return this.caller.reader.text();
  }

  hgetBuffer(key: Text, field: Text): Buffer | null {
    this.beginGet(key, field);
    return this.caller.reader.buffer();
  }

  /** @internal */
  private beginGet(key: Text, field: Text): void {
    const { caller } = this;
    caller.begin(HGET);
    caller.add(key);
    caller.add(field);
    caller.runTimeless();
  }

  /** Sets a field, or several of an object, a Map or a list of pairs; how many of them are new. */
  hset(key: Text, field: Text, value: Text): number;
  hset(key: Text, fields: Pairs): number;
  hset(key: Text, field: Text | Pairs, value?: Text, surplus?: unknown): number {
    if (surplus !== undefined)
      throw new TypeError("write several fields as in hset(key, { a: 1, b: 2 })");
    const { caller } = this;
    if (value === undefined) {
      return caller.integer(HSET, key, ...pairWords(field as Pairs)) as number;
    }
    caller.begin(HSET);
    caller.add(key);
    caller.add(field as Text);
    caller.add(value);
    caller.runTimeless();
    return caller.reader.integer() as number;
  }

  /** False if the field is there already. */
  hsetnx(key: Text, field: Text, value: Text): boolean {
    return this.caller.integer(HSETNX, key, field, value) === 1;
  }

  /** The value of each field, null for one that is not there. */
  hmget(key: Text, ...fields: Text[]): (string | null)[] {
    return this.caller.reply(HMGET, false, [key, ...fields]) as (string | null)[];
  }

  hmgetBuffer(key: Text, ...fields: Text[]): (Buffer | null)[] {
    return this.caller.reply(HMGET, true, [key, ...fields]) as (Buffer | null)[];
  }

  /** All fields with their values; an empty object without a key. */
  hgetall(key: Text): Record<string, string> {
    const fields = this.caller.reply(HGETALL, false, [key]) as Map<string, string>;
    // A field may be called "__proto__".
    const object = Object.create(null) as Record<string, string>;
    for (const [field, value] of fields) object[field] = value;
    return object;
  }

  hgetallBuffer(key: Text): Map<Buffer, Buffer> {
    return this.caller.reply(HGETALL, true, [key]) as Map<Buffer, Buffer>;
  }

  hkeys(key: Text): string[] {
    return this.caller.reply(HKEYS, false, [key]) as string[];
  }

  hkeysBuffer(key: Text): Buffer[] {
    return this.caller.reply(HKEYS, true, [key]) as Buffer[];
  }

  hvals(key: Text): string[] {
    return this.caller.reply(HVALS, false, [key]) as string[];
  }

  hvalsBuffer(key: Text): Buffer[] {
    return this.caller.reply(HVALS, true, [key]) as Buffer[];
  }

  /** Removes fields; how many of them there were. The key goes with its last field. */
  hdel(key: Text, ...fields: Text[]): number {
    return this.caller.integer(HDEL, key, ...fields) as number;
  }

  hexists(key: Text, field: Text): boolean {
    return this.caller.integer(HEXISTS, key, field) === 1;
  }

  /** Number of fields, 0 without a key. */
  hlen(key: Text): number {
    return this.caller.integer(HLEN, key) as number;
  }

  /** Bytes of a field's value, 0 without it. */
  hstrlen(key: Text, field: Text): number {
    return this.caller.integer(HSTRLEN, key, field) as number;
  }

  /** Adds to a whole number, 0 without the field. The new value is a bigint from 2^53 on. */
  hincrby(key: Text, field: Text, increment: number | bigint): number | bigint {
    return this.caller.integer(HINCRBY, key, field, increment);
  }

  /** The new value as Redis writes it, up to 17 digits behind the point. */
  hincrbyfloat(key: Text, field: Text, increment: number | string): string {
    return this.caller.reply(HINCRBYFLOAT, false, [key, field, increment]) as string;
  }

  /** A field by chance, null without a key. */
  hrandfield(key: Text): string | null;
  /** Up to so many different ones; with a negative count as many, and some may come again. */
  hrandfield(key: Text, count: number): string[];
  hrandfield(key: Text, count?: number): string | null | string[] {
    const words = count === undefined ? [key] : [key, count];
    return this.caller.reply(HRANDFIELD, false, words) as string[];
  }

  hrandfieldBuffer(key: Text): Buffer | null;
  hrandfieldBuffer(key: Text, count: number): Buffer[];
  hrandfieldBuffer(key: Text, count?: number): Buffer | null | Buffer[] {
    const words = count === undefined ? [key] : [key, count];
    return this.caller.reply(HRANDFIELD, true, words) as Buffer[];
  }

  /** As `hrandfield` with a count, with the values. */
  hrandfieldWithValues(key: Text, count: number): Field<string>[] {
    const words = [key, count, "WITHVALUES"];
    return this.caller.reply(HRANDFIELD, false, words) as Field<string>[];
  }

  hrandfieldWithValuesBuffer(key: Text, count: number): Field<Buffer>[] {
    const words = [key, count, "WITHVALUES"];
    return this.caller.reply(HRANDFIELD, true, words) as Field<Buffer>[];
  }

  /** One step of a walk over the fields, which begins and ends with cursor "0". */
  hscan(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<Field<string>> {
    const words = elementScanWords("hscan", key, cursor, options);
    const [next, texts] = this.caller.reply(HSCAN, false, words) as [string, string[]];
    return { cursor: next, elements: pairsOf(texts) };
  }

  hscanBuffer(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<Field<Buffer>> {
    const words = elementScanWords("hscanBuffer", key, cursor, options);
    const [next, texts] = this.caller.reply(HSCAN, true, words) as [Buffer, Buffer[]];
    return { cursor: next.toString("latin1"), elements: pairsOf(texts) };
  }

  /** Walks over all fields, a few at a time, as `scanIterator` does over keys. */
  hscanIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<Field<string>, void, undefined> {
    return eachElement((cursor) => this.hscan(key, cursor, options));
  }

  hscanBufferIterator(
    key: Text,
    options?: ElementScanOptions,
  ): Generator<Field<Buffer>, void, undefined> {
    return eachElement((cursor) => this.hscanBuffer(key, cursor, options));
  }

  /**
   * Lets fields expire in so many seconds. For each: 1, or 0 if the condition does not hold, -2
   * without such a field, 2 if the time has passed and the field is gone.
   */
  hexpire(key: Text, seconds: number, fields: Text[], condition?: ExpireCondition): number[] {
    return this.expireFields(HEXPIRE, key, seconds, fields, condition);
  }

  /** As `hexpire`, in milliseconds. */
  hpexpire(key: Text, milliseconds: number, fields: Text[], condition?: ExpireCondition): number[] {
    return this.expireFields(HPEXPIRE, key, milliseconds, fields, condition);
  }

  /** As `hexpire`, at a unix time in seconds. */
  hexpireat(key: Text, unixSeconds: number, fields: Text[], condition?: ExpireCondition): number[] {
    return this.expireFields(HEXPIREAT, key, unixSeconds, fields, condition);
  }

  /** As `hexpire`, at a unix time in milliseconds. */
  hpexpireat(
    key: Text,
    unixMilliseconds: number,
    fields: Text[],
    condition?: ExpireCondition,
  ): number[] {
    return this.expireFields(HPEXPIREAT, key, unixMilliseconds, fields, condition);
  }

  /** @internal */
  private expireFields(
    name: number,
    key: Text,
    time: number,
    fields: readonly Text[],
    condition?: ExpireCondition,
  ): number[] {
    const words: Word[] = [key, time];
    if (condition !== undefined) words.push(condition);
    words.push("FIELDS", fields.length, ...fields);
    return this.caller.reply(name, false, words) as number[];
  }

  /** @internal */
  private times(name: number, key: Text, fields: readonly Text[]): number[] {
    const words = [key, "FIELDS", fields.length, ...fields];
    return this.caller.reply(name, false, words) as number[];
  }

  /** Takes the time of fields away. For each: 1, or -1 if it had none, -2 without such a field. */
  hpersist(key: Text, ...fields: Text[]): number[] {
    return this.times(HPERSIST, key, fields);
  }

  /** Seconds left of each field; -1 if it does not expire, -2 without it. */
  httl(key: Text, ...fields: Text[]): number[] {
    return this.times(HTTL, key, fields);
  }

  /** As `httl`, in milliseconds. */
  hpttl(key: Text, ...fields: Text[]): number[] {
    return this.times(HPTTL, key, fields);
  }

  /** As `httl`: the unix time in seconds at which each field expires. */
  hexpiretime(key: Text, ...fields: Text[]): number[] {
    return this.times(HEXPIRETIME, key, fields);
  }

  /** As `hexpiretime`, in milliseconds. */
  hpexpiretime(key: Text, ...fields: Text[]): number[] {
    return this.times(HPEXPIRETIME, key, fields);
  }

  /** Gets the values of fields, as `hmget`, and removes them. */
  hgetdel(key: Text, ...fields: Text[]): (string | null)[] {
    const words = [key, "FIELDS", fields.length, ...fields];
    return this.caller.reply(HGETDEL, false, words) as (string | null)[];
  }

  hgetdelBuffer(key: Text, ...fields: Text[]): (Buffer | null)[] {
    const words = [key, "FIELDS", fields.length, ...fields];
    return this.caller.reply(HGETDEL, true, words) as (Buffer | null)[];
  }

  /** Gets the values of fields, as `hmget`, and changes their times. */
  hgetex(key: Text, fields: readonly Text[], options: GetexOptions = {}): (string | null)[] {
    return this.caller.reply(HGETEX, false, getexWords(key, fields, options)) as string[];
  }

  hgetexBuffer(key: Text, fields: readonly Text[], options: GetexOptions = {}): (Buffer | null)[] {
    return this.caller.reply(HGETEX, true, getexWords(key, fields, options)) as Buffer[];
  }

  /** Sets fields with a time for all; false if FNX or FXX did not hold. */
  hsetex(key: Text, fields: Pairs, options: HsetexOptions = {}): boolean {
    checkOptions(options, SETEX_OPTIONS, SETEX_EXAMPLE);
    const words: Word[] = [key];
    if (options.FNX === true) words.push("FNX");
    if (options.FXX === true) words.push("FXX");
    if (options.KEEPTTL === true) words.push("KEEPTTL");
    addExpiry(words, options);
    const pairs = pairWords(fields);
    words.push("FIELDS", pairs.length / 2, ...pairs);
    return this.caller.reply(HSETEX, false, words) === 1;
  }
}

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
