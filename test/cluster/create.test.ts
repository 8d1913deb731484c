/**
 * Clusters of our nodes and of redis-server's together: made by redis-cli, and what they answer.
 */
import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { needs, needsOurs } from "../support/environment.ts";
import { keySlot } from "../support/owners.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { show } from "../support/resp-parser.ts";
import type { Server } from "../support/servers.ts";
import { addressOf, ask, clusterTool, createCluster, startNode, untilAll } from "./nodes.ts";

const CALLS = [
  "CLUSTER MEET a 7000",
  "CLUSTER MEET 127.0.0.1 70000",
  "CLUSTER SETSLOT x STABLE",
  "CLUSTER SETSLOT 1 FOO",
  "CLUSTER SETSLOT 1 MIGRATING",
  "CLUSTER SETSLOT 1 MIGRATING abc",
  "CLUSTER SETSLOT 1 IMPORTING abc",
  "CLUSTER SETSLOT 1 NODE abc",
  "CLUSTER SETSLOT 1 STABLE",
  "CLUSTER ADDSLOTS 1 x",
  "CLUSTER ADDSLOTS 1 1",
  "CLUSTER ADDSLOTSRANGE 1 2 3",
  "CLUSTER DELSLOTS 5",
  "CLUSTER SET-CONFIG-EPOCH x",
  "CLUSTER SET-CONFIG-EPOCH -1",
  "CLUSTER FAILOVER",
  "CLUSTER FAILOVER FOO",
  "CLUSTER RESET FOO",
  "CLUSTER FORGET abc",
  "CLUSTER COUNT-FAILURE-REPORTS abc",
  "CLUSTER REPLICAS abc",
  "CLUSTER LINKS",
  "CLUSTER SLOTS",
  "CLUSTER INFO",
  "GET a",
  "SELECT 1",
  "SWAPDB 0 1",
  "SSUBSCRIBE a",
  "SPUBLISH a b",
  "CLUSTER ADDSLOTSRANGE 0 3 5 16383",
  "CLUSTER ADDSLOTS 5",
  "CLUSTER SLOTS",
  "GET a",
  "MSET a 1 b 2",
  "CLUSTER DELSLOTSRANGE 0 3",
  "CLUSTER BUMPEPOCH",
  "CLUSTER BUMPEPOCH",
  "CLUSTER SAVECONFIG",
  "CLUSTER FLUSHSLOTS",
  "CLUSTER SLOTS",
  "READONLY",
  "ASKING",
];

test("a node by itself answers as redis-server does", needs("redis-server"), async () => {
  const nodes = [await startNode("theirs"), await startNode("ours")];
  const replies: string[][] = [];
  for (const node of nodes) {
    const client = await node.connect();
    const id = await ask(node, "CLUSTER MYID");
    const own: string[] = [];
    for (const line of CALLS) {
      const { raw } = await client.call(...line.split(" "));
      // A new redis-server says 1 until it first counts, two seconds after its start.
      const shown = raw.toString("latin1").replace("cluster_size:1", "cluster_size:0");
      own.push(`${line}: ${shown.replaceAll(id, "ID").replaceAll(String(node.port), "PORT")}`);
    }
    replies.push(own);
  }
  for (const node of nodes) await node.stop();
  assert.deepEqual(replies[1], replies[0]);
});

describe("two of ours and one redis-server", needs("redis-server", "redis-cli"), () => {
  const nodes: Server[] = [];
  const ownerOf = (key: string): Server => nodes[Math.floor((keySlot(key) * 3) / 16384)]!;

  before(async () => {
    for (const kind of ["ours", "theirs", "ours"] as const) nodes.push(await startNode(kind));
    await createCluster(nodes);
  });
  after(async () => {
    for (const node of nodes) await node.stop();
  });

  test("redis-cli finds nothing to complain about", async () => {
    for (const node of nodes) {
      assert.match(await clusterTool("check", addressOf(node)), /All 16384 slots covered/);
    }
  });

  test("each key is served by one node, to which the others lead", async () => {
    for (const key of ["a", "b", "c", "foo", "{foo}bar"]) {
      const owner = ownerOf(key);
      const moved = `MOVED ${keySlot(key)} ${addressOf(owner)}`;
      for (const node of nodes) {
        const expected = node === owner ? "OK" : moved;
        assert.equal(await ask(node, `SET ${key} 1`), expected);
      }
    }
  });

  test("a transaction is served whole or led away whole", async () => {
    const [first] = nodes;
    const own = ["a", "b", "c", "d", "e", "f", "g", "h"].filter((key) => ownerOf(key) === first);
    assert.ok(own.length >= 2);
    const client = await first!.connect();
    const say = async (line: string): Promise<string> =>
      show((await client.call(...line.split(" "))).reply);
    await say("MULTI");
    await say(`SET ${own[0]} x`);
    await say(`SET ${own[1]} y`);
    assert.match(await say("EXEC"), /CROSSSLOT Keys in request don't hash to the same slot/);
    await say("MULTI");
    await say(`SET ${own[0]} x`);
    assert.match(await say("EXEC"), /OK/);
    client.close();
  });
});

test("a node that comes back is the same", { ...needs("redis-cli"), ...needsOurs() }, async () => {
  const nodes = [await startNode("ours"), await startNode("ours"), await startNode("ours")];
  await createCluster(nodes);
  const [first] = nodes;
  const id = await ask(first!, "CLUSTER MYID");
  const { folder, port } = first!;
  const dir = temporaryFolder();
  copyFileSync(`${folder}/nodes.conf`, `${dir}/nodes.conf`);
  await first!.stop();
  const again = await startNode("ours", { port, dir });
  assert.equal(await ask(again, "CLUSTER MYID"), id);
  await untilAll([again, nodes[1]!], async (node) =>
    (await ask(node, "CLUSTER INFO")).includes("state:ok"),
  );
  await again.stop();
  removeFolder(dir);
  for (const node of nodes.slice(1)) await node.stop();
});
