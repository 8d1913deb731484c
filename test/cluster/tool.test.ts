/**
 * What operators do to a cluster with redis-cli beside moving slots: repairing, growing, shrinking.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needs, requireTool } from "../support/environment.ts";
import { keySlot } from "../support/owners.ts";
import { runProgram, type Server } from "../support/servers.ts";
import {
  addressOf,
  agreed,
  ask,
  clusterTool,
  createCluster,
  startNode,
  untilAll,
} from "./nodes.ts";

const SLOT = keySlot("{foo}1");

describe("two of ours and one redis-server", needs("redis-server", "redis-cli"), () => {
  const nodes: Server[] = [];
  const ids: string[] = [];
  /** The owner of SLOT, which is ours, and the redis-server. */
  let owner: Server;
  let other: Server;

  before(async () => {
    for (const kind of ["ours", "theirs", "ours"] as const) nodes.push(await startNode(kind));
    await createCluster(nodes);
    for (const node of nodes) ids.push(await ask(node, "CLUSTER MYID"));
    owner = nodes[2]!;
    other = nodes[1]!;
  });
  after(async () => {
    for (const node of nodes) await node.stop();
  });

  /** Says yes to whatever the tool asks. */
  async function fix(): Promise<void> {
    const words = ["--cluster", "fix", addressOf(nodes[0]!)];
    const settings = { stdin: "yes\n".repeat(8) };
    await runProgram(requireTool("redis-cli"), words, settings);
    await agreed(nodes);
  }

  const keysAt = async (node: Server): Promise<number> => {
    const client = await node.connect();
    const { raw } = await client.call("CLUSTER", "COUNTKEYSINSLOT", SLOT);
    client.close();
    return Number(raw.toString("latin1", 1));
  };

  test("a move that was broken off is repaired, and the keys are there", async () => {
    for (let i = 1; i <= 10; i++) assert.equal(await ask(owner, `SET {foo}${i} ${i}`), "OK");
    assert.equal(await ask(other, `CLUSTER SETSLOT ${SLOT} IMPORTING ${ids[2]}`), "OK");
    assert.equal(await ask(owner, `CLUSTER SETSLOT ${SLOT} MIGRATING ${ids[1]}`), "OK");
    for (const key of ["{foo}1", "{foo}2", "{foo}3"]) {
      assert.equal(await ask(owner, `MIGRATE 127.0.0.1 ${other.port} ${key} 0 5000`), "OK");
    }
    assert.equal(await ask(owner, "GET {foo}1"), `ASK ${SLOT} ${addressOf(other)}`);
    assert.equal(await ask(owner, "GET {foo}4"), "4");
    assert.match(await ask(owner, "MSET {foo}1 x {foo}4 x"), /^TRYAGAIN/);
    assert.deepEqual([await keysAt(owner), await keysAt(other)], [7, 3]);
    await fix();
    assert.deepEqual([await keysAt(owner), await keysAt(other)], [10, 0]);
    assert.equal(await ask(owner, "GET {foo}1"), "1");
  });

  test("slots that nobody has get an owner: those with keys the one that has them", async () => {
    for (const node of nodes) await ask(node, `CLUSTER DELSLOTSRANGE ${SLOT} ${SLOT} 3 3`);
    assert.match(await ask(owner, "GET {foo}1"), /^CLUSTERDOWN/);
    await fix();
    assert.equal(await ask(owner, "GET {foo}1"), "1");
  });

  test("a node joins, and leaves", async () => {
    const fresh = await startNode("ours");
    await clusterTool("add-node", addressOf(fresh), addressOf(nodes[0]!));
    const id = await ask(fresh, "CLUSTER MYID");
    const knows = async (node: Server): Promise<boolean> =>
      (await ask(node, "CLUSTER NODES")).includes(id);
    await agreed([...nodes, fresh]);
    await clusterTool("del-node", addressOf(nodes[0]!), id);
    await untilAll(nodes, async (node) => !(await knows(node)));
    assert.equal((await ask(fresh, "CLUSTER NODES")).trim().split("\n").length, 1);
    await fresh.stop();
  });
});
