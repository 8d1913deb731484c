import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Ledger } from "../cluster/ledger.ts";
import { figure, load, say, stopAll, until } from "../replication/support.ts";
import { isLong, needs, needsOurs } from "../support/environment.ts";
import { everyType } from "../support/every-type.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { converse, encodeCommand } from "../support/resp.ts";
import { FOR_REDIS_7_0, startRedis } from "../support/servers.ts";
import { DEBUG, digest, start } from "./support.ts";

const LIBRARY = "#!lua name=kept\nredis.register_function('one', function() return 1 end)";

for (const appendfsync of isLong ? ["always", "everysec"] : ["always"]) {
  test(
    `kill -9 in a loop, among rewrites, keeps the promise of ${appendfsync}`,
    needsOurs(),
    async (t) => {
      const dir = temporaryFolder();
      const options = { appendonly: "yes", appendfsync };
      let server = await start(dir, options);
      for (let round = 0; round < (isLong ? 20 : 3); round++) {
        const loads = await load(server, round, 2);
        const ledgers = [1, 2, 3, 4].map((n) => new Ledger([server.port], `ledger:${round}:${n}`));
        t.after(() => Promise.all(ledgers.map((one) => one.stop())));
        const dueMs = Date.now() + (appendfsync === "always" ? 0 : 1500);
        await until("it has run for a while", async () => Date.now() >= dueMs);
        await say(await server.connect(), "BGREWRITEAOF");
        for (let n = 0; n <= round % 5; n++) await ledgers[0]!.more();
        const safeMs = appendfsync === "always" ? Number.POSITIVE_INFINITY : Date.now() - 1000;
        await server.end("SIGKILL");
        await Promise.all([stopAll(loads), ...ledgers.map((one) => one.stop())]);
        server = await start(dir, options);
        for (const ledger of ledgers) {
          for (const [n, atMs] of ledger.acknowledged)
            if (atMs > safeMs) ledger.acknowledged.delete(n);
          await ledger.check(server);
        }
      }
      assert.equal(String(await converse(server.address, "SET a 1\r\nQUIT\r\n")), "+OK\r\n+OK\r\n");
      await server.stop();
      removeFolder(dir);
    },
  );
}

test(
  "a rewritten log keeps functions, databases and delivery times, here and in redis-server",
  needs("redis-server"),
  async () => {
    const dir = temporaryFolder();
    const server = await start(dir, {
      ...FOR_REDIS_7_0,
      appendonly: "yes",
      "aof-timestamp-enabled": "yes",
    });
    const client = await server.connect();
    await client.pipeline([["FUNCTION", "LOAD", LIBRARY], ["SELECT", 5], ...everyType("before:")]);
    const rewrites = await figure(client, "aof_rewrites");
    await say(client, "BGREWRITEAOF");
    await until("it is rewritten", async () => (await figure(client, "aof_rewrites")) !== rewrites);
    await client.pipeline([
      ["REPL", "TOKEN"],
      ["PUBLISH", "news", "unlogged"],
      ...everyType("after:"),
    ]);
    assert.equal(await say(client, "WAITAOF", 1, 0, 0), "*[:1 :0]");
    const wanted = await digest(client);
    assert.equal(await say(client, "DEBUG", "LOADAOF"), "+OK");
    assert.equal(await digest(client), wanted);
    assert.equal(
      await say(client, "XPENDING", "after:stream", "group", "IDLE", 3_600_000, "-", "+", 9),
      "*[]",
    );
    await server.stop();
    const folder = path.join(dir, "appendonlydir");
    const log = readFileSync(
      path.join(folder, readdirSync(folder).find((name) => name.includes("incr"))!),
      "latin1",
    );
    assert.ok(log.startsWith("#TS:") && !log.includes("unlogged"));
    const theirs = await startRedis({ ...DEBUG, dir, appendonly: "yes" });
    const reader = await theirs.connect();
    assert.equal(await digest(reader), wanted);
    assert.equal(await say(reader, "FCALL", "one", 0), ":1");
    await theirs.stop();
    removeFolder(dir);
  },
);

test("the one file of Redis 6 is loaded; WAITAOF ends when the log does", needsOurs(), async () => {
  const dir = temporaryFolder();
  writeFileSync(
    path.join(dir, "appendonly.aof"),
    encodeCommand(["EVAL", "redis.call('incr', 'n')", 0]),
  );
  const options = { appendonly: "yes", appendfsync: "no" };
  await (await start(dir, options)).stop();
  const server = await start(dir, options);
  const [client, other] = [await server.connect(), await server.connect()];
  assert.equal(await say(client, "INCR", "n"), ":2");
  const waiting = say(client, "WAITAOF", 1, 0, 0);
  await until("it waits", async () => (await figure(other, "blocked_clients")) === "1");
  await say(other, "CONFIG", "SET", "appendonly", "no");
  assert.match(await waiting, /appendonly is disabled/);
  await server.stop();
  removeFolder(dir);
});
