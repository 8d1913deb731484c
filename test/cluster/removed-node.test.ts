/** A node that the tool has removed leads its clients to the cluster, until it is used again. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient, createCluster } from "redis";
import type { ClusterClient } from "../../src/entries/client.ts";
import { bundledClient, eventually } from "../client/load.ts";
import { needsOurs } from "../support/environment.ts";
import { show } from "../support/resp-parser.ts";
import { runZeroHop, type Server } from "../support/servers.ts";
import { addressOf, agreed, ask, joinCluster, startNode } from "./nodes.ts";

async function tool(...words: string[]): Promise<void> {
  const { code, stderr, stdout } = await runZeroHop(["cluster", ...words, "--yes"]);
  assert.equal(code, 0, stdout + stderr);
}

async function mapOf(node: Server, form = "SLOTS"): Promise<string> {
  return show((await (await node.connect()).call("CLUSTER", form)).reply);
}

test("a removed node redirects an idle client, and can be added again", needsOurs(), async (t) => {
  const nodes = await Promise.all([1, 2, 3].map(() => startNode("ours")));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  const [kept, other, removed] = nodes as [Server, Server, Server];
  // The key "a" is in slot 15495.
  await joinCluster(nodes, ["0 8000", "8001 15000", "15001 16383"]);
  const client = createCluster({ rootNodes: [{ url: `redis://${addressOf(removed)}` }] });
  await client.on("error", () => undefined).connect();
  t.after(() => client.destroy());
  await client.set("a", "1");
  const subscriber = await removed.connect();
  await subscriber.call("SUBSCRIBE", "news");

  await tool("remove", addressOf(kept), addressOf(removed));
  assert.equal(await client.get("a"), "1");
  await subscriber.closed;
  assert.match(
    await ask(removed, "GET a"),
    RegExp(`^MOVED 15495 \\S+:(${kept.port}|${other.port})`),
  );
  for (const map of ["SLOTS", "SHARDS"]) {
    const shown = await mapOf(removed, map);
    const isNamed = nodes.map(({ port }) => shown.includes(`:${port}`));
    assert.deepEqual(isNamed, [true, true, false], shown);
  }
  assert.match(await ask(removed, "CLUSTER INFO"), /cluster_known_nodes:1\b/);

  await tool("add", addressOf(kept), addressOf(removed));
  await tool("reshard", addressOf(kept), "--to", addressOf(removed), "--slots", "15495");
  await agreed(nodes);
  assert.equal(await ask(removed, "GET a"), "1");
  assert.match(await mapOf(removed), RegExp(`:${removed.port}`));
  assert.match(await ask(removed, "CLUSTER RESET HARD REDIRECT"), /containing keys/);
  assert.equal(await ask(removed, "GET a"), "1");
});

test("a removed node passes messages on, and follows later changes", needsOurs(), async (t) => {
  const options = { "notify-keyspace-events": "KA", threads: 1 };
  const nodes = await Promise.all([1, 2, 3].map(() => startNode("ours", options)));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  const [kept, other, removed] = nodes as [Server, Server, Server];
  // The channel "a" is in slot 15495, and the key "b" in slot 3300.
  await joinCluster(nodes, ["0 8000", "8001 16383"]);
  await tool("remove", addressOf(kept), addressOf(removed));
  assert.equal(await ask(removed, "PUBLISH a lost"), `MOVED 15495 ${addressOf(other)}`);

  const heard: string[] = [];
  const subscriber = createClient({ url: `redis://${addressOf(removed)}` });
  await subscriber.on("error", () => undefined).connect();
  t.after(() => subscriber.destroy());
  await subscriber.pSubscribe("*", (message) => heard.push(message));
  const untilHeard = async (from: Server, message: string): Promise<void> =>
    eventually(async () => {
      await ask(from, `PUBLISH a ${message}`);
      return heard.includes(message);
    });
  const assertHeardOnce = async (mark: string): Promise<void> => {
    await untilHeard(kept, `before-${mark}`);
    for (const line of [`PUBLISH a ${mark}`, "SET b 1"]) await ask(kept, line);
    await untilHeard(kept, `after-${mark}`);
    assert.deepEqual(
      heard.filter((message) => message === mark || message === "set"),
      [mark],
    );
  };
  await assertHeardOnce("removed");

  await tool("remove", addressOf(kept), addressOf(other));
  await other.end("SIGKILL");
  await eventually(async () => !(await mapOf(removed)).includes(`:${other.port}`));
  assert.equal(await ask(removed, "GET a"), `MOVED 15495 ${addressOf(kept)}`);
  await assertHeardOnce("shrunk");

  await tool("add", addressOf(kept), addressOf(removed));
  await assertHeardOnce("added");
  await eventually(async () => (await ask(kept, "PUBSUB NUMPAT")) === "0");
});

test("a plain reset, or a slot of its own, ends the redirects", needsOurs(), async (t) => {
  const nodes = await Promise.all([1, 2, 3].map(() => startNode("ours")));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  await joinCluster(nodes, ["0 16383"]);
  for (const [i, order] of ["RESET", "ADDSLOTS 1"].entries()) {
    const node = nodes[i + 1]!;
    // The tool repeats a step whose answer it has missed.
    for (const _ of [1, 2]) assert.equal(await ask(node, "CLUSTER RESET HARD REDIRECT"), "OK");
    assert.match(await ask(node, "GET a"), /^MOVED/);
    assert.equal(await ask(node, `CLUSTER ${order}`), "OK");
    assert.match(await ask(node, "GET a"), /^CLUSTERDOWN/);
    assert.doesNotMatch(await mapOf(node), RegExp(`:${nodes[0]!.port}`));
  }
});

test("our clients and their subscribers leave a removed seed", needsOurs(), async (t) => {
  const nodes = await Promise.all([1, 2, 3].map(() => startNode("ours")));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  const [removed, kept] = nodes as [Server, Server, Server];
  // Commands without a key go to the owner of slot 0. The key "b" is in slot 3300.
  await joinCluster(nodes, ["0 3300", "3301 9000", "9001 16383"]);
  const Client = await bundledClient();
  const connect = async (host = "127.0.0.1"): Promise<ClusterClient> => {
    const client = await Client.connect(host, removed.port);
    t.after(() => client.close());
    return client;
  };
  const deaf = new Set<string>();
  const listen = (client: ClusterClient, name: string) => {
    deaf.add(name);
    return client.subscribe("news", (message) => message === "after" && deaf.delete(name));
  };
  // A client asks a random node for the map, so one subscriber could pass by luck.
  for (let i = 0; i < 12; i++)
    await listen(await connect(i % 2 === 0 ? "localhost" : "127.0.0.1"), `subscriber ${i}`);
  const [idle, former, writer, publisher] = await Promise.all([1, 2, 3, 4].map(() => connect()));
  (await former!.subscribe("other", () => {})).close();

  await tool("remove", addressOf(kept), addressOf(removed));
  await Promise.all([listen(idle!, "idle"), listen(idle!, "idle, again")]);
  await listen(former!, "former subscriber");
  await listen(await connect(), "new client");
  await writer!.set("b", "1");
  assert.equal(await (await connect()).get("b"), "1");
  await eventually(async () => {
    await publisher!.publish("news", "after");
    return deaf.size === 0;
  }).catch(() => assert.deepEqual([...deaf], []));
});
