/** What a folder's server refuses, and how it shares its files with stores and plain servers. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { copyPackage } from "../support/build.ts";
import { needsNamespaces, needsPosix } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { runProgram, runZeroHop, startZeroHop } from "../support/servers.ts";
import { ask, built, Folder, setting } from "./support.ts";

const stop = (folder: Folder) => runZeroHop(["stop", "--dir", folder.dir]);

/** What a plain server prints when it is refused. */
async function plain({ dir }: Folder, ...words: string[]): Promise<string> {
  return (await runZeroHop(["--dir", dir, "--port", "auto", "--bind", "127.0.0.1", ...words]))
    .stderr;
}

const DIFFERS = /writes that only appendonlydir has.* turn appendonly on.* move appendonlydir away/;

/** Leaves a stopped folder in which k is v. */
async function fill(folder: Folder, options = {}): Promise<void> {
  const server = await folder.ensure(options);
  await ask(server, "SET", "k", "v");
  await server.close();
  assert.equal((await stop(folder)).code, 0);
}

describe("privacy", () => {
  test("options that would expose the server are refused before anything is made", async (t) => {
    const folder = new Folder(t);
    for (const options of [
      { bind: "0.0.0.0" },
      { listen: "0.0.0.0:7000" },
      { requirepass: "" },
      { protectedMode: false },
      { aclfile: "users.acl" },
      { adminPort: 7000 },
      { httpPort: 7000 },
      { tlsPort: 7000 },
      { clusterEnabled: true },
      { shardOwners: 2 },
      { port: 0 },
      { daemonize: true },
      { dbfilename: "zerohop.address" },
      { dbfilename: "ZeroHop.log.old" },
      { dbfilename: ".gitignore" },
      { appenddirname: "user.lock.1.data" },
      { maxmemory: "lots" },
      { maxMemory: 1 },
      { dir: "" },
    ]) {
      const message = new RegExp(`^OPTION ${Object.keys(options)[0]}: `);
      await assert.rejects(folder.ensure(options), { name: "StoreError", code: "OPTION", message });
    }
    assert.ok(!fs.existsSync(folder.dir));
  });

  test("it wants its password, and CONFIG SET cannot change that", async (t) => {
    const server = await new Folder(t).ensure({ bind: "127.0.0.1" });
    assert.match(await ask({ ...server, password: "guess" }, "GET", "k"), /^-NOAUTH/);
    for (const setting of ["requirepass=", "bind=127.0.0.2", "port=0", "appendonly=no"])
      assert.match(await ask(server, "CONFIG", "SET", ...setting.split("=")), /immutable config/);
    assert.equal(await ask(server, "CONFIG", "SET", "maxmemory", "100mb"), "+OK");
  });

  test("only the owner can read its files, old ones too", needsPosix("modes"), async (t) => {
    const folder = new Folder(t);
    fs.mkdirSync(folder.dir);
    const store = built.open({ dir: folder.dir, appendonly: true });
    store.set("k", "v");
    await store.close();
    assert.equal(await ask(await folder.ensure(), "SAVE"), "+OK");
    const names = fs.readdirSync(folder.dir, { recursive: true, encoding: "utf8" });
    const open = names.filter((name) => fs.statSync(path.join(folder.dir, name)).mode & 0o077);
    assert.deepEqual(
      open.filter((name) => !name.startsWith("user.lock.")),
      [],
    );
    const fresh = new Folder(t);
    await fresh.ensure();
    assert.equal(fs.statSync(fresh.dir).mode & 0o777, 0o700);
  });
});

test("another user of the machine is refused at once", needsNamespaces(), async (t) => {
  const folder = new Folder(t);
  fs.chmodSync(folder.root, 0o755);
  fs.mkdirSync(folder.dir, 0o755);
  await folder.ensure();
  const program = `const { ensureServer } = require(process.argv[1]); process.setuid(65534);
    ensureServer({ dir: process.argv[2] }).catch((error) => console.log(error.message))`;
  const index = path.join(path.dirname(await copyPackage(folder.root)), "index.cjs");
  const { stdout } = await runProgram(process.execPath, ["-e", program, index, folder.dir]);
  assert.equal(stdout, `DATA ${folder.dir}: Permission denied\n`);
});

