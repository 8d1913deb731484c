/**
 * Real servers read back what we write, with the settings that the guide to replicas gives them.
 * They disagree on listpack entries of some lengths, and crash only when they read such an entry.
 */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { needs, needsLong, requireTool, type Tool } from "../support/environment.ts";
import { everyType } from "../support/every-type.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { itemsOf, show, textOf, textsOf } from "../support/resp-parser.ts";
import { FOR_REDIS_7_0, type Options, startRedis, startZeroHop } from "../support/servers.ts";
import { follow, say } from "./support.ts";

const LENGTHS = [16_377, 16_378, 16_379, 2_097_146];
/** With these, long elements stay in listpacks wherever a server allows it. */
const LARGE_LISTPACKS = {
  "list-max-listpack-size": -5,
  "hash-max-listpack-value": 1 << 22,
  "set-max-listpack-value": 1 << 22,
  "zset-max-listpack-value": 1 << 22,
};
const READS: Readonly<Record<string, readonly string[]>> = {
  string: ["GET ?"],
  list: ["LRANGE ? 0 -1", "LPOS ? absent RANK -1"],
  hash: ["HGETALL ?"],
  set: ["SMEMBERS ?"],
  zset: ["ZRANGE ? 0 -1", "ZRANGE ? 0 -1 REV"],
  stream: ["XRANGE ? - +", "XREVRANGE ? + -"],
};

/** Alone, first, in the middle and last. */
function rowsWith(long: string): string[][] {
  return [[long], [long, "a", "b"], ["a", long, "b"], ["a", "b", long]];
}

function lists(length: number): Argument[][] {
  const long = "x".repeat(length);
  const short = Array.from({ length: 3000 }, (_, n) => `job ${n}`);
  const key = (name: string | number): string => `list:${length}:${name}`;
  return [
    ...rowsWith(long).flatMap((row, n) => [
      ["RPUSH", key(n), ...row],
      ["LPUSH", key(`left ${n}`), ...row],
    ]),
    ["RPUSH", key("many"), ...short, long, ...short],
    ["COPY", key("many"), key("copy")],
    ["LINSERT", key("copy"), "BEFORE", long, "before"],
    ["LINSERT", key("copy"), "AFTER", long, "after"],
    // The block of a longer element has room for this one.
    ["RPUSH", key("set"), "y".repeat(20_000), "a", "b"],
    ["LSET", key("set"), 0, "first"],
    ["LSET", key("set"), 1, long],
    ["RPUSH", key("insert"), "y".repeat(20_000), "a", "b"],
    ["LPOP", key("insert")],
    ["LINSERT", key("insert"), "AFTER", "a", long],
    ["RPUSH", key("reset"), long, "a"],
    ["LSET", key("reset"), 0, "short"],
    ["LPUSH", key("reset"), "b", long, "c"],
    ["LMOVE", key("reset"), key("reset"), "LEFT", "RIGHT"],
    ["LMOVE", key("reset"), key("reset"), "LEFT", "RIGHT"],
    ["RPUSH", key("reset"), "d"],
  ];
}

function otherTypes(length: number): Argument[][] {
  return rowsWith("x".repeat(length)).flatMap((row, n) => {
    const key = (name: string): string => `${name}:${length}:${n}`;
    return [
      ["HSET", key("fields"), ...row.flatMap((text) => [text, "v"])],
      ["HSET", key("values"), ...row.flatMap((text, i) => [i, text])],
      ["SADD", key("set"), ...row],
      ["ZADD", key("zset"), ...row.flatMap((text, i) => [i, text])],
      ...row.flatMap((text, i) => [
        ["XADD", key("stream-fields"), i + 1, text, "v"],
        ["XADD", key("stream-values"), i + 1, "f", text],
      ]),
    ];
  });
}

