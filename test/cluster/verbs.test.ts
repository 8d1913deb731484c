/** Every verb of `redis-cli --cluster` in one life of a cluster; `fix` has more in tool.test.ts. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { Cluster } from "ioredis";
import { figure, say } from "../replication/support.ts";
import { isLong, needs, needsOurs } from "../support/environment.ts";
import { everyType } from "../support/every-type.ts";
import { FOR_REDIS_7_0, type Server, startRedis } from "../support/servers.ts";
import {
  addressOf,
  agreed,
  ask,
  clusterTool,
  createCluster,
  joinCluster,
  type Kind,
  startNode,
  untilLinked,
} from "./nodes.ts";

const NEEDS = { ...needsOurs(), ...needs("redis-cli", "redis-server") };
const KEYS = 500;

/** Three primaries, a fourth that comes and goes, and a replica of the first. */
const MIXES: readonly (readonly Kind[])[] = [
  ["ours", "theirs", "ours", "ours", "theirs"],
  ["ours", "ours", "ours", "ours", "ours"],
  ["theirs", "ours", "theirs", "theirs", "ours"],
];

/** Emptying a primary must cost its clients no error and no write (redis#4896). */
async function whileWriting(node: Server, during: () => Promise<unknown>): Promise<void> {
  const key = `{${await ask(node, "RANDOMKEY")}}count`;
  const client = new Cluster([{ host: "127.0.0.1", port: node.port }]);
  let isOver = false;
  const write = async (): Promise<void> => {
    for (let n = 1; !isOver; n++) assert.equal(await client.incr(key), n);
    await client.del(key);
  };
  try {
    await Promise.all([write(), during().finally(() => (isOver = true))]);
  } finally {
    client.disconnect();
  }
}

async function keysInBackup(entry: string, dir: string): Promise<number> {
  await clusterTool("backup", entry, dir);
  let keys = 0;
  for (const dbfilename of readdirSync(dir).filter((name) => name.endsWith(".rdb"))) {
    const reader = await startRedis({ dir, dbfilename });
    keys += Number(await ask(reader, "DBSIZE"));
    await reader.stop();
  }
  return keys;
}

for (const kinds of isLong ? MIXES : MIXES.slice(0, 1)) {
  test(`every verb works on a cluster of ${kinds.join(", ")}`, NEEDS, async () => {
    const nodes = await Promise.all(
      kinds.map((kind) => startNode(kind, { "cluster-allow-replica-migration": "no" })),
    );
    const [first, second, , fourth] = await Promise.all(
      nodes.map((node) => ask(node, "CLUSTER MYID")),
    );
    const entry = addressOf(nodes[0]!);
    await createCluster(nodes.slice(0, 3));
    const single = await startRedis({ "enable-debug-command": "yes" });
    await ask(single, `DEBUG POPULATE ${KEYS}`);
    await clusterTool("import", entry, "--cluster-from", addressOf(single), "--cluster-copy");
    await clusterTool("add-node", addressOf(nodes[3]!), entry);
    await agreed(nodes.slice(0, 4));
    await clusterTool(
      "add-node",
      addressOf(nodes[4]!),
      entry,
      "--cluster-slave",
      "--cluster-master-id",
      first!,
    );
    await agreed(nodes);
    await untilLinked(nodes[4]!);
    await clusterTool(
      "reshard",
      entry,
      "--cluster-from",
      `${first},${second}`,
      "--cluster-to",
      fourth!,
      "--cluster-slots",
      60,
      "--cluster-yes",
    );
    await agreed(nodes);
    assert.notEqual(await ask(nodes[3]!, "DBSIZE"), "0");
    await whileWriting(nodes[3]!, () =>
      clusterTool("rebalance", entry, "--cluster-weight", `${fourth}=0`),
    );
    await agreed(nodes);
    await clusterTool("set-timeout", entry, 20_000);
    const timeouts = await clusterTool("call", entry, "CONFIG", "GET", "cluster-node-timeout");
    assert.equal(timeouts.match(/^20000$/gm)?.length, 5);
    await clusterTool("del-node", entry, fourth!);
    await clusterTool("fix", entry);
    assert.match(await clusterTool("check", entry), /All 16384 slots covered/);
    assert.match(await clusterTool("info", entry), new RegExp(`${KEYS} keys in 3 masters`));
    assert.equal(await keysInBackup(entry, single.folder), KEYS);
    for (const node of [single, ...nodes.reverse()]) await node.stop();
  });
}

test("MIGRATE sends a large value whole to a node that has no EXEC", NEEDS, async () => {
  const theirs = await startNode("theirs", { "rename-command": ["EXEC", "RUN"] });
  const nodes = [await startNode("ours"), theirs] as const;
  await joinCluster(nodes, ["1 16383", "0 0"]);
  const [from, to] = [await nodes[0].connect(), await theirs.connect()];
  await say(from, "SADD", "foo", ...Array.from({ length: 3000 }, (_, n) => `member ${n}`));
  await say(to, "CLUSTER", "SETSLOT", 12182, "IMPORTING", await ask(nodes[0], "CLUSTER MYID"));
  await say(from, "CLUSTER", "SETSLOT", 12182, "MIGRATING", await ask(theirs, "CLUSTER MYID"));
  assert.equal(await say(from, "MIGRATE", "127.0.0.1", theirs.port, "foo", 0, 60_000), "+OK");
  await say(to, "ASKING");
  assert.equal(await say(to, "SCARD", "foo"), ":3000");
  for (const node of nodes) await node.stop();
});

test("MIGRATE sends large values in pieces that redis-server puts together", NEEDS, async () => {
  const nodes = [await startNode("ours", FOR_REDIS_7_0), await startNode("theirs")] as const;
  await joinCluster(nodes, ["1 16383", "0 0"]);
  const [from, to] = [await nodes[0].connect(), await nodes[1].connect()];
  await from.pipeline(everyType("{foo}", 5000, 2100));
  const keys = ["hash", "list", "set", "zset", "stream"].map((name) => `{foo}${name}`);
  const before = await say(from, "DEBUG", "DIGEST-VALUE", ...keys);
  await say(to, "CLUSTER", "SETSLOT", 12182, "IMPORTING", await ask(nodes[0], "CLUSTER MYID"));
  await say(from, "CLUSTER", "SETSLOT", 12182, "MIGRATING", await ask(nodes[1], "CLUSTER MYID"));
  await to.pipeline([["ASKING"], ["SET", "{foo}set", "in the way"]]);
  const migrate = ["MIGRATE", "127.0.0.1", nodes[1].port, "", 0, 60_000];
  assert.match(await say(from, ...migrate, "KEYS", ...keys), /BUSYKEY/);
  assert.equal(await say(from, "SCARD", "{foo}set"), ":5000");
  const [moved, gone] = await Promise.all([
    say(from, ...migrate, "REPLACE", "KEYS", ...keys),
    say(from, "EXISTS", ...keys),
  ]);
  assert.deepEqual([moved, gone.slice(0, 4)], ["+OK", "-ASK"]);
  assert.equal(await say(to, "DEBUG", "DIGEST-VALUE", ...keys), before);
  // Only the key that was in the way is sent whole, for the target's own error.
  assert.match(await figure(to, "cmdstat_restore-asking"), /^calls=1,.*failed_calls=1/);
  assert.match(await figure(to, "cmdstat_xadd"), /^calls=2099,/);
  assert.equal(await say(to, "DBSIZE"), `:${keys.length}`);
  for (const node of nodes) await node.stop();
});
