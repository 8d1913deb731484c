/** An operator gives an empty slot back to its source without MIGRATING, just after the move. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import { idOf, setSlot } from "./key-moves.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** In a slot of the third primary. */
const KEY = "{a}";

for (const waitMs of [5, 600]) {
  test(`a slot that is assigned back after ${waitMs} ms is served and closed`, () => {
    const { primary: destination, servers, stage } = cluster(4);
    const source = servers[2]!;
    setSlot(destination, KEY, "IMPORTING", idOf(source));
    setSlot(source, KEY, "MIGRATING", idOf(destination));
    for (const node of [destination, source]) setSlot(node, KEY, "NODE", idOf(destination));
    stage.time.run(waitMs);

    setSlot(source, KEY, "NODE", idOf(source));
    source.ask("CLUSTER", "BUMPEPOCH");
    stage.time.run(20);
    setSlot(destination, KEY, "NODE", idOf(source));
    stage.time.run(4 * TIMEOUT_MS);
    assert.deepEqual(writersOf(servers, KEY).map(idOf), [idOf(source)]);
    assert.doesNotMatch(String(destination.ask("CLUSTER", "NODES")), /-<-/);
  });
}
