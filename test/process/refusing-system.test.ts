/** A system that refuses memory, or whose resolver hangs, under a real process. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { line } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { needs, needsOurs, requireTool } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";

const MIB = 2 ** 20;

/** The environment for a server that runs this code first, on every thread. */
function preloading(t: TestContext, code: (folder: string) => string): NodeJS.ProcessEnv {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  writeFileSync(join(folder, "preload.cjs"), code(folder));
  return { NODE_OPTIONS: `--require ${join(folder, "preload.cjs")}` };
}

test("beyond ulimit -d, commands get errors", { ...needsOurs(), ...needs("prlimit") }, async () => {
  const server = await startZeroHop({ threads: 1, "enable-debug-command": "yes" });
  const client = await server.connect();
  for (const key of ["a", "b"]) await client.call("SETRANGE", key, 11_000, key);
  await client.call("SETRANGE", "long", 300 * MIB, "x");
  const status = readFileSync(`/proc/${server.pid}/status`, "latin1");
  const limit = 1024 * Number(/VmData:\s+(\d+)/.exec(status)![1]) + 200 * MIB;
  execFileSync(requireTool("prlimit"), ["--pid", String(server.pid), `--data=${limit}`]);
  assert.equal(await line(client, "SETRANGE", "fits", 500 * MIB, "x"), `:${500 * MIB + 1}`);
  assert.match(await line(client, "SETRANGE", "chunk", 400 * MIB, "x"), /^-OOM/);
  assert.match(await line(client, "DEBUG", "POPULATE", 1, "buffer", 400 * MIB), /^-/);
  // Its table is large enough to be checked, and small enough to be granted.
  await client.call("SETRANGE", "a", 20_000, "a");
  await client.call("CONFIG", "SET", "proto-max-bulk-len", "2gb");
  assert.match(await line(client, "LCS", "a", "b", "IDX", "MINMATCHLEN", 30_000), /^\*4 matches/);
  assert.equal(await line(client, "STRLEN", "long"), `:${300 * MIB + 1}`);
  await server.stop();
});

test("with few addresses left, chunks are plain buffers", needsOurs(), async (t) => {
  const environment = preloading(
    t,
    () => `if (require("node:worker_threads").isMainThread) {
      const reserve = (bytes) => new ArrayBuffer(0, { maxByteLength: bytes });
      const spared = reserve(60 * 2 ** 30);
      globalThis.taken = [];
      for (let bytes = 2 ** 46; bytes >= 2 ** 33; )
        try { taken.push(reserve(bytes)); } catch { bytes /= 2; }
      spared.transfer(0);
    }`,
  );
  const server = await startZeroHop({ threads: 1, "memory-chunk": "8mb" }, { environment });
  const client = await server.connect();
  for (let n = 0; n < 100; n++)
    assert.equal(await line(client, "SETRANGE", n, MIB - 1, "x"), `:${MIB}`);
  await server.stop();
});

const canExecve = "execve" in process ? needsOurs() : { skip: "needs process.execve" };

test("a lookup that hangs is logged, and does not hold up SIGTERM", canExecve, async (t) => {
  // Like getaddrinfo, opening a FIFO without a writer holds a thread of Node's pool.
  const environment = preloading(t, (folder) => {
    execFileSync("mkfifo", [join(folder, "never")]);
    return `require("node:dns").lookup = () =>
      require("node:fs").open(${JSON.stringify(join(folder, "never"))}, () => {});`;
  });
  const server = await startZeroHop({ threads: 1, replicaof: ["gone.test", 1] }, { environment });
  await until("the log names the host", async () =>
    server.output().includes("Failed to resolve hostname 'gone.test': no answer"),
  );
  await server.stop();
});

test("--pending-deprecation prints no warning", needsOurs(), async () => {
  const environment = { NODE_OPTIONS: "--pending-deprecation" };
  const server = await startZeroHop({ threads: 2 }, { environment });
  assert.equal(await line(await server.connect(), "PING"), "+PONG");
  await server.stop();
  assert.doesNotMatch(server.output(), /DEP0111/);
});
