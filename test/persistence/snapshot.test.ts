/** What outlives a server: `dump.rdb`, from the first start with it to the last save. */
import assert from "node:assert/strict";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { until } from "../replication/support.ts";
import { needs, needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { encodeCommand, type RespClient } from "../support/resp.ts";
import { type Options, runZeroHop, startRedis } from "../support/servers.ts";
import { DEBUG, digest, figure, say, start } from "./support.ts";

async function fill(client: RespClient): Promise<void> {
  for (let n = 0; n < 300; n++) {
    await client.call("SET", `key:${n}`, `value ${n}`);
    await client.call("RPUSH", "list", String(n));
    await client.call("SADD", "set", `member:${n}`);
    await client.call("ZADD", "zset", String(n / 8), `member:${n}`);
  }
  await client.call("SET", "expires", "later", "PX", "100000000");
  await client.call("SET", "big", "x".repeat(200_000));
  await client.call("SELECT", "3");
  await client.call("SET", "other", "database");
  await client.call("SELECT", "0");
}

describe("the snapshot", needsOurs(), () => {
  test(
    "is written by SAVE, read by the next server, and by redis-server",
    needs("redis-server"),
    async () => {
      const folder = temporaryFolder();
      const first = await start(folder);
      const client = await first.connect();
      await fill(client);
      const whole = await digest(client);
      assert.equal(await figure(client, "rdb_saves"), "0");
      assert.equal(await say(client, "SAVE"), "+OK");
      assert.equal(await figure(client, "rdb_saves"), "1");
      assert.equal(await figure(client, "rdb_changes_since_last_save"), "0");
      await client.call("SET", "key:0", "not saved");
      await first.stop();
      assert.deepEqual(readdirSync(folder), ["dump.rdb"]);

      const second = await start(folder, { threads: 1 });
      const again = await second.connect();
      assert.equal(await digest(again), whole);
      assert.equal(await figure(again, "rdb_last_load_keys_loaded"), "306");
      await second.stop();

      const redis = await startRedis({ dir: folder, ...DEBUG });
      const judge = await redis.connect();
      assert.equal(await digest(judge), whole);
      await judge.call("SET", "by", "redis");
      await judge.call("SAVE");
      const theirs = await digest(judge);
      await redis.stop();

      const third = await start(folder);
      assert.equal(await digest(await third.connect()), theirs);
      await third.stop();
      removeFolder(folder);
    },
  );

  test("is written when the server ends, if there are save points", async () => {
    const folder = temporaryFolder();
    const ends: [string, Options, boolean][] = [
      ["SIGTERM", { save: "3600 1" }, true],
      ["SIGTERM", { save: "" }, false],
      ["SIGTERM", { save: "", "shutdown-on-sigterm": "save" }, true],
      ["SHUTDOWN", { save: "3600 1" }, true],
      ["SHUTDOWN NOSAVE", { save: "3600 1" }, false],
      ["SHUTDOWN SAVE", { save: "" }, true],
    ];
    for (const [n, [how, options, isSaved]] of ends.entries()) {
      const dir = path.join(folder, String(n));
      mkdirSync(dir);
      const server = await start(dir, options);
      const client = await server.connect();
      await client.call("SET", "k", "v");
      if (how === "SIGTERM") {
        await server.end("SIGTERM");
      } else {
        client.sendRaw(encodeCommand(how.split(" ")));
        const exit = await server.end(undefined);
        assert.equal(exit.code, 0, server.output());
      }
      assert.equal(existsSync(path.join(dir, "dump.rdb")), isSaved, `${how} ${options["save"]}`);
    }
    removeFolder(folder);
  });

  test("is written after so many changes", async () => {
    const folder = temporaryFolder();
    const server = await start(folder, { save: "1 5" });
    const client = await server.connect();
    for (let n = 0; n < 5; n++) await client.call("SET", `k${n}`, "v");
    while ((await figure(client, "rdb_saves")) === "0");
    assert.ok(existsSync(path.join(folder, "dump.rdb")));
    await until("the log says why", async () =>
      server.output().includes("5 changes in 1 seconds. Saving..."),
    );
    await server.stop();
    removeFolder(folder);
  });

  test("DEBUG RELOAD takes the data from the file", async () => {
    const server = await start(temporaryFolder());
    const client = await server.connect();
    await fill(client);
    const whole = await digest(client);
    assert.equal(await say(client, "DEBUG", "RELOAD"), "+OK");
    assert.equal(await digest(client), whole);
    await client.call("DEL", "key:1");
    await client.call("SET", "new", "key");
    assert.equal(await say(client, "DEBUG", "RELOAD", "NOSAVE"), "+OK");
    assert.equal(await digest(client), whole);
    assert.equal(await say(client, "DEBUG", "HEAP-CHECK"), "+OK");
    await server.stop();
    removeFolder(server.folder);
  });
});

describe("files that cannot be used", needsOurs(), () => {
  test("a damaged snapshot refuses the start, and stays as it is", async () => {
    const folder = temporaryFolder();
    const server = await start(folder);
    const client = await server.connect();
    await fill(client);
    await client.call("SAVE");
    await server.stop();
    const file = path.join(folder, "dump.rdb");
    copyFileSync(file, path.join(folder, "good.rdb"));
    const good = readFileSync(file);
    const damaged = new Map([
      ["it ends too early", good.subarray(0, good.length - 100)],
      [
        "its check sum is wrong",
        Buffer.concat([good.subarray(0, -1), Buffer.from([good.at(-1)! ^ 1])]),
      ],
      ["it does not begin as an RDB file", Buffer.from("this is no snapshot")],
    ]);
    for (const [reason, bytes] of damaged) {
      writeFileSync(file, bytes);
      const result = await runZeroHop(["--port", "auto", "--dir", folder]);
      assert.equal(result.code, 1);
      assert.match(
        result.stderr,
        new RegExp(`^zerohop: Fatal error loading the DB, dump.rdb: .*${reason}`),
      );
      assert.deepEqual(readFileSync(file), Buffer.from(bytes));
    }
    removeFolder(folder);
  });

  test("a snapshot that cannot be written stops writes, as Redis does, until one can", async () => {
    const folder = temporaryFolder();
    mkdirSync(path.join(folder, "dump.rdb"));
    const server = await start(folder, { save: "3600 1", dbfilename: "other.rdb" });
    const client = await server.connect();
    await client.call("SET", "k", "v");
    // A folder cannot be replaced by a file.
    mkdirSync(path.join(folder, "other.rdb"));
    assert.equal(await say(client, "SAVE"), "-ERR");
    assert.match(await say(client, "SET", "k", "w"), /^-MISCONF Redis is configured to save RDB/);
    assert.match(await say(client, "PING"), /^-MISCONF/);
    assert.equal(await say(client, "GET", "k"), '$"v"');
    assert.equal(await figure(client, "rdb_last_bgsave_status"), "err");
    assert.equal(await say(client, "SHUTDOWN"), "-ERR Errors trying to SHUTDOWN. Check logs.");
    assert.equal(await say(client, "CONFIG", "SET", "stop-writes-on-bgsave-error", "no"), "+OK");
    while ((await say(client, "SET", "k", "w")).startsWith("-MISCONF"));
    removeFolder(path.join(folder, "other.rdb"));
    assert.equal(await say(client, "SAVE"), "+OK");
    await server.stop();
    removeFolder(folder);
  });
});
