/**
 * Methods for keys of any type, and for databases. Each runs the Redis command of the same name,
 * and throws its errors as a StoreError.
 */
import { asBytes, asText, type Codecs, isOne } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import type { RawPage } from "./scan.ts";
import { listOf, type Many, type Text, type Word } from "./words.ts";

const SCAN_OPTIONS = optionKinds(["MATCH", "COUNT", "TYPE"], []);
const COPY_OPTIONS = optionKinds(["DB"], ["REPLACE"]);

/** Set the expiry only if it is absent (NX), present (XX), extended (GT) or shortened (LT). */
export type ExpireCondition = "NX" | "XX" | "GT" | "LT";

export type ScanOptions = {
  /** A glob pattern. */
  MATCH?: Text | undefined;
  /** How many keys to examine in one call; 10 by default. */
  COUNT?: number | undefined;
  /** Only keys of this type. */
  TYPE?: string | undefined;
};

/** One page of a scan. `cursor` is "0" on the last page. */
export type ScanPage<Key> = { cursor: string; keys: Key[] };

export type CopyOptions = { DB?: number | undefined; REPLACE?: boolean | undefined };

export interface KeyMethods {
  /** Deletes keys, and returns how many existed. */
  del(...keys: Many<Text>): number;

  /** The same as `del`. */
  unlink(...keys: Many<Text>): number;

  /** Returns how many of the keys exist. A key that is given twice counts twice. */
  exists(...keys: Many<Text>): number;

  /** Updates the access time of keys, and returns how many exist. */
  touch(...keys: Many<Text>): number;

  /** Returns the type of a key, such as "string" or "hash", or "none" if it is missing. */
  type(key: Text): string;

  /** Returns all keys that match a glob pattern. On a large database, prefer `scanIterator`. */
  keys(pattern: Text): string[];

  keysBuffer(pattern: Text): Buffer[];

  /** Returns a page of keys and the next cursor. A scan starts and ends with the cursor "0". */
  scan(cursor: string | number, options?: ScanOptions): ScanPage<string>;

  scanBuffer(cursor: string | number, options?: ScanOptions): ScanPage<Buffer>;

  /**
   * Iterates over all keys, fetching a page at a time. A key that exists throughout is returned at
   * least once. One that is added or deleted meanwhile may be missed.
   */
  scanIterator(options?: ScanOptions): Generator<string, void, undefined>;

  scanBufferIterator(options?: ScanOptions): Generator<Buffer, void, undefined>;

  /** Returns a random key, or null if the database is empty. */
  randomkey(): string | null;

  randomkeyBuffer(): Buffer | null;

  /** Renames a key, overwriting `newKey`. Throws if `key` is missing. */
  rename(key: Text, newKey: Text): "OK";

  /** Like `rename`, but does nothing and returns false if `newKey` exists. */
  renamenx(key: Text, newKey: Text): boolean;

  /** Copies a key. Returns false if it is missing, or if `destination` exists without REPLACE. */
  copy(source: Text, destination: Text, options?: CopyOptions): boolean;

  /** Moves a key to another database. Returns false if it is missing here or exists there. */
  move(key: Text, db: number): boolean;

  /** Sets a time to live. Returns false if the key is missing or the condition is not met. */
  expire(key: Text, seconds: number, condition?: ExpireCondition): boolean;

  /** Like `expire`, in milliseconds. */
  pexpire(key: Text, milliseconds: number, condition?: ExpireCondition): boolean;

  /** Like `expire`, with a Unix time in seconds. */
  expireat(key: Text, unixSeconds: number, condition?: ExpireCondition): boolean;

  /** Like `expire`, with a Unix time in milliseconds. */
  pexpireat(key: Text, unixMilliseconds: number, condition?: ExpireCondition): boolean;

  /** Returns a key's time to live in seconds, -1 if it has none, or -2 if the key is missing. */
  ttl(key: Text): number;

  /** Like `ttl`, in milliseconds. */
  pttl(key: Text): number;

  /** Like `ttl`, but returns the Unix time in seconds at which the key expires. */
  expiretime(key: Text): number;

  /** Like `expiretime`, in milliseconds. */
  pexpiretime(key: Text): number;

  /** Removes a key's expiry. Returns false if it had none. */
  persist(key: Text): boolean;

