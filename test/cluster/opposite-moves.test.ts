/** Slots move key by key between two shards, both ways at once and under writes. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Cluster } from "ioredis";
import { slotOf } from "../../src/client/routing/directory.ts";
import { needs, needsOurs, requireTool } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS } from "../support/ports.ts";
import { LAST_RELEASE, needsHistory, withLastRelease } from "../support/releases.ts";
import { type Server, startRedis } from "../support/servers.ts";
import { agreed, ask, joinCluster, replicate, startNode } from "./nodes.ts";

const SLOTS_EACH_WAY = 60;
const OPTIONS = { appendonly: "yes", "repl-diskless-sync-delay": 0 };

/** Keys of different slots between these two. */
function keysBetween(first: number, last: number): string[] {
  const keys = new Map<number, string>();
  for (let n = 0; keys.size < SLOTS_EACH_WAY; n++) {
    const slot = slotOf(`k${n}`);
    if (slot >= first && slot <= last) keys.set(slot, `k${n}`);
  }
  return [...keys.values()];
}

/** The steps of `redis-cli --cluster reshard`, which refuses to start beside an open slot. */
async function move(
  keys: readonly string[],
  from: Server,
  to: Server,
  third: Server,
): Promise<void> {
  const [source, destination] = [await ask(from, "CLUSTER MYID"), await ask(to, "CLUSTER MYID")];
  for (const key of keys) {
    const set = async (node: Server, words: string): Promise<void> =>
      assert.equal(await ask(node, `CLUSTER SETSLOT ${slotOf(key)} ${words}`), "OK");
    await set(to, `IMPORTING ${source}`);
    await set(from, `MIGRATING ${destination}`);
    assert.equal(await ask(from, `MIGRATE 127.0.0.1 ${to.port} ${key} 0 60000`), "OK");
    for (const node of [to, from, third]) await set(node, `NODE ${destination}`);
  }
}

async function moveBothWays(t: TestContext, startPeer: () => Promise<Server>): Promise<void> {
  const ours = (): Promise<Server> => startNode("ours", OPTIONS);
  const nodes = await Promise.all([ours(), startPeer(), startPeer(), ours(), startPeer()]);
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  const [own, peer, third, ownReplica, peerReplica] = nodes;
  await joinCluster(nodes, ["0 5000", "5001 10000", "10001 16383"]);
  await replicate(ownReplica, own, nodes);
  await replicate(peerReplica, peer, nodes);
  await agreed(nodes);
  const [leaving, arriving] = [keysBetween(0, 5000), keysBetween(5001, 10_000)];
  const keys = [...leaving, ...arriving];
  const client = new Cluster([{ host: "127.0.0.1", port: third.port }], { maxRedirections: 1000 });
  t.after(() => client.disconnect());
  let [rounds, isOver] = [0, false];
  const write = async (): Promise<void> => {
    rounds++;
    assert.deepEqual(
      new Set(await Promise.all(keys.map((key) => client.incr(key)))),
      new Set([rounds]),
    );
  };
  await write();
  const moves = Promise.all([move(leaving, own, peer, third), move(arriving, peer, own, third)]);
  const writes = async (): Promise<void> => {
    while (!isOver) await write();
  };
  await Promise.all([moves.finally(() => (isOver = true)), writes()]);
  await agreed(nodes);
  await write();
  for (const key of arriving) assert.equal(await ask(own, `GET ${key}`), String(rounds));
  for (const key of leaving) assert.equal(await ask(peer, `GET ${key}`), String(rounds));
  assert(!existsSync(join(own.folder, "discarded")));
}

test("opposite moves among ZeroHop nodes lose no write", needsOurs(), (t) =>
  moveBothWays(t, () => startNode("ours", OPTIONS)),
);

for (const product of ["redis-8", "valkey-9"] as const) {
  test(`opposite moves with ${product} lose no write`, { ...needsOurs(), ...needs(product) }, (t) =>
    moveBothWays(t, async () => {
      const options = {
        ...OPTIONS,
        port: await freePort(HIGHEST_WITH_BUS),
        "cluster-enabled": "yes",
      };
      return startRedis(options, requireTool(product));
    }),
  );
}

test(
  `opposite moves with ${LAST_RELEASE} lose no write`,
  { ...needsOurs(), ...needsHistory() },
  (t) => withLastRelease((entry) => moveBothWays(t, () => startNode("ours", OPTIONS, { entry }))),
);
