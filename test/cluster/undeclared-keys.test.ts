/** Scripts that reach for keys they did not declare, while MIGRATE moves those keys. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { figure, say, until } from "../replication/support.ts";
import type { RespClient } from "../support/resp.ts";
import { type Server, startZeroHop } from "../support/servers.ts";
import { ask, joinCluster, startNode } from "./nodes.ts";

/** The slot of the tag {b}. */
const SLOT = 3300;
const NON_LOCAL = /non local key/;

type Pair = { source: Server; target: Server; here: RespClient; there: RespClient };

async function pairOf(t: TestContext, start: () => Promise<Server>): Promise<Pair> {
  const [source, target] = await Promise.all([start(), start()]);
  t.after(() => Promise.all([source.end("SIGKILL"), target.end("SIGKILL")]));
  return { source, target, here: await source.connect(), there: await target.connect() };
}

/** Two nodes, with {b}meta and the list {b}jobs in a slot that is open for a move. */
async function openSlot(t: TestContext): Promise<Pair> {
  const pair = await pairOf(t, () => startNode("ours"));
  const { source, target } = pair;
  await joinCluster([source, target], ["0 8000", "8001 16383"]);
  await ask(source, "SET {b}meta 1");
  await ask(source, "RPUSH {b}jobs job");
  await ask(target, `CLUSTER SETSLOT ${SLOT} IMPORTING ${await ask(source, "CLUSTER MYID")}`);
  await ask(source, `CLUSTER SETSLOT ${SLOT} MIGRATING ${await ask(target, "CLUSTER MYID")}`);
  return pair;
}

test("a script does not fork a key that is on the other end of a move", async (t) => {
  const { here, target, there } = await openSlot(t);
  assert.equal(await say(here, "MIGRATE", "127.0.0.1", target.port, "{b}jobs", 0, 5000), "+OK");
  const push = "return redis.call('RPUSH', '{b}jobs', 'other')";
  assert.match(await say(here, "EVAL", push, 1, "{b}meta"), NON_LOCAL);
  assert.match(await say(here, "EVAL", push, 0), NON_LOCAL);
  await say(there, "ASKING");
  const set = "return redis.call('SET', '{b}meta', 2)";
  assert.match(await say(there, "EVAL", set, 1, "{b}jobs"), NON_LOCAL);

  // Declared keys were found here when the script started, whatever it does to them.
  const renew = "redis.call('DEL', KEYS[1]) return redis.call('SET', KEYS[1], 3)";
  assert.equal(await say(here, "EVAL", renew, 1, "{b}meta"), "+OK");
  assert.equal(await say(here, "EVAL", "return redis.call('INCR', '{b}meta')", 0), ":4");
  assert.equal(await say(here, "MIGRATE", "127.0.0.1", target.port, "{b}meta", 0, 5000), "+OK");
});

/** A script pops the last element of a list whose MIGRATE waits for the target. */
async function popDuringMigrate({ here, source, target, there }: Pair): Promise<void> {
  const [worker, watcher] = [await source.connect(), await source.connect()];
  await say(there, "CLIENT", "PAUSE", 60_000, "WRITE");
  const moved = say(here, "MIGRATE", "127.0.0.1", target.port, "{b}jobs", 0, 60_000);
  await until("it is sent", async () => (await figure(there, "blocked_clients")) === "1");
  const popped = say(worker, "EVAL", "return redis.call('LPOP', '{b}jobs')", 1, "{b}meta");
  await until("the script has arrived", async () =>
    (await say(watcher, "CLIENT", "LIST")).includes("cmd=eval"),
  );
  await say(there, "CLIENT", "UNPAUSE");
  assert.equal(await moved, "+OK");
  assert.match(await popped, /^\$nil$|non local key/);
  await say(there, "ASKING");
  assert.equal(await say(there, "LLEN", "{b}jobs"), ":1");
}

test("a script waits for a MIGRATE in its slot", async (t) => {
  await popDuringMigrate(await openSlot(t));
});

test("a script waits for a MIGRATE outside a cluster", async (t) => {
  const pair = await pairOf(t, () => startZeroHop({ threads: 2 }));
  await say(pair.here, "RPUSH", "{b}jobs", "job");
  await popDuringMigrate(pair);
});
