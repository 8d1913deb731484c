/** What needs more than equal replies to be compared with Redis 8.8. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { show, textOf, textsOf } from "../support/resp-parser.ts";
import { type Server, startReference, startZeroHop } from "../support/servers.ts";

async function say(client: RespClient, line: string): Promise<string> {
  return show((await client.call(...line.split(" "))).reply);
}

async function moveKey(from: RespClient, to: RespClient, key: string): Promise<void> {
  const payload = Buffer.from(textOf((await from.call("DUMP", key)).reply), "latin1");
  assert.equal(show((await to.call("RESTORE", key, 0, payload, "REPLACE")).reply), "+OK");
}

describe("features of Redis 8", needs("redis-8"), () => {
  let servers: [Server, Server];
  let redis: RespClient;
  let ours: RespClient;

  before(async () => {
    const options = {
      threads: 2,
      "enable-debug-command": "yes",
      "reported-redis-version": "8.6.0",
    };
    servers = await Promise.all([
      startReference(),
      startZeroHop(options, { environment: { ZEROHOP_CHECK: "1" } }),
    ]);
    [redis, ours] = [await servers[0].connect(), await servers[1].connect()];
  });

  after(() => Promise.all(servers.map((server) => server.stop())));

  test("a directive sets the version that is reported", async () => {
    assert.match(await say(ours, "INFO server"), /redis_version:8\.6\.0/);
    assert.match(await say(ours, "HELLO 2"), /"8\.6\.0"/);
    assert.equal(
      show((await ours.call("EVAL", "return redis.REDIS_VERSION", 0)).reply),
      '$"8.6.0"',
    );
  });

  test("a retry with IDMPAUTO is recognized after the stream has moved", async () => {
    const seed = testSeed(861);
    const random = new Random(seed);
    const calls = [...Array(300).keys(), 1024, 5000].map((length) => {
      const more = length % 3 === 0 ? ["name", random.bytes(5)] : [];
      return [
        "XADD",
        "i",
        "IDMPAUTO",
        `p${length % 7}`,
        "*",
        random.bytes(length % 4),
        random.bytes(length),
        ...more,
      ];
    });
    const ids = async (client: RespClient): Promise<string[]> =>
      (await client.pipeline(calls)).map(({ reply }) => show(reply));
    const first = await ids(redis);
    await moveKey(redis, ours, "i");
    assert.deepEqual(await ids(ours), first, seedText(seed));
    await moveKey(ours, redis, "i");
    assert.deepEqual(await ids(redis), first, seedText(seed));
  });

  test("released entries move both ways in their order; a stream without them keeps an older format", async () => {
    for (let id = 1; id <= 4; id++) await say(redis, `XADD s ${id} f v`);
    await say(redis, "XGROUP CREATE s g 0");
    await say(redis, "XREADGROUP GROUP g c STREAMS s >");
    await moveKey(redis, ours, "s");
    assert.equal(textOf((await ours.call("DUMP", "s")).reply).charCodeAt(0), 21);
    await say(redis, "XNACK s g FATAL IDS 3 3 1 2");
    const full = await say(redis, "XINFO STREAM s FULL");
    await moveKey(redis, ours, "s");
    assert.equal(await say(ours, "XINFO STREAM s FULL"), full);
    await moveKey(ours, redis, "s");
    for (const client of [redis, ours]) {
      const claimed = await say(client, "XREADGROUP GROUP g d CLAIM 9000000 STREAMS s >");
      assert.deepEqual(claimed.match(/\d-0/g), ["3-0", "1-0", "2-0"]);
    }
    assert.equal(await say(ours, "DEBUG HEAP-CHECK"), "+OK");
  });

  test("values of the lengths at which the size of a listpack entry grows move both ways", async () => {
    for (const length of [16_377, 16_378, 16_379, 2_097_146]) {
      const value = "x".repeat(length);
      await redis.pipeline([
        ["DEL", "s", "l"],
        ["XADD", "s", 1, "f", value, "g", value],
        ["RPUSH", "l", "a", value, "b"],
      ]);
      for (const [from, to] of [
        [redis, ours],
        [ours, redis],
      ] as const) {
        await moveKey(from, to, "s");
        await moveKey(from, to, "l");
        for (const line of ["XREVRANGE s + -", "LRANGE l 0 -1"]) {
          assert.ok((await say(to, line)) === (await say(from, line)), `${line} with ${length}`);
        }
      }
    }
  });

  test("the same events tell of keys that are overwritten", async () => {
    const calls = [
      "FLUSHALL",
      "SET a 1",
      "SET a 2",
      "SET a 3 GET",
      "INCR a",
      "APPEND a x",
      "GETSET a 1",
      "MSET a 1 n 1 n 2",
      "RPUSH l 1",
      "SETEX l 99 1",
      "SADD s 1",
      "SUNIONSTORE l s",
      "SINTERSTORE l s",
      "ZUNIONSTORE l 1 s",
      "ZRANGESTORE n l 0 -1",
      "SORT s STORE l",
      "RENAME s a",
      "COPY a l REPLACE",
      "COPY a new",
      "SET x 1",
      "BITOP NOT a x",
      "ZDIFFSTORE a 1 none",
      "SET x 2 PXAT 1",
      "SET x 3 GET EXAT 1",
    ];
    await compareEvents("AEoc", calls);
  });

  test("subkey events name the fields of hashes", async () => {
    const calls = [
      "DEL k",
      "HSET k a 1 b 2 a 3",
      "HSET k\nx a\nb 1",
      "HSET k|x a|b 1",
      "HDEL k a b c",
      "HMSET k a 1 b 2 c 3 d 4 e 5",
      "HSETNX k f 1",
      "HSETNX k f 2",
      "HINCRBY k a 1",
      "HINCRBYFLOAT k a 1",
      "HEXPIRE k 100 FIELDS 4 a z b a",
      "HPERSIST k FIELDS 3 a c z",
      "HEXPIRE k 0 FIELDS 2 a z",
      "HGETDEL k FIELDS 2 b z",
      "HGETEX k EX 100 FIELDS 2 c z",
      "HGETEX k PERSIST FIELDS 2 c d",
      "HGETEX k PXAT 1 FIELDS 1 c",
      "HSETEX k EX 100 FIELDS 2 x 1 y 2",
      "HSETEX k FIELDS 1 x 1",
      "SET k v",
    ];
    for (const classes of ["AKESTIV", "Ih", "Sg"]) await compareEvents(classes, calls);
  });

  test("key events of values that replace others", async () => {
    const calls = ["MSET a 1 b 2", "RPUSH l x", "COPY a l REPLACE", "RENAME a b"];
    await compareEvents("AEnoc", [...calls, "MSETEX 2 b 3 c 4 EX 100"]);
  });

  async function compareEvents(classes: string, calls: readonly string[]): Promise<void> {
    const found: string[][] = [];
    for (const server of servers) {
      const [client, listener] = [await server.connect(), await server.connect()];
      await say(client, "FLUSHALL");
      await say(client, `CONFIG SET notify-keyspace-events ${classes}`);
      await listener.call("PSUBSCRIBE", "__*");
      for (const call of [...calls, "PUBLISH __end x"]) await client.call(...call.split(" "));
      const events: string[] = [];
      while (events.at(-1) !== "__end x") {
        const [, , channel, message] = textsOf((await listener.next("an event")).reply);
        events.push(`${channel} ${message}`);
      }
      found.push(events);
      await Promise.all([client.finish(), listener.finish()]);
    }
    assert.deepEqual(found[1], found[0]);
  }

  test("under allkeys-lrm only writes count as a use", async () => {
    for (const client of [redis, ours]) {
      await say(client, "CONFIG SET maxmemory-policy allkeys-lrm");
      await say(client, "SET k v");
      const payload = Buffer.from(textOf((await client.call("DUMP", "k")).reply), "latin1");
      await client.call("RESTORE", "k", 0, payload, "REPLACE", "IDLETIME", 5000);
      await say(client, "GET k");
      assert.match(await say(client, "OBJECT IDLETIME k"), /^:\d{4}$/);
      await say(client, "APPEND k v");
      assert.match(await say(client, "OBJECT IDLETIME k"), /^:\d\d?$/);
    }
  });
});
