/** A node that the tool has removed leads its clients to the cluster, until it is used again. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { createClient, createCluster } from "redis";
import type { ClusterClient } from "../../src/entries/client.ts";
import { bundledClient, eventually } from "../client/load.ts";
import { needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { show } from "../support/resp-parser.ts";
import { runZeroHop, type Server } from "../support/servers.ts";
import { tool as runTool } from "../tool/driver.ts";
import { addressOf, agreed, ask, joinCluster, replicate, startNode } from "./nodes.ts";

const PUBLISH_GAP_MS = 5;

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

test("a removed node is not down, and the tool makes no cluster of it", needsOurs(), async (t) => {
  const nodes = await Promise.all([1, 2, 3].map(() => startNode("ours", { threads: 1 })));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  const [kept, removed, empty] = nodes as [Server, Server, Server];
  await joinCluster([kept, removed], ["0 16383"]);
  await tool("remove", addressOf(kept), addressOf(removed));
  const searches = ["FT.SEARCH i *", "FT.INFO i", "FT.CREATE i SCHEMA g TAG", "FT.DROPINDEX i"];
  for (const line of ["GET a", "MGET a b", "SPUBLISH a 1", ...searches])
    assert.match(await ask(removed, line), RegExp(`^MOVED \\d+ ${addressOf(kept)}$`), line);
  assert.match(await ask(empty, "MGET a b"), /^CLUSTERDOWN/);

  const advice = RegExp(`was removed .*${addressOf(kept)}`, "s");
  const checked = await runTool(`check ${removed.port}`);
  assert.match(checked.text, advice);
  assert.doesNotMatch(checked.text, /cluster fix/);
  assert.equal(checked.code, 1);
  for (const line of [
    "fix #",
    "fix # --force",
    "rebalance #",
    `add # ${empty.port}`,
    "remove # #",
  ]) {
    const { code, text } = await runTool(`${line.replaceAll("#", addressOf(removed))} --yes`);
    assert.match(text, advice, line);
    assert.equal(code, 2, line);
  }
  await tool("fix", addressOf(empty));
  await tool("create", addressOf(removed));
  for (const node of [empty, removed]) assert.equal(await ask(node, "SET a 1"), "OK");
});

test("every message that leaving nodes acknowledge is heard", needsOurs(), async (t) => {
  const nodes = await Promise.all([1, 2, 3].map(() => startNode("ours")));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  const [kept, primary, replica] = nodes as [Server, Server, Server];
  await joinCluster(nodes, ["0 16382", "16383 16383"]);
  await replicate(replica, primary, nodes);
  const ear = await kept.connect();
  await ear.call("HELLO", 3);
  ear.sendRaw("SUBSCRIBE news\r\n");
  await ear.call("PING");
  const publish = async (node: Server): Promise<string[]> => {
    await (await node.connect()).call("SUBSCRIBE", "other");
    const client = await node.connect();
    for (const acknowledged: string[] = []; ;) {
      const message = `${node.port}:${acknowledged.length}`;
      const { reply } = await client.call("PUBLISH", "news", message);
      if (reply.mark === ":") acknowledged.push(message);
      else return show(reply).includes("MOVED") ? acknowledged : assert.fail(show(reply));
      await delay(PUBLISH_GAP_MS);
    }
  };
  const [first, second] = await Promise.all([
    publish(primary),
    publish(replica),
    tool("remove", ...nodes.map(addressOf)),
  ]);
  const lost = (): string[] => {
    const heard = new Set(ear.pushes.map(({ raw }) => raw.toString().split("\r\n").at(-2)));
    return [...first, ...second].filter((message) => !heard.has(message));
  };
  await eventually(async () => lost().length === 0).catch(() => assert.deepEqual(lost(), []));
});

test("a reset drops the indexes, also from the append-only file", needsOurs(), async (t) => {
  const dir = temporaryFolder();
  const options = { threads: 1, appendonly: "yes", dir };
  const nodes = await Promise.all([{ threads: 1 }, options].map((own) => startNode("ours", own)));
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.end("SIGKILL")));
    removeFolder(dir);
  });
  const [kept, removed] = nodes as [Server, Server];
  const indexesOf = async (node: Server): Promise<string> =>
    show((await (await node.connect()).call("FT._LIST")).reply);
  await joinCluster(nodes, ["0 16382", "16383 16383"]);
  assert.equal(await ask(kept, "FT.CREATE i SCHEMA g TAG"), "OK");
  assert.equal(await indexesOf(removed), '*[$"i"]');
  await tool("remove", addressOf(kept), addressOf(removed));
  assert.equal(await indexesOf(removed), "*[]");
  await removed.stop();
  const back = await startNode("ours", options);
  nodes[1] = back;
  assert.equal(await indexesOf(back), "*[]");

  // Its empty copy is outdated, unlike one that a flush has emptied.
  await tool("add", addressOf(kept), addressOf(back));
  await tool("reshard", addressOf(kept), "--to", addressOf(back), "--slots", "0");
  await eventually(async () => (await indexesOf(back)) === '*[$"i"]');
});

test("an emptied shard redirects reads until it has its new copy", needsOurs(), async (t) => {
  const nodes = await Promise.all([1, 2, 3].map(() => startNode("ours", { threads: 1 })));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  const [kept, emptied, replica] = nodes as [Server, Server, Server];
  // The key "a" is in slot 15495.
  await joinCluster(nodes, ["0 15494 15496 16383", "15495 15495"]);
  await replicate(replica, emptied, nodes);
  assert.equal(await ask(emptied, "SET a 1"), "OK");
  await ask(kept, "CONFIG SET repl-diskless-sync-delay 3600");
  await tool("reshard", addressOf(kept), "--to", addressOf(kept), "--slots", "15495");
  const read = async (node: Server): Promise<string> => {
    const replies = await (await node.connect()).pipeline([["READONLY"], ["GET", "a"]]);
    return show(replies[1]!.reply);
  };
  for (const node of [emptied, replica]) {
    await eventually(async () => (await ask(node, "INFO")).includes(`master_port:${kept.port}`));
    assert.match(await read(node), RegExp(`MOVED 15495 ${addressOf(kept)}`));
  }
  await ask(kept, "CONFIG SET repl-diskless-sync-delay 0");
  for (const node of [emptied, replica])
    await eventually(async () => (await read(node)) === '$"1"');
});
