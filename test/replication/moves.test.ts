/**
 * A live Redis 8.8 or Valkey 9.1 moves into ZeroHop and back out, alone and as a cluster, while a
 * client sends random calls of every write command that both know.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Noise } from "../chaos/noise.ts";
import { agreed, ask, joinCluster, replicate, startNode, untilAll } from "../cluster/nodes.ts";
import { isLong, needs, requireTool } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS } from "../support/ports.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { itemsOf, show, textOf, textsOf } from "../support/resp-parser.ts";
import { type Server, startRedis, startReference, startZeroHop } from "../support/servers.ts";
import { figure, follow, say, until } from "./support.ts";

const BATCHES = isLong ? 20_000 : 200;
const DATABASES = 3;
const OPTIONS = { "enable-debug-command": "yes", "repl-diskless-sync-delay": 0, save: "" };

/** What each server lacks. It could not follow a primary that is sent these. */
const REFERENCES = [
  { tool: "redis-8", format: "redis8", lacks: /^$/ },
  {
    tool: "valkey-9",
    format: "valkey9",
    lacks: /\b(XNACK|XCFGSET|XIDMPRECORD|IDMP|IDMPAUTO|DIFF1?|ANDOR|ONE|AGGREGATE COUNT)\b/i,
  },
] as const;

/** One such call makes a bitmap of 256 MiB, which thousands of later calls would copy. */
const HUGE_BITMAP = /\b(SETBIT|BITFIELD) .* 2147483647 /is;

class Writer {
  private readonly noise: Noise;
  private readonly lacks: RegExp;

  constructor(seed: number, databases: number, lacks: RegExp) {
    this.noise = new Noise(new Random(seed), databases, false);
    this.noise.mayFlushAll = false;
    this.lacks = lacks;
  }

  /** Writes until `step` is done, and BATCHES more. */
  async during(server: Server, step: () => Promise<void>): Promise<void> {
    const client = await server.connect();
    let left = Number.POSITIVE_INFINITY;
    const isWanted = (words: Argument[]): boolean =>
      ![this.lacks, HUGE_BITMAP].some((pattern) => pattern.test(words.join(" ")));
    const write = async (): Promise<void> => {
      while (left-- > 0) await client.pipeline(this.noise.batch("{a}").filter(isWanted));
    };
    await Promise.all([write(), step().finally(() => (left = BATCHES))]);
    client.close();
  }
}

/** A key's value, its expiry and what the digest leaves out. */
async function describeKey(client: RespClient, key: string): Promise<string> {
  const type = textOf((await client.call("TYPE", key)).reply);
  // Servers differ in how they digest scores and the times of fields.
  const fields = type === "hash" ? textsOf((await client.call("HKEYS", key)).reply).sort() : [];
  const calls: Argument[][] = [["PEXPIRETIME", key]];
  if (type === "hash")
    calls.push(
      ["HMGET", key, ...fields],
      ["HPEXPIRETIME", key, "FIELDS", fields.length, ...fields],
    );
  else if (type === "zset") calls.push(["ZRANGE", key, 0, -1, "WITHSCORES"]);
  else calls.push(["DEBUG", "DIGEST-VALUE", key]);
  const parts = (await client.pipeline(calls)).map(({ reply }) => show(reply));
  // An expiry beyond 2^53 ms is kept to the nearest double: see docs/limits.md.
  parts[0] = String(Number(parts[0]!.slice(1)));
  // Valkey lets a field expire later than Redis and we do: see docs/reference/differences.md.
  if (type === "hash")
    parts[2] = parts[2]!.replace(/\d+/g, (ms) => String(Math.min(Number(ms), 2 ** 46 - 1)));
  // A distance that STOREDIST makes a score may differ in its last digit.
  if (type === "zset")
    parts[1] = parts[1]!.replace(/\d+\.\d{9,}/g, (n) => Number(n).toPrecision(9));
  const groups =
    type === "stream" ? itemsOf((await client.call("XINFO", "GROUPS", key)).reply) : [];
  for (const group of groups) {
    const [, name, , , , , , lastId] = itemsOf(group);
    const { reply } = await client.call("XPENDING", key, textOf(name!), "-", "+", 1000);
    const pending = itemsOf(reply).map((entry) => itemsOf(entry).slice(0, 2).map(show));
    parts.push(`${show(name!)} ${show(lastId!)} ${pending}`);
  }
  return `${type} ${fields} ${parts.join(" ")}`;
}

async function dataOf(server: Server, databases: number): Promise<Map<string, string>> {
  const client = await server.connect();
  const data = new Map<string, string>();
  await client.call("READONLY");
  for (let database = 0; database < databases; database++) {
    await client.call("SELECT", database);
    for (const key of textsOf((await client.call("KEYS", "*")).reply)) {
      data.set(`${database} ${key}`, await describeKey(client, key));
    }
  }
  const libraries = (await client.call("FUNCTION", "LIST", "WITHCODE")).raw.toString("latin1");
  data.set("functions", (libraries.match(/redis\.register.*/g) ?? []).sort().join());
  client.close();
  return data;
}

