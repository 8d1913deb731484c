/**
 * Replicas of either kind: they follow, lead to their primary, take its place when told or needed.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needs } from "../support/environment.ts";
import { keySlot } from "../support/owners.ts";
import { show } from "../support/resp-parser.ts";
import type { Server } from "../support/servers.ts";
import { addressOf, agreed, ask, clusterTool, startNode, untilAll } from "./nodes.ts";

/** Its slot is the first node's. */
const KEY = "{bar}1";

describe("primaries and replicas of both kinds", needs("redis-server", "redis-cli"), () => {
  const nodes: Server[] = [];
  const ids: string[] = [];
  const isPrimary = async (node: Server): Promise<boolean> =>
    (await ask(node, "CLUSTER NODES")).includes("myself,master");
  const isLevel = async (node: Server): Promise<boolean> =>
    (await ask(node, "INFO replication")).includes("master_link_status:up");

  before(async () => {
    const kinds = ["ours", "theirs", "ours", "theirs", "ours"] as const;
    for (const kind of kinds) nodes.push(await startNode(kind, { "cluster-node-timeout": 5000 }));
    const [first, second, third, ofFirst, ofSecond] = nodes as [
      Server,
      Server,
      Server,
      Server,
      Server,
    ];
    const primaries = [first, second, third].map(addressOf);
    await clusterTool("create", ...primaries, "--cluster-replicas", 0, "--cluster-yes");
    for (const node of nodes) ids.push(await ask(node, "CLUSTER MYID"));
    for (const replica of [ofFirst, ofSecond]) {
      assert.equal(await ask(first, `CLUSTER MEET 127.0.0.1 ${replica.port}`), "OK");
    }
    await untilAll([ofFirst, ofSecond], async (node) => {
      const known = await ask(node, "CLUSTER NODES");
      return ids.every((id) => known.includes(id));
    });
    assert.equal(await ask(ofFirst, `CLUSTER REPLICATE ${ids[0]}`), "OK");
    assert.equal(await ask(ofSecond, `CLUSTER REPLICATE ${ids[1]}`), "OK");
    await untilAll([ofFirst, ofSecond], isLevel);
    await agreed(nodes);
  });
  after(async () => {
    for (const node of nodes) if (node !== nodes[1]) await node.stop();
  });

  test("a replica of ours leads away, and serves reads to who wants them", async () => {
    const [, primary, , , replica] = nodes as [Server, Server, Server, Server, Server];
    const key = ["a", "b", "c", "d", "e", "f"].find((one) => {
      const slot = keySlot(one);
      return slot > 5461 && slot < 10_922;
    })!;
    assert.equal(await ask(primary, `SET ${key} 1`), "OK");
    await untilAll([replica], async (node) => (await ask(node, "DBSIZE")) === "1");
    const moved = `-MOVED ${keySlot(key)} ${addressOf(primary)}`;
    const client = await replica.connect();
    const say = async (line: string): Promise<string> =>
      show((await client.call(...line.split(" "))).reply);
    assert.equal(await say(`GET ${key}`), moved);
    assert.equal(await say(`SET ${key} 2`), moved);
    await say("READONLY");
    assert.equal(await say(`GET ${key}`), '$"1"');
    assert.equal(await say(`SET ${key} 2`), moved);
    assert.match(await say("REPLICAOF NO ONE"), /REPLICAOF not allowed in cluster mode/);
    client.close();
  });

  test("a replica takes over when it is told to, and gives back", async () => {
    const [first, , , replica] = nodes as [Server, Server, Server, Server];
    assert.equal(await ask(first, `SET ${KEY} 1`), "OK");
    assert.equal(await ask(replica, "CLUSTER FAILOVER"), "OK");
    await untilAll([replica], isPrimary);
    await untilAll([first], async (node) => !(await isPrimary(node)) && (await isLevel(node)));
    await agreed(nodes);
    assert.equal(await ask(replica, `INCR ${KEY}`), "2");
    assert.equal(await ask(first, "CLUSTER FAILOVER"), "OK");
    await untilAll([first], isPrimary);
    await untilAll([first], async (node) => (await ask(node, `GET ${KEY}`)) === "2");
    await agreed(nodes);
  });

  test("a replica of ours takes the place of a primary that is killed", async () => {
    const [, killed, , , replica] = nodes as [Server, Server, Server, Server, Server];
    await killed.end("SIGKILL");
    await untilAll([replica], isPrimary);
    assert.equal(await ask(replica, "DBSIZE"), "1");
    const rest = nodes.filter((node) => node !== killed);
    await untilAll(rest, async (node) => (await ask(node, "CLUSTER INFO")).includes("state:ok"));
  });
});
