/**
 * Commands on strings, as methods. Keys and values are text, which is stored as UTF-8, or bytes;
 * methods named ...Buffer return bytes as they are. Integers are numbers while those are exact,
 * else bigint.
 */
import { asBytes, asText, type Codecs, isOne } from "./codec.ts";
import { checkOptions, kindOf, optionKinds } from "./options.ts";
import type { Text, Word } from "./words.ts";

export const EXPIRY = ["EX", "PX", "EXAT", "PXAT"] as const;
const COMPARISONS = ["IFEQ", "IFNE", "IFDEQ", "IFDNE"] as const;
const DELEX_OPTIONS = optionKinds(COMPARISONS, []);
const MSETEX_OPTIONS = optionKinds(EXPIRY, ["KEEPTTL", "NX", "XX"]);
const SET_OPTIONS = optionKinds([...EXPIRY, ...COMPARISONS], ["KEEPTTL", "NX", "XX", "GET"]);
const SET_EXAMPLE = "set(key, value, { EX: 60 })";
const GETEX_OPTIONS = optionKinds(EXPIRY, ["PERSIST"]);
const INCREX_OPTIONS = optionKinds(
  [...EXPIRY, "BY", "LBOUND", "UBOUND"],
  ["SATURATE", "PERSIST", "ENX"],
);
const GETEX_EXAMPLE = "getex(key, { EX: 60 })";

/** At most one of these. */
export type ExpiryOptions = {
  /** Seconds from now. */
  EX?: number | undefined;
  /** Milliseconds from now. */
  PX?: number | undefined;
  /** Unix time in seconds. */
  EXAT?: number | undefined;
  /** Unix time in milliseconds. */
  PXAT?: number | undefined;
};

/** At most one of these. A missing key passes IFNE and IFDNE. */
export type CompareOptions = {
  /** Only if the value equals this. */
  IFEQ?: Text | undefined;
  /** Only if the value differs from this. */
  IFNE?: Text | undefined;
  /** Only if the value has this digest. */
  IFDEQ?: string | undefined;
  /** Only if the value has another digest. */
  IFDNE?: string | undefined;
};

export type MsetexOptions = ExpiryOptions & {
  /** Leave the expiries of the old values. */
  KEEPTTL?: boolean | undefined;
  /** Only if none of the keys exists. */
  NX?: boolean | undefined;
  /** Only if all of the keys exist. */
  XX?: boolean | undefined;
};

export type SetOptions = ExpiryOptions &
  CompareOptions & {
    /** Leave the expiry of the old value. */
    KEEPTTL?: boolean | undefined;
    /** Only if there is no such key. */
    NX?: boolean | undefined;
    /** Only if there is such a key. */
    XX?: boolean | undefined;
    /** Return the old value. */
    GET?: boolean | undefined;
  };

export type GetexOptions = ExpiryOptions & {
  /** Take the expiry away. */
  PERSIST?: boolean | undefined;
};

export type IncrexOptions<N> = GetexOptions & {
  /** The increment, 1 by default. */
  BY?: N | undefined;
  /** A result beyond a bound changes nothing, unless SATURATE caps it there. */
  LBOUND?: N | undefined;
  UBOUND?: N | undefined;
  SATURATE?: boolean | undefined;
  /** Set the expiry only if the key has none. */
  ENX?: boolean | undefined;
};

/** The value after INCREX, and the increment that was applied. */
export type Incremented<N> = { value: N; applied: N };

/** What `mset` takes: an object, a Map, or any list of pairs. */
export type Pairs = Readonly<Record<string, Text>> | Iterable<readonly [Text, Text]>;

export interface StringMethods {
  /** The value, or null without a key. */
  get(key: Text): string | null;

  /** As `get`, with the bytes as they are. */
  getBuffer(key: Text): Buffer | null;

  /** With GET: the old value, or null. */
  set(key: Text, value: Text, options: SetOptions & { GET: true }): string | null;

  /** "OK", or null if a condition did not hold. */
  set(key: Text, value: Text, options?: SetOptions & { GET?: false | undefined }): "OK" | null;

  /** "OK", or null if a condition did not hold; with GET, the old value or null. */
  set(key: Text, value: Text, options?: SetOptions): string | null;

  /** SET with GET: the old value, or null. */
  setGetBuffer(key: Text, value: Text, options?: SetOptions): Buffer | null;

  /** False if there is such a key already. */
  setnx(key: Text, value: Text): boolean;

  /** SET with EX. */
  setex(key: Text, seconds: number, value: Text): "OK";

  /** SET with PX. */
  psetex(key: Text, milliseconds: number, value: Text): "OK";

  /** Sets a value and returns the old one. */
  getset(key: Text, value: Text): string | null;

