/** Stories of reads from the source's replicas while a slot moves key by key. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import { expectMark } from "./expect-mark.ts";
import { cluster } from "./shard.ts";

const SLOT = slotOf("{b}");

function read(server: SimServer, ...request: string[]): unknown {
  const line = server.open(0);
  line.send([["READONLY"], request]);
  return line.values[1];
}

function scene(nodes: 4 | 7 = 4) {
  const shard = cluster(nodes);
  const { primary: source, servers, stage } = shard;
  const dest = servers[1]!;
  const [sourceId, destId] = [source, dest].map((one) => String(one.ask("CLUSTER", "MYID")));
  const setSlot = (server: SimServer, ...words: string[]): void =>
    assert.equal(server.ask("CLUSTER", "SETSLOT", SLOT, ...words), "OK");
  source.ask("SET", "{b}stays", "here");
  setSlot(dest, "IMPORTING", sourceId!);
  const moveKey = (key: string): void => {
    assert.equal(source.ask("MIGRATE", dest.host, PORT, key, 0, 1000), "OK");
    stage.time.run(5);
  };
  const ask = `-ASK ${SLOT} ${dest.host}:${PORT}`;
  return { ...shard, source, dest, destId: destId!, setSlot, moveKey, ask };
}

test("a replica redirects reads of moved keys while the slot is open", () => {
  const { ask, destId, moveKey, replica, setSlot, source, stage } = scene();
  setSlot(source, "MIGRATING", destId);
  moveKey("{b}");
  assert.equal(read(replica, "GET", "{b}"), ask);
  assert.equal(read(replica, "EVAL_RO", "return redis.call('GET', KEYS[1])", "1", "{b}"), ask);
  assert.match(String(read(replica, "MGET", "{b}", "{b}stays")), /^-TRYAGAIN/);
  assert.match(String(read(replica, "SET", "{b}", "new")), /^-MOVED/);
  assert.equal(read(replica, "GET", "{b}stays"), "here");
  setSlot(source, "STABLE");
  stage.time.run(5);
  assert.equal(read(replica, "GET", "{b}"), null);
});

test("a lagging replica applies the writes that came before the slot was opened", () => {
  const { destId, replica, setSlot, source, stage, writeWithout } = scene();
  writeWithout(replica);
  source.ask("SET", "{b}late", "here");
  setSlot(source, "MIGRATING", destId);
  replica.ask("CONFIG", "SET", "masterauth", "");
  stage.time.run(3000);
  assert.equal(read(replica, "GET", "{b}late"), "here");
});

test("MIGRATING waits for a replica, but only once for a silent one", (t) => {
  expectMark(t, "a silent replica delays only one SETSLOT");
  const { destId, replica, setSlot, source, stage } = scene();
  const open = (): unknown[] => {
    const line = source.open(0);
    line.send([["CLUSTER", "SETSLOT", SLOT, "MIGRATING", destId]]);
    stage.time.run(100);
    return line.values;
  };
  replica.pause();
  const replies = open();
  assert.deepEqual(replies, []);
  replica.resume();
  stage.time.run(20);
  assert.deepEqual(replies, ["OK"]);
  replica.pause();
  setSlot(source, "MIGRATING", destId);
  assert.deepEqual(open(), ["OK"]);
});

test("a replica redirects from the source's last SETSLOT until the new owner's claim", (t) => {
  expectMark(t, "a replica redirects until it knows the new owner");
  const { ask, dest, destId, moveKey, replica, setSlot, source, stage } = scene();
  setSlot(source, "MIGRATING", destId);
  for (const key of ["{b}", "{b}stays"]) moveKey(key);
  const heal = stage.cut((from, to) => from === dest && to === source);
  source.open(0).send([["CLUSTER", "SETSLOT", SLOT, "NODE", destId]]);
  stage.time.run(500);
  for (const node of [source, replica]) assert.equal(read(node, "GET", "{b}"), ask);
  heal();
  setSlot(dest, "NODE", destId);
  stage.time.run(50);
  assert.equal(read(replica, "GET", "{b}"), ask.replace("ASK", "MOVED"));
});

test("no node of the source's shard misses a moved key during a failover", () => {
  const { ask, destId, moveKey, replica, setSlot, sibling, source, stage } = scene(7);
  setSlot(source, "MIGRATING", destId);
  moveKey("{b}");
  const lines = [source, replica, sibling].map((server) => server.open(0));
  for (const line of lines) line.send([["READONLY"]]);
  replica.open(0).send([["CLUSTER", "FAILOVER"]]);
  for (let step = 0; step < 300; step++) {
    stage.time.run(step < 200 ? 0.1 : 10);
    for (const line of lines) line.send([["GET", "{b}"]]);
  }
  stage.time.run(100);
  assert.equal(source.replication("role"), "slave");
  for (const { values } of lines) {
    assert.ok(!values.includes(null));
    assert.equal(values.at(-1), ask);
  }
});