async function contentOf(client: RespClient, key: string): Promise<string> {
  const type = textOf((await client.call("TYPE", key)).reply);
  const calls = READS[type]!.map((line) => line.split(" ").map((w) => (w === "?" ? key : w)));
  const replies = (await client.pipeline(calls)).map(({ reply }) => reply);
  if (type === "set") return textsOf(replies[0]!).sort().join();
  if (type !== "hash") return replies.map(show).join();
  const texts = textsOf(replies[0]!);
  return String(texts.flatMap((name, i) => (i % 2 ? [] : `${name}=${texts[i + 1]}`)).sort());
}

/** Sends the keys to a real server by a full sync, and again as payloads. Returns both clients. */
async function readBack(
  t: TestContext,
  tool: Tool,
  options: Options,
  writes: readonly Argument[][],
): Promise<[ours: RespClient, theirs: RespClient]> {
  const servers = await Promise.all([
    startZeroHop({ ...options, threads: 1, save: "", "repl-diskless-sync-delay": 0 }),
    startRedis({}, requireTool(tool)),
  ]);
  t.after(() => Promise.all(servers.map((server) => server.end("SIGKILL"))));
  const [ours, theirs] = [await servers[0].connect(), await servers[1].connect()];
  for (const { reply } of await ours.pipeline(writes))
    assert.ok(!show(reply).startsWith("-"), show(reply));
  await follow(theirs, servers[0]);
  await say(theirs, "REPLICAOF", "NO", "ONE");
  for (const key of textsOf((await ours.call("KEYS", "*")).reply)) {
    const content = await contentOf(ours, key);
    assert.ok((await contentOf(theirs, key)) === content, `${key} after a full sync`);
    const payload = Buffer.from(textOf((await ours.call("DUMP", key)).reply), "latin1");
    assert.equal(await say(theirs, "RESTORE", "restored", 0, payload, "REPLACE"), "+OK", key);
    assert.ok((await contentOf(theirs, "restored")) === content, `${key} after RESTORE`);
  }
  return [ours, theirs];
}

/** The consumers of the first group, with their times and pending entries. */
async function consumersOf(client: RespClient): Promise<string> {
  const groups = itemsOf((await client.call("XINFO", "STREAM", "stream", "FULL")).reply).at(-1)!;
  return show(itemsOf(itemsOf(groups)[0]!).at(-1)!);
}

const READERS: readonly { tool: Tool; options: Options; tier?: { skip?: string } }[] = [
  { tool: "redis-8", options: {} },
  { tool: "valkey-9", options: {} },
  { tool: "valkey-9", options: { "rdb-format": "valkey9" } },
  { tool: "redis-7.4", options: { "rdb-format": "redis7" }, tier: needsLong() },
  { tool: "redis-server", options: FOR_REDIS_7_0 },
];

for (const { options, tier, tool } of READERS) {
  describe(`${tool}, given ${JSON.stringify(options)}`, { ...needs(tool), ...tier }, () => {
    test("reads every type, with long elements in each position", async (t) => {
      const [ours, theirs] = await readBack(t, tool, options, [
        ...everyType("", 600, 120),
        ["XGROUP", "CREATECONSUMER", "stream", "group", "never"],
        ...LENGTHS.flatMap((length) => [...lists(length), ...otherTypes(length)]),
      ]);
      if (options === FOR_REDIS_7_0) return;
      assert.match(await consumersOf(ours), /"active-time" :-1/);
      assert.equal(await consumersOf(theirs), await consumersOf(ours));
    });

    test("reads them under large limits of listpacks", async (t) => {
      const writes = [...lists(16_378), ...otherTypes(16_378)];
      await readBack(t, tool, { ...options, ...LARGE_LISTPACKS }, writes);
    });
  });
}

for (const [tool, format] of [
  ["redis-server", "redis8"],
  ["redis-8", "redis7"],
] as const) {
  test(`${tool} reads lists that were written for ${format}`, needs(tool), async (t) => {
    for (const limits of [{}, LARGE_LISTPACKS])
      await readBack(t, tool, { "rdb-format": format, ...limits }, lists(16_378));
  });
}
