/** Versions and options change under a folder's callers, and `zerohop restart` follows. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { Redis } from "ioredis";
import { VERSION } from "../../src/version.ts";
import { eventually } from "../client/load.ts";
import { ask, copyAsVersion, Folder, type Printed, setting } from "./support.ts";

const settings = (server: Printed, ...names: string[]) =>
  Promise.all(names.map((name) => setting(server, name)));
const isBack = (server: Printed) =>
  eventually(async () => (await ask(server, "PING").catch(() => "")) === "+PONG");

describe("changes", { concurrency: 2 }, () => {
  test("a caller joins any version, and replaces one that has no callers", async (t) => {
    const folder = new Folder(t);
    const index = await copyAsVersion(path.join(folder.root, "other"), "10.0.0");
    const own = await folder.ensure();
    await ask(own, "SET", "k", "v");
    const newer = folder.user({}, { index });
    const { warnings } = await newer.next();
    assert.equal(warnings!.length, 1);
    assert.ok(warnings![0]!.includes(`is version ${VERSION} of zerohop, and this is 10.0.0`));
    await Promise.all([own.close(), newer.end()]);
    assert.deepEqual((await folder.user({}, { index }).next()).warnings, []);
    const older = await folder.user().next();
    assert.deepEqual([older.warnings, await folder.serverVersion()], [[], "10.0.0"]);
    assert.equal(await ask(older, "GET", "k"), "v");
  });

  test("options are applied and kept, wait for a restart, or end with the callers", async (t) => {
    const folder = new Folder(t);
    const first = await folder.ensure({ hz: 20 });
    const names = ["hz", "appendfsync", "timeout", "databases", "maxmemory"];
    const live = [folder.user({ appendfsync: "always" }), folder.user({ timeout: 99 })];
    for (const user of live) assert.deepEqual((await user.next()).warnings, []);
    const cache = { maxmemory: "99mb", maxmemoryPolicy: "allkeys-lru" } as const;
    const late = folder.user({ appendfsync: "no", databases: 32, ...cache });
    assert.deepEqual(
      (await late.next()).warnings!.map((text) =>
        /option (\w+) waits.*because (.*?)\./.exec(text)?.slice(1),
      ),
      [
        ["appendfsync", "it weakens durability"],
        ["databases", "the server reads it only at its start"],
        ["maxmemory", "it allows more eviction"],
        ["maxmemoryPolicy", "it allows more eviction"],
      ],
    );
    await (await folder.ensure({ maxmemory: 0 })).close();
    assert.match(
      (await folder.tool("status")).stdout,
      /pending +appendfsync, databases, maxmemory-policy\n/,
    );
    assert.deepEqual(await settings(first, ...names), ["20", "always", "99", "16", "0"]);
    await folder.killServer();
    await isBack(first);
    assert.deepEqual(await settings(first, ...names), ["20", "always", "99", "16", "0"]);
    assert.equal((await folder.tool("restart")).code, 0);
    assert.deepEqual(await settings(first, ...names), ["20", "no", "99", "32", "0"]);
    await Promise.all([first.close(), ...[...live, late].map((user) => user.end())]);
    const alone = await folder.ensure({ timeout: 7 });
    assert.deepEqual(await settings(alone, ...names), ["10", "everysec", "7", "16", "0"]);
  });

  for (const options of [{}, { appendonly: false, save: "" }]) {
    test(`restart loses no write with ${JSON.stringify(options)}`, async (t) => {
      const folder = new Folder(t);
      const index = await copyAsVersion(path.join(folder.root, "other"), "0.6.9");
      const { host, password, port } = await folder.user(options, { index }).next();
      const redis = new Redis(port!, host!, { password: password! }).on("error", () => undefined);
      t.after(() => redis.disconnect());
      let restart: { code: number | null; stderr: string } | undefined;
      void folder.tool("restart").then((run) => (restart = run));
      let written = 0;
      while (restart === undefined) await redis.sadd("set", written++);
      assert.deepEqual([restart.code, restart.stderr], [0, ""]);
      assert.deepEqual(
        [await redis.scard("set"), await folder.serverVersion()],
        [written, VERSION],
      );
      assert.ok(!existsSync(path.join(folder.dir, "dump.rdb")));
    });
  }

  test("a restart that fails says why, and the callers bring the old server back", async (t) => {
    const folder = new Folder(t);
    const server = await folder.ensure();
    await folder.tool("cli", "-n", "9", "set", "k", "v");
    await folder.user({ databases: 2 }).next();
    const { code, stderr } = await folder.tool("restart");
    assert.equal(code, 1);
    assert.match(stderr, /cannot start: Fatal error loading the DB/);
    await isBack(server);
    assert.equal((await folder.tool("cli", "-n", "9", "get", "k")).stdout, "v\n");
  });

  test("with an empty save, a failed restart leaves no snapshot for later starts", async (t) => {
    const folder = new Folder(t);
    const options = { appendonly: false, save: "" };
    const server = await folder.ensure(options);
    await ask(server, "SET", "k", "v");
    await ask(server, "COPY", "k", "k", "DB", 9);
    const user = folder.user({ ...options, databases: 2 });
    await user.next();
    assert.equal((await folder.tool("restart")).code, 1);
    assert.equal((await folder.tool("cli", "get", "k")).stdout, "v\n");
    await folder.killServer();
    assert.equal(await ask(await folder.ensure(options), "EXISTS", "k"), ":0");
  });

  test("with an empty save, restart keeps a snapshot that a client has asked for", async (t) => {
    const folder = new Folder(t);
    await ask(await folder.ensure({ appendonly: false, save: "" }), "SAVE");
    // As after a failed restart, if a server of 0.6.0 has loaded that restart's snapshot.
    writeFileSync(path.join(folder.dir, "zerohop.carrier"), "of another snapshot");
    assert.equal((await folder.tool("restart")).code, 0);
    assert.ok(existsSync(path.join(folder.dir, "dump.rdb")));
  });

  test("a target restricts clients, but not options, restart or the last snapshot", async (t) => {
    const folder = new Folder(t);
    const options = { appendonly: false, target: "elasticache memorystore" };
    const server = await folder.ensure(options);
    const user = folder.user({ ...options, hz: 20 });
    assert.deepEqual((await user.next()).warnings, []);
    await user.end();
    assert.equal((await folder.tool("restart")).stderr, "");
    assert.match(await ask(server, "SAVE"), /^-ERR unknown command/);
    await ask(server, "SET", "k", "v");
    await server.close();
    await folder.killServer();
    assert.equal(await ask(await folder.ensure(options), "GET", "k"), "v");
  });

  test("restart leaves a server that cannot save", async (t) => {
    const folder = new Folder(t);
    const server = await folder.ensure({ appendonly: false });
    await ask(server, "SET", "k", "v");
    const obstacle = path.join(folder.dir, "dump.rdb");
    mkdirSync(path.join(obstacle, "x"), { recursive: true });
    assert.match((await folder.tool("restart")).stderr, /running server does not end/);
    assert.equal(await ask(server, "GET", "k"), "v");
    rmSync(obstacle, { recursive: true });
  });
});
