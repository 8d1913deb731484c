/** A destination returns with an import, and others have used the slot meanwhile. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import { idOf, setSlot } from "./key-moves.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** In a slot of the third primary. */
const KEY = "{a}";
const PARTIAL = { "cluster-require-full-coverage": "no" };

/** The third primary has begun to move the key's slot to another, which has the newest epoch. */
function moving(nodes: 4 | 6, to: number, directives = {}) {
  const shard = cluster(nodes, directives);
  const { servers, stage } = shard;
  const [destination, source] = [servers[to]!, servers[2]!];
  const id = idOf(destination);
  destination.ask("CLUSTER", "BUMPEPOCH");
  stage.time.run(500);
  assert.equal(source.ask("SET", KEY, "old"), "OK");
  setSlot(destination, KEY, "IMPORTING", idOf(source));
  setSlot(source, KEY, "MIGRATING", id);
  stage.time.run(50);
  return {
    ...shard,
    destination,
    source,
    migrate(): void {
      assert.equal(source.ask("MIGRATE", destination.host, PORT, KEY, 0, 5000), "OK");
      stage.time.run(50);
    },
    end: () => setSlot(destination, KEY, "NODE", id),
    cut: (side: SimServer[], others = servers) =>
      stage.cut((a, b) =>
        [
          [a, b],
          [b, a],
        ].some(
          ([near, far]) =>
            side.includes(near as never) &&
            !side.includes(far as never) &&
            others.includes(far as never),
        ),
      ),
  };
}

/** The destination crashes as the import ends, and an operator calls the move off. */
function calledOff(to: number) {
  const shard = moving(4, to, PARTIAL);
  const { destination, source, stage } = shard;
  shard.migrate();
  const heal = shard.cut([destination]);
  shard.end();
  destination.kill();
  stage.time.run(4 * TIMEOUT_MS);
  setSlot(source, KEY, "STABLE");
  if (to === 0) setSlot(shard.replica, KEY, "STABLE");
  source.ask("CLUSTER", "BUMPEPOCH");
  assert.equal(source.ask("SET", KEY, "kept"), "OK");
  stage.time.run(TIMEOUT_MS);
  heal();
  return shard;
}

test("a destination that cannot reach its source does not serve the slot beside it", () => {
  const { cut, destination, servers, source, stage } = calledOff(1);
  cut([destination], [source]);
  destination.start();
  stage.time.run(6 * TIMEOUT_MS);
  assert.deepEqual(writersOf(servers, KEY).map(idOf), [idOf(source)]);
});

test("a destination whose source is down acknowledges no write that it will drop", () => {
  const { destination, rest, source, stage } = calledOff(1);
  source.kill();
  destination.start();
  stage.time.run(3 * TIMEOUT_MS);
  const isTaken = destination.ask("SET", KEY, "later") === "OK";
  source.start();
  stage.time.run(3 * TIMEOUT_MS);
  setSlot(destination, KEY, "STABLE");
  rest();
  assert.equal(source.ask("GET", KEY), isTaken ? "later" : "kept");
});

test("a replaced destination follows its successor while its source is down", () => {
  const { destination, replica, source, stage } = calledOff(0);
  assert.equal(replica.replication("role"), "master");
  source.kill();
  destination.start();
  stage.time.run(10 * TIMEOUT_MS);
  assert.equal(destination.replication("role"), "slave");
});

test("a source's successor that still has the keys keeps its writes to them", () => {
  const { cut, destination, end, migrate, servers, source, stage } = moving(6, 1);
  const successor = servers[5]!;
  const reconnect = cut([source], [successor]);
  migrate();
  const heal = cut([destination, servers[4]!]);
  end();
  destination.kill();
  source.kill();
  servers[4]!.kill();
  assert.equal(successor.ask("CLUSTER", "FAILOVER", "TAKEOVER"), "OK");
  stage.until(() => (successor.ask("SET", KEY, "new") === "OK" ? null : "no failover"));
  heal();
  reconnect();
  for (const node of [destination, source, servers[4]!]) node.start();
  stage.time.run(4 * TIMEOUT_MS);
  const values = [destination, successor].map((node) => node.ask("GET", KEY));
  assert(values.includes("new"), String(values));
});

test("a source's successor acknowledges no write that a rejoining destination will drop", () => {
  const { cut, destination, end, migrate, rest, servers, stage } = moving(6, 1);
  const successor = servers[5]!;
  migrate();
  const heal = cut([destination, servers[4]!]);
  end();
  assert.equal(successor.ask("CLUSTER", "FAILOVER"), "OK");
  stage.until(() => (successor.replication("role") === "master" ? null : "no failover"));
  // A replica that runs Redis does not inherit open slots.
  setSlot(successor, KEY, "STABLE");
  stage.time.run(1.2 * TIMEOUT_MS);
  heal();
  stage.time.run(3000);
  const isTaken = successor.ask("SET", KEY, "later") === "OK";
  stage.time.run(4 * TIMEOUT_MS);
  setSlot(destination, KEY, "STABLE");
  rest();
  assert.equal(writersOf(servers, KEY)[0]!.ask("GET", KEY), isTaken ? "later" : "old");
});

test("a replaced destination does not serve a slot that has since moved back", () => {
  const { destination, end, migrate, replica, servers, source, stage } = moving(4, 0, PARTIAL);
  migrate();
  end();
  setSlot(source, KEY, "NODE", idOf(destination));
  stage.time.run(50);
  destination.kill();
  stage.until(() => (replica.ask("SET", KEY, "new") === "OK" ? null : "no failover"));
  setSlot(source, KEY, "IMPORTING", idOf(replica));
  setSlot(replica, KEY, "MIGRATING", idOf(source));
  assert.equal(replica.ask("MIGRATE", source.host, PORT, KEY, 0, 5000), "OK");
  for (const node of [source, replica]) setSlot(node, KEY, "NODE", idOf(source));
  stage.time.run(10 * TIMEOUT_MS);
  source.kill();
  destination.start();
  stage.time.run(6 * TIMEOUT_MS);
  assert.deepEqual(writersOf(servers, KEY).map(idOf), []);
  assert.equal(destination.replication("role"), "slave");
});

test("a source keeps its writes if the move is called off within the node timeout", () => {
  const { cut, destination, end, migrate, rest, source, stage } = moving(4, 1);
  migrate();
  const heal = cut([destination]);
  end();
  stage.time.run(TIMEOUT_MS / 5);
  setSlot(source, KEY, "STABLE");
  assert.match(String(source.ask("CLUSTER", "BUMPEPOCH")), /BUMPED/);
  assert.equal(source.ask("SET", KEY, "kept"), "OK");
  heal();
  stage.time.run(2 * TIMEOUT_MS);
  setSlot(destination, KEY, "STABLE");
  rest();
  assert.equal(source.ask("GET", KEY), "kept");
});
