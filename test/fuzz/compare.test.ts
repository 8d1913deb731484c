/**
 * Calls made from the command table, for every type, to us and to Redis: replies are compared as
 * they come, and all keys and our heap after each round.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runBatch } from "../differential/fuzz.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { show, textsOf } from "../support/resp-parser.ts";
import { startReference, startZeroHop } from "../support/servers.ts";
import { Calls, DATA_COMMANDS } from "./calls.ts";

const ROUNDS = isLong ? 500 : 20;
const CALLS_PER_ROUND = 600;
/** Their effects or replies are up to chance, the clock, or the order of equal elements. */
const INCOMPARABLE =
  /rand|scan|lex|^(?:spop|hkeys|hvals|hgetall|dump|object.*|h?p?(?:ttl|expiretime)|xinfo.*|xpending|x(?:auto)?claim|pfdebug)$/;
const SETTINGS = { "enable-debug-command": "yes", "proto-max-bulk-len": "1mb" };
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

/** All keys with their values, and whether they expire. */
async function contents(client: RespClient): Promise<string[]> {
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

test("every type answers as Redis does, whatever the arguments", needs("redis-8"), async (t) => {
  const oracle = await startReference(SETTINGS);
  const subject = await startZeroHop(SETTINGS, { environment: { ZEROHOP_CHECK: "1" } });
  t.after(() => Promise.all([oracle.stop(), subject.stop()]));
  const pair = { redis: await oracle.connect(), ours: await subject.connect() };
  const known = textsOf((await pair.redis.call("COMMAND", "LIST")).reply);
  const commands = DATA_COMMANDS.filter(
    ({ name, spec }) =>
      known.includes(name) &&
      !INCOMPARABLE.test(name) &&
      !name.endsWith("|help") &&
      (spec.group === "stream" || !spec.flags.includes("blocking")),
  );
  for (let seed = testSeed(1), round = 0; round < ROUNDS; round++, seed++) {
    const random = new Random(seed);
    const groups = ["generic", random.pick(commands).spec.group, random.pick(commands).spec.group];
    const calls = new Calls(
      random,
      commands.filter(({ spec }) => groups.includes(spec.group)),
    );
    const history = Array.from({ length: CALLS_PER_ROUND }, () => calls.next()).filter(
      (words) => !LEFT_OUT.some(([call]) => call.test(words.join(" "))),
    );
    history.unshift(["HELLO", random.pick(["2", "3"])], ["FLUSHALL"]);
    const difference = await runBatch(pair, history);
    assert.equal(difference, undefined, `${seedText(seed)}: ${JSON.stringify(difference)}`);
    assert.deepEqual(await contents(pair.ours), await contents(pair.redis), seedText(seed));
    assert.equal(show((await pair.ours.call("DEBUG", "HEAP-CHECK")).reply), "+OK", seedText(seed));
  }
});
