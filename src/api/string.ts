/**
 * String methods. Keys and values are bytes, or strings that are stored as UTF-8. Methods named
 * ...Buffer return bytes. An integer is a number if that is exact, and otherwise a bigint.
 */
import { asBytes, asText, type Codecs, isOne } from "./codec.ts";
import { checkOptions, kindOf, optionKinds } from "./options.ts";
import { listOf, type Many, type Text, type Value, type Word } from "./words.ts";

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

/** When to expire. Give at most one option. */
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

/** A condition on the current value. Give at most one. A missing key passes IFNE and IFDNE. */
export type CompareOptions = {
  /** Only if the value equals this. */
  IFEQ?: Text | undefined;
  /** Only if the value differs from this. */
  IFNE?: Text | undefined;
  /** Only if the value has this digest. */
  IFDEQ?: string | undefined;
  /** Only if the value has a different digest. */
  IFDNE?: string | undefined;
};

export type MsetexOptions = ExpiryOptions & {
  /** Keep the keys' expiry times. */
  KEEPTTL?: boolean | undefined;
  /** Only if none of the keys exists. */
  NX?: boolean | undefined;
  /** Only if all of the keys exist. */
  XX?: boolean | undefined;
};

export type SetOptions = ExpiryOptions &
  CompareOptions & {
    /** Keep the key's expiry time. */
    KEEPTTL?: boolean | undefined;
    /** Only if the key does not exist. */
    NX?: boolean | undefined;
    /** Only if the key exists. */
    XX?: boolean | undefined;
    /** Return the old value. */
    GET?: boolean | undefined;
  };

export type GetexOptions = ExpiryOptions & {
  /** Remove the expiry. */
  PERSIST?: boolean | undefined;
};

export type IncrexOptions<N> = GetexOptions & {
  /** The increment, 1 by default. */
  BY?: N | undefined;
  /** A result outside LBOUND and UBOUND is not applied, unless SATURATE clamps it to the bound. */
  LBOUND?: N | undefined;
  UBOUND?: N | undefined;
  SATURATE?: boolean | undefined;
  /** Set the expiry only if the key has none. */
  ENX?: boolean | undefined;
};

/** The value after INCREX, and the increment that was applied. */
export type Incremented<N> = { value: N; applied: N };

/** Names with their values: an object, a Map, or any iterable of pairs. */
export type Pairs = Readonly<Record<string, Text>> | Iterable<readonly [Text, Text]>;

/** Like `Pairs`, with numbers too. A value of an interface is accepted as well. */
export type ValuePairs = Readonly<Record<string, Value>> | Iterable<readonly [Value, Value]>;

export interface StringMethods {
  /** Returns the value of a key, or null if it is missing. */
  get(key: Text): string | null;

  /** Like `get`, but returns a Buffer. */
  getBuffer(key: Text): Buffer | null;

  /** Sets a key. With GET, returns the old value, or null if there was none. */
  set(key: Text, value: Value, options: SetOptions & { GET: true }): string | null;

  /** Sets a key. Returns "OK", or null if a condition was not met. */
  set(key: Text, value: Value, options?: SetOptions & { GET?: false | undefined }): "OK" | null;

  /** Sets a key. Returns "OK", or null if a condition was not met; with GET, the old value. */
  set(key: Text, value: Value, options?: SetOptions): string | null;

  /** Like `set` with GET, but returns the old value as a Buffer. */
  setGetBuffer(key: Text, value: Value, options?: SetOptions): Buffer | null;

  /** Sets a key unless it exists. Returns true if it was set. */
  setnx(key: Text, value: Value): boolean;

  /** Sets a key with a time to live in seconds. */
  setex(key: Text, seconds: number, value: Value): "OK";

  /** Sets a key with a time to live in milliseconds. */
  psetex(key: Text, milliseconds: number, value: Value): "OK";

  /** Sets a value and returns the old one. */
  getset(key: Text, value: Value): string | null;

  getsetBuffer(key: Text, value: Value): Buffer | null;

  /** Like `get`, but also deletes the key. */
  getdel(key: Text): string | null;

  getdelBuffer(key: Text): Buffer | null;

  /** Like `get`, but also sets or removes the key's expiry. */
  getex(key: Text, options?: GetexOptions): string | null;

  getexBuffer(key: Text, options?: GetexOptions): Buffer | null;

  /** Returns the values of keys atomically, with null for a key that is missing or not a string. */
  mget(...keys: Many<Text>): (string | null)[];

  mgetBuffer(...keys: Many<Text>): (Buffer | null)[];

  /** Sets several keys atomically. */
  mset(pairs: ValuePairs): "OK";

