/** This server as a replica, of real redis-servers and of its own kind. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { needs, needsOurs } from "../support/environment.ts";
import { freePort } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { type Options, type Server, startRedis, startZeroHop } from "../support/servers.ts";
import {
  cutReplica,
  digests,
  figure,
  follow,
  type Load,
  linked,
  load,
  say,
  stopAll,
  until,
} from "./support.ts";

const COMMON = { "enable-debug-command": "yes", "repl-diskless-sync-delay": 0, save: "" };
const READONLY = "-READONLY You can't write against a read only replica.";

function start(options: Options = {}): Promise<Server> {
  return startZeroHop({ threads: 2, ...COMMON, ...options });
}

function startOther(options: Options = {}): Promise<Server> {
  return startRedis({ ...COMMON, ...options });
}

/** DEBUG POPULATE is not replicated, so a password keeps replicas out until it is done. */
async function startFilled(keys: number, options: Options): Promise<Server> {
  const server = await startOther({ ...options, requirepass: "closed" });
  await (await server.connect()).pipeline([
    ["AUTH", "closed"],
    ["DEBUG", "POPULATE", keys, "key", 100],
    ["CONFIG", "SET", "requirepass", ""],
  ]);
  return server;
}

async function writeMore([first]: readonly Load[], commands = 500): Promise<void> {
  const { written } = first!;
  await until("more is written", async () => first!.written > written + commands);
}

async function assertEqual(primary: RespClient, replica: RespClient): Promise<void> {
  const [ours, theirs] = await digests(primary, replica);
  assert.equal(theirs, ours);
}

