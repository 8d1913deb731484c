/** A destination returns with an import that was completed, and then undone without it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PORT } from "../nodes/server.ts";
import { idOf, KEYS_OF_SECOND, moveSlot } from "./key-moves.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

const [, KEY] = KEYS_OF_SECOND;

test("a new shard's crashed primary keeps no key after its slots have moved back", () => {
  const { servers, stage } = cluster(6);
  const [source, destination, successor] = [servers[1]!, servers[3]!, servers[5]!];
  for (const node of [destination, successor]) {
    assert.equal(node.ask("CLUSTER", "RESET"), "OK");
    for (const { host } of servers) node.ask("CLUSTER", "MEET", host, PORT);
  }
  stage.time.run(TIMEOUT_MS);
  assert.equal(successor.ask("CLUSTER", "REPLICATE", idOf(destination)), "OK");
  for (const key of KEYS_OF_SECOND) {
    stage.time.run(2 * TIMEOUT_MS);
    assert.equal(source.ask("SET", key, "old"), "OK");
    moveSlot(key, source, destination);
  }
  stage.time.run(50);
  destination.kill();
  stage.until(() => (successor.ask("SET", KEY, "new") === "OK" ? null : "no failover"));
  for (const key of KEYS_OF_SECOND) moveSlot(key, successor, source);
  assert.equal(source.ask("DEL", KEY), "1");
  stage.time.run(10 * TIMEOUT_MS);

  destination.start();
  stage.time.run(4 * TIMEOUT_MS);
  const isOpen = String(destination.ask("CLUSTER", "NODES")).includes("-<-");
  // As `cluster fix` does for a slot that is only importing.
  if (isOpen) destination.ask("MIGRATE", source.host, PORT, "", 0, 5000, "KEYS", KEY);
  assert.deepEqual(
    { isOpen, role: destination.replication("role"), value: source.ask("GET", KEY) },
    { isOpen: false, role: "slave", value: null },
  );
});