/** Keys go on expiring, so only a difference that lasts counts. */
async function assertEqual(primary: Server, replica: Server, databases: number): Promise<void> {
  const [from, to] = [await primary.connect(), await replica.connect()];
  let last = "";
  let sinceMs = 0;
  await until("the replica has the same data", async () => {
    const offset = Number(await figure(from, "master_repl_offset"));
    if (Number(await figure(to, "master_repl_offset")) < offset) return false;
    const [wanted, found] = await Promise.all([
      dataOf(primary, databases),
      dataOf(replica, databases),
    ]);
    assert.ok(wanted.size > 20, "there is data");
    const keys = [...new Set([...wanted.keys(), ...found.keys()])];
    const apart = keys.filter((key) => wanted.get(key) !== found.get(key));
    const text = apart
      .map((key) => `${key}: ${wanted.get(key)} against ${found.get(key)}`)
      .join("\n");
    if (text !== last) [last, sinceMs] = [text, Date.now()];
    assert.ok(text === "" || Date.now() - sinceMs < 5000, text);
    return text === "";
  });
  assert.equal(await figure(from, "sync_full"), "1", replica.output());
  assert.equal(await figure(to, "unexpected_error_replies"), "0", replica.output());
}

async function moveAlone(from: Server, to: Server, writer: Writer): Promise<void> {
  const client = await to.connect();
  await writer.during(from, () => follow(client, from));
  await assertEqual(from, to, DATABASES);
  assert.equal(await say(client, "REPLICAOF", "NO", "ONE"), "+OK");
}

async function moveInCluster(
  from: Server,
  to: Server,
  nodes: Server[],
  writer: Writer,
): Promise<void> {
  await writer.during(from, () => replicate(to, from, nodes));
  await assertEqual(from, to, 1);
  assert.equal(await ask(to, "CLUSTER FAILOVER"), "OK");
  await untilAll([to], async () => (await ask(to, "INFO replication")).includes("role:master"));
  await agreed(nodes);
}

for (const { tool, format, lacks } of REFERENCES) {
  describe(`${tool} moves into ZeroHop and back out`, needs(tool), () => {
    const seed = testSeed(8891);

    test(`alone, ${seedText(seed)}`, async () => {
      const start = (): Promise<Server> => startRedis(OPTIONS, requireTool(tool));
      const servers = await Promise.all([
        start(),
        startZeroHop({ ...OPTIONS, threads: 2, "rdb-format": format }),
        start(),
      ]);
      const [first, ours, last] = servers;
      const writer = new Writer(seed, DATABASES, lacks);
      await writer.during(first, async () => {});
      await moveAlone(first, ours, writer);
      await moveAlone(ours, last, writer);
      await Promise.all(servers.map((server) => server.stop()));
    });

    test(`as a cluster, ${seedText(seed)}`, async () => {
      const start = async (): Promise<Server> => {
        const port = await freePort(HIGHEST_WITH_BUS);
        return startRedis({ ...OPTIONS, port, "cluster-enabled": "yes" }, requireTool(tool));
      };
      const nodes = await Promise.all([
        start(),
        startNode("ours", { "rdb-format": format }),
        start(),
      ]);
      const [first, ours, last] = nodes;
      await joinCluster(nodes, ["0 16383", "", ""]);
      const writer = new Writer(seed + 1, 1, lacks);
      await writer.during(first, async () => {});
      await moveInCluster(first, ours, nodes, writer);
      await moveInCluster(ours, last, nodes, writer);
      await Promise.all(nodes.map((node) => node.stop()));
    });
  });
}

test("Valkey follows score bounds that only Redis can parse", needs("valkey-9"), async () => {
  const [ours, valkey] = await Promise.all([
    startZeroHop({ ...OPTIONS, threads: 1 }),
    startRedis(OPTIONS, requireTool("valkey-9")),
  ]);
  const [primary, replica] = [await ours.connect(), await valkey.connect()];
  await follow(replica, ours);
  for (const min of ["1", " 1", "(\t1", "0x1.8", " -inf"]) {
    for (const max of ["3", "( 3", "(0X4", " inf"]) {
      const key = `${min}:${max}`;
      await primary.pipeline([
        ["ZADD", key, 0, "a", 1, "b", 2, "c", 3, "d", 4, "e"],
        ["ZRANGESTORE", `${key}:up`, key, min, max, "BYSCORE"],
        ["ZRANGESTORE", `${key}:down`, key, max, min, "BYSCORE", "REV", "LIMIT", 0, 2],
        ["ZREMRANGEBYSCORE", key, min, max],
      ]);
    }
  }
  await assertEqual(ours, valkey, 1);
  await Promise.all([ours.stop(), valkey.stop()]);
});

describe("a primary with what is not supported", needs("redis-8"), () => {
  for (const [call, name, isInSnapshot] of [
    [
      `VADD v REDUCE 257 FP32 ${"abcd".repeat(65_536)} x`,
      "a value above the limit of 16777216 entries for a projection",
      true,
    ],
    [
      "DEBUG REPLICATE TS.ADD k 9007199254740992 1",
      "a value above the limit of 2^53 - 1 for a timestamp",
      false,
    ],
    ["DEBUG REPLICATE OTHER.ADD a", "the module command OTHER.ADD", false],
  ] as const) {
    test(`the replica names ${name} and backs off`, async () => {
      const [redis, ours] = await Promise.all([
        startReference(OPTIONS),
        startZeroHop({ threads: 1 }),
      ]);
      const [primary, replica] = [await redis.connect(), await ours.connect()];
      if (!isInSnapshot) await follow(replica, redis);
      assert.match(await say(primary, ...call.split(" ")), /^(:1|\+OK)/);
      if (isInSnapshot) await say(replica, "REPLICAOF", "127.0.0.1", redis.port);
      await until("INFO names it", async () =>
        (await figure(replica, "master_unsupported_feature")).startsWith(name),
      );
      await until("the log names it", async () =>
        ours.output().includes(`${name}. Next attempt in 10 seconds`),
      );
      await Promise.all([ours.stop(), redis.stop()]);
    });
  }
});
