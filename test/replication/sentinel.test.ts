import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { needs, needsOurs, requireTool } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";
import { figure, linked, say, until } from "./support.ts";

const host = "127.0.0.1";
const COMMON = { threads: 2, save: "", "repl-diskless-sync-delay": 0 };

type Sentinel = { host: string; port: number; log: string };

async function startSentinel(t: TestContext, primary: number): Promise<Sentinel> {
  const [folder, port] = [temporaryFolder(), await freePort()];
  const file = path.join(folder, "sentinel.conf");
  const lines = [
    `monitor app ${host} ${primary} 2`,
    "down-after-milliseconds app 3000",
    "failover-timeout app 5000",
  ];
  writeFileSync(
    file,
    `bind ${host}\nport ${port}\n${lines.map((line) => `sentinel ${line}\n`).join("")}`,
  );
  const child = spawn(requireTool("redis-server"), [file, "--sentinel"], { cwd: folder });
  const sentinel = { host, port, log: "" };
  child.stdout.on("data", (text) => (sentinel.log += text));
  child.on("exit", () => removeFolder(folder));
  t.after(() => child.kill("SIGKILL"));
  return sentinel;
}

test("three sentinels replace a killed primary, ioredis goes on, and the old one returns as a replica", {
  ...needsOurs(),
  ...needs("redis-server"),
}, async (t) => {
  const primary = await startZeroHop({ ...COMMON, port: await freePort() });
  const following = { ...COMMON, replicaof: [host, primary.port] };
  const replicas = [
    await startZeroHop(following),
    await startZeroHop({ ...following, "replica-priority": 0 }),
  ] as const;
  for (const replica of replicas) await linked(await replica.connect());
  const sentinels = await Promise.all([1, 2, 3].map(() => startSentinel(t, primary.port)));
  await until("the sentinels know the replicas and each other", async () =>
    sentinels.every(({ log }) => log.split(/\+slave |\+sentinel /).length > 4),
  );
  const client = new Redis({ name: "app", sentinels, maxRetriesPerRequest: null });
  t.after(() => client.disconnect());
  client.on("error", () => {
    // The library connects again by itself.
  });
  await client.incr("n");
  assert.equal(await client.wait(2, 0), 2);
  await primary.end("SIGKILL");
  assert.equal(await client.incr("n"), 2);
  await until(
    "the other replica follows the new primary",
    async () => (await client.wait(1, 100)) === 1,
  );
  const reader = await replicas[1].connect();
  assert.equal(await figure(reader, "master_port"), String(replicas[0].port));
  assert.equal(await say(reader, "GET", "n"), '$"2"');
  const returned = await startZeroHop({ ...COMMON, port: primary.port });
  // Sentinel closes all clients when it reconfigures a server.
  await until("the old primary has synced", async () =>
    returned.output().includes("Finished with success"),
  );
  const late = await returned.connect();
  assert.equal(await say(late, "GET", "n"), '$"2"');
  for (const replica of [returned, ...replicas]) await replica.stop();
});
