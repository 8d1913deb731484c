/** What a developer uses, in the ways that differ on Windows. It runs on every system. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import type * as kit from "../../src/entries/testing.ts";
import { endsWithInput } from "../../src/env/process/launch.ts";
import { isWindows } from "../../src/env/runtime.ts";
import { ask } from "../cluster/nodes.ts";
import { startConsole } from "../console/stage.ts";
import { ask as askAt, built, bundle } from "../folder/support.ts";
import { executable } from "../support/build.ts";
import { repositoryRoot } from "../support/environment.ts";
import { httpRequest } from "../support/http-request.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram, runZeroHop, startZeroHop } from "../support/servers.ts";

const { startCluster, startServer }: typeof kit = createRequire(bundle)("./testing.cjs");

function folder(t: TestContext): string {
  const root = temporaryFolder();
  t.after(() => removeFolder(root));
  mkdirSync(path.join(root, "new Daten ü"));
  return path.join(root, "new Daten ü");
}

/** The same folder, spelled differently. */
function respelled(dir: string): string {
  return isWindows ? dir.toUpperCase().replaceAll("\\", "/") : `${dir}/.`;
}

test("a folder is locked against servers and stores, however it is spelled", async (t) => {
  const dir = folder(t);
  const other = { dir: respelled(dir), appendonly: "yes" } as const;
  const server = await startZeroHop({ dir, appendonly: "yes" });
  await ask(server, "SET k v");
  await assert.rejects(startZeroHop(other), /already used by a different server/);
  assert.throws(() => built.open(other), /is in use/);
  await server.end("SIGKILL");
  const store = built.open(other);
  assert.equal(store.get("k"), "v");
  await assert.rejects(startZeroHop({ dir, appendonly: "yes" }), /already used/);
  await store.close();
  await (await startZeroHop(other)).stop();
});

