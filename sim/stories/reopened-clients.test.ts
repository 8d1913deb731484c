/** Clients wait on a destination that gives its slot back to a source that has kept it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { PORT } from "../nodes/server.ts";
import { idOf, setSlot } from "./key-moves.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** In a slot of the third primary. */
const KEY = "{a}";

for (const [words, last] of [
  [["BLPOP", KEY, "0"], /MOVED/],
  [["SSUBSCRIBE", KEY], /sunsubscribe/],
] as const) {
  test(`a destination that gives its slot up ends a client's ${words[0]}`, () => {
    const { servers, stage } = cluster(4);
    const [destination, source] = [servers[1]!, servers[2]!];
    destination.ask("CLUSTER", "BUMPEPOCH");
    stage.time.run(500);
    setSlot(destination, KEY, "IMPORTING", idOf(source));
    setSlot(source, KEY, "MIGRATING", idOf(destination));
    const isServer = (one: unknown) => servers.includes(one as never);
    const heal = stage.cut(
      (a, b) => isServer(a) && isServer(b) && (a === destination) !== (b === destination),
    );
    setSlot(destination, KEY, "NODE", idOf(destination));
    const client = destination.open(0);
    client.send([[...words]]);
    stage.time.run(TIMEOUT_MS / 5);
    setSlot(source, KEY, "STABLE");
    assert.match(String(source.ask("CLUSTER", "BUMPEPOCH")), /BUMPED/);
    heal();
    stage.time.run(4 * TIMEOUT_MS);
    assert.equal(destination.ask("GET", KEY), `-MOVED ${slotOf(KEY)} ${source.host}:${PORT}`);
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
