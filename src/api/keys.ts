/**
 * Commands on keys of any type and on databases, as methods. Every method is the Redis command of
 * its name: its errors are thrown as StoreError.
 */
import { asBytes, asText, type Codecs, isOne } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import type { RawPage } from "./scan.ts";
import type { Text, Word } from "./words.ts";

const SCAN_OPTIONS = optionKinds(["MATCH", "COUNT", "TYPE"], []);
const COPY_OPTIONS = optionKinds(["DB"], ["REPLACE"]);

/** When EXPIRE and its like apply: no expiry yet, one already, later than it, earlier than it. */
export type ExpireCondition = "NX" | "XX" | "GT" | "LT";

export type ScanOptions = {
  /** A glob pattern. */
  MATCH?: Text | undefined;
  /** How many keys to look at in one call; 10 if not said. */
  COUNT?: number | undefined;
  /** Only keys of this type. */
  TYPE?: string | undefined;
};

/** `cursor` is "0" when the walk is over. */
export type ScanPage<Key> = { cursor: string; keys: Key[] };

export type CopyOptions = { DB?: number | undefined; REPLACE?: boolean | undefined };

export interface KeyMethods {
  /** How many of the keys there were. */
  del(...keys: Text[]): number;

  /** As `del`. */
  unlink(...keys: Text[]): number;

  /** How many of the keys there are; one that is named twice counts twice. */
  exists(...keys: Text[]): number;

  /** Marks keys as used; how many of them there are. */
  touch(...keys: Text[]): number;

  /** "string", or "none" for a key that is not there. */
  type(key: Text): string;

  /** All keys that match a glob pattern. Looks at every key: `scanIterator` does it in pieces. */
  keys(pattern: Text): string[];

  keysBuffer(pattern: Text): Buffer[];

  /** One step of a walk over all keys, which begins and ends with cursor "0". */
  scan(cursor: string | number, options?: ScanOptions): ScanPage<string>;

  scanBuffer(cursor: string | number, options?: ScanOptions): ScanPage<Buffer>;

  /**
   * Walks over all keys, a few at a time. Keys that are there all the while come once at least;
   * others may come or not.
   */
  scanIterator(options?: ScanOptions): Generator<string, void, undefined>;

  scanBufferIterator(options?: ScanOptions): Generator<Buffer, void, undefined>;

  /** Any key, null if there is none. */
  randomkey(): string | null;

  randomkeyBuffer(): Buffer | null;

  /** Throws if there is no such key. */
  rename(key: Text, newKey: Text): "OK";

  /** False if `newKey` is there already. */
  renamenx(key: Text, newKey: Text): boolean;

  /** False if there is no source, or a destination and no REPLACE. */
  copy(source: Text, destination: Text, options?: CopyOptions): boolean;

  /** Moves a key to another database; false if it is not here, or there already. */
  move(key: Text, db: number): boolean;

  /** Lets a key expire in so many seconds; false if there is none or the condition does not hold. */
  expire(key: Text, seconds: number, condition?: ExpireCondition): boolean;

  /** As `expire`, in milliseconds. */
  pexpire(key: Text, milliseconds: number, condition?: ExpireCondition): boolean;

  /** As `expire`, at a unix time in seconds. */
  expireat(key: Text, unixSeconds: number, condition?: ExpireCondition): boolean;

  /** As `expire`, at a unix time in milliseconds. */
  pexpireat(key: Text, unixMilliseconds: number, condition?: ExpireCondition): boolean;

  /** Seconds left; -1 without expiry, -2 without a key. */
  ttl(key: Text): number;

  /** Milliseconds left; -1 without expiry, -2 without a key. */
  pttl(key: Text): number;

  /** Unix time in seconds at which a key expires; -1 without expiry, -2 without a key. */
  expiretime(key: Text): number;

  /** As `expiretime`, in milliseconds. */
  pexpiretime(key: Text): number;

  /** Takes the expiry away; false if there is none. */
  persist(key: Text): boolean;

  /** Keys of this database, those that have expired and nobody met included. */
  dbsize(): number;

  /** Removes all keys of this database; their memory is freed in the background. */
  flushdb(): "OK";

  /** Removes all keys of all databases. */
  flushall(): "OK";

  /** Exchanges two databases. */
  swapdb(a: number, b: number): "OK";

  /** How the value is kept: "int", "embstr", "raw"; null without a key. */
  objectEncoding(key: Text): string | null;

  /** Seconds since the key was used; null without a key. */
  objectIdletime(key: Text): number | null;

  /** How often the key was used, on a logarithmic scale; under an LFU policy only. */
  objectFreq(key: Text): number | null;

  /** How many refer to the value; null without a key. */
  objectRefcount(key: Text): number | null;
}

export const KEY_CODECS: Codecs<KeyMethods> = {
  del: asText("DEL", (...keys) => keys),
  unlink: asText("UNLINK", (...keys) => keys),
  exists: asText("EXISTS", (...keys) => keys),
  touch: asText("TOUCH", (...keys) => keys),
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
