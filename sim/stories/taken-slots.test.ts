/** Another shard claims a slot whose keys no move has handed over. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import { runVerb } from "../nodes/tool.ts";
import { override } from "./key-moves.ts";
import { cluster } from "./shard.ts";

const KEY = "{b}";

function filesAside({ disk }: SimServer): string[] {
  return [...disk.files]
    .filter(([path]) => path.startsWith("/data/discarded/slots-"))
    .map(([, { bytes }]) => Buffer.from(bytes).toString("latin1"));
}

function count(node: SimServer): unknown {
  return node.ask("CLUSTER", "COUNTKEYSINSLOT", slotOf(KEY));
}

test("each loss leaves a file of its own, which survives a power cut", () => {
  const { primary, rest, servers } = cluster(4, { rdbcompression: "no" });
  for (const value of ["first-value", "second-value"]) {
    assert.equal(primary.ask("MSET", KEY, value), "OK");
    assert.equal(primary.ask("SET", "{f}", "other-slot"), "OK");
    for (const taker of [servers[1]!, primary]) {
      override(taker, KEY);
      rest();
      assert.equal(count(primary), "0");
    }
  }
  primary.cutPower();
  const values = filesAside(primary).map((text) => text.match(/\w{5,6}-(value|slot)/g));
  assert.deepEqual(values, [["first-value"], ["second-value"]]);
  assert.deepEqual(filesAside(servers[1]!), []);
});

test("a primary that loses all its slots saves their keys before it follows", () => {
  const { primary, rest, servers } = cluster(4, { rdbcompression: "no" });
  assert.equal(primary.ask("SET", KEY, "only-copy"), "OK");
  const taker = servers[1]!;
  for (const verb of ["DELSLOTSRANGE", "ADDSLOTSRANGE"]) taker.ask("CLUSTER", verb, 0, 5460);
  taker.ask("CLUSTER", "BUMPEPOCH");
  rest();
  assert.equal(primary.replication("role"), "slave");
  assert.match(String(filesAside(primary)), /only-copy/);
});

test("keys that cannot be saved stay, and fix asks about them", async () => {
  const { primary, rest, servers, stage } = cluster(4);
  primary.disk.refuses = (_call, path) => path.includes("temp-");
  override(servers[1]!, KEY);
  rest();
  stage.time.run(1000);
  assert.equal(count(primary), "1");
  assert.match(stage.events.join("\n"), /so they stay for zerohop cluster fix/);
  assert.match(await runVerb(stage, ["fix", `${primary.host}:${PORT}`]), /--strays/);
  assert.equal(count(primary), "1");
});

test("a node without files logs the loss, and deletes the keys", () => {
  const { primary, rest, servers, stage } = cluster(4, { appendonly: "no", save: "" });
  override(servers[1]!, KEY);
  rest();
  stage.time.run(100);
  assert.deepEqual([count(primary), filesAside(primary)], ["0", []]);
  assert.match(stage.events.join("\n"), /whose keys were not moved. They are deleted/);
});
