/** A source confirms that it has released a slot, so that the slot can be assigned back at once. */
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

for (const way of ["hears the claim", "is told", "is told first"]) {
  test(`a source that ${way} confirms the release at once, and no contest follows`, () => {
    const { primary: destination, rest, servers, stage } = cluster(4);
    const source = servers[2]!;
    const id = idOf(destination);
    const epoch = () => /current_epoch:(\d+)/.exec(String(source.ask("CLUSTER", "INFO")))![1];
    const before = Number(epoch());
    setSlot(destination, KEY, "IMPORTING", idOf(source));
    setSlot(source, KEY, "MIGRATING", id);
    const order = {
      "hears the claim": [destination],
      "is told": [destination, source],
      "is told first": [source, destination],
    }[way]!;
    for (const node of order) setSlot(node, KEY, "NODE", id);
    stage.time.run(400);
    const file = String(destination.disk.files.get("/data/nodes.conf")!.bytes);
    assert.doesNotMatch(file, /importedFrom/);
    setSlot(source, KEY, "NODE", id);
    rest();
    assert.equal(Number(epoch()), before + 1);
  });
}
