/** What CLUSTER refuses, compared with a real server. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needs } from "../../../test/support/environment.ts";
import type { RespClient } from "../../../test/support/resp.ts";
import { startRedis } from "../../../test/support/servers.ts";
import type { Operations } from "./operations.ts";
import { createCluster, type SimNode, World } from "./test-world.ts";

const UNKNOWN = "f".repeat(40);

type Ids = { readonly me: string; readonly other: string };
type Case = readonly [
  words: string,
  run: (operations: Operations, ids: Ids) => string | number | null,
];

/** `<me>` and `<other>` stand for ids. Each case sees what those before it have changed. */
const CASES: readonly Case[] = [
  ["ADDSLOTSRANGE 0 99 200 300", (run) => run.changeSlots([0, 99, 200, 300], true)],
  ["ADDSLOTS 5", (run) => run.changeSlots([5, 5], true)],
  ["ADDSLOTS 500 500", (run) => run.changeSlots([500, 500, 500, 500], true)],
  ["ADDSLOTSRANGE 500 510 7 6", (run) => run.changeSlots([500, 510, 7, 6], true)],
  ["ADDSLOTSRANGE 5 6 x 7", (run) => run.changeSlots([5, 6, null, 7], true)],
  ["ADDSLOTSRANGE 500 16384", (run) => run.changeSlots([500, 16384], true)],
  ["DELSLOTS 100", (run) => run.changeSlots([100, 100], false)],
  ["DELSLOTS 99", (run) => run.changeSlots([99, 99], false)],
  ["DELSLOTSRANGE 97 98 98 98", (run) => run.changeSlots([97, 98, 98, 98], false)],
  ["SETSLOT 99 MIGRATING <other>", (run, { other }) => run.openSlot(99, "migrating", other)],
  ["SETSLOT 5 IMPORTING <other>", (run, { other }) => run.openSlot(5, "importing", other)],
  [`SETSLOT 5 MIGRATING ${UNKNOWN}`, (run) => run.openSlot(5, "migrating", UNKNOWN)],
  ["SETSLOT 5 MIGRATING <other>", (run, { other }) => run.openSlot(5, "migrating", other)],
  ["SETSLOT 99 IMPORTING <other>", (run, { other }) => run.openSlot(99, "importing", other)],
  [`SETSLOT 5 NODE ${UNKNOWN}`, (run) => run.giveSlot(5, UNKNOWN, 0)],
  ["SETSLOT 5 STABLE", (run) => run.closeSlot(5)],
  // The end of an import is no operation: see `releases.ts`.
  ["SETSLOT 99 STABLE", (run) => run.closeSlot(99)],
  ["SETSLOT 99 NODE <me>", (run, { me }) => run.giveSlot(99, me, 0)],
  ["SETSLOT 98 NODE <other>", (run, { other }) => run.giveSlot(98, other, 0)],
  ["MEET 1.2.3 7000", (run) => run.meet("1.2.3", 7000, 17_000)],
  ["MEET 127.0.0.1 0", (run) => run.meet("127.0.0.1", 0, 10_000)],
  ["MEET 127.0.0.1 7000 70000", (run) => run.meet("127.0.0.1", 7000, 70_000)],
  ["FORGET <me>", (run, { me }) => run.forget(me)],
  [`FORGET ${UNKNOWN}`, (run) => run.forget(UNKNOWN)],
  ["REPLICATE <me>", (run, { me }) => run.replicate(me, true)],
  [`REPLICATE ${UNKNOWN}`, (run) => run.replicate(UNKNOWN, true)],
  ["REPLICATE <other>", (run, { other }) => run.replicate(other, true)],
  ["FAILOVER", (run) => run.failover("default")],
  ["SET-CONFIG-EPOCH -1", (run) => run.setConfigEpoch(-1)],
  ["SET-CONFIG-EPOCH 9", (run) => run.setConfigEpoch(9)],
  ["COUNT-FAILURE-REPORTS <other>", (run, { other }) => run.countFailureReports(other)],
  [`COUNT-FAILURE-REPORTS ${UNKNOWN}`, (run) => run.countFailureReports(UNKNOWN)],
  ["BUMPEPOCH", (run) => run.bumpEpoch()],
  ["FLUSHSLOTS", (run) => run.flushSlots(true)],
  ["FORGET <other>", (run, { other }) => run.forget(other)],
  ["RESET HARD", (run) => run.reset(true, true)],
  ["SET-CONFIG-EPOCH 9", (run) => run.setConfigEpoch(9)],
  ["SET-CONFIG-EPOCH 10", (run) => run.setConfigEpoch(10)],
  ["BUMPEPOCH", (run) => run.bumpEpoch()],
];

