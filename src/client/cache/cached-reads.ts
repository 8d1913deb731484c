/** Which reads are cached, and how to learn when their results expire. */
import { AS_BUFFERS, type Reading } from "../../api/reply-decoder.ts";
import { type CommandInfo, keysOf } from "../command-info.ts";
import type { Word } from "../connection.ts";
import type { Request } from "../peers.ts";

/**
 * What can expire under a result: its keys, also the fields that the request names or that the
 * reply lists, or also fields that neither names. A hash ends with its last field.
 */
type Expiring = "keys" | "named fields" | "listed fields" | "unknown fields";

const READS: Readonly<Record<Expiring, readonly string[]>> = {
  keys: [
    "GET MGET STRLEN GETRANGE DIGEST LCS GETBIT BITCOUNT BITPOS LLEN LRANGE LINDEX LPOS",
    "SCARD SISMEMBER SMISMEMBER SMEMBERS SINTER SUNION SDIFF",
    "ZCARD ZSCORE ZMSCORE ZRANK ZREVRANK ZCOUNT ZLEXCOUNT ZRANGE",
    "GEOPOS GEODIST GEOHASH GEOSEARCH XLEN XRANGE XREVRANGE",
    "ARGET ARMGET ARGETRANGE ARCOUNT ARLEN",
    "JSON.GET JSON.TYPE JSON.STRLEN JSON.ARRINDEX JSON.ARRLEN JSON.OBJKEYS JSON.OBJLEN",
  ],
  "named fields": ["HGET HMGET HEXISTS HSTRLEN"],
  "listed fields": ["HGETALL"],
  "unknown fields": ["HKEYS HVALS HLEN EXISTS TYPE"],
};

/** By the command's name, as typed methods spell it. Each has a key as its first argument. */
export const CACHED_READS: ReadonlyMap<Word, Expiring> = new Map(
  Object.entries(READS).flatMap(([expiring, lines]) =>
    lines.flatMap((line) => line.split(" ").map((name) => [name, expiring as Expiring] as const)),
  ),
);

/** The requests that give every time to live on which a result depends. Null if there are none. */
export function expiryQuestions(
  commands: CommandInfo,
  words: Request,
  entry: { decode(reading: Reading): unknown },
): Request[] | null {
  const expiring = CACHED_READS.get(words[0]!);
  const ofKeys = keysOf(commands.of(words), words).map((key) => ["PTTL", key]);
  // On a server without HPTTL, no field expires.
  if (expiring === "keys" || !commands.of(["HPTTL"]).isRead) return ofKeys;
  if (expiring === "unknown fields") return null;
  const fields =
    expiring === "named fields"
      ? words.slice(2)
      : [...(entry.decode(AS_BUFFERS) as Map<Buffer, Buffer>).keys()];
  if (fields.length === 0) return null;
  return [...ofKeys, ["HPTTL", words[1]!, "FIELDS", fields.length, ...fields]];
}
