/**
 * Each way of moving data under writes ends with the data of a Redis that has had the same writes.
 * So do the destination's replica and its AOF, which Redis loads too. The data has Redis's types;
 * `test/values` has the others.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ClusterClient } from "../../src/entries/client.ts";
import { tagOf } from "../../src/topology/slot-tags.ts";
import { startTrio, untilEqual } from "../quorum/members.ts";
import { figure, say, until } from "../replication/support.ts";
import { needs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { textsOf } from "../support/resp-parser.ts";
import { type Server, startReference, startZeroHop } from "../support/servers.ts";
import { must } from "../values/dataset.ts";
import { ask, joinCluster, replicate, startNode } from "./nodes.ts";

const seed = testSeed(1);
/** Three of one shard, and one of another. */
const MOVED: readonly number[] = [7, 8, 9, 5000];
const STRINGS = 1500;
/** Packed; a table; sent in pieces; sized in advance. */
const SIZES: readonly number[] = [1, 600, 2100, 4200];
const HOUR_MS = 3_600_000;

/** An integer of any width, or text that is empty, short or long. */
function wordOf(random: Random): string {
  if (random.chance(0.2)) return String(-(7n ** BigInt(random.below(24))));
  const bytes = random.chance(0.002) ? 40_000 : random.pick([0, 3, 30, 63, 64, 65, 300]);
  return `${random.below(1e9)}\r\n`.repeat(bytes).slice(0, bytes);
}

/** For each type, the command that adds an element, and that element's words. */
const ELEMENTS: Readonly<Record<string, (n: number, random: Random) => Argument[]>> = {
  RPUSH: (_, random) => [wordOf(random)],
  SADD: (n, random) => [random.chance(0.5) ? n : `${n}:${wordOf(random)}`],
  HSET: (n, random) => [random.chance(0.5) ? n : `${n}:${wordOf(random)}`, wordOf(random)],
  ZADD: (n, random) => [random.pick([n, n / 8, "-inf"]), `${n}:${wordOf(random)}`],
  XADD: (n, random) => [`${n + 1}-1`, "field", wordOf(random)],
};

function writesOf(random: Random, prefix: string): Argument[][] {
  const writes: Argument[][] = [];
  const add = (name: string, calls: Argument[][]): string => {
    const key = `${prefix}{${tagOf(random.pick(MOVED))}}${writes.length}`;
    for (const words of calls) writes.push([name, key, ...words]);
    if (random.chance(0.3)) writes.push(["PEXPIRE", key, HOUR_MS]);
    return key;
  };
  for (let n = 0; n < STRINGS; n++) add("SET", [[wordOf(random)]]);
  for (const size of SIZES) {
    for (const [name, elementOf] of Object.entries(ELEMENTS)) {
      const elements = Array.from({ length: size }, (_, n) => elementOf(n, random));
      add(name, name === "XADD" ? elements : [elements.flat()]);
    }
    const fields = Array.from({ length: size }, (_, n) => [`f${n}`, n]).flat();
    writes.push(["HPEXPIRE", add("HSET", [fields]), HOUR_MS, "FIELDS", 1, "f0"]);
  }
  return writes;
}

const WAYS: Readonly<Record<string, (source: Server, destination: Server) => Promise<void>>> = {
  async atomically(source, destination) {
    const ranges = MOVED.flatMap((slot) => [slot, slot]);
    await must(await destination.connect(), "CLUSTER", "MIGRATION", "IMPORT", ...ranges);
    const probe = `EXISTS {${tagOf(MOVED[0]!)}}`;
    await until("the slots have moved", async () => /^MOVED/.test(await ask(source, probe)));
  },
  async "key by key"(source, destination) {
    const [from, to] = [await source.connect(), await destination.connect()];
    const id = await ask(destination, "CLUSTER MYID");
    for (const slot of MOVED) {
      await must(to, "CLUSTER", "SETSLOT", slot, "IMPORTING", await ask(source, "CLUSTER MYID"));
      await must(from, "CLUSTER", "SETSLOT", slot, "MIGRATING", id);
      for (;;) {
        const keys = textsOf((await must(from, "CLUSTER", "GETKEYSINSLOT", slot, 100)).reply);
        if (keys.length === 0) break;
        await must(from, "MIGRATE", "127.0.0.1", destination.port, "", 0, 60_000, "KEYS", ...keys);
      }
      for (const node of [to, from]) await must(node, "CLUSTER", "SETSLOT", slot, "NODE", id);
    }
  },
};

