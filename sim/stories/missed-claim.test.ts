/** A primary gets a slot and dies for good before every node has saved its claim. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { runVerb } from "../nodes/tool.ts";
import { expectMark } from "./expect-mark.ts";
import { cluster } from "./shard.ts";

const SLOT = slotOf("{b}");
const addressOf = ({ host }: SimServer): string => `${host}:${PORT}`;

/** A destination that has the greatest epoch takes no new one for such a move. */
function moveByHand(from: SimServer, to: SimServer): void {
  const [fromId, toId] = [String(from.ask("CLUSTER", "MYID")), String(to.ask("CLUSTER", "MYID"))];
  to.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", fromId);
  from.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", toId);
  assert.equal(from.ask("MIGRATE", to.host, PORT, "{b}", 0, 1000), "OK");
  for (const node of [to, from])
    assert.equal(node.ask("CLUSTER", "SETSLOT", SLOT, "NODE", toId), "OK");
}

/** Moves {b} to a new shard, whose primary dies. One node restarts with its earlier nodes.conf. */
async function scene(uninformed: "replica" | "bystander", earlierSlots: number[] = []) {
  // Otherwise a restarted replica does not stand.
  const directives = { "cluster-node-timeout": 1000, "cluster-replica-validity-factor": 0 };
  const { primary, servers, stage } = cluster(6, directives, 1);
  const bystander = servers[5]!;
  const verb = (name: string, ...words: string[]) =>
    runVerb(stage, [name, addressOf(bystander), ...words]);
  const destination = new SimServer(stage, 7, primary.directives, 1);
  const replica = new SimServer(stage, 8, primary.directives, 1);
  stage.time.run(100);
  await verb("add", addressOf(destination));
  await verb("add", addressOf(replica), "--replica-of", addressOf(destination));
  for (const slot of earlierSlots)
    await verb("reshard", "--to", addressOf(destination), "--slots", `${slot}`);
  stage.time.run(500);
  const node = { replica, bystander }[uninformed];
  const restore = node.disk.keep((path) => path.includes("nodes.conf"));
  moveByHand(primary, destination);
  stage.time.run(100);
  if (node !== replica) replica.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  destination.kill();
  node.kill();
  restore();
  node.start();
  stage.time.run(6000);
  return { replica, stage, verb };
}

for (const [name, earlierSlots] of [
  ["its primary's only slot", []],
  ["its primary's latest slot", [0]],
] as const) {
  test(`a replica that has missed ${name} learns of it, and takes it over`, async (t) => {
    expectMark(t, "a replica is told of its dead primary's slots");
    const { replica } = await scene("replica", [...earlierSlots]);
    assert.equal(replica.ask("GET", "{b}"), "old");
  });
}

test("fix replaces a dead primary although the node that it asks first has missed the claim", async (t) => {
  const { replica, stage, verb } = await scene("bystander");
  expectMark(t, "a silent primary owns what any node has heard it claim");
  assert.equal(await verb("fix"), "");
  stage.time.run(2000);
  assert.equal(replica.ask("GET", "{b}"), "old");
});