  /** Like `mset`, but sets nothing and returns false if any of the keys exists. */
  msetnx(pairs: ValuePairs): boolean;

  /** Like `mset`, with an expiry or a condition. Returns false if the condition was not met. */
  msetex(pairs: ValuePairs, options?: MsetexOptions): boolean;

  /** Deletes a key if its value passes the comparison. Returns true if it was deleted. */
  delex(key: Text, options: CompareOptions): boolean;

  /** Returns a value's digest for IFDEQ and IFDNE, or null if the key is missing. */
  digest(key: Text): string | null;

  /** Like `incrby` with an increment of 1. */
  incr(key: Text): number | bigint;

  /** Like `decrby` with a decrement of 1. */
  decr(key: Text): number | bigint;

  /** Adds to an integer, which is 0 if missing. Returns the new value, as a bigint from 2^53. */
  incrby(key: Text, increment: number | bigint): number | bigint;

  /** Like `incrby`, but subtracts. */
  decrby(key: Text, decrement: number | bigint): number | bigint;

  /** Adds to a decimal number. Returns the new value as a string, with up to 17 decimals. */
  incrbyfloat(key: Text, increment: number | string): string;

  /** Increments an integer within bounds and sets its expiry, as a rate limiter needs. */
  increx(key: Text, options?: IncrexOptions<number | bigint>): Incremented<number | bigint>;

  /** Like `increx`, for a decimal number. */
  increxFloat(key: Text, options?: IncrexOptions<number | string>): Incremented<number>;

  /** Appends to a string, and returns its new length in bytes. */
  append(key: Text, value: Value): number;

  /** Returns the length of a string in bytes, or 0 if the key is missing. */
  strlen(key: Text): number;

  /** Returns the bytes from `start` to `end`, inclusive. Negative offsets count from the end. */
  getrange(key: Text, start: number, end: number): string;

  getrangeBuffer(key: Text, start: number, end: number): Buffer;

  /** Overwrites a string from byte `offset`, and returns its new length in bytes. */
  setrange(key: Text, offset: number, value: Value): number;

  /** Returns the longest common subsequence of two strings. */
  lcs(key1: Text, key2: Text): string;

  lcsBuffer(key1: Text, key2: Text): Buffer;

  /** Like `lcs`, but returns the length in bytes. */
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
  mget: asText("MGET", (...keys) => listOf(keys)),
  mgetBuffer: asBytes("MGET", (...keys) => listOf(keys)),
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

/** Options are read before the call begins, because a getter may run the caller's code. */
function setWords(key: Text, value: Value, options: SetOptions): Word[] {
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

/** Options are read by their names, which is several times faster than a loop over those. */
function addComparison(words: Word[], { IFDEQ, IFDNE, IFEQ, IFNE }: CompareOptions): void {
  if (IFEQ !== undefined) words.push("IFEQ", IFEQ);
  if (IFNE !== undefined) words.push("IFNE", IFNE);
  if (IFDEQ !== undefined) words.push("IFDEQ", IFDEQ);
  if (IFDNE !== undefined) words.push("IFDNE", IFDNE);
}

/** Appends the expiry option, if there is one. */
export function addExpiry(words: Word[], { EX, EXAT, PX, PXAT }: ExpiryOptions): void {
  if (EX !== undefined) words.push("EX", EX);
  if (PX !== undefined) words.push("PX", PX);
  if (EXAT !== undefined) words.push("EXAT", EXAT);
  if (PXAT !== undefined) words.push("PXAT", PXAT);
}

function getexWords(key: Text, options: GetexOptions): Word[] {
  checkOptions(options, GETEX_OPTIONS, GETEX_EXAMPLE);
  const words: Word[] = [key];
  if (options.PERSIST === true) words.push("PERSIST");
  addExpiry(words, options);
  return words;
}

/** Flattens pairs into alternating names and values. */
export function pairWords(pairs: ValuePairs, words: Value[] = []): Value[] {
  if (typeof pairs !== "object" || pairs === null || ArrayBuffer.isView(pairs)) {
    throw new TypeError(`pairs are ${kindOf(pairs)}: an object, a Map or a list of [key, value]`);
  }
  if (!(Symbol.iterator in pairs)) {
    for (const name of Object.keys(pairs)) words.push(name, pairs[name]!);
    return words;
  }
  const start = words.length;
  for (const pair of pairs as Iterable<readonly [Value, Value]>) {
    if (!Array.isArray(pair) || pair.length !== 2) {
      throw new TypeError(
        `pair ${(words.length - start) / 2 + 1} is ${kindOf(pair)}: write [key, value]`,
      );
    }
    words.push(pair[0], pair[1]);
  }
  return words;
}