describe("disagreement", () => {
  test("another address or file is refused while it has callers", async (t) => {
    const folder = new Folder(t);
    const first = await folder.ensure({ requirepass: "first secret" });
    await (await folder.ensure({ port: first.port, dbfilename: "dump.rdb" })).close();
    for (const options of [
      { requirepass: "second secret" },
      { port: first.port + 1 },
      { dbfilename: "other.rdb" },
      { appenddirname: "other" },
      { appendfilename: "other.aof" },
      { appendonly: false },
    ]) {
      const error = `${await folder.ensure({ hz: 20, ...options }).catch(String)}`;
      assert.match(error, new RegExp(`OPTION ${Object.keys(options)[0]}: .* runs with `));
      assert.doesNotMatch(error, /secret/);
    }
    assert.equal(await setting(first, "hz"), "10");
  });

  test("a server in another container is not used", needsNamespaces(), async (t) => {
    const folder = new Folder(t);
    await folder.ensure();
    const { error } = await folder.user({}, { before: ["unshare", "--net"] }).next();
    assert.match(error!, /^SERVER .* runs in another container/);
    assert.equal(folder.starts(), 1);
  });
});

describe("files", () => {
  test("a damaged log is every caller's error, and stays as it is", async (t) => {
    const folder = new Folder(t);
    await fill(folder);
    const logs = path.join(folder.dir, "appendonlydir");
    const file = path.join(logs, fs.readdirSync(logs).find((name) => name.includes("incr"))!);
    const whole = fs.readFileSync(file, "latin1");
    fs.writeFileSync(file, `junk\r\n${whole}`, "latin1");
    const users = [folder.user(), folder.user(), folder.user()];
    for (const { error } of await Promise.all(users.map((user) => user.next())))
      assert.match(error!, /^SERVER .* cannot start: .*incr\.aof/);
    await folder.ended();
    assert.ok(folder.starts() <= 1 + users.length);
    assert.equal(fs.readFileSync(file, "latin1"), `junk\r\n${whole}`);
    fs.writeFileSync(file, whole, "latin1");
    assert.equal(await ask(await folder.ensure(), "GET", "k"), "v");
  });

  test("a log without its manifest is an error", async (t) => {
    const folder = new Folder(t);
    await fill(folder);
    const manifest = path.join(folder.dir, "appendonlydir/appendonly.aof.manifest");
    fs.renameSync(manifest, `${folder.dir}/aside`);
    await assert.rejects(folder.ensure(), /manifest is missing/);
    await folder.ended();
    fs.renameSync(`${folder.dir}/aside`, manifest);
    assert.equal(await ask(await folder.ensure(), "GET", "k"), "v");
  });

  test("without a log the data outlasts a stop, and a caller that expects a log is refused", async (t) => {
    const folder = new Folder(t);
    const first = await folder.ensure({ appendonly: false });
    await ask(first, "SET", "k", "v");
    await assert.rejects(folder.ensure(), /^StoreError: OPTION appendonly/);
    await first.close();
    assert.equal((await stop(folder)).code, 0);
    assert.equal(await ask(await folder.ensure(), "GET", "k"), "v");
  });

  test("a file in the folder's place is an error", async (t) => {
    const folder = new Folder(t);
    fs.writeFileSync(path.join(folder.root, "file"), "");
    for (const dir of ["file", "file/below"].map((name) => path.join(folder.root, name)))
      await assert.rejects(built.ensureServer({ dir }), { code: "DATA" });
  });

  for (const [state, prepare, reason] of [
    ["read-only", 'mount -t tmpfs -o ro none "$0"', /Read-only file system/],
    ["full", 'mount -t tmpfs -o size=4k none "$0" && echo >"$0/fill"', /No space left on device/],
  ] as const) {
    test(`a ${state} disk is an error`, needsNamespaces(), async (t) => {
      const folder = new Folder(t);
      fs.mkdirSync(folder.dir);
      const before = ["unshare", "--mount", "sh", "-c", `${prepare} && exec "$@"`, folder.dir];
      assert.equal(spawnSync(before[0]!, [...before.slice(1), "true"]).status, 0);
      assert.match((await folder.user({}, { before }).next()).error!, reason);
      await folder.ended();
    });
  }

  test("a server that cannot save stays, and takes new users", async (t) => {
    const folder = new Folder(t);
    const options = { appendonly: false, save: "3600 1" };
    const first = await folder.ensure(options);
    await ask(first, "SET", "k", "v");
    await first.close();
    const obstacle = path.join(folder.dir, "dump.rdb");
    fs.rmSync(obstacle);
    fs.mkdirSync(path.join(obstacle, "x"), { recursive: true });
    assert.match((await stop(folder)).stderr, /cannot save its data/);
    const second = await folder.ensure(options);
    assert.equal(await ask(second, "GET", "k"), "v");
    fs.rmSync(obstacle, { recursive: true });
    await second.close();
    assert.equal((await stop(folder)).code, 0);
    assert.equal(await ask(await folder.ensure(), "GET", "k"), "v");
  });

  for (const appendonly of [false, true]) {
    test(`it takes over a store's ${appendonly ? "log" : "snapshot"}, once closed`, async (t) => {
      const folder = new Folder(t);
      fs.mkdirSync(folder.dir);
      const store = built.open({ dir: folder.dir, appendonly });
      store.set("old", "1");
      await assert.rejects(folder.ensure(), new RegExp(`already used .*process ${process.pid}`));
      await store.close();
      const server = await folder.ensure();
      await ask(server, "SET", "new", "2");
      await server.close();
      await folder.killServer();
      assert.equal(await ask(await folder.ensure(), "EXISTS", "old", "new"), ":2");
    });
  }

  test("a BGREWRITEAOF without appendonly neither blocks a start nor hides later writes", async (t) => {
    const folder = new Folder(t);
    const server = await folder.ensure({ appendonly: false });
    await ask(server, "BGREWRITEAOF");
    await until("the rewrite has ended", async () =>
      /aof_rewrites:1/.test(await ask(server, "INFO", "persistence")),
    );
    await server.close({ stop: true });
    await fill(folder, { appendonly: false });
    assert.equal(await ask(await folder.ensure(), "GET", "k"), "v");
  });

  test("a refusal's first advice keeps the data, whatever the times of the files", async (t) => {
    const folder = new Folder(t);
    const snapshot = path.join(folder.dir, "dump.rdb");
    const server = await folder.ensure();
    await ask(server, "SAVE");
    await ask(server, "SET", "k", "v");
    await server.close({ stop: true });
    // As after a BGSAVE that outlasts the last write, or a copy of the folder.
    const later = new Date(Date.now() + 60_000);
    fs.utimesSync(snapshot, later, later);
    assert.match(await plain(folder), /only appendonlydir has\. To load them, turn appendonly on/);
    await assert.rejects(folder.ensure({ appendonly: false }), DIFFERS);
    const unlogged = new Folder(t);
    const store = built.open({ dir: unlogged.dir, appendonly: false });
    store.set("k", "another");
    await store.close();
    fs.copyFileSync(path.join(unlogged.dir, "dump.rdb"), snapshot);
    assert.match(await plain(folder), /only appendonlydir has\. Copy the folder first/);
  });

  test("a store's visit keeps no folder from going on without a log", async (t) => {
    const folder = new Folder(t);
    const { dir } = folder;
    await fill(folder, { appendonly: false });
    const visit = async (options = {}) => {
      const store = built.open({ dir, ...options });
      store.append("k", "+");
      await store.close();
    };
    await visit();
    await visit({ appendonly: false });
    await visit();
    assert.equal(await ask(await folder.ensure({ appendonly: false }), "GET", "k"), "v+++");
  });

  test("stores and plain servers open its files with their log, and never while it runs", async (t) => {
    const folder = new Folder(t);
    const { dir } = folder;
    const running = await folder.ensure();
    assert.throws(() => built.open({ dir, appendonly: true }), /DATA .* is in use by process/);
    assert.match(await plain(folder, "--appendonly", "yes"), /already used/);
    await running.close();
    await fill(folder);
    const ignores = /would ignore its append-only file/;
    assert.throws(() => built.open({ dir, appendonly: false }), DIFFERS);
    assert.match(await plain(folder), DIFFERS);
    assert.match(await plain(folder, "--appendonly", "yes", "--appenddirname", "other"), ignores);
    await assert.rejects(folder.ensure({ appendonly: false }), DIFFERS);
    await assert.rejects(folder.ensure({ appendfilename: "other.aof" }), ignores);
    const store = built.open({ dir, appendonly: true });
    assert.equal(store.get("k"), "v");
    await store.close();
    const server = await startZeroHop({ dir, appendonly: "yes" });
    await (await server.connect()).call("SET", "k", "plain");
    await assert.rejects(folder.ensure(), /already used/);
    await server.stop();
    assert.equal(await ask(await folder.ensure(), "GET", "k"), "plain");
  });
});