  /** Returns the number of keys in this database, including expired keys not yet removed. */
  dbsize(): number;

  /** Removes all keys of this database; their memory is freed in the background. */
  flushdb(): "OK";

  /** Removes all keys of all databases. */
  flushall(): "OK";

  /** Swaps the contents of two databases. */
  swapdb(a: number, b: number): "OK";

  /** Returns the value's encoding, such as "int" or "listpack", or null if the key is missing. */
  objectEncoding(key: Text): string | null;

  /** Returns the seconds since the key was last accessed, or null if it is missing. */
  objectIdletime(key: Text): number | null;

  /** Returns the key's logarithmic access counter. Requires an LFU eviction policy. */
  objectFreq(key: Text): number | null;

  /** Returns the value's reference count, or null if the key is missing. */
  objectRefcount(key: Text): number | null;
}

export const KEY_CODECS: Codecs<KeyMethods> = {
  del: asText("DEL", (...keys) => listOf(keys)),
  unlink: asText("UNLINK", (...keys) => listOf(keys)),
  exists: asText("EXISTS", (...keys) => listOf(keys)),
  touch: asText("TOUCH", (...keys) => listOf(keys)),
  type: asText("TYPE", (key) => [key]),
  keys: asText("KEYS", (pattern) => [pattern]),
  keysBuffer: asBytes("KEYS", (pattern) => [pattern]),
  scan: asText("SCAN", (cursor, options = {}) => scanWords(cursor, options), keyPage),
  scanBuffer: asBytes("SCAN", (cursor, options = {}) => scanWords(cursor, options), keyPage),
  randomkey: asText("RANDOMKEY", () => []),
  randomkeyBuffer: asBytes("RANDOMKEY", () => []),
  rename: asText("RENAME", (key, newKey) => [key, newKey]),
  renamenx: asText("RENAMENX", (key, newKey) => [key, newKey], isOne),
  copy: asText(
    "COPY",
    (source, destination, options = {}) => {
      checkOptions(options, COPY_OPTIONS, "copy(source, destination, { REPLACE: true })");
      const words: Word[] = [source, destination];
      if (options.DB !== undefined) words.push("DB", options.DB);
      if (options.REPLACE === true) words.push("REPLACE");
      return words;
    },
    isOne,
  ),
  move: asText("MOVE", (key, db) => [key, db], isOne),
  expire: asText("EXPIRE", expireWords, isOne),
  pexpire: asText("PEXPIRE", expireWords, isOne),
  expireat: asText("EXPIREAT", expireWords, isOne),
  pexpireat: asText("PEXPIREAT", expireWords, isOne),
  ttl: asText("TTL", (key) => [key]),
  pttl: asText("PTTL", (key) => [key]),
  expiretime: asText("EXPIRETIME", (key) => [key]),
  pexpiretime: asText("PEXPIRETIME", (key) => [key]),
  persist: asText("PERSIST", (key) => [key], isOne),
  dbsize: asText("DBSIZE", () => []),
  flushdb: asText("FLUSHDB", () => []),
  flushall: asText("FLUSHALL", () => []),
  swapdb: asText("SWAPDB", (a, b) => [a, b]),
  objectEncoding: asText("OBJECT", (key) => ["ENCODING", key]),
  objectIdletime: asText("OBJECT", (key) => ["IDLETIME", key]),
  objectFreq: asText("OBJECT", (key) => ["FREQ", key]),
  objectRefcount: asText("OBJECT", (key) => ["REFCOUNT", key]),
};

function scanWords(cursor: string | number, options: ScanOptions): Word[] {
  checkOptions(options, SCAN_OPTIONS, 'scan(cursor, { MATCH: "user:*" })');
  const words: Word[] = [cursor];
  if (options.MATCH !== undefined) words.push("MATCH", options.MATCH);
  if (options.COUNT !== undefined) words.push("COUNT", options.COUNT);
  if (options.TYPE !== undefined) words.push("TYPE", options.TYPE);
  return words;
}

function expireWords(key: Text, time: number, condition?: ExpireCondition): Word[] {
  return condition === undefined ? [key, time] : [key, time, condition];
}

function keyPage<Key extends string | Buffer>([cursor, keys]: RawPage<Key>): ScanPage<Key> {
  return { cursor: String(cursor), keys };
}
