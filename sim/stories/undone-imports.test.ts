/** A destination returns with an import that was completed, and then undone without it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** In slots of the second primary. */
const [EARLIER, KEY] = Array.from({ length: 20 }, (_, n) => `{k${n}}`).filter(
  (key) => slotOf(key) > 6000 && slotOf(key) < 10_000,
) as [string, string];

const idOf = (node: SimServer) => String(node.ask("CLUSTER", "MYID"));

/** The steps of redis-cli. */
function move(key: string, from: SimServer, to: SimServer): void {
  const set = (node: SimServer, verb: string, named: SimServer) =>
    node.askWithin(1000, ["CLUSTER", "SETSLOT", slotOf(key), verb, idOf(named)]);
  assert.equal(set(to, "IMPORTING", from), "OK");
  assert.equal(set(from, "MIGRATING", to), "OK");
  assert.equal(from.ask("MIGRATE", to.host, PORT, key, 0, 5000), "OK");
  assert.equal(set(to, "NODE", to), "OK");
  // It refuses if it has heard the claim, and is a replica already.
  set(from, "NODE", to);
}

test("a new shard's crashed primary keeps no key after its slots have moved back", () => {
  const keys = [EARLIER, KEY];
  const { servers, stage } = cluster(6);
  const [source, destination, successor] = [servers[1]!, servers[3]!, servers[5]!];
  for (const node of [destination, successor]) {
    assert.equal(node.ask("CLUSTER", "RESET"), "OK");
    for (const { host } of servers) node.ask("CLUSTER", "MEET", host, PORT);
  }
  stage.time.run(TIMEOUT_MS);
  assert.equal(successor.ask("CLUSTER", "REPLICATE", idOf(destination)), "OK");
  for (const key of keys) {
    stage.time.run(2 * TIMEOUT_MS);
    assert.equal(source.ask("SET", key, "old"), "OK");
    move(key, source, destination);
  }
  stage.time.run(50);
  destination.kill();
  stage.until(() => (successor.ask("SET", KEY, "new") === "OK" ? null : "no failover"));
  for (const key of keys) move(key, successor, source);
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
