/** Set methods. Members are returned as an array, in no particular order. */
import { asBytes, asText, type Codecs, isOne } from "./codec.ts";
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
  listOf,
  type Many,
  type Text,
  type Value,
  type Word,
} from "./words.ts";

export interface SetMethods {
  /** Adds members, and returns how many were new. */
  sadd(key: Text, ...members: Many<Value>): number;

  /** Removes members, and returns how many existed. */
  srem(key: Text, ...members: Many<Value>): number;

  /** Returns the number of members, or 0 if the key is missing. */
  scard(key: Text): number;

  /** Returns true if the set contains `member`. */
  sismember(key: Text, member: Value): boolean;

  /** Like `sismember`, for several members. */
  smismember(key: Text, ...members: Many<Value>): boolean[];

  /** Returns all members, or an empty array if the key is missing. */
  smembers(key: Text): string[];

  smembersBuffer(key: Text): Buffer[];

  /** Moves a member to another set. Returns false if it is not in `source`. */
  smove(source: Text, destination: Text, member: Value): boolean;

  /** Returns a random member, or null if the key is missing. */
  srandmember(key: Text): string | null;

  /** Returns up to `count` distinct members. A negative `count` allows repeats. */
  srandmember(key: Text, count: number): string[];

  srandmemberBuffer(key: Text): Buffer | null;

  srandmemberBuffer(key: Text, count: number): Buffer[];

  /** Removes and returns a random member, or null if the key is missing. */
  spop(key: Text): string | null;

  /** Removes and returns up to `count` random members. */
  spop(key: Text, count: number): string[];

  spopBuffer(key: Text): Buffer | null;

  spopBuffer(key: Text, count: number): Buffer[];

  /** Returns the intersection of the sets. */
  sinter(...keys: Many<Text>): string[];

  sinterBuffer(...keys: Many<Text>): Buffer[];

  /** Returns the size of the intersection, counting up to `limit` (default 0: no limit). */
  sintercard(keys: readonly Text[], limit?: number): number;

  /** Like `sintercard`, for the union. */
  sunioncard(keys: readonly Text[], limit?: number): number;

  /** Like `sintercard`, for the difference. */
  sdiffcard(keys: readonly Text[], limit?: number): number;

  /** Returns the union of the sets. */
  sunion(...keys: Many<Text>): string[];

  sunionBuffer(...keys: Many<Text>): Buffer[];

  /** Returns the members of the first set that are in none of the others. */
  sdiff(...keys: Many<Text>): string[];

  sdiffBuffer(...keys: Many<Text>): Buffer[];

  /** Stores the result of `sinter` in `destination`, and returns its size. */
  sinterstore(destination: Text, ...keys: Many<Text>): number;

  /** Stores the result of `sunion` in `destination`, and returns its size. */
  sunionstore(destination: Text, ...keys: Many<Text>): number;

  /** Stores the result of `sdiff` in `destination`, and returns its size. */
  sdiffstore(destination: Text, ...keys: Many<Text>): number;

  /** Like `scan`, for the members of a set. */
  sscan(key: Text, cursor: string | number, options?: ElementScanOptions): ElementPage<string>;

  sscanBuffer(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<Buffer>;

  /** Like `scanIterator`, for the members of a set. */
  sscanIterator(key: Text, options?: ElementScanOptions): Generator<string, void, undefined>;

  sscanBufferIterator(key: Text, options?: ElementScanOptions): Generator<Buffer, void, undefined>;
}

function cardinalityWords(keys: readonly Text[], limit = 0): Word[] {
  return [...countedList(keys), "LIMIT", limit];
}

export const SET_CODECS: Codecs<SetMethods> = {
  sadd: asText("SADD", keyAndList),
  srem: asText("SREM", keyAndList),
  scard: asText("SCARD", (key) => [key]),
  sismember: asText("SISMEMBER", (key, member) => [key, member], isOne),
  smismember: asText("SMISMEMBER", keyAndList, (found: number[]) => found.map(isOne)),
  smembers: asText("SMEMBERS", (key) => [key]),
  smembersBuffer: asBytes("SMEMBERS", (key) => [key]),
  smove: asText("SMOVE", (source, destination, member) => [source, destination, member], isOne),
  srandmember: asText("SRANDMEMBER", countedWords),
  srandmemberBuffer: asBytes("SRANDMEMBER", countedWords),
  spop: asText("SPOP", countedWords),
  spopBuffer: asBytes("SPOP", countedWords),
  sinter: asText("SINTER", (...keys) => listOf(keys)),
  sinterBuffer: asBytes("SINTER", (...keys) => listOf(keys)),
  sintercard: asText("SINTERCARD", cardinalityWords),
  sunioncard: asText("SUNIONCARD", cardinalityWords),
  sdiffcard: asText("SDIFFCARD", cardinalityWords),
  sunion: asText("SUNION", (...keys) => listOf(keys)),
  sunionBuffer: asBytes("SUNION", (...keys) => listOf(keys)),
  sdiff: asText("SDIFF", (...keys) => listOf(keys)),
  sdiffBuffer: asBytes("SDIFF", (...keys) => listOf(keys)),
  sinterstore: asText("SINTERSTORE", (destination, ...keys) => [destination, ...listOf(keys)]),
  sunionstore: asText("SUNIONSTORE", (destination, ...keys) => [destination, ...listOf(keys)]),
  sdiffstore: asText("SDIFFSTORE", (destination, ...keys) => [destination, ...listOf(keys)]),
  sscan: asText("SSCAN", elementScanWords("sscan"), (page: RawPage<string>) =>
    elementPage(page, (members) => members),
  ),
  sscanBuffer: asBytes("SSCAN", elementScanWords("sscanBuffer"), (page: RawPage<Buffer>) =>
    elementPage(page, (members) => members),
  ),
};
