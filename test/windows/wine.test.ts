/**
 * What must be driven from outside of Wine: npm in cmd.exe, Ctrl-C, and kills whose files then open
 * on Linux. WINDOWS_NODE is the folder of a node.exe, and WINEPREFIX a prepared prefix.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import path from "node:path";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { eventually } from "../client/load.ts";
import { built } from "../folder/support.ts";
import { executable } from "../support/build.ts";
import { repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { RespClient } from "../support/resp.ts";

const nodeFolder = process.env["WINDOWS_NODE"];
const skip = nodeFolder === undefined && "needs Wine and WINDOWS_NODE, as in .ci/wine";
const ROUNDS = 8;
/** On a busy machine, a round trip can take as long as a rewrite. */
const PIPELINE = 20;

function windowsPath(file: string): string {
  return `Z:${file.replaceAll("/", "\\")}`;
}

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

/** Runs Node for Windows until a server is ready. Wine cannot write to a pipe of Linux. */
async function serve(t: TestContext, dir: string, before: string[], after: string[]) {
  const log = path.join(dir, "output.txt");
  const file = openSync(log, "w");
  const place = ["--dir", windowsPath(dir), "--bind", "127.0.0.1", "--port", "auto"];
  const child = spawn("wine", [path.join(nodeFolder!, "node.exe"), ...before, ...place, ...after], {
    cwd: repositoryRoot,
    env: { ...process.env, WINEPATH: windowsPath(nodeFolder!) },
    stdio: ["ignore", file, file],
  });
  closeSync(file);
  const exited = once(child, "exit");
  t.after(() => child.kill("SIGKILL"));
  const output = (): string => readFileSync(log, "utf8");
  const port = (): number => Number(/Ready to accept .*:(\d+)/.exec(output())?.[1]);
  await eventually(() => port() > 0 || child.exitCode !== null);
  assert.ok(port() > 0, output());
  const connect = () => RespClient.connect({ host: "127.0.0.1", port: port() });
  return { child, connect, exited, output };
}

describe("under Wine", { skip }, () => {
  test("npm start serves", async (t) => {
    const root = execFileSync("npm", ["exec", "--call", "echo $npm_execpath"], {
      encoding: "utf8",
    });
    const npm = [
      windowsPath(root.trim()),
      "start",
      "--ignore-scripts",
      "--no-update-notifier",
      "--",
    ];
    const server = await serve(t, folder(t), npm, []);
    const client = await server.connect();
    const { raw } = await client.call("INFO", "server");
    await client.call("SHUTDOWN").catch(() => undefined);
    assert.match(raw.toString(), /os:Windows/);
    assert.deepEqual(await server.exited, [0, null]);
  });

  test("Ctrl-C shuts a server down cleanly", async (t) => {
    const dir = folder(t);
    const server = await serve(t, dir, [windowsPath(await executable())], ["--save", "3600 1"]);
    const client = await server.connect();
    await client.call("SET", "k", "v");
    client.close();
    // Wine turns this into the console's event.
    server.child.kill("SIGINT");
    assert.deepEqual(await server.exited, [0, null], server.output());
    assert.ok(existsSync(path.join(dir, "dump.rdb")));
  });

  test("kills during rewrites and snapshots lose nothing, and the files open on Linux", async (t) => {
    const seed = testSeed(1);
    t.diagnostic(seedText(seed));
    const random = new Random(seed);
    const dir = folder(t);
    const value = "v".repeat(2000);
    let acknowledged = 0;
    for (let round = 0; round < ROUNDS; round++) {
      const main = windowsPath(await executable());
      const server = await serve(t, dir, [main], ["--appendonly", "yes"]);
      const [writer, saver] = [await server.connect(), await server.connect()];
      const write = async (): Promise<void> => {
        for (;;) {
          const calls = Array.from({ length: PIPELINE }, async (_, i) => {
            const { raw } = await writer.call("SET", `key:${acknowledged + i}`, value);
            assert.equal(raw.toString(), "+OK\r\n");
            acknowledged++;
          });
          await Promise.all(calls);
        }
      };
      const save = async (): Promise<void> => {
        for (; ; await delay(5)) await saver.call(random.below(3) ? "BGREWRITEAOF" : "BGSAVE");
      };
      const ended = Promise.allSettled([write(), save()]);
      const goal = acknowledged + random.between(200, 600);
      await eventually(() => /rewrite finished/.test(server.output()));
      await eventually(() => /DB saved on disk/.test(server.output()));
      await eventually(() => acknowledged >= goal);
      server.child.kill("SIGKILL");
      await server.exited;
      for (const result of await ended)
        assert.ok(!((result as PromiseRejectedResult).reason instanceof assert.AssertionError));
      assert.doesNotMatch(server.output(), /error|fail/i);
      // Every other time, the next server on Windows is the first to see what the kill has left.
      if (round % 2 === 0) continue;
      const store = built.open({ dir, appendonly: true });
      for (let n = 0; n < acknowledged; n++) assert.equal(store.get(`key:${n}`), value);
      await store.close();
    }
    const snapshot = built.open({ data: readFileSync(path.join(dir, "dump.rdb")) });
    assert.equal(snapshot.get("key:0"), value);
    await snapshot.close();
    t.diagnostic(`${acknowledged} writes, ${ROUNDS} kills`);
  });
});