/** The digest shows which keys and fields expire, but not when. */
function digestOf(client: RespClient): Promise<string> {
  return say(client, "DEBUG", "DIGEST");
}

async function owned(t: TestContext, starting: Promise<Server>): Promise<Server> {
  const server = await starting;
  t.after(() => server.end("SIGKILL"));
  return server;
}

/** Loads the data, and changes it until the move has ended. Returns the digest of a Redis. */
async function underWrites(
  t: TestContext,
  source: Server,
  prefix: string,
  move: () => Promise<unknown>,
): Promise<string> {
  const random = new Random(seed);
  const writes = writesOf(random, prefix);
  const model = await (await owned(t, startReference({ "enable-debug-command": "yes" }))).connect();
  for (const to of [await source.connect(), model])
    await Promise.all(writes.map((words) => must(to, ...words)));
  const large = writes.filter((words) => words.length > 100 && String(words[0]) in ELEMENTS);
  const client = await ClusterClient.connect("127.0.0.1", source.port, { timeoutMs: 60_000 });
  t.after(() => client.close());
  const change = async (n: number): Promise<void> => {
    const [name, key] = random.pick(
      random.chance(0.5) ? large : writes.slice(0, STRINGS),
    ) as string[];
    const element = ELEMENTS[name!]?.(n, random);
    const words = element
      ? [name!, key!, ...element]
      : random.pick([
          ["DEL", key!],
          ["SET", key!, n],
        ]);
    await client.callAny(...(words as [string, ...string[]]));
    await must(model, ...words);
  };
  let isMoving = true;
  const writing = (async () => {
    for (let n = 0; isMoving; n++) await change(n);
  })();
  await Promise.all([writing, move().finally(() => (isMoving = false))]);
  return digestOf(model);
}

for (const [way, move] of Object.entries(WAYS)) {
  test(`slots that move ${way} arrive whole, ${seedText(seed)}`, needs("redis-8"), async (t) => {
    const logged = { dir: temporaryFolder(), appendonly: "yes", "enable-debug-command": "yes" };
    const nodes = await Promise.all(
      [{}, { ...logged, "auto-aof-rewrite-percentage": 0 }, {}].map((options) =>
        owned(t, startNode("ours", options)),
      ),
    );
    const [source, destination, replica] = nodes as [Server, Server, Server];
    await joinCluster(nodes, ["0 16382", "16383 16383", ""]);
    await replicate(replica, destination, nodes);
    const [from, to] = [await source.connect(), await destination.connect()];
    const digest = await underWrites(t, source, "", () => move(source, destination));
    await until("the source is empty", async () => (await say(from, "DBSIZE")) === ":0");
    await until("the keys count", async () => (await say(to, "DBSIZE")) !== ":0");
    assert.equal(await digestOf(to), digest, "the destination");
    const copy = await replica.connect();
    const offset = Number(await figure(to, "master_repl_offset"));
    const hasAll = async () => Number(await figure(copy, "master_repl_offset")) >= offset;
    await until("the replica has all", hasAll);
    await until("its keys count", async () => (await say(copy, "DBSIZE")) !== ":0");
    assert.equal(await digestOf(copy), digest, "its replica");
    await destination.end("SIGKILL");
    for (const start of [startZeroHop, startReference]) {
      const server = await owned(t, start(logged));
      const client = await server.connect();
      await until("the AOF is loaded", async () => (await figure(client, "loading")) === "0");
      assert.equal(await digestOf(client), digest, `its AOF, after ${start.name}`);
      await server.end("SIGKILL");
    }
    t.after(() => removeFolder(logged.dir));
  });
}

test(`a scope that moves arrives whole, ${seedText(seed)}`, needs("redis-8"), async (t) => {
  const members = await startTrio(t, { scopes: "s:=a|b", "scope-follow": "a", appendonly: "yes" });
  const [a, b, c] = members;
  // Without a copy of its own, the target gets one during the move.
  await c.server.end("SIGTERM");
  c.options = { ...c.options, "scope-follow": "b", "replica-priority": 0 };
  await c.start();
  await a.untilSays("DEL s:0", ":0");
  const move = () => a.untilSays("MOVE-SCOPE s: FROM a TO c", "+OK");
  const digest = await underWrites(t, a.server, "s:", move);
  assert.equal(await digestOf(c.client), digest, "the target");
  await untilEqual([b, c]);
});
