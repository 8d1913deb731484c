/**
 * Client libraries in cluster mode, through a reshard and a failover. Each driver takes a port,
 * sets and gets 20 keys in rounds, and prints a line a round: "ok", "wrong", or "error" and a text.
 * `npm run drivers` adds those that need Python 3.15, Go 1.27, Java 25 and Maven 3.10, and fetches
 * their libraries.
 */
import assert from "node:assert/strict";
import { execSync, spawn } from "node:child_process";
import { cpSync, rmSync } from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import {
  addressOf,
  ask,
  clusterTool,
  joinCluster,
  replicate,
  startNode,
  untilAll,
} from "../cluster/nodes.ts";
import { until } from "../replication/support.ts";
import { isLong, needs, needsOurs, repositoryRoot } from "../support/environment.ts";
import type { Server } from "../support/servers.ts";

type Driver = { name: string; command: readonly string[]; folder?: string; prepare?: string };

const SCRIPT = fileURLToPath(new URL("driver.js", import.meta.url));
const JAVA = ["java", "--source", "25", "-cp", "target/dependency/*", "Driver.java"];
const DRIVERS: readonly Driver[] = [
  { name: "ioredis", command: [process.execPath, SCRIPT, "ioredis"] },
  { name: "node-redis", command: [process.execPath, SCRIPT, "node-redis"] },
  {
    name: "redis-py",
    folder: "python",
    prepare: "python3.15 -m venv venv && venv/bin/pip install -qr requirements.txt",
    command: ["venv/bin/python", "driver.py"],
  },
  {
    name: "go-redis",
    folder: "go",
    prepare: "go build -buildvcs=false -o driver .",
    command: ["./driver"],
  },
  {
    name: "Jedis",
    folder: "java",
    prepare: "mvn -q validate dependency:copy-dependencies",
    command: [...JAVA, "jedis"],
  },
  { name: "Lettuce", folder: "java", command: [...JAVA, "lettuce"] },
].filter(({ folder }) => isLong || folder === undefined);

function folderOf({ folder = "" }: Driver): string {
  return path.join(repositoryRoot, "build/test/drivers", folder);
}

/** Returns the lines that the driver prints, as they come. */
function start(t: TestContext, driver: Driver, port: number): string[] {
  const [program, ...words] = driver.command;
  const child = spawn(program!, [...words, String(port)], {
    cwd: folderOf(driver),
    stdio: ["ignore", "pipe", "inherit"],
  });
  const lines: string[] = [];
  createInterface(child.stdout).on("line", (line) => lines.push(line));
  t.after(() => child.kill("SIGKILL"));
  return lines;
}

/** Waits until every driver has had three more good rounds; returns its other lines. */
async function faults(outputs: readonly string[][]): Promise<string[][]> {
  const earlier = outputs.map((lines) => lines.splice(0));
  for (const [i, lines] of outputs.entries()) {
    await until(`${DRIVERS[i]!.name} works`, async () => lines.slice(-3).join() === "ok,ok,ok");
  }
  return outputs.map((lines, i) =>
    [...earlier[i]!, ...lines.splice(0)].filter((line) => line !== "ok"),
  );
}

test("drivers go on through moves of slots and a crash", {
  ...needsOurs(),
  ...needs("redis-cli"),
}, async (t) => {
  for (const driver of DRIVERS) {
    if (driver.prepare === undefined) continue;
    // The jars of an earlier version would stay on the class path.
    rmSync(folderOf(driver), { recursive: true, force: true });
    cpSync(path.join(repositoryRoot, "test/drivers", driver.folder!), folderOf(driver), {
      recursive: true,
    });
    execSync(driver.prepare, { cwd: folderOf(driver) });
  }
  const nodes = await Promise.all([1, 2, 3, 4].map(() => startNode("ours")));
  const [first, second, third, replica] = nodes as [Server, Server, Server, Server];
  // The tag {3} is in slot 1584, the first one that redis-cli takes from the second node.
  await joinCluster(nodes, ["0 1583 12000 16383", "1584 7999", "8000 11999"]);
  await replicate(replica, first, nodes);
  const outputs = DRIVERS.map((driver) => start(t, driver, third.port));
  await faults(outputs);
  const [from, to] = [await ask(second, "CLUSTER MYID"), await ask(third, "CLUSTER MYID")];
  await clusterTool(
    "reshard",
    addressOf(first),
    "--cluster-from",
    from,
    "--cluster-to",
    to,
    "--cluster-slots",
    10,
    "--cluster-yes",
  );
  assert.equal(await ask(third, "CLUSTER COUNTKEYSINSLOT 1584"), String(DRIVERS.length));
  assert.match(await ask(first, "CLUSTER MIGRATION IMPORT 3000 7999"), /^\w{40}$/);
  await untilAll(nodes, async (node) => (await ask(node, "CLUSTER NODES")).includes(" 3000-7999"));
  assert.deepEqual(
    await faults(outputs),
    DRIVERS.map(() => []),
  );
  await first.end("SIGKILL");
  for (const [i, lines] of (await faults(outputs)).entries()) {
    t.diagnostic(`${DRIVERS[i]!.name}: 0 bad rounds in the moves, ${lines.length} in the failover`);
  }
  for (const node of nodes.slice(1)) await node.end("SIGKILL");
});
