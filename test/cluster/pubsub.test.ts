/** Messages go to the clients of all nodes, those of shard channels to the owner of their slot. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needs, needsOurs } from "../support/environment.ts";
import { keySlot } from "../support/owners.ts";
import type { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import type { Server } from "../support/servers.ts";
import { addressOf, ask, createCluster, joinCluster, replicate, startNode } from "./nodes.ts";

const SLOT = keySlot("foo");

describe("two of ours and one redis-server", needs("redis-server", "redis-cli"), () => {
  const nodes: Server[] = [];
  before(async () => {
    for (const kind of ["ours", "theirs", "ours"] as const) nodes.push(await startNode(kind));
    await createCluster(nodes);
  });
  after(async () => {
    for (const node of nodes) await node.stop();
  });

  const say = async (client: RespClient, line: string): Promise<string> =>
    show((await client.call(...line.split(" "))).reply);

  test("a transaction's shard channel counts as one of its slots", async () => {
    for (const node of nodes) {
      const client = await node.connect();
      let owned = 0;
      while ((await say(client, `GET k${owned}`)).startsWith("-")) owned++;
      const exec = async (channel: string): Promise<string> => {
        for (const line of ["MULTI", `SPUBLISH ${channel} a`, `GET k${owned}`])
          await say(client, line);
        return say(client, "EXEC");
      };
      let other = owned + 1;
      while ((await say(client, `GET k${other}`)).startsWith("-")) other++;
      assert.match(await exec(`k${other}`), /^-CROSSSLOT/);
      assert.match(await exec(`{k${owned}}`), /^\*/);
      client.close();
    }
  });

  test("CLUSTER NODES shows a new announced port at once", async () => {
    const client = await nodes[0]!.connect();
    const set = (port: number) => ["CONFIG", "SET", "cluster-announce-port", String(port)];
    const [, shown] = await client.pipeline([set(1234), ["CLUSTER", "NODES"], set(0)]);
    assert.match(show(shown!.reply), /:1234@/);
    client.close();
  });

  test("what one node publishes, clients of all get, in order", async () => {
    const listeners: RespClient[] = [];
    for (const node of nodes) {
      const client = await node.connect();
      await say(client, "SUBSCRIBE news");
      await say(client, "PSUBSCRIBE n*");
      listeners.push(client);
    }
    for (const [i, node] of nodes.entries()) {
      const client = await node.connect();
      assert.equal(await say(client, `PUBLISH news ${i}a`), ":2");
      assert.equal(await say(client, `PUBLISH news ${i}b`), ":2");
      client.close();
      for (const listener of listeners) {
        const got: string[] = [];
        for (let n = 0; n < 4; n++) got.push(show((await listener.next()).reply));
        const one = (text: string): string[] => [
          `*[$"message" $"news" $"${text}"]`,
          `*[$"pmessage" $"n*" $"news" $"${text}"]`,
        ];
        assert.deepEqual(got, [...one(`${i}a`), ...one(`${i}b`)]);
      }
    }
    for (const listener of listeners) listener.close();
  });

  test("a shard channel is where its slot is, and its clients are told when that goes", async () => {
    const [other, , owner] = nodes as [Server, Server, Server];
    const listener = await owner.connect();
    assert.equal(await say(listener, "SSUBSCRIBE foo {foo}2"), '*[$"ssubscribe" $"foo" :1]');
    await listener.next();
    assert.equal(await ask(other, "SPUBLISH foo x"), `MOVED ${SLOT} ${addressOf(owner)}`);
    const publisher = await owner.connect();
    assert.equal(await say(publisher, "SPUBLISH foo x"), ":1");
    assert.equal(show((await listener.next()).reply), '*[$"smessage" $"foo" $"x"]');
    const id = await ask(other, "CLUSTER MYID");
    assert.equal(await say(publisher, `CLUSTER SETSLOT ${SLOT} NODE ${id}`), "+OK");
    assert.equal(show((await listener.next()).reply), '*[$"sunsubscribe" $"foo" :1]');
    assert.equal(show((await listener.next()).reply), '*[$"sunsubscribe" $"{foo}2" :0]');
    assert.match(await say(publisher, "SPUBLISH foo x"), /^-MOVED/);
    assert.equal(await say(listener, "SUNSUBSCRIBE foo"), '*[$"sunsubscribe" $"foo" :0]');
    listener.close();
    publisher.close();
  });
});

test("a replica tells its subscribers when its shard loses a channel", needsOurs(), async (t) => {
  const nodes = await Promise.all([0, 1, 2].map(() => startNode("ours")));
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  const [first, second, replica] = nodes as [Server, Server, Server];
  await joinCluster(nodes, ["0 99", "100 16383"]);
  await replicate(replica, second, nodes);
  const listener = await replica.connect();
  await listener.pipeline([
    ["SSUBSCRIBE", "foo"],
    ["SSUBSCRIBE", "bar"],
  ]);
  const id = await ask(first, "CLUSTER MYID");
  await ask(first, `CLUSTER SETSLOT ${SLOT} IMPORTING ${await ask(second, "CLUSTER MYID")}`);
  for (const node of [first, second]) await ask(node, `CLUSTER SETSLOT ${SLOT} NODE ${id}`);
  assert.equal(show((await listener.next()).reply), '*[$"sunsubscribe" $"foo" :1]');
  await ask(replica, `CLUSTER REPLICATE ${id}`);
  assert.equal(show((await listener.next()).reply), '*[$"sunsubscribe" $"bar" :0]');
});