  getsetBuffer(key: Text, value: Text): Buffer | null;

  /** Gets a value and removes its key. */
  getdel(key: Text): string | null;

  getdelBuffer(key: Text): Buffer | null;

  /** Gets a value and changes its expiry; without options, as `get`. */
  getex(key: Text, options?: GetexOptions): string | null;

  getexBuffer(key: Text, options?: GetexOptions): Buffer | null;

  /** The values of all keys as of one moment; null for each that has no string. */
  mget(...keys: Text[]): (string | null)[];

  mgetBuffer(...keys: Text[]): (Buffer | null)[];

  /** Sets all pairs in one moment: nobody sees a part of them. */
  mset(pairs: Pairs): "OK";

  /** As `mset`, unless one of the keys is there already. */
  msetnx(pairs: Pairs): boolean;

  /** As `mset`, with an expiry or a condition for all keys. False if the condition did not hold. */
  msetex(pairs: Pairs, options?: MsetexOptions): boolean;

  /** Deletes a key if its value passes the comparison. True if it was deleted. */
  delex(key: Text, options: CompareOptions): boolean;

  /** The digest of a value, for IFDEQ and IFDNE; null without a key. */
  digest(key: Text): string | null;

  /** Adds 1 to a whole number, 0 without a key. The new value is a bigint from 2^53 on. */
  incr(key: Text): number | bigint;

  /** Takes 1 from it, as `incr`. */
  decr(key: Text): number | bigint;

  /** Adds to a whole number, as `incr`. */
  incrby(key: Text, increment: number | bigint): number | bigint;

  /** Takes from a whole number, as `incr`. */
  decrby(key: Text, decrement: number | bigint): number | bigint;

  /** The new value as Redis writes it, up to 17 digits after the point. */
  incrbyfloat(key: Text, increment: number | string): string;

  /** Adds to a whole number within bounds and sets its expiry, as a rate limiter does. */
  increx(key: Text, options?: IncrexOptions<number | bigint>): Incremented<number | bigint>;

  /** As `increx`, for a decimal number. */
  increxFloat(key: Text, options?: IncrexOptions<number | string>): Incremented<number>;

  /** Bytes of the value then. */
  append(key: Text, value: Text): number;

  /** Bytes of the value, 0 without a key. */
  strlen(key: Text): number;

  /** Bytes `start` to `end`, both included; negative ones count from the end. */
  getrange(key: Text, start: number, end: number): string;

  getrangeBuffer(key: Text, start: number, end: number): Buffer;

  /** Writes over a value from byte `offset` on; bytes of the value then. */
  setrange(key: Text, offset: number, value: Text): number;

  /** The longest common subsequence of two values. */
  lcs(key1: Text, key2: Text): string;

  lcsBuffer(key1: Text, key2: Text): Buffer;

  /** Its length in bytes. */
  lcsLength(key1: Text, key2: Text): number;
}

