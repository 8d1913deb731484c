/** Commands on sets, as methods. Members come as an array, in no order. */
import { asBytes, asText, type Codecs, isOne } from "./codec.ts";
import {
  type ElementPage,
  type ElementScanOptions,
  elementPage,
  elementScanWords,
  type RawPage,
} from "./scan.ts";
import { countedWords, type Text } from "./words.ts";

export interface SetMethods {
  /** Adds members; how many of them are new. */
  sadd(key: Text, ...members: Text[]): number;

  /** Removes members; how many of them there were. */
  srem(key: Text, ...members: Text[]): number;

  /** Number of members, 0 without a key. */
  scard(key: Text): number;

  sismember(key: Text, member: Text): boolean;

  /** As `sismember`, for several members. */
  smismember(key: Text, ...members: Text[]): boolean[];

  /** All members, none without a key. */
  smembers(key: Text): string[];

  smembersBuffer(key: Text): Buffer[];

  /** Moves a member to another set; false if it is not in the first one. */
  smove(source: Text, destination: Text, member: Text): boolean;

  /** A member by chance, null without a key. */
  srandmember(key: Text): string | null;

  /** Up to so many different ones; with a negative count as many, and some may come again. */
  srandmember(key: Text, count: number): string[];

  srandmemberBuffer(key: Text): Buffer | null;

  srandmemberBuffer(key: Text, count: number): Buffer[];

  /** Takes a member by chance out of the set, null without a key. */
  spop(key: Text): string | null;

  /** Takes up to so many. */
  spop(key: Text, count: number): string[];

  spopBuffer(key: Text): Buffer | null;

  spopBuffer(key: Text, count: number): Buffer[];

  /** Members that all sets have. */
  sinter(...keys: Text[]): string[];

  sinterBuffer(...keys: Text[]): Buffer[];

  /** How many members all sets have; it stops counting at `limit`. Default: `limit` 0. */
  sintercard(keys: readonly Text[], limit?: number): number;

  /** Members that any set has. */
  sunion(...keys: Text[]): string[];

  sunionBuffer(...keys: Text[]): Buffer[];

  /** Members of the first set that no other one has. */
  sdiff(...keys: Text[]): string[];

  sdiffBuffer(...keys: Text[]): Buffer[];

  /** Makes what `sinter` finds the set of `destination`; how many members that has. */
  sinterstore(destination: Text, ...keys: Text[]): number;

  /** As `sinterstore`, with what `sunion` finds. */
  sunionstore(destination: Text, ...keys: Text[]): number;

  /** As `sinterstore`, with what `sdiff` finds. */
  sdiffstore(destination: Text, ...keys: Text[]): number;

  /** One step of a walk over the members, which begins and ends with cursor "0". */
  sscan(key: Text, cursor: string | number, options?: ElementScanOptions): ElementPage<string>;

  sscanBuffer(
    key: Text,
    cursor: string | number,
    options?: ElementScanOptions,
  ): ElementPage<Buffer>;

  /** Walks over all members, a few at a time, as `scanIterator` does over keys. */
  sscanIterator(key: Text, options?: ElementScanOptions): Generator<string, void, undefined>;

  sscanBufferIterator(key: Text, options?: ElementScanOptions): Generator<Buffer, void, undefined>;
}

export const SET_CODECS: Codecs<SetMethods> = {
  sadd: asText("SADD", (key, ...members) => [key, ...members]),
  srem: asText("SREM", (key, ...members) => [key, ...members]),
  scard: asText("SCARD", (key) => [key]),
  sismember: asText("SISMEMBER", (key, member) => [key, member], isOne),
  smismember: asText(
    "SMISMEMBER",
    (key, ...members) => [key, ...members],
    (found: number[]) => found.map(isOne),
  ),
  smembers: asText("SMEMBERS", (key) => [key]),
  smembersBuffer: asBytes("SMEMBERS", (key) => [key]),
  smove: asText("SMOVE", (source, destination, member) => [source, destination, member], isOne),
  srandmember: asText("SRANDMEMBER", countedWords),
  srandmemberBuffer: asBytes("SRANDMEMBER", countedWords),
  spop: asText("SPOP", countedWords),
  spopBuffer: asBytes("SPOP", countedWords),
  sinter: asText("SINTER", (...keys) => keys),
  sinterBuffer: asBytes("SINTER", (...keys) => keys),
  sintercard: asText("SINTERCARD", (keys, limit = 0) => [keys.length, ...keys, "LIMIT", limit]),
  sunion: asText("SUNION", (...keys) => keys),
  sunionBuffer: asBytes("SUNION", (...keys) => keys),
  sdiff: asText("SDIFF", (...keys) => keys),
  sdiffBuffer: asBytes("SDIFF", (...keys) => keys),
  sinterstore: asText("SINTERSTORE", (destination, ...keys) => [destination, ...keys]),
  sunionstore: asText("SUNIONSTORE", (destination, ...keys) => [destination, ...keys]),
  sdiffstore: asText("SDIFFSTORE", (destination, ...keys) => [destination, ...keys]),
  sscan: asText("SSCAN", elementScanWords("sscan"), (page: RawPage<string>) =>
    elementPage(page, (members) => members),
  ),
  sscanBuffer: asBytes("SSCAN", elementScanWords("sscanBuffer"), (page: RawPage<Buffer>) =>
    elementPage(page, (members) => members),
  ),
};
