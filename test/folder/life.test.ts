/** A folder's server starts, restarts and ends by itself. */
import assert from "node:assert/strict";
import {
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { Redis } from "ioredis";
import { eventually } from "../client/load.ts";
import { needsLinux, needsPosix } from "../support/environment.ts";
import { closeServer } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";
import { ask, built, bundle, Folder, killed, takePort } from "./support.ts";

describe("a folder's server", { concurrency: 2 }, () => {
  test("is started once for callers that arrive together", async (t) => {
    const folder = new Folder(t);
    const others = [folder.user(), folder.user(), folder.user()].map((user) => user.next());
    const own = Array.from({ length: 50 }, () => folder.ensure());
    const servers = await Promise.all([...others, ...own]);
    assert.equal(new Set(servers.map(({ port, password }) => `${port} ${password}`)).size, 1);
    assert.equal(folder.starts(), 1);
    assert.match(await ask(servers[0]!, "CONFIG", "GET", "appendonly"), /yes$/);
  });

  test("stays for its last caller, is warm for a reload, and then leaves only data", async (t) => {
    const folder = new Folder(t);
    const [first, second] = [await folder.ensure(), await folder.ensure()];
    const pid = await folder.serverId();
    await first.close();
    await first.close();
    assert.equal(readdirSync(folder.dir).filter((name) => name.startsWith("user.")).length, 1);
    await ask(second, "SET", "k", "v");
    await second[Symbol.asyncDispose]();
    await (await folder.ensure()).close();
    assert.equal(await folder.serverId(), pid);
    await folder.ended();
    assert.match(folder.log(), /bye bye/);
    const names = [".gitignore", "appendonlydir", "zerohop.address", "zerohop.log"];
    assert.deepEqual(readdirSync(folder.dir).sort(), names);
    const next = await folder.ensure();
    assert.deepEqual([next.url, await ask(next, "GET", "k")], [first.url, "v"]);
  });

  test("removes the lock of a caller that was killed while it started the server", async (t) => {
    const folder = new Folder(t);
    const user = folder.user();
    await user.next();
    await killed(user);
    const locks = () => readdirSync(folder.dir).filter((name) => name.includes(".lock."));
    const left = locks().find((name) => name.startsWith("user."))!;
    renameSync(path.join(folder.dir, left), path.join(folder.dir, left.replace("user", "start")));
    await folder.ended();
    assert.deepEqual(locks(), []);
  });

  test("comes back for an unchanged client, with its options and never loading", async (t) => {
    const folder = new Folder(t);
    const starter = folder.user({ maxmemory: "200mb", enableDebugCommand: true });
    await starter.next();
    const server = await folder.ensure();
    await killed(starter);
    const options = { retryStrategy: () => 5, maxRetriesPerRequest: null, enableReadyCheck: false };
    const redis = new Redis({ ...server, ...options }).on("error", () => undefined);
    t.after(() => redis.disconnect());
    await redis.call("DEBUG", "POPULATE", 200_000);
    await folder.killServer();
    assert.equal(await redis.dbsize(), 200_000);
    assert.deepEqual(await redis.config("GET", "maxmemory"), ["maxmemory", "209715200"]);
    assert.equal(folder.starts(), 2);
  });

  test("keeps no application alive, and gets none of its flags or variables", async (t) => {
    const folder = new Folder(t);
    const preload = path.join(folder.root, "preload.cjs");
    writeFileSync(preload, 'require("fs").appendFileSync(__dirname + "/loads", "x")');
    const program = "require(process.argv[1]).ensureServer({ dir: process.argv[2] })";
    const environment = {
      NODE_OPTIONS: `--require ${JSON.stringify(preload)}`,
      ZEROHOP_MAXMEMORY: "50mb",
      ZEROHOP_IO: "nonsense",
    };
    const words = ["-e", program, bundle, folder.dir];
    const run = await runProgram(process.execPath, words, { environment });
    assert.deepEqual([run.code, run.stderr], [0, ""]);
    assert.match(await ask(await folder.ensure(), "CONFIG", "GET", "maxmemory"), /\n0$/);
    assert.equal(readFileSync(path.join(folder.root, "loads"), "utf8"), "x");
  });

  test("is in no user's process group or tree, and shows no password", needsLinux(), async (t) => {
    const folder = new Folder(t);
    const { password } = await folder.ensure();
    const of = (pid: number, file: string) => readFileSync(`/proc/${pid}/${file}`, "latin1");
    const family = (pid: number) =>
      of(pid, "stat")
        .replace(/^.*\) /, "")
        .split(" ")
        .map(Number);
    const pid = await folder.serverId();
    assert.notEqual(family(pid)[1], process.pid);
    assert.notEqual(family(pid)[2], family(process.pid)[2]);
    for (const text of [of(pid, "cmdline"), of(pid, "environ"), folder.log()])
      assert.ok(!text.includes(password));
  });

  test("takes another port if its own is in use and no user knows it", async (t) => {
    const folder = new Folder(t);
    const first = await folder.ensure();
    await ask(first, "SET", "k", "v");
    await first.close();
    await folder.killServer();
    const stranger = await takePort(first);
    t.after(() => closeServer(stranger));
    stranger.on("connection", () => assert.fail("the stranger was called"));
    const second = await folder.ensure();
    assert.notEqual(second.port, first.port);
    assert.equal(await ask(second, "GET", "k"), "v");
  });

  test("waits for its port while a user knows it", needsPosix("SIGSTOP"), async (t) => {
    const folder = new Folder(t);
    const user = folder.user();
    const server = await user.next();
    user.child.kill("SIGSTOP");
    await folder.killServer();
    const stranger = await takePort(server);
    const taken = new RegExp(`port ${server.port} on 127.0.0.1 is in use by another program`);
    await assert.rejects(folder.ensure(), taken);
    user.child.kill("SIGCONT");
    assert.match((await user.next()).warning!, taken);
    await closeServer(stranger);
    await eventually(async () => (await ask(server, "PING").catch(() => "")) === "+PONG");
  });

  test("ends if its folder is removed", needsPosix("removing a folder in use"), async (t) => {
    const folder = new Folder(t);
    const user = folder.user();
    await user.next();
    rmSync(folder.dir, { recursive: true, maxRetries: 5 });
    assert.match((await user.next()).warning!, /was removed or emptied/);
    await folder.ended();
    assert.ok(!existsSync(folder.dir));
  });

  test("works in a folder too deep for a socket's path, and bounds its log", async (t) => {
    const folder = new Folder(t, path.join("d".repeat(60), "é".repeat(60)));
    const server = await folder.ensure({ requirepass: "pä ss/@:" });
    assert.equal(decodeURIComponent(new URL(server.url).password), "pä ss/@:");
    assert.equal(await ask(server, "SET", "k", "v"), "+OK");
    const log = path.join(folder.dir, "zerohop.log");
    writeFileSync(log, "x".repeat(600_000), { flag: "a" });
    await eventually(() => (statSync(log, { throwIfNoEntry: false })?.size ?? 0) < 1000);
    assert.ok(existsSync(`${log}.old`));
  });
});

test("ensureServer returns what zerohop/register has put in its place", async (t) => {
  const folder = new Folder(t);
  const key = Symbol.for("zerohop.ensureServer");
  Reflect.set(globalThis, key, (options: object) => ({ options }));
  t.after(() => Reflect.deleteProperty(globalThis, key));
  const options = { dir: folder.dir };
  assert.deepEqual(await built.ensureServer(options), { options });
  assert.ok(!existsSync(folder.dir));
});