export const STRING_CODECS: Codecs<StringMethods> = {
  get: asText("GET", (key) => [key]),
  getBuffer: asBytes("GET", (key) => [key]),
  set: asText("SET", (key, value, options) =>
    options === undefined ? [key, value] : setWords(key, value, options),
  ),
  setGetBuffer: asBytes("SET", (key, value, options = {}) => {
    const words = setWords(key, value, options);
    if (options.GET !== true) words.push("GET");
    return words;
  }),
  setnx: asText("SETNX", (key, value) => [key, value], isOne),
  setex: asText("SETEX", (key, seconds, value) => [key, seconds, value]),
  psetex: asText("PSETEX", (key, milliseconds, value) => [key, milliseconds, value]),
  getset: asText("GETSET", (key, value) => [key, value]),
  getsetBuffer: asBytes("GETSET", (key, value) => [key, value]),
  getdel: asText("GETDEL", (key) => [key]),
  getdelBuffer: asBytes("GETDEL", (key) => [key]),
  getex: asText("GETEX", (key, options = {}) => getexWords(key, options)),
  getexBuffer: asBytes("GETEX", (key, options = {}) => getexWords(key, options)),
  mget: asText("MGET", (...keys) => keys),
  mgetBuffer: asBytes("MGET", (...keys) => keys),
  mset: asText("MSET", (pairs) => pairWords(pairs)),
  msetnx: asText("MSETNX", (pairs) => pairWords(pairs), isOne),
  msetex: asText(
    "MSETEX",
    (pairs, options = {}) => {
      checkOptions(options, MSETEX_OPTIONS, "msetex({ key: value }, { EX: 60 })");
      const data = pairWords(pairs);
      const words: Word[] = [data.length / 2, ...data];
      for (const flag of ["NX", "XX", "KEEPTTL"] as const)
        if (options[flag] === true) words.push(flag);
      addExpiry(words, options);
      return words;
    },
    isOne,
  ),
  delex: asText(
    "DELEX",
    (key, options) => {
      checkOptions(options, DELEX_OPTIONS, "delex(key, { IFEQ: token })");
      const words: Word[] = [key];
      addComparison(words, options);
      // An undefined token must not release somebody else's lock.
      if (words.length === 1)
        throw new TypeError("delex needs a comparison: delex(key, { IFEQ: token })");
      return words;
    },
    isOne,
  ),
  digest: asText("DIGEST", (key) => [key]),
  incr: asText("INCR", (key) => [key]),
  decr: asText("DECR", (key) => [key]),
  incrby: asText("INCRBY", (key, increment) => [key, increment]),
  decrby: asText("DECRBY", (key, decrement) => [key, decrement]),
  incrbyfloat: asText("INCRBYFLOAT", (key, increment) => [key, increment]),
  increx: asText(
    "INCREX",
    (key, options = {}) => increxWords(key, "BYINT", options),
    incremented<number | bigint>,
  ),
  increxFloat: asText(
    "INCREX",
    (key, options = {}) => increxWords(key, "BYFLOAT", options),
    incremented<number>,
  ),
  append: asText("APPEND", (key, value) => [key, value]),
  strlen: asText("STRLEN", (key) => [key]),
  getrange: asText("GETRANGE", (key, start, end) => [key, start, end]),
  getrangeBuffer: asBytes("GETRANGE", (key, start, end) => [key, start, end]),
  setrange: asText("SETRANGE", (key, offset, value) => [key, offset, value]),
  lcs: asText("LCS", (key1, key2) => [key1, key2]),
  lcsBuffer: asBytes("LCS", (key1, key2) => [key1, key2]),
  lcsLength: asText("LCS", (key1, key2) => [key1, key2, "LEN"]),
};

/** Options are read before a call begins: to read one may run code of the caller's. */
function setWords(key: Text, value: Text, options: SetOptions): Word[] {
  checkOptions(options, SET_OPTIONS, SET_EXAMPLE);
  const words: Word[] = [key, value];
  if (options.NX === true) words.push("NX");
  if (options.XX === true) words.push("XX");
  if (options.GET === true) words.push("GET");
  if (options.KEEPTTL === true) words.push("KEEPTTL");
  addComparison(words, options);
  addExpiry(words, options);
  return words;
}

function increxWords(key: Text, by: string, options: IncrexOptions<Word>): Word[] {
  checkOptions(options, INCREX_OPTIONS, "increx(key, { UBOUND: 100, EX: 60, ENX: true })");
  const words: Word[] = [key, by, options.BY ?? 1];
  if (options.LBOUND !== undefined) words.push("LBOUND", options.LBOUND);
  if (options.UBOUND !== undefined) words.push("UBOUND", options.UBOUND);
  for (const flag of ["SATURATE", "PERSIST", "ENX"] as const)
    if (options[flag] === true) words.push(flag);
  addExpiry(words, options);
  return words;
}

function incremented<N>([value, applied]: [N, N]): Incremented<N> {
  return { value, applied };
}

function addComparison(words: Word[], options: CompareOptions): void {
  for (const name of COMPARISONS) {
    const value = options[name];
    if (value !== undefined) words.push(name, value);
  }
}

/** Adds the time that options say, if any. */
export function addExpiry(words: Word[], options: ExpiryOptions): void {
  for (const name of EXPIRY) {
    const time = options[name];
    if (time !== undefined) words.push(name, time);
  }
}

function getexWords(key: Text, options: GetexOptions): Word[] {
  checkOptions(options, GETEX_OPTIONS, GETEX_EXAMPLE);
  const words: Word[] = [key];
  if (options.PERSIST === true) words.push("PERSIST");
  addExpiry(words, options);
  return words;
}

/** Keys or fields with their values, one after the other. */
export function pairWords(pairs: Pairs): Text[] {
  if (typeof pairs !== "object" || pairs === null || ArrayBuffer.isView(pairs)) {
    throw new TypeError(`pairs are ${kindOf(pairs)}: an object, a Map or a list of [key, value]`);
  }
  const words: Text[] = [];
  const list = Symbol.iterator in pairs ? pairs : Object.entries(pairs);
  for (const pair of list as Iterable<readonly [Text, Text]>) {
    if (!Array.isArray(pair) || pair.length !== 2) {
      throw new TypeError(`pair ${words.length / 2 + 1} is ${kindOf(pair)}: write [key, value]`);
    }
    words.push(pair[0], pair[1]);
  }
  return words;
}
