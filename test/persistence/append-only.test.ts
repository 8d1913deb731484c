/** The append-only log: nothing that was answered is lost with the process. */
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { startFromFile } from "../process/from-file.ts";
import { needs, needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Random } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { runZeroHop, type Server, startRedis } from "../support/servers.ts";
import { DEBUG, digest, figure, say, start, withSeed } from "./support.ts";

const LOG = { appendonly: "yes" };

/**
 * Writes of all kinds, some of which would do something else if they were run again as they are.
 */
function write(random: Random): string[] {
  const n = String(random.below(200));
  const calls: string[][] = [
    ["SET", `s${n}`, `value ${random.below(1e6)}`],
    ["SET", `t${n}`, "v", "PX", String(1_000_000 + random.below(1e6))],
    ["INCR", `n${n}`],
    ["INCRBYFLOAT", `f${n}`, "0.1"],
    ["DEL", `s${n}`],
    ["LPUSH", `l${n}`, "a", "b"],
    ["RPOP", `l${n}`],
    ["SADD", `e${n}`, String(random.below(50))],
    ["SPOP", `e${n}`],
    ["ZADD", `z${n}`, String(random.below(100) / 8), `m${random.below(20)}`],
    ["ZPOPMIN", `z${n}`],
    ["RENAME", `n${n}`, `n${random.below(200)}`],
    ["MSET", `{${n}}a`, "1", `b${n}`, "2"],
    ["COPY", `l${n}`, `l${random.below(200)}`, "REPLACE"],
  ];
  return random.pick(calls);
}

async function load(clients: readonly RespClient[], random: Random, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await Promise.all(
      clients.map((client) => client.pipeline(Array.from({ length: 50 }, () => write(random)))),
    );
  }
}

async function connectAll(server: Server): Promise<RespClient[]> {
  return Promise.all(Array.from({ length: 8 }, () => server.connect()));
}

function logFiles(folder: string, pattern: RegExp): string[] {
  const names = readdirSync(path.join(folder, "appendonlydir")).filter((name) =>
    pattern.test(name),
  );
  return names.map((name) => path.join(folder, "appendonlydir", name)).toSorted();
}

