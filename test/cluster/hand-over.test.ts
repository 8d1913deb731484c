/** A primary hands over to a replica before it shuts down. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Cluster } from "ioredis";
import { isLong, needsOurs } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Options, Server } from "../support/servers.ts";
import { done, keysIn } from "../tool/driver.ts";
import { addressOf, agreed, ask, startNode, untilLinked } from "./nodes.ts";

const KEYS = [keysIn(0, 5000, 1), keysIn(6000, 10_000, 1), keysIn(11_000, 16_000, 1)].flat();
const HANDED_OVER = /A replica has taken over before the shutdown/;

describe("a cluster of 3 primaries and 3 replicas", needsOurs(), () => {
  const settings: Options[] = [];
  const nodes: Server[] = [];
  const isPrimary = async (node: Server) => (await ask(node, "INFO")).includes("role:master");

  async function settle(): Promise<void> {
    await agreed(nodes);
    for (const node of nodes) if (!(await isPrimary(node))) await untilLinked(node);
  }

  /** Primaries that are up, each with its replica. */
  async function shards(): Promise<[Server, Server][]> {
    const pairs: [Server, Server][] = [];
    for (const node of nodes) {
      const port = Number(/master_port:(\d+)/.exec(await ask(node, "INFO"))?.[1]);
      if (port > 0) pairs.push([nodes.find((other) => other.port === port)!, node]);
    }
    return pairs;
  }

  async function startAgain(node: Server): Promise<void> {
    const i = nodes.indexOf(node);
    nodes[i] = await startNode("ours", settings[i]);
    await settle();
  }

  before(async () => {
    for (let i = 0; i < 6; i++) {
      const port = await freePort(HIGHEST_WITH_BUS);
      settings.push({ port, dir: temporaryFolder(), threads: isLong ? 2 : 1, appendonly: "yes" });
    }
    nodes.push(...(await Promise.all(settings.map((each) => startNode("ours", each)))));
    await done(`create ${nodes.map(addressOf).join(" ")} --replicas 1`);
    await settle();
  });
  after(async () => {
    await Promise.all(nodes.map((node) => node.end("SIGKILL")));
    for (const { dir } of settings) removeFolder(String(dir));
  });

  test("a rolling restart by SIGTERM costs ioredis no error and no write", async (t) => {
    const client = new Cluster(nodes.map(({ port }) => ({ host: "127.0.0.1", port })));
    t.after(() => client.disconnect());
    const errors: unknown[] = [];
    client.on("error", (error) => errors.push(error));
    await Promise.all(KEYS.map((key) => client.set(key, 0)));
    let isOver = false;
    let longestMs = 0;
    const count = async (key: string): Promise<void> => {
      for (let expected = 1; !isOver; expected++) {
        const startMs = performance.now();
        assert.equal(await client.incr(key), expected);
        longestMs = Math.max(longestMs, performance.now() - startMs);
        await delay(isLong ? 1 : 20);
      }
    };
    const writers = KEYS.map((key) => count(key).catch((error) => errors.push(error)));
    try {
      for (const node of isLong ? [...nodes] : (await shards())[0]!) {
        const wasPrimary = await isPrimary(node);
        assert.equal((await node.end("SIGTERM")).code, 0);
        if (wasPrimary) assert.match(node.output(), HANDED_OVER);
        await startAgain(node);
      }
    } finally {
      isOver = true;
      await Promise.all(writers);
    }
    assert.deepEqual(errors, []);
    if (isLong) t.diagnostic(`the longest wait for a write: ${Math.round(longestMs)} ms`);
  });

  test("SHUTDOWN FAILOVER hands over too", async () => {
    const [primary, replica] = (await shards())[0]!;
    (await primary.connect()).call("SHUTDOWN", "FAILOVER").catch(() => "it has no reply");
    assert.equal((await primary.end(undefined)).code, 0);
    assert.match(primary.output(), HANDED_OVER);
    assert.ok(await isPrimary(replica));
    await startAgain(primary);
  });

  test("with safe, SIGTERM ends a primary only once it has handed over", async () => {
    const [primary, replica] = (await shards())[1]!;
    const client = await primary.connect();
    await client.call("CONFIG", "SET", "shutdown-on-sigterm", "safe now");
    process.kill(primary.pid, "SIGTERM");
    await until("the refusal", async () => /SAFE refuses the shutdown/.test(primary.output()));
    await client.call("CONFIG", "SET", "shutdown-on-sigterm", "safe");
    assert.equal((await primary.end("SIGTERM")).code, 0);
    assert.ok(await isPrimary(replica));
    await startAgain(primary);
  });

  test("a primary whose replica declines shuts down without it", async () => {
    const [primary, replica] = (await shards())[0]!;
    await ask(replica, "CONFIG SET cluster-replica-no-failover yes");
    assert.equal((await primary.end("SIGTERM")).code, 0);
    assert.match(primary.output(), /without a hand-over: no replica is ready/);
    await startAgain(primary);
  });

  test("when all nodes stop at once, none waits for the time limit", async () => {
    const exits = await Promise.all(nodes.map((node) => node.end("SIGTERM")));
    assert.deepEqual(new Set(exits.map(({ code }) => code)), new Set([0]));
    for (const node of nodes) assert.doesNotMatch(node.output(), /it took too long/);
  });
});
