/** MIGRATE, and slots that move under load between our nodes and redis-server's. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needs } from "../support/environment.ts";
import { freePort } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { FOR_REDIS_7_0, type Server, startRedis, startZeroHop } from "../support/servers.ts";
import {
  addressOf,
  agreed,
  ask,
  clusterTool,
  createCluster,
  startNode,
  untilAll,
} from "./nodes.ts";

describe("MIGRATE between servers by themselves", needs("redis-server"), () => {
  const sources: Server[] = [];
  let target: Server;
  let closed = 0;

  before(async () => {
    sources.push(await startRedis(), await startZeroHop({ ...FOR_REDIS_7_0, threads: 2 }));
    target = await startRedis({ requirepass: "secret" });
    closed = await freePort();
  });
  after(async () => {
    for (const server of [...sources, target]) await server.stop();
  });

  /** The replies of both, with the target emptied before each. */
  async function both(...lines: string[]): Promise<string[][]> {
    const replies: string[][] = [];
    const there = await target.connect();
    await there.call("AUTH", "secret");
    for (const source of sources) {
      await there.call("FLUSHALL");
      const client = await source.connect();
      await client.call("FLUSHALL");
      const own: string[] = [];
      for (const line of lines) {
        const words = line.replace("TARGET", `127.0.0.1 ${target.port}`).split(" ");
        const wanted = words.map((word) => (word === "EMPTY" ? "" : word));
        own.push(`${line}: ${show((await client.call(...wanted)).reply)}`);
      }
      for (const db of ["0", "3"]) {
        await there.call("SELECT", db);
        for (const key of ["a", "b", "c"]) {
          const ttl = Number(textOf((await there.call("TTL", key)).reply));
          const { reply } = await there.call("DUMP", key);
          own.push(`${db} ${key} ${show(reply).length > 5} ${ttl > 0 ? "expires" : ttl}`);
        }
      }
      await there.call("SELECT", "0");
      client.close();
      replies.push(own);
    }
    there.close();
    return replies;
  }

  async function same(...lines: string[]): Promise<string[]> {
    const [theirs, ours] = await both(...lines);
    assert.deepEqual(ours, theirs);
    return ours!;
  }

  test("moves keys with their times, copies, replaces", async () => {
    const replies = await same(
      "SET a 1 EX 1000",
      "RPUSH b x y",
      "SET c 3",
      "MIGRATE TARGET a 0 5000 AUTH secret",
      "MIGRATE TARGET b 3 5000 COPY AUTH2 default secret",
      "MIGRATE TARGET b 3 5000 AUTH secret",
      "MIGRATE TARGET b 3 5000 REPLACE AUTH secret",
      "MIGRATE TARGET EMPTY 0 5000 AUTH secret KEYS c b nokey",
      "MIGRATE TARGET EMPTY 0 5000 AUTH secret KEYS c b nokey",
      "EXISTS a b c",
    );
    assert.match(replies[5]!, /BUSYKEY/);
    assert.ok(replies.includes("0 a true expires"));
  });

  test("a batch moves every key except the one that the target has", async () => {
    const others = Array.from({ length: 150 }, (_, n) => `{a}${n}`);
    const replies = await same(
      `MSET a 1 b 2 c 3 ${others.map((key) => `${key} ${"x".repeat(250)}`).join(" ")}`,
      "MIGRATE TARGET b 0 5000 COPY AUTH secret",
      `MIGRATE TARGET EMPTY 0 5000 AUTH secret KEYS a nokey b ${others.join(" ")} c`,
      "KEYS *",
      "MIGRATE TARGET EMPTY 0 5000 AUTH secret KEYS",
    );
    assert.match(replies[2]!, /BUSYKEY/);
    assert.ok(replies.includes("0 c true -1"));
  });

  test("a stream with a consumer that has never read arrives", async () => {
    const replies = await same(
      "XGROUP CREATE a group $ MKSTREAM",
      "XGROUP CREATECONSUMER a group idle",
      "MIGRATE TARGET a 0 5000 AUTH secret",
    );
    assert.ok(replies.includes("0 a true -1"));
  });

  test("says what is wrong, and keeps the key", async () => {
    await same(
      "SET a 1",
      "MIGRATE TARGET a x 100",
      "MIGRATE TARGET a 0 x",
      "MIGRATE TARGET a 0 100 FOO",
      "MIGRATE TARGET a 0 100 KEYS a",
      "MIGRATE TARGET a 0 100 AUTH",
      "MIGRATE TARGET a 0 5000",
      "MIGRATE TARGET a 0 5000 AUTH wrong",
      "MIGRATE TARGET a 99 5000 AUTH secret",
      `MIGRATE 127.0.0.1 ${closed} a 0 5000`,
      "MIGRATE 127.0.0.1 1 nokey 0 5000",
      "GET a",
    );
  });
});

/**
 * Counts keys up through a cluster and goes where it is led. Any reply but the next number fails.
 */
class Counter {
  readonly #clients = new Map<number, RespClient>();
  readonly #nodes: readonly Server[];
  isEnding = false;
  counted = 0;

  constructor(nodes: readonly Server[]) {
    this.#nodes = nodes;
  }

  async run(keys: readonly string[]): Promise<void> {
    for (let round = 1; !this.isEnding; round++) {
      for (const key of keys) {
        assert.equal(await this.#count(key), `:${round}`, key);
        this.counted++;
      }
    }
    for (const client of this.#clients.values()) client.close();
  }

  async #count(key: string): Promise<string> {
    let port = this.#nodes[0]!.port;
    let isAsking = false;
    for (;;) {
      const client = await this.#clientOf(port);
      const lines = isAsking ? [["ASKING"], ["INCR", key]] : [["INCR", key]];
      const text = show((await client.pipeline(lines)).at(-1)!.reply);
      const led = /^-(MOVED|ASK) \d+ .*:(\d+)$/.exec(text);
      if (led === null) return text;
      isAsking = led[1] === "ASK";
      port = Number(led[2]);
    }
  }

  async #clientOf(port: number): Promise<RespClient> {
    const known = this.#clients.get(port);
    if (known !== undefined) return known;
    const client = await this.#nodes.find((node) => node.port === port)!.connect();
    this.#clients.set(port, client);
    return client;
  }
}

test("slots move under load, to and from redis-server, and no write is lost", {
  ...needs("redis-server", "redis-cli"),
}, async () => {
  const nodes: Server[] = [];
  for (const kind of ["ours", "theirs", "ours"] as const) nodes.push(await startNode(kind));
  await createCluster(nodes);
  const counters = Array.from({ length: 4 }, () => new Counter(nodes));
  const runs = counters.map((counter, n) =>
    counter.run(Array.from({ length: 50 }, (_, i) => `${n}:${i}`)),
  );
  const ids = await Promise.all(nodes.map((node) => ask(node, "CLUSTER MYID")));
  for (const [from, to] of [
    [0, 1],
    [1, 2],
    [2, 0],
  ] as const) {
    const ends = ["--cluster-from", ids[from]!, "--cluster-to", ids[to]!];
    await clusterTool(
      "reshard",
      addressOf(nodes[0]!),
      ...ends,
      "--cluster-slots",
      60,
      "--cluster-yes",
    );
    await agreed(nodes);
  }
  for (const counter of counters) counter.isEnding = true;
  await Promise.all(runs);
  assert.ok(counters.every(({ counted }) => counted > 100));
  await untilAll(nodes, async (node) => !(await ask(node, "CLUSTER NODES")).includes("["));
  assert.match(await clusterTool("check", addressOf(nodes[0]!)), /All 16384 slots covered/);
  for (const node of nodes) await node.stop();
});
