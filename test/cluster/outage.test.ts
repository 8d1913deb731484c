/**
 * Three primaries without replicas, one of them with slots in two pieces: what clients are answered
 * while all live, and once the first is gone.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Cluster } from "ioredis";
import { keySlot } from "../support/owners.ts";
import { freePort } from "../support/ports.ts";
import { itemsOf, show, textsOf } from "../support/resp-parser.ts";
import type { Server } from "../support/servers.ts";
import { addressOf, ask, startNode, untilAll } from "./nodes.ts";

const RANGES = ["0 4095 8192 12287", "4096 8191", "12288 16383"];

function ownerOf(key: string): number {
  const slot = keySlot(key);
  return RANGES.findIndex((range) => {
    const ends = range.split(" ").map(Number);
    return ends.some((first, i) => i % 2 === 0 && slot >= first && slot <= ends[i + 1]!);
  });
}

describe("three primaries", () => {
  const nodes: Server[] = [];
  before(async () => {
    const ports: number[] = [];
    for (let i = 0; i < 3; i++) ports.push(await freePort());
    for (const range of RANGES) {
      const options = {
        bind: "127.0.0.1",
        "cluster-port": ports.pop()!,
        "cluster-announce-ip": "127.0.0.1",
        "cluster-node-timeout": 4000,
        "cluster-ping-interval": 200,
      };
      const node = await startNode("ours", options);
      nodes.push(node);
      assert.equal(await ask(node, `CLUSTER ADDSLOTSRANGE ${range}`), "OK");
      const busPort = options["cluster-port"];
      if (nodes.length > 1) {
        assert.equal(await ask(nodes[0]!, `CLUSTER MEET 127.0.0.1 ${node.port} ${busPort}`), "OK");
      }
    }
    await untilAll(nodes, async (node) => (await ask(node, "CLUSTER INFO")).includes("state:ok"));
  });
  after(async () => {
    for (const node of nodes.slice(1)) await node.stop();
  });

  test("CLUSTER SHARDS tells of slots in two pieces", async () => {
    const client = await nodes[0]!.connect();
    const shards = itemsOf((await client.call("CLUSTER", "SHARDS")).reply);
    const slots = shards.map((shard) => textsOf(itemsOf(shard)[1]!).join(" "));
    assert.deepEqual(slots.toSorted(), RANGES.toSorted());
    const id = await ask(nodes[0]!, "CLUSTER MYID");
    assert.equal(slots[shards.findIndex((shard) => show(shard).includes(id))], RANGES[0]);
    client.close();
  });

  test("a cluster client routes commands on several keys of one slot", async (t) => {
    assert.equal(await ask(nodes[0]!, "CLUSTER KEYSLOT cart:{7}"), String(keySlot("7")));
    const cluster = new Cluster([{ host: "127.0.0.1", port: nodes[0]!.port }]);
    t.after(() => cluster.disconnect());
    assert.equal(await cluster.mset("cart:{7}", "tea", "total:{7}", "3"), "OK");
    assert.deepEqual(await cluster.mget("cart:{7}", "total:{7}"), ["tea", "3"]);
  });

  test("keys of one slot are served together, of several never", async () => {
    const owner = ownerOf("profile:{42}");
    const client = await nodes[owner]!.connect();
    const say = async (...words: string[]): Promise<string> =>
      show((await client.call(...words)).reply);
    const moved = `MOVED ${keySlot("quota:{42}")} ${addressOf(nodes[owner]!)}`;
    assert.equal(await ask(nodes[(owner + 1) % 3]!, "GET quota:{42}"), moved);
    assert.equal(await say("MSET", "profile:{42}", "Ada", "quota:{42}", "10"), "+OK");
    const same = Array.from({ length: 100 }, (_, i) => `unrelated:${i}`).find(
      (key) => ownerOf(key) === owner && keySlot(key) !== keySlot("{42}"),
    )!;
    assert.match(await say("MSET", "profile:{42}", "bad", same, "bad"), /^-CROSSSLOT/);
    assert.equal(await say("GET", "profile:{42}"), '$"Ada"');
    assert.equal(await say("GET", same), "$nil");
    client.close();
  });

  test("without the first the others serve no key", async () => {
    await nodes[0]!.end("SIGKILL");
    const rest = nodes.slice(1);
    await untilAll(rest, async (node) => (await ask(node, "CLUSTER INFO")).includes("state:fail"));
    assert.equal(await ask(rest[0]!, "GET any-key"), "CLUSTERDOWN The cluster is down");
  });
});
