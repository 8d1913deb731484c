import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";
import { digests, figure, linked, say, until } from "./support.ts";

const COMMON = { threads: 2, "enable-debug-command": "yes", "repl-diskless-sync-delay": 0 };
const LIBRARY = "#!lua name=kept\nredis.register_function('one', function() return 1 end)";

describe("a primary with a snapshot and a replica with a log", needsOurs(), () => {
  let [primaryOptions, replicaOptions]: [Options, Options] = [{}, {}];
  let [primary, replica] = [] as unknown as [Server, Server];
  let [writer, reader] = [] as unknown as [RespClient, RespClient];

  async function startPrimary(): Promise<void> {
    primary = await startZeroHop(primaryOptions);
    writer = await primary.connect();
    await writer.pipeline([
      ["AUTH", "secret"],
      ["SELECT", 3],
    ]);
  }

  async function startReplica(): Promise<void> {
    replica = await startZeroHop(replicaOptions);
    reader = await replica.connect();
    await say(reader, "SELECT", 3);
    await linked(reader);
  }

  async function assertEqual(): Promise<void> {
    await say(writer, "INCR", "n");
    assert.equal(await say(writer, "WAIT", 1, 0), ":1");
    const [ours, theirs] = await digests(writer, reader);
    assert.equal(theirs, ours);
  }

  before(async () => {
    const port = await freePort();
    primaryOptions = {
      ...COMMON,
      port,
      dir: temporaryFolder(),
      save: [3600, 1],
      requirepass: "secret",
    };
    replicaOptions = {
      ...COMMON,
      dir: temporaryFolder(),
      replicaof: ["127.0.0.1", port],
      masterauth: "secret",
      appendonly: "yes",
      "replica-name": "east",
    };
    await startPrimary();
    await say(writer, "FUNCTION", "LOAD", LIBRARY);
    await startReplica();
  });

  after(async () => {
    for (const server of [replica, primary]) {
      await server.stop();
      removeFolder(server.folder);
    }
  });

  test("the replica has its name, the functions, and published messages", async () => {
    assert.match(await figure(writer, "slave0"), /,name=east$/);
    assert.match(await say(reader, "FUNCTION", "LIST"), /kept/);
    const listener = await replica.connect();
    await listener.call("SUBSCRIBE", "news");
    await say(writer, "PUBLISH", "news", "hello");
    assert.match(show((await listener.next()).reply), /hello/);
  });

  test("a token lets a client read its write", async () => {
    await say(writer, "SET", "mine", 1);
    const token = textOf((await writer.call("REPL", "TOKEN")).reply);
    assert.equal(await say(reader, "REPL", "WAIT", token, "TIMEOUT", 0), "+OK");
    assert.equal(await say(reader, "GET", "mine"), '$"1"');
    const misdirected = `-MISDIRECTED writer is 127.0.0.1:${primary.port}`;
    assert.equal(await say(reader, "REPL", "WAIT", `${token}00`, "TIMEOUT", 10), misdirected);
    assert.equal(await say(reader, "REPL", "WAIT", `${"a".repeat(40)}:1`), misdirected);
    const waiting = say(reader, "REPL", "WAIT", `${token}00`, "TIMEOUT", 0);
    await say(writer, "SET", "long", "x".repeat(200_000));
    assert.equal(await waiting, "+OK");
  });

  test("EXEC waits for replies that another thread gives", async () => {
    const replies = await writer.pipeline([
      ["MULTI"],
      ["REPL", "TOKEN"],
      ["GET", "long"],
      ["REPLICAOF", "NO", "ONE"],
      ["EXEC"],
      ["PING"],
    ]);
    assert.match(show(replies[4]!.reply), /^\*\[\$"\w{40}:\d+" \$"x{200000}" \+OK\]$/);
    assert.equal(show(replies[5]!.reply), "+PONG");
  });

  test("WAITAOF counts the replica's file", async () => {
    await say(writer, "INCR", "n");
    assert.equal(await say(writer, "WAITAOF", 0, 1, 0), "*[:0 :1]");
  });

  test("reads are refused while the primary is silent for longer than the bound", async () => {
    const bound = (ms: number): Promise<string> =>
      say(reader, "CONFIG", "SET", "replica-max-staleness-ms", ms);
    assert.match(await bound(100), /^-ERR/);
    await say(writer, "CONFIG", "SET", "repl-ping-replica-period", 3600);
    await bound(500);
    primary.child.kill("SIGSTOP");
    await until("it is stale", async () => (await say(reader, "GET", "mine")).startsWith("-STALE"));
    primary.child.kill("SIGCONT");
    await until("a heartbeat has come", async () => (await say(reader, "GET", "mine")) === '$"1"');
    await bound(0);
  });

  test("a killed link and restarts of both ends need no full sync", async () => {
    assert.equal(await say(reader, "CLIENT", "KILL", "TYPE", "master"), ":1");
    await assertEqual();
    const rewrites = await figure(reader, "aof_rewrites");
    await say(reader, "BGREWRITEAOF");
    await until("it is rewritten", async () => (await figure(reader, "aof_rewrites")) !== rewrites);
    await assertEqual();
    await replica.stop();
    await say(writer, "INCR", "n");
    await startReplica();
    await assertEqual();
    assert.equal(await figure(writer, "sync_full"), "1");
    await primary.stop();
    await startPrimary();
    await assertEqual();
    assert.equal(await figure(writer, "sync_full"), "0");
  });
});
