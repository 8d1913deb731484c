/** The executable as a server, a replica and a cluster. Needs nothing but Node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { addressOf, ask, joinCluster, startNode, untilLinked } from "./cluster/nodes.ts";
import { keySlot } from "./support/owners.ts";
import { removeFolder, temporaryFolder } from "./support/ports.ts";
import { startZeroHop } from "./support/servers.ts";

test("a server keeps its data over a restart", async (t) => {
  const options = { dir: temporaryFolder(), appendonly: "yes", threads: 2 };
  t.after(() => removeFolder(options.dir));
  const first = await startZeroHop(options);
  assert.equal(await ask(first, "RPUSH jobs a b"), "2");
  assert.equal(await ask(first, "EVAL return(redis.call('LPOP',KEYS[1])) 1 jobs"), "a");
  await first.stop();
  const second = await startZeroHop(options);
  assert.equal(await ask(second, "LPOP jobs"), "b");
  await second.stop();
});

test("a replica receives old and new writes", async () => {
  const primary = await startZeroHop({ threads: 2, "repl-diskless-sync-delay": 0 });
  await ask(primary, "SET old 1");
  const replica = await startZeroHop({ threads: 1, replicaof: ["127.0.0.1", primary.port] });
  await untilLinked(replica);
  const client = await primary.connect();
  await client.call("SET", "new", "2");
  await client.call("WAIT", "1", "0");
  assert.deepEqual([await ask(replica, "GET old"), await ask(replica, "GET new")], ["1", "2"]);
  await replica.stop();
  await primary.stop();
});

test("a cluster serves each key on one node", async () => {
  const [low, high] = await Promise.all([startNode("ours"), startNode("ours")]);
  await joinCluster([low, high], ["0 8191", "8192 16383"]);
  assert.equal(await ask(low, "SET foo 1"), `MOVED ${keySlot("foo")} ${addressOf(high)}`);
  assert.equal(await ask(high, "SET foo 1"), "OK");
  await Promise.all([low.stop(), high.stop()]);
});