describe("a replica", { ...needsOurs(), ...needs("redis-server") }, () => {
  test("copies everything anew after words that only a later Redis knows", async () => {
    const [primary, replica] = [await startOther(), await start({ "repl-reconnect-max-ms": 100 })];
    const [client, reader] = [await primary.connect(), await replica.connect()];
    await follow(reader, primary);
    const counts = Array.from({ length: 100 }, () => ["INCR", "count"]);
    for (const words of [
      "LATER k",
      "SET k v IFLATER old",
      "XADD s LATER who token 1-1 f v",
      "RENAME none k",
    ]) {
      const syncs = await figure(client, "sync_full");
      await client.call("DEBUG", "REPLICATE", ...words.split(" "));
      await until(words, async () => (await figure(client, "sync_full")) !== syncs);
      await until("it is level", async () => (await say(client, "WAIT", 1, 100)) === ":1");
    }
    // The primary does not run these, so a replica that keeps any of them has another count.
    const group = [["MULTI"], ...counts, ["SET", "k", "v", "IFLATER"], ["EXEC"]];
    await client.pipeline(group.map((words) => ["DEBUG", "REPLICATE", ...words]));
    await until("it is level", async () => (await say(client, "WAIT", 1, 100)) === ":1");
    assert.equal(await say(reader, "EXISTS", "count"), ":0");
    assert.equal(await figure(client, "sync_partial_ok"), "0");
    for (const server of [replica, primary]) await server.stop();
  });

  test("a write waits for a late script, whichever thread runs that", async () => {
    const [primary, replica] = [
      await startOther(),
      await start({ "busy-reply-threshold": 20, "propagation-error-behavior": "panic" }),
    ];
    const [client, reader] = [await primary.connect(), await replica.connect()];
    await follow(reader, primary);
    const runners = [await replica.connect(), await replica.connect()];
    for (const [n, runner] of runners.entries()) {
      const ended = say(runner, "EVAL", "while true do end", 1, "k");
      await until("it is late", async () => (await say(reader, "GET", "k")).startsWith("-BUSY"));
      await client.call("INCR", "k");
      assert.equal(await say(client, "WAIT", 1, 100), ":0");
      await reader.call("SCRIPT", "KILL");
      await ended;
      assert.equal(await say(client, "WAIT", 1, 0), ":1");
      assert.equal(await say(reader, "GET", "k"), `$"${n + 1}"`);
    }
    for (const server of [replica, primary]) await server.stop();
  });

  for (const [name, startPrimary, way] of [
    ["redis-server", startOther, "disabled"],
    ["redis-server without a file", startOther, "swapdb"],
    ["ZeroHop", start, "disabled"],
  ] as const) {
    test(`follows ${name} under load, and goes on after each cut`, async () => {
      const primary = await startPrimary({ "repl-backlog-size": "64mb" });
      const client = await primary.connect();
      const loads = await load(primary, 30);
      const replica = await start({ "repl-diskless-load": way });
      const reader = await replica.connect();
      await follow(reader, primary);
      for (let n = 0; n < 4; n++) {
        await writeMore(loads);
        await cutReplica(client);
      }
      await stopAll(loads);
      await linked(reader);
      await assertEqual(client, reader);
      assert.equal(await figure(client, "sync_full"), "1");
      assert.equal(await figure(client, "sync_partial_ok"), "4");
      assert.equal(await say(reader, "SET", "key", "value"), READONLY);
      await replica.stop();
      await primary.stop();
    });
  }

  test("has replicas of its own, which go on with it after it was promoted", async () => {
    const primary = await startOther();
    const middle = await start();
    const below = await startOther();
    const last = await start();
    const servers = [primary, middle, below, last];
    const [first, second, third, fourth] = await Promise.all(servers.map((one) => one.connect()));
    const loads = await load(primary, 50);
    await follow(second!, primary);
    await follow(third!, middle);
    await follow(fourth!, middle);
    await writeMore(loads);
    await stopAll(loads);
    await assertEqual(first!, third!);
    await assertEqual(first!, fourth!);
    await primary.end("SIGKILL");
    assert.equal(await say(second!, "REPLICAOF", "NO", "ONE"), "+OK");
    const more = await load(middle, 60);
    await writeMore(more);
    await stopAll(more);
    await linked(third!);
    await linked(fourth!);
    await assertEqual(second!, third!);
    await assertEqual(second!, fourth!);
    assert.equal(await figure(second!, "sync_full"), "2");
    assert.equal(await figure(second!, "sync_partial_ok"), "2");
    for (const server of [below, last, middle]) await server.stop();
  });

  test("begins again when its primary dies in the middle of a full sync", async () => {
    const port = await freePort();
    const replica = await start({ replicaof: ["127.0.0.1", port] });
    const reader = await replica.connect();
    for (let n = 0; n < 3; n++) {
      const primary = await startFilled(20_000, { port, "rdb-key-save-delay": 200 });
      await until("the snapshot comes", async () => {
        return (await figure(reader, "master_sync_in_progress")) === "1";
      });
      await primary.end("SIGKILL");
    }
    const primary = await startFilled(30_000, { port });
    const client = await primary.connect();
    await linked(reader);
    await assertEqual(client, reader);
    await replica.stop();
    await primary.stop();
  });

  test("leaves expiry to its primary, and hides what is past its time", async () => {
    const primary = await startOther();
    const client = await primary.connect();
    await say(client, "DEBUG", "SET-ACTIVE-EXPIRE", 0);
    const replica = await start();
    const reader = await replica.connect();
    await follow(reader, primary);
    await say(client, "SET", "key", "value", "PX", 50);
    assert.equal(await say(client, "WAIT", 1, 0), ":1");
    await until("it is hidden", async () => (await say(reader, "GET", "key")) === "$nil");
    assert.equal(await say(reader, "DBSIZE"), ":1");
    assert.equal(await say(client, "GET", "key"), "$nil");
    assert.equal(await say(client, "WAIT", 1, 0), ":1");
    assert.equal(await say(reader, "DBSIZE"), ":0");
    await replica.stop();
    await primary.stop();
  });

  test("does not answer with old data if it must not", async () => {
    const primary = await startOther();
    const replica = await start({ "replica-serve-stale-data": "no" });
    const reader = await replica.connect();
    await follow(reader, primary);
    assert.equal(await say(reader, "GET", "key"), "$nil");
    await primary.end("SIGKILL");
    const refusal =
      "-MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
    await until("it refuses", async () => (await say(reader, "GET", "key")) === refusal);
    await replica.stop();
  });
});
