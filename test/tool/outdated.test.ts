/** `zerohop cluster fix` after the promotion of a replica that has missed a move. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Peers } from "../../src/client/peers.ts";
import { slotOf } from "../../src/client/routing/directory.ts";
import { startCluster } from "../../src/entries/testing.ts";
import { keysInStats } from "../cluster/nodes.ts";
import { done, tool } from "./driver.ts";

const clusterNodeTimeout = 10_000;
const KEY = "b";
const SLOT = slotOf(KEY);

/**
 * The heir has missed that a key has moved to the owner, and was deleted there. After DELSLOTS,
 * which leaves keys where they are, it cannot know that its copy is outdated.
 */
async function promoteStale(t: TestContext, usesDelSlots = true) {
  const cluster = await startCluster({
    clusterNodeTimeout,
    clusterReplicaNoFailover: true,
    enableDebugCommand: "yes",
  });
  t.after(() => cluster.stop());
  const [source, heir] = [cluster.primaryOf(KEY), cluster.replicasOf(KEY)[0]!];
  const owner = cluster.primaryOf("c");
  source.store!.set(KEY, "deleted");
  await cluster.settled();
  heir.store!.call("CONFIG", "SET", "masteruser", "nobody", "masterauth", "wrong");
  heir.store!.call("CLIENT", "KILL", "TYPE", "master");
  const peers = new Peers({}, 60_000);
  t.after(() => peers.close());
  const ask = (node: { port: number }, ...words: (string | number)[]) =>
    peers.call(`127.0.0.1:${node.port}`, ...words);
  await ask(owner, "CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id);
  await ask(source, "CLUSTER", "SETSLOT", SLOT, "MIGRATING", owner.id);
  await ask(source, "MIGRATE", "127.0.0.1", owner.port, KEY, 0, 60_000);
  if (usesDelSlots) await ask(source, "CLUSTER", "DELSLOTS", SLOT);
  for (const node of [source, owner]) await ask(node, "CLUSTER", "SETSLOT", SLOT, "NODE", owner.id);
  await cluster.advance(2 * clusterNodeTimeout);
  assert.equal(owner.store!.del(KEY), 1);
  await source.kill();
  await ask(heir, "CLUSTER", "FAILOVER", "FORCE");
  await cluster.advance(3 * clusterNodeTimeout);
  assert(heir.isPrimary);
  if (usesDelSlots) assert.equal(heir.store!.dbsize(), 1);
  return { ask, cluster, heir, owner };
}

test("fix revives no key unasked, and sets it aside if told to", async (t) => {
  const { ask, cluster, heir, owner } = await promoteStale(t);
  const refuses = async (line: string, reason: RegExp): Promise<void> => {
    const { code, text } = await tool(line);
    assert.equal(owner.store!.get(KEY), null);
    assert.match(text, reason);
    assert.equal(code, 2);
  };
  const fix = `fix ${owner.port}`;
  const doubt = /has 1 key in slot 3300.*--strays set-aside.*--strays gather/s;
  await refuses(fix, doubt);
  await refuses(`${fix} --strays drop`, /--strays takes gather or set-aside/);

  // A primary without replicas forgets the history that it has gone on from.
  await ask(heir, "CONFIG", "SET", "repl-backlog-ttl", 1);
  await cluster.advance(3000);
  assert.match(String(heir.store!.call("INFO", "replication")), /second_repl_offset:-1/);
  await refuses(fix, doubt);

  // An open slot would be taken for a move to the heir.
  await ask(heir, "CLUSTER", "SETSLOT", SLOT, "IMPORTING", owner.id);
  await refuses(fix, doubt);

  const saved: Uint8Array[] = [];
  await done(`${fix} --strays set-aside`, { writeFile: (_path, _at, bytes) => saved.push(bytes) });
  assert.match(Buffer.concat(saved).toString("latin1"), /deleted/);
  assert.deepEqual([owner.store!.get(KEY), heir.store!.dbsize()], [null, 0]);
  assert.equal(cluster.primaryOf(KEY), owner);
  assert.match(await done(fix), /Nothing to do/);
});

test("reshard does not finish a move that would revive a key; fix gathers it if told to", async (t) => {
  const { ask, heir, owner } = await promoteStale(t);
  await ask(heir, "CLUSTER", "SETSLOT", SLOT, "IMPORTING", owner.id);
  // The last command of a connection tells whether another tool is at work.
  for (const node of [heir, owner]) await ask(node, "PING");
  const { text } = await tool(`reshard ${owner.port} --to ${owner.port} --slots 0`);
  assert.match(text, /^Refused: .* has 1 key in slot 3300/);
  await done(`fix ${owner.port} --strays gather`);
  assert.deepEqual([owner.store!.get(KEY), heir.store!.dbsize()], ["deleted", 0]);
});

test("--yes does not decide for fix or reshard whether to gather such keys", async (t) => {
  const { ask, heir, owner } = await promoteStale(t);
  const assertRefused = async (line: string): Promise<void> => {
    const { code, text } = await tool(`${line} --yes`);
    assert.match(text, /may be old copies.*--strays set-aside/s);
    assert.deepEqual([code, owner.store!.get(KEY)], [2, null]);
  };
  await assertRefused(`fix ${owner.port}`);
  await ask(heir, "CLUSTER", "SETSLOT", SLOT, "IMPORTING", owner.id);
  for (const node of [heir, owner]) await ask(node, "PING");
  await assertRefused(`reshard ${owner.port} --to ${owner.port} --slots 0`);
});

test("fix --yes revives no key of a move that has ended", async (t) => {
  const { heir, owner } = await promoteStale(t, false);
  await done(`fix ${owner.port}`);
  const stored = keysInStats(String(heir.store!.call("DEBUG", "HTSTATS", 0)));
  assert.deepEqual([owner.store!.get(KEY), stored], [null, 0]);
});
