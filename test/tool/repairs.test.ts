/** `zerohop cluster` with dead nodes, passwords and uneven data, against the test kit. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { askMember } from "../../src/client/cluster-view.ts";
import { Peers } from "../../src/client/peers.ts";
import { stringOf } from "../../src/client/reply-values.ts";
import { Operation } from "../../src/console/actions.ts";
import { Chronicle } from "../../src/console/feed/chronicle.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { sum } from "../../src/tool/wording.ts";
import { eventually } from "../client/load.ts";
import { freeNodePorts } from "../support/ports.ts";
import { done, keysIn, tool } from "./driver.ts";

const clusterNodeTimeout = 10_000;

test("fix promotes the replica of a dead primary; without one it needs --force", async (t) => {
  const port = await freeNodePorts(6);
  const cluster = await startCluster({ port, clusterNodeTimeout, clusterReplicaNoFailover: true });
  t.after(() => cluster.stop());
  const [primary, replica] = [cluster.primaryOf("foo"), cluster.replicasOf("foo")[0]!];
  // One slot is enough to lose.
  await done(`reshard ${port} --to ${port} --slots 10923-12181,12183-16383`);
  primary.store!.set("foo", "kept");
  await cluster.settled();
  await primary.kill();
  await cluster.advance(3 * clusterNodeTimeout);
  await done(`fix ${port}`);
  assert.deepEqual([replica.isPrimary, replica.store!.get("foo")], [true, "kept"]);
  await replica.kill();
  await cluster.advance(3 * clusterNodeTimeout);
  assert.match(
    (await tool(`fix ${port} --yes`)).text,
    /^Refused: .* no replica has its 1 slot.*--force\n$/s,
  );
  assert.match(await done(`fix ${port} --force`), /slot 12182, without the dead node's keys/);
  await done(`remove ${port} ${primary.id} ${replica.id}`);
  await done(`check ${port}`);
});

test("with a password: create with replicas, add while a node is dead, rebalance by memory", async (t) => {
  const options = { clusterEnabled: true, requirepass: "pw", masterauth: "pw", clusterNodeTimeout };
  const first = await freeNodePorts(5);
  const nodes = await Promise.all(
    Array.from({ length: 5 }, (_, i) => startServer({ ...options, port: first + i })),
  );
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  const [a, b, c, d, e] = nodes.map(({ port }) => port);
  const asked = { isTyped: true, question: async () => "pw" };
  assert.match(
    await done(`create ${a} ${b} ${c} ${d} --replicas 1`, asked),
    /2 primaries and 2 replicas/,
  );
  await nodes[3]!.kill();
  assert.match(
    await done(`add ${a} ${e} --replica-of ${b}`, asked),
    new RegExp(`${d} does not answer`),
  );
  const store = nodes[0]!.store!;
  store.set("bar", "x".repeat(200_000));
  for (const key of keysIn(8100, 8191, 50)) store.set(key, "x".repeat(500));
  const text = await done(`rebalance ${a} --by memory`, { variable: () => "pw" });
  assert.match(text, /Slot 5061 alone is more than a node's share .* the key "bar"/);
  assert.deepEqual([store.keys("*"), nodes[1]!.store!.dbsize()], [["bar"], 50]);
});

test("failover --away-from replaces every primary of a host", async (t) => {
  const cluster = await startCluster({ clusterNodeTimeout });
  t.after(() => cluster.stop());
  const { nodes } = cluster;
  for (const { store } of nodes.slice(0, 2))
    store!.call("CONFIG", "SET", "cluster-announce-hostname", "old");
  await cluster.advance(200);
  const line = `failover ${nodes[0]!.port} --away-from old`;
  await done(line);
  assert.match(await done(line), /Nothing to do/);
  assert.deepEqual(
    [cluster.primaryOf("b").id, cluster.primaryOf("c").id],
    [nodes[3]!.id, nodes[4]!.id],
  );
});

test("rebalance --by calls spreads the slots that were called since RESETSTAT", async (t) => {
  const cluster = await startCluster({ clusterNodeTimeout, primaries: 2, replicas: 0 });
  t.after(() => cluster.stop());
  const { port, store } = cluster.nodes[0]!;
  const line = `rebalance ${port} --by calls --dry-run`;
  store!.call("CONFIG", "SET", "slowlog-log-slower-than", 0);
  const keys = keysIn(7100, 7199, 200);
  // Calls count by their time. If the machine holds one up, its slot outweighs all the others.
  for (let usec = [1]; Math.max(...usec) > sum(usec, Number) / 2;) {
    for (const key of keys) store!.get(key);
    const stats = store!.call("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 7100, 7199);
    usec = (stats as [number, Map<string, number>][]).map(([, slot]) => slot.get("cpu-usec")!);
  }
  assert.match(await done(line), /Move [\d,]+ slot/);
  store!.call("CONFIG", "RESETSTAT");
  assert.match(await done(line), /Nothing to do/);
});

test("a slot that is heavy by calls is not blamed on its biggest key", async (t) => {
  const cluster = await startCluster({ clusterNodeTimeout, primaries: 2, replicas: 0 });
  t.after(() => cluster.stop());
  const { port, store } = cluster.primaryOf("hot");
  store!.set("idle:{hot}", "x".repeat(500));
  store!.call("CONFIG", "SET", "slowlog-log-slower-than", 0);
  for (let n = 0; n < 500; n++) store!.incr("hot");
  const text = await done(`rebalance ${port} --by calls --dry-run`);
  assert.match(text, /Slot 6093 alone is more than a node's share .* No move can spread one slot/);
});

test("a job of the console moves nothing while paused, and is then cancelled or resumed", async (t) => {
  const cluster = await startCluster({ clusterNodeTimeout, primaries: 2, replicas: 0 });
  const peers = new Peers({}, 60_000);
  t.after(() => Promise.all([peers.close(), cluster.stop()]));
  const to = cluster.nodes[1]!;
  for (const end of ["cancelled", "done"]) {
    const [operation, chronicle] = [new Operation(peers, `127.0.0.1:${to.port}`), new Chronicle()];
    const job = await operation.plan(["reshard", "", "--to", to.id, "--slots", "0"]);
    const running = operation.run(job, chronicle);
    operation.pause(true);
    await delay(200);
    assert.notEqual(cluster.primaryOf("").id, to.id);
    if (end === "done") operation.pause(false);
    else operation.cancel();
    await running;
    await peers.call(`127.0.0.1:${to.port}`, "CLIENT", "SETNAME", "");
    assert.ok(chronicle.entries()[0]!.title.endsWith(end));
    assert.equal(cluster.primaryOf("") === to, end === "done");
  }
});

test("a long stream moves entry by entry, and keeps its groups", async (t) => {
  const cluster = await startCluster({ clusterNodeTimeout, primaries: 2, replicas: 0 });
  t.after(() => cluster.stop());
  const [from, to] = [cluster.nodes[0]!.store!, cluster.nodes[1]!];
  for (let n = 0; n < 2000; n++) from.xadd("bar", { n: String(n) });
  from.call("XGROUP", "CREATE", "bar", "g", 0);
  from.call("XREADGROUP", "GROUP", "g", "reader", "COUNT", 3, "STREAMS", "bar", ">");
  const before = [from.call("XINFO", "STREAM", "bar"), from.call("XPENDING", "bar", "g")];
  await done(`reshard ${to.port} --to ${to.port} --slots 5061`);
  const store = to.store!;
  assert.deepEqual(
    [store.call("XINFO", "STREAM", "bar"), store.call("XPENDING", "bar", "g")],
    before,
  );
});

test("fix closes thousands of gaps with a few long ranges", async (t) => {
  const nodes = [
    await startServer({ clusterEnabled: true }),
    await startServer({ clusterEnabled: true }),
  ];
  const peers = new Peers({}, 60_000);
  t.after(() => Promise.all([peers.close(), ...nodes.map((node) => node.stop())]));
  const [a, b] = nodes.map(({ port }) => `127.0.0.1:${port}`) as [string, string];
  const everyFourth = (first: number) => Array.from({ length: 2048 }, (_, i) => first + 4 * i);
  await peers.call(a, "CLUSTER", "ADDSLOTS", ...everyFourth(0));
  await peers.call(b, "CLUSTER", "ADDSLOTS", ...everyFourth(8192));
  const { busPort } = await askMember(peers, b);
  await peers.call(a, "CLUSTER", "MEET", "127.0.0.1", nodes[1]!.port, busPort);
  await eventually(async () => (await askMember(peers, a)).info["cluster_size"] === "2");
  await done(`fix ${a}`);
  assert.deepEqual((await askMember(peers, a)).ranges, [[0, 8191]]);
  assert.deepEqual((await askMember(peers, b)).ranges, [[8192, 16383]]);
  assert.doesNotMatch(stringOf(await peers.call(a, "INFO", "commandstats")), /setslot/);
});