describe("the append-only log", needsOurs(), () => {
  test("has all that was answered when the process is killed", needs("redis-server"), () =>
    withSeed(async (random) => {
      const folder = temporaryFolder();
      let whole = "";
      for (let round = 0; round < 3; round++) {
        const server = await start(folder, { ...LOG, threads: 1 + (round % 2) });
        const clients = await connectAll(server);
        if (round > 0) assert.equal(await digest(clients[0]!), whole);
        await load(clients, random, 20);
        // What was answered is on its way to the file.
        await clients[0]!.call("SET", "last", `of round ${round}`);
        whole = await digest(clients[0]!);
        const [file] = logFiles(folder, /incr/) as [string];
        while (!readFileSync(file, "latin1").includes(`of round ${round}`));
        await server.end("SIGKILL");
      }
      const redis = await startRedis({ dir: folder, ...LOG, ...DEBUG });
      assert.equal(await digest(await redis.connect()), whole);
      await redis.stop();
      removeFolder(folder);
    }),
  );

  test("is rewritten while clients write, and turned on and off", needs("redis-server"), () =>
    withSeed(async (random) => {
      const folder = temporaryFolder();
      const server = await start(folder);
      const clients = await connectAll(server);
      const [first] = clients as [RespClient];
      await load(clients, random, 10);
      assert.equal(await figure(first, "aof_enabled"), "0");
      assert.equal(await say(first, "CONFIG", "SET", "appendonly", "yes"), "+OK");
      await load(clients, random, 10);
      while ((await figure(first, "aof_rewrites")) === "0") await load(clients, random, 1);
      for (const rewrites of ["2", "3"]) {
        assert.match(await say(first, "BGREWRITEAOF"), /rewriting started$/);
        while ((await figure(first, "aof_rewrites")) !== rewrites) await load(clients, random, 1);
      }
      await load(clients, random, 10);
      const whole = await digest(first);
      await server.stop();
      assert.equal(logFiles(folder, /base/).length, 1);
      assert.equal(logFiles(folder, /incr/).length, 1);
      const redis = await startRedis({ dir: folder, ...LOG, ...DEBUG });
      assert.equal(await digest(await redis.connect()), whole);
      await redis.stop();

      const again = await start(folder, LOG);
      const client = await again.connect();
      assert.equal(await digest(client), whole);
      assert.equal(await say(client, "CONFIG", "SET", "appendonly", "no"), "+OK");
      while ((await figure(client, "aof_enabled")) === "1");
      await client.call("SET", "not", "logged");
      await again.stop();
      removeFolder(folder);
    }),
  );

  test("a torn end is cut off, and damage before it refuses the start", () =>
    withSeed(async (random) => {
      const folder = temporaryFolder();
      const server = await start(folder, LOG);
      const client = await server.connect();
      for (let n = 0; n < 100; n++) await client.call("RPUSH", "list", String(n));
      await client.pipeline([["MULTI"], ["SET", "a", "1"], ["SET", "b", "1"], ["EXEC"]]);
      await server.stop();
      const whole = path.join(folder, "whole");
      cpSync(path.join(folder, "appendonlydir"), whole, { recursive: true });
      const [file] = logFiles(folder, /incr/) as [string];
      const bytes = readFileSync(file);
      for (let n = 0; n < 4; n++) {
        truncateSync(file, bytes.length - 1 - random.below(n === 0 ? 60 : bytes.length - 100));
        const cut = await start(folder, LOG);
        const reader = await cut.connect();
        const length = Number((await say(reader, "LLEN", "list")).slice(1));
        const expected = Array.from({ length }, (_, i) => `$"${i}"`);
        assert.deepEqual(
          await say(reader, "LRANGE", "list", "0", "-1"),
          `*[${expected.join(" ")}]`,
        );
        assert.equal(await say(reader, "EXISTS", "a", "b"), ":0");
        await reader.call("RPUSH", "list", String(length));
        await cut.stop();
        const after = await start(folder, LOG);
        assert.equal(await say(await after.connect(), "LLEN", "list"), `:${length + 1}`);
        await after.stop();
        writeFileSync(file, bytes);
      }
      truncateSync(file, bytes.length - 1);
      const args = ["--port", "auto", "--dir", folder, "--appendonly", "yes"];
      const refused = await runZeroHop([...args, "--aof-load-truncated", "no"]);
      assert.match(refused.stderr, /incr\.aof: it ends within a command, at offset \d+/);
      const damaged = Buffer.from(bytes);
      damaged.write("x", bytes.indexOf("*3", 200));
      writeFileSync(file, damaged);
      const result = await runZeroHop(args);
      assert.match(result.stderr, /Fatal error loading the DB, .*incr\.aof: .*, at offset \d+/);
      writeFileSync(file, Buffer.from(bytes).fill(0, 500, 600));
      assert.match((await runZeroHop(args)).stderr, /incr\.aof: there are zeros .* at offset \d+/);
      // Zeros up to the end are a torn end, and no part of the value in which they begin.
      writeFileSync(file, Buffer.from(bytes).fill(0, bytes.indexOf("99\r\n") + 1));
      const zeroed = await start(folder, LOG);
      assert.equal(await say(await zeroed.connect(), "LINDEX", "list", "-1"), '$"98"');
      await zeroed.stop();
      removeFolder(folder);
    }));
});

test("a log has one server, and one that leaves it aside says so", needsOurs(), async () => {
  const folder = temporaryFolder();
  const first = await start(folder, LOG);
  await say(await first.connect(), "SAVE");
  const second = await runZeroHop(["--port", "auto", "--dir", folder, "--appendonly", "yes"]);
  assert.match(second.stderr, /already used by a different server with appendonly/);
  const beside = await start(folder, { ...LOG, appendfilename: "other.aof" });
  const without = await start(folder, { save: "" });
  assert.match(without.output(), /appendonlydir is neither loaded.*changes are not saved/s);
  for (const server of [first, beside, without]) await server.stop();
  removeFolder(folder);
});

test("a log loads whatever rename-command has made of its commands", needsOurs(), async () => {
  const folder = temporaryFolder();
  const renames = [
    ["SET", "put"],
    ["XGROUP", "group"],
    ["MULTI", "begin"],
    ["DEL", ""],
  ];
  const conf = path.join(folder, "test.conf");
  const renamed = renames.map(([name, to]) => `rename-command ${name} "${to}"\n`).join("");
  writeFileSync(conf, `port auto\nbind 127.0.0.1\nappendonly yes\ndir ${folder}\n${renamed}`);
  const first = await startFromFile([conf]);
  const lines = [
    "begin",
    "put a 1",
    "put b 2",
    "group CREATE s g 0 MKSTREAM",
    "EXEC",
    "EXPIRE b -1",
  ];
  await (await first.connect()).pipeline(lines.map((line) => line.split(" ")));
  await first.stop();
  const again = await startFromFile([conf]);
  const client = await again.connect();
  assert.deepEqual(
    [await say(client, "EXISTS", "a", "s"), await say(client, "DBSIZE")],
    [":2", ":2"],
  );
  await again.stop();
  removeFolder(folder);
});
