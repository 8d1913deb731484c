/** Which generated calls we must answer as Redis does, and how the data of the two is compared. */
import type { Command } from "../../src/commands/core/command.ts";
import type { RespClient } from "../support/resp.ts";
import { show, textsOf } from "../support/resp-parser.ts";
import { DATA_COMMANDS } from "./calls.ts";

/** Their effects or replies are up to chance, the clock, or the order of equal elements. */
const INCOMPARABLE =
  /rand|scan|lex|^(?:spop|hkeys|hvals|hgetall|dump|object.*|h?p?(?:ttl|expiretime)|xinfo.*|xpending|x(?:auto)?claim|pfdebug)$/;
/** Calls that two servers need not answer alike, each with the reason. */
const LEFT_OUT: readonly (readonly [RegExp, string])[] = [
  [/^xadd .* \*( |$)/s, "the ID is made from the clock"],
  [/^xread.* (?:BLOCK|CLAIM)\b/s, "it waits, or goes by idle times"],
  [/ [EP]XAT (?![45]0{12}\b)/, "the key may be counted until the expiry cycle meets it"],
  [
    /^sort(?:_ro)? (?!list:)|^sort.* (?:BY|ALPHA)\b/s,
    "ties; and Redis converts a set that it sorts",
  ],
  [/ BYLEX\b/, "it is undefined unless all scores are equal"],
  [/^set .* IFD(?:EQ|NE) .*GET/s, "Redis sends two replies if the digest is malformed"],
  [/^h?p?expire .* [GL]T\b/s, "equal times compare by the moments of the two calls"],
  [/^lset .* -?\d{10}/s, "Redis cuts the index to 32 bits"],
  [/^xreadgroup .*551615/s, "Redis counts on from the greatest ID to the least"],
  [/^hsetex .*\b[NX]X\b/s, "only Valkey has these options"],
];

/** The data commands that this Redis has too, without those that wait for a timeout. */
export async function comparableCommands(redis: RespClient): Promise<Command[]> {
  const known = textsOf((await redis.call("COMMAND", "LIST")).reply);
  return DATA_COMMANDS.filter(
    ({ name, spec }) =>
      known.includes(name) &&
      !INCOMPARABLE.test(name) &&
      !name.endsWith("|help") &&
      (spec.group === "stream" || !spec.flags.includes("blocking")),
  );
}

export function isComparable(words: readonly string[]): boolean {
  return !LEFT_OUT.some(([call]) => call.test(words.join(" ")));
}

/** All keys with their values, and whether they expire. */
export async function contents(client: RespClient): Promise<string[]> {
  const lines: string[] = [];
  for (const database of [1, 0]) {
    await client.call("SELECT", database);
    for (const key of textsOf((await client.call("KEYS", "*")).reply).sort()) {
      const [members, digest, ttl] = (
        await client.pipeline([
          ["ZRANGE", key, 0, -1, "WITHSCORES"],
          ["DEBUG", "DIGEST-VALUE", key],
          ["TTL", key],
        ])
      ).map(({ reply }) => show(reply));
      // Versions of Redis digest scores differently.
      lines.push(
        `${database} ${key} ${members!.startsWith("-") ? digest : members} ${ttl === ":-1"}`,
      );
    }
  }
  return lines;
}
