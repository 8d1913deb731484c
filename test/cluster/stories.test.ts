import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { say, until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { hasIpv6, removeFolder, temporaryFolder } from "../support/ports.ts";
import { encodeCommand, type RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import type { Server } from "../support/servers.ts";
import { agreed, ask, joinCluster, replicate, startNode, untilAll, untilUp } from "./nodes.ts";
import { STORIES } from "./stories.ts";

const QUICK = { "cluster-ping-interval": 200 };

describe("reports of users", needsOurs(), () => {
  const nodes = new Map<string, Server>();
  const names = new Map<string, string>();

  async function play(line: string, clients: Map<string, RespClient>): Promise<void> {
    const [, who = "", request = "", how, wanted = ""] = /^(\w+)>(.*?)(?: ([=~!-])> (.*))?$/.exec(
      line,
    )!;
    const client = clients.get(who) ?? (await nodes.get(who[0]!)!.connect());
    clients.set(who, client);
    const words = (request.match(/"[^"]*"|\S+/g) ?? []).map((word): string =>
      word[0] === '"' ? JSON.parse(word) : word,
    );
    const pattern = new RegExp(`^${wanted.replace(/[$*+?.[\]]/g, "\\$&").replaceAll("…", ".*")}`);
    const reply = async (): Promise<string> =>
      words.length > 0 ? say(client, ...words) : show((await client.next()).reply);
    if (how === undefined) client.sendRaw(encodeCommand(words));
    else if (how === "~") await until(line, async () => pattern.test(await reply()));
    else if (how === "-") await until(line, async () => !pattern.test(await reply()));
    else if (how === "!") assert.doesNotMatch(await reply(), pattern);
    else assert.match(await reply(), pattern);
  }

  before(async () => {
    for (const name of "abcr") {
      const node = await startNode("ours", QUICK);
      nodes.set(name, node);
      names.set(`$${name}`, await ask(node, "CLUSTER MYID")).set(`@${name}`, String(node.port));
    }
    await joinCluster([...nodes.values()], ["0 5460", "5461 10922", "10923 16383"]);
    await replicate(nodes.get("r")!, nodes.get("c")!, [...nodes.values()]);
  });

  after(() => Promise.all([...nodes.values()].map((node) => node.end("SIGKILL"))));

  for (const [name, story] of Object.entries(STORIES)) {
    test(name, async () => {
      const clients = new Map<string, RespClient>();
      for (const line of story
        .trim()
        .replace(/[$@][abcr]\b/g, (word) => names.get(word)!)
        .split(/\s*\n\s*/)) {
        if (!line.startsWith("kill ")) await play(line, clients);
        else await nodes.get(line.slice(5))!.end("SIGKILL");
      }
      for (const client of clients.values()) client.close();
    });
  }

  test("the verbose log names the keys of a CROSSSLOT (bullmq#906)", async () => {
    const a = nodes.get("a")!;
    for (const [hide, text] of [
      ["no", 'mget: "bar" is in slot 5061, "foo" is in slot 12182'],
      ["yes", "mget: argument 1 is in slot 5061, argument 3 is in slot 12182"],
    ] as const) {
      await ask(a, `CONFIG SET loglevel verbose hide-user-data-from-log ${hide}`);
      await ask(a, "MGET bar {bar}2 foo");
      await until(text, async () => a.output().includes(text));
    }
  });

  test("a replica that never had the data does not stand, and says so (redis#4592, #6424)", async () => {
    const [a, b] = [nodes.get("a")!, nodes.get("b")!];
    const empty = await startNode("ours", { ...QUICK, masterauth: "wrong" });
    nodes.set("e", empty);
    await ask(empty, `CLUSTER MEET 127.0.0.1 ${b.port}`);
    await untilUp([empty]);
    assert.equal(await ask(empty, `CLUSTER REPLICATE ${names.get("$a")}`), "OK");
    await agreed([a, b, nodes.get("c")!, empty]);
    await a.end("SIGKILL");
    await untilAll([empty], async (node) =>
      (await ask(node, "CLUSTER INFO")).includes("obstacle:old-data"),
    );
    await until("its log says why", async () => empty.output().includes("cannot take over"));
  });
});

test(
  "a lone node: no address or slots, a new shard after RESET, no start from a damaged file (go-redis#1276, lettuce#2769, redis#13362, #13353)",
  needsOurs(),
  async () => {
    const dir = temporaryFolder();
    const node = await startNode("ours", { dir });
    assert.match(await ask(node, "CLUSTER NODES"), /^\w+ :\d+@/);
    assert.equal(await say(await node.connect(), "CLUSTER", "SLOTS"), "*[]");
    const shard = await ask(node, "CLUSTER MYSHARDID");
    await ask(node, "CLUSTER RESET");
    assert.notEqual(await ask(node, "CLUSTER MYSHARDID"), shard);
    await node.stop();
    const file = path.join(dir, "nodes.conf");
    for (const text of [readFileSync(file).subarray(0, 50), "not a node"]) {
      writeFileSync(file, text);
      await assert.rejects(startNode("ours", { dir }), /Put back a copy/);
    }
    removeFolder(dir);
  },
);

test(
  "a node that comes back elsewhere says so; IPv6 has no brackets (bitnami/charts#10774, redis#6238)",
  needsOurs(),
  async () => {
    const ip = hasIpv6() ? "::1" : "127.0.0.1";
    const options = { ...QUICK, bind: ["127.0.0.1", "-::1"], dir: temporaryFolder() };
    const nodes = [await startNode("ours", QUICK), await startNode("ours", options)] as const;
    await joinCluster(nodes, ["0 0", "1 16383"]);
    await nodes[1].stop();
    const back = await startNode("ours", { ...options, "cluster-announce-ip": ip });
    await untilAll(
      [nodes[0]],
      async (node) => (await ask(node, "GET foo")) === `MOVED 12182 ${ip}:${back.port}`,
    );
    for (const node of [nodes[0], back]) await node.stop();
    removeFolder(options.dir);
  },
);
