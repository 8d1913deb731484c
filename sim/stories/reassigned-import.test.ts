/** An operator gives an empty slot back to its source without MIGRATING, just after the move. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { writersOf } from "../nodes/checks.ts";
import type { SimServer } from "../nodes/server.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** In a slot of the third primary. */
const KEY = "{a}";

const idOf = (node: SimServer) => String(node.ask("CLUSTER", "MYID"));
const set = (node: SimServer, verb: string, named: SimServer): void =>
  assert.equal(node.askWithin(1000, ["CLUSTER", "SETSLOT", slotOf(KEY), verb, idOf(named)]), "OK");

for (const waitMs of [5, 600]) {
  test(`a slot that is assigned back after ${waitMs} ms is served and closed`, () => {
    const { primary: destination, servers, stage } = cluster(4);
    const source = servers[2]!;
    set(destination, "IMPORTING", source);
    set(source, "MIGRATING", destination);
    for (const node of [destination, source]) set(node, "NODE", destination);
    stage.time.run(waitMs);

    set(source, "NODE", source);
    source.ask("CLUSTER", "BUMPEPOCH");
    stage.time.run(20);
    set(destination, "NODE", source);
    stage.time.run(4 * TIMEOUT_MS);
    assert.deepEqual(writersOf(servers, KEY).map(idOf), [idOf(source)]);
    assert.doesNotMatch(String(destination.ask("CLUSTER", "NODES")), /-<-/);
  });
}
