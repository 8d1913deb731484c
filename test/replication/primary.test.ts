/** This server as the primary of real redis-servers. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { describe, test } from "node:test";
import { needs, needsOurs } from "../support/environment.ts";
import { type Options, type Server, startRedis, startZeroHop } from "../support/servers.ts";
import {
  cutReplica,
  digests,
  figure,
  follow,
  linked,
  load,
  say,
  stopAll,
  until,
} from "./support.ts";

const DEBUG = { "enable-debug-command": "yes" };

function start(options: Options = {}): Promise<Server> {
  return startZeroHop({
    threads: 2,
    "repl-diskless-sync-delay": 0,
    save: "",
    ...DEBUG,
    ...options,
  });
}

function startReplica(options: Options = {}): Promise<Server> {
  return startRedis({ ...DEBUG, "repl-diskless-sync-delay": 0, ...options });
}

describe("a primary", { ...needsOurs(), ...needs("redis-server") }, () => {
  for (const diskless of ["yes", "no"]) {
    test(`brings replicas up to date under load, diskless ${diskless}`, async () => {
      const primary = await start({ "repl-diskless-sync": diskless });
      const client = await primary.connect();
      const loads = await load(primary, 1);
      // Some of them come by the thread that has no journal.
      const replicas = await Promise.all([startReplica(), startReplica(), startReplica()]);
      const clients = await Promise.all(replicas.map((one) => one.connect()));
      await Promise.all(clients.map((one) => follow(one, primary)));
      const { written } = loads[0]!;
      await until("more is written", async () => loads[0]!.written > written + 1000);
      await stopAll(loads);
      assert.equal(await figure(client, "connected_slaves"), "3");
      for (const one of clients) {
        const [ours, theirs] = await digests(client, one);
        assert.equal(theirs, ours);
      }
      for (const replica of replicas) await replica.stop();
      await primary.stop();
    });
  }

  test("lets a replica go on where it was", async () => {
    const primary = await start({ "repl-backlog-size": "64mb" });
    const client = await primary.connect();
    const replica = await startReplica();
    const other = await replica.connect();
    await follow(other, primary);
    const loads = await load(primary, 10);
    for (let n = 0; n < 5; n++) {
      const { written } = loads[0]!;
      await until("more is written", async () => loads[0]!.written > written + 500);
      await cutReplica(client);
    }
    await stopAll(loads);
    await linked(other);
    const [ours, theirs] = await digests(client, other);
    assert.equal(theirs, ours);
    assert.equal(await figure(client, "sync_full"), "1");
    assert.equal(await figure(client, "sync_partial_ok"), "5");
    await replica.stop();
    await primary.stop();
  });

  test("does not count its first replica before that has loaded the snapshot", async () => {
    const primary = await start();
    const client = await primary.connect();
    await say(client, "SET", "key", "value");
    const silent = connect(primary.port, "127.0.0.1").resume();
    silent.write("PSYNC ? -1\r\n");
    await until("it is online", async () => /state=online/.test(await figure(client, "slave0")));
    assert.match(await figure(client, "slave0"), /offset=0,/);
    assert.equal(await say(client, "WAIT", 1, 50), ":0");
    silent.destroy();
    await primary.stop();
  });

  test("waits for replicas, and refuses writes without them", async () => {
    const primary = await start();
    const client = await primary.connect();
    await say(client, "SET", "key", "value");
    assert.equal(await say(client, "WAIT", 1, 10), ":0");
    await say(client, "CONFIG", "SET", "min-replicas-to-write", 1);
    const refusal = "-NOREPLICAS Not enough good replicas to write.";
    assert.equal(await say(client, "SET", "key", "value"), refusal);
    const replica = await startReplica();
    const other = await replica.connect();
    await follow(other, primary);
    await until("writes pass", async () => (await say(client, "SET", "key", "new")) === "+OK");
    assert.equal(await say(client, "WAIT", 1, 0), ":1");
    assert.equal(await say(other, "GET", "key"), '$"new"');
    await until("one answers in time", async () => (await say(client, "WAIT", 2, 10)) === ":1");
    await replica.stop();
    await until("they do not", async () => (await say(client, "SET", "key", "x")) === refusal);
    await primary.stop();
  });
});