async function say(client: RespClient, words: string): Promise<string> {
  const { reply } = await client.call("CLUSTER", ...words.split(" "));
  return "value" in reply ? String(reply.value) : "";
}

test("answers are those of a real server", needs("redis-server"), async () => {
  const servers = await Promise.all([1, 2].map(() => startRedis({ "cluster-enabled": "yes" })));
  const [client, other] = (await Promise.all(servers.map((server) => server.connect()))) as [
    RespClient,
    RespClient,
  ];
  const real: Ids = { me: await say(client, "MYID"), other: await say(other, "MYID") };
  // Nodes of one epoch settle that between them, in their own time.
  await say(client, "SET-CONFIG-EPOCH 1");
  await say(other, "SET-CONFIG-EPOCH 2");
  await say(client, `MEET 127.0.0.1 ${servers[1]!.port}`);
  const isKnown = new RegExp(`${real.other} .* 2 connected`);
  while (!isKnown.test(await say(client, "NODES"))) await say(client, "INFO");
  const world = new World(1);
  const nodes = [world.add(), world.add()] as [SimNode, SimNode];
  for (const [i, node] of nodes.entries()) node.must((run) => run.setConfigEpoch(i + 1));
  nodes[0].must((run) => run.meet("127.0.0.1", 7001, 17_001));
  const isMet = (): boolean => nodes[0].state.view.nodes.find(nodes[1].id)?.configEpoch === 2;
  world.mustSoon("a handshake", isMet, 5000);
  const ours: Ids = { me: nodes[0].id, other: nodes[1].id };
  for (const [words, run] of CASES) {
    const expected = await say(
      client,
      words.replace("<me>", real.me).replace("<other>", real.other),
    );
    const answer = run(nodes[0].state.operations, ours);
    assert.equal(String(answer ?? "OK"), expected, words);
  }
  await Promise.all(servers.map((server) => server.stop()));
});

test("a replica refuses what is for primaries, and the other way about", () => {
  const world = new World(2);
  createCluster(world, 3, 1);
  const { a, d, e } = world.named;
  const { operations } = d.state;
  assert.equal(operations.forget(a.id), "ERR Can't forget my master!");
  assert.equal(
    operations.replicate(e.id, true),
    "ERR I can only replicate a master, not a replica.",
  );
  assert.equal(
    a.state.operations.openSlot(0, "migrating", d.id),
    "ERR Target node is not a master",
  );
  assert.equal(a.state.operations.giveSlot(0, a.id, 1), null);
  assert.match(
    String(a.state.operations.giveSlot(0, e.state.view.myself.primary!.id, 1)),
    /^ERR Can't assign hashslot 0 .* hold keys/,
  );
  assert.equal(
    a.state.operations.reset(false, false),
    "ERR CLUSTER RESET can't be called with master nodes containing keys",
  );
  a.crash();
  world.run(100);
  assert.equal(
    operations.failover("default"),
    "ERR Master is down or failed, please use CLUSTER FAILOVER FORCE",
  );
  assert.equal(operations.replicasOf(d.id), "ERR The specified node is not a master");
});

test("a slot that was moved by hand belongs to its new owner everywhere", () => {
  const world = new World(3);
  createCluster(world, 3, 1);
  const { a, b, c } = world.named;
  b.must((run) => run.openSlot(0, "importing", a.id));
  a.must((run) => run.openSlot(0, "migrating", b.id));
  a.must((run) => run.giveSlot(0, b.id, 0));
  world.mustSoon(
    "all know",
    () => world.nodes.every(({ state }) => state.view.slots.ownerOf(0)?.id === b.id),
    1000,
  );
  assert.ok(b.accepts(0) && !a.accepts(0) && a.state.view.slots.migrating.size === 0);
  assert.deepEqual(a.dropped, [0]);
  assert.ok(b.state.view.myself.configEpoch > c.state.view.myself.configEpoch);
});