test("a configuration includes files by the system's paths, and is rewritten", async (t) => {
  const dir = folder(t);
  const configFile = path.join(dir, "main.conf");
  writeFileSync(path.join(dir, "a.part"), "maxmemory 100mb\r\n");
  writeFileSync(configFile, `include '${path.join(dir, "*.part")}'\r\n`);
  for (const databases of ["16", "16"]) {
    const server = await startZeroHop({ dir, databases }, { configFile });
    assert.match(await ask(server, "INFO memory"), /maxmemory:104857600/);
    assert.equal(await ask(server, "CONFIG REWRITE"), "OK");
    await server.stop();
  }
  assert.match(readFileSync(configFile, "utf8"), /^dir ".*Daten/m);
});

test("a snapshot waits for a program that has the old one open", async (t) => {
  const dir = folder(t);
  const server = await startZeroHop({ dir });
  await ask(server, "SAVE");
  await ask(server, "SET k v");
  // It keeps the file until the new one has been waiting for a while.
  const source = `const file = fs.openSync("dump.rdb"); console.log("open");
    const isWaiting = () => fs.readdirSync(".").some((name) => name.startsWith("temp-"));
    setInterval(() => isWaiting() && setTimeout(() => process.exit(), 300), 10)`;
  const reader = spawn(process.execPath, ["-e", source], { cwd: dir });
  const closed = once(reader, "close");
  try {
    await once(reader.stdout, "data");
    assert.equal(await ask(server, "SAVE"), "OK");
  } finally {
    reader.kill();
    await closed;
  }
  await server.end("SIGKILL");
  const store = built.open({ dir });
  assert.equal(store.get("k"), "v");
  await store.close();
});

test("a replica syncs through files", async (t) => {
  const files = { save: "3600 1", "repl-diskless-sync": "no" };
  const primary = await startZeroHop({ dir: folder(t), ...files });
  await ask(primary, "SET k v");
  const replicaof = ["127.0.0.1", primary.port];
  const replica = await startZeroHop({ dir: folder(t), appendonly: "yes", replicaof, ...files });
  const client = await primary.connect();
  await client.call("SET", "k", "w");
  await client.call("WAIT", 1, 0);
  assert.equal(await ask(replica, "GET k"), "w");
  await replica.stop();
  await primary.stop();
});

test("the kit stops a server's process cleanly", async (t) => {
  const options = { dir: folder(t), process: true, save: "3600 1", requirepass: "secret" };
  const first = await startServer(options);
  await askAt(first, "SET", "k", "v");
  await first.stop();
  assert.ok(existsSync(path.join(options.dir, "dump.rdb")));
  for (const isApart of [true, false]) {
    const next = await startServer({ ...options, process: isApart });
    await next.restart();
    assert.equal(await askAt(next, "GET", "k"), "v");
    await next.stop();
  }
});

test("zerohop/register recognizes clients by their files", async () => {
  const url = `redis://127.0.0.1:${await freePort()}`;
  const program = `const redis = new (require("ioredis"))("${url}");
    redis.incr("n").then(async () => {
      const other = await require("redis").createClient({ url: "${url}" }).connect();
      console.log(await other.incr("n"));
      process.exit();
    })`;
  const words = ["--import", "zerohop/register", "-e", program];
  const run = await runProgram(process.execPath, words, { folder: repositoryRoot });
  assert.equal(run.stderr + run.stdout, "2\n");
});

test("the kit's cluster of processes fails over", async () => {
  const cluster = await startCluster({ process: true, requirepass: "secret" });
  try {
    await askAt(cluster.primaryOf("k"), "SET", "k", "v");
    await cluster.settled();
    await cluster.primaryOf("k").kill();
    await cluster.settled();
    assert.equal(await askAt(cluster.primaryOf("k"), "GET", "k"), "v");
  } finally {
    await cluster.stop();
  }
});

test("zerohop cluster keeps its data, and cli, console and backup work on it", async (t) => {
  const dir = folder(t);
  const words = [await executable(), "cluster", "--port", "0", "--replicas", "0", "--dir", dir];
  for (const count of ["1\n", "2\n"]) {
    const flags = [...endsWithInput("SIGINT"), ...words, "--repl-diskless-sync-delay", "0"];
    const child = spawn(process.execPath, flags, { stdio: ["pipe", "pipe", "inherit"] });
    const closed = once(child, "close");
    try {
      let port = "";
      for await (const line of createInterface(child.stdout)) {
        port = /^Try: .* -p (\d+)/.exec(line)?.[1] ?? "";
        if (port !== "") break;
      }
      child.stdout.resume();
      assert.equal((await runZeroHop(["cli", "-c", "-p", port, "incr", "n"])).stdout, count);
      const target = path.join(dir, `backup ${count.trim()}`);
      const backup = await runZeroHop(["cluster", "backup", `127.0.0.1:${port}`, target]);
      assert.equal(backup.code, 0, backup.stderr);
      const { stop, url } = await startConsole(port);
      const headers = { "X-ZeroHop-Login": ":" };
      const view = await httpRequest(`${url}view`, { method: "POST", headers }).finally(stop);
      assert.equal(view.status, 200);
    } finally {
      child.stdin.end();
    }
    assert.deepEqual(await closed, [0, null]);
  }
});

test("zerohop run starts a script, and a built-in command through the shell", async (t) => {
  const script = path.join(folder(t), isWindows ? "show.cmd" : "show");
  const echo = isWindows ? "echo %REDIS_URL%" : "echo $REDIS_URL";
  writeFileSync(script, isWindows ? `@${echo}\r\n` : `#!/bin/sh\n${echo}\n`, { mode: 0o755 });
  for (const command of [[script], isWindows ? ["cmd", "/c", echo] : ["sh", "-c", echo]]) {
    const run = await runZeroHop(["run", "--", ...command]);
    assert.match(run.stdout, /^redis:\/\/\S+\s*$/, run.stderr);
    assert.equal(run.code, 0);
  }
});

test("zerohop run starts a script below a folder with % through the shell", async (t) => {
  const bin = path.join(folder(t), "My%20App");
  mkdirSync(bin);
  const source = isWindows ? "@echo %REDIS_URL%\r\n" : "#!/bin/sh\necho $REDIS_URL\n";
  writeFileSync(path.join(bin, isWindows ? "show.cmd" : "show"), source, { mode: 0o755 });
  const environment = { PATH: `${bin}${path.delimiter}${process.env["PATH"]}` };
  const shell = isWindows ? ["cmd", "/c"] : ["sh", "-c"];
  const run = await runZeroHop(["run", "--", ...shell, "show"], { environment });
  assert.match(run.stdout, /^redis:\/\/\S+\s*$/, run.stderr);
  assert.equal(run.code, 0);
});
