/** Clients wait in a slot that is, or becomes, an importing one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { PORT } from "../nodes/server.ts";
import { idOf, override, setSlot } from "./key-moves.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** In a slot of the third primary. */
const KEY = "{a}";

for (const [words, last] of [
  [["BLPOP", KEY, "0"], /MOVED/],
  [["SSUBSCRIBE", KEY], /sunsubscribe/],
] as const) {
  test(`a node that gives its slot up and imports it ends a client's ${words[0]}`, () => {
    const { servers, stage } = cluster(4);
    const [owner, node] = [servers[1]!, servers[2]!];
    const client = node.open(0);
    client.send([[...words]]);
    override(owner, KEY);
    stage.time.run(1);
    setSlot(node, KEY, "IMPORTING", idOf(owner));
    stage.time.run(TIMEOUT_MS);
    assert.equal(node.ask("GET", KEY), `-MOVED ${slotOf(KEY)} ${owner.host}:${PORT}`);
    assert.match(String(client.values.at(-1)), last);
  });
}

test("a client that has sent ASKING goes on waiting in an importing slot", () => {
  const { servers, stage } = cluster(4);
  const [destination, source] = [servers[1]!, servers[2]!];
  setSlot(destination, KEY, "IMPORTING", idOf(source));
  setSlot(source, KEY, "MIGRATING", idOf(destination));
  const client = destination.open(0);
  client.send([["ASKING"], ["BLPOP", KEY, "0"]]);
  stage.time.run(TIMEOUT_MS);
  destination.open(0).send([["ASKING"], ["RPUSH", KEY, "job"]]);
  stage.time.run(100);
  assert.deepEqual(client.values, ["OK", [KEY, "job"]]);
});
