/** Stories of copies that have missed a move, whose keys `zerohop cluster fix` would revive. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import { cluster } from "./shard.ts";

const SLOT = slotOf("{b}");
const TIMEOUT = { "cluster-node-timeout": 1000 };

function setSlot(server: SimServer, state: string, other?: SimServer): void {
  const id = other === undefined ? [] : [String(other.ask("CLUSTER", "MYID"))];
  assert.equal(server.ask("CLUSTER", "SETSLOT", SLOT, state, ...id), "OK");
}

function beginMove(from: SimServer, to: SimServer): void {
  setSlot(to, "IMPORTING", from);
  setSlot(from, "MIGRATING", to);
  assert.equal(from.ask("MIGRATE", to.host, PORT, "{b}", 0, 1000), "OK");
}

function move(from: SimServer, to: SimServer): void {
  beginMove(from, to);
  for (const server of [from, to]) setSlot(server, "NODE", to);
}

test("a replica that was down during a move drops the slot's keys when it takes over", () => {
  const { primary, replica, servers, stage } = cluster(6, TIMEOUT);
  replica.kill();
  move(primary, servers[1]!);
  primary.kill();
  replica.start();
  stage.time.run(500);
  replica.ask("CLUSTER", "FAILOVER", "FORCE");
  stage.time.run(2000);
  assert.deepEqual([replica.replication("role"), replica.storedKeys], ["master", 0]);
});

const STORIES: Record<string, (source: SimServer, target: SimServer) => [SimServer, string]> = {
  "drops keys that it has given away": (source, target) => {
    source.ask("SAVE");
    move(source, target);
    return [source, "0"];
  },
  "drops imported keys that it has given back": (source, target) => {
    beginMove(source, target);
    target.ask("SAVE");
    setSlot(source, "STABLE");
    assert.equal(target.ask("MIGRATE", source.host, PORT, "{b}", 0, 1000), "OK");
    setSlot(target, "STABLE");
    return [target, "0"];
  },
  "keeps the only copies that a broken move has left": (source, target) => {
    beginMove(source, target);
    target.ask("SAVE");
    for (const server of [source, target]) setSlot(server, "STABLE");
    return [target, "1"];
  },
};

for (const [name, story] of Object.entries(STORIES)) {
  test(`a primary that restarts from a snapshot ${name}`, () => {
    const { primary, servers, stage } = cluster(6, { ...TIMEOUT, appendonly: "no" });
    for (const replica of servers.slice(3)) replica.kill();
    const [server, keys] = story(primary, servers[1]!);
    server.kill();
    server.start();
    stage.time.run(2500);
    assert.deepEqual([server.ask("DBSIZE"), server.storedKeys], [keys, Number(keys)]);
  });
}

test("a replica that restarts and takes over keeps the keys of a slot that is moving back", () => {
  const { primary, replica, servers, stage } = cluster(6, TIMEOUT);
  beginMove(primary, servers[1]!);
  for (const server of [servers[1]!, primary]) setSlot(server, "NODE", servers[1]);
  stage.time.run(3000);
  beginMove(servers[1]!, primary);
  stage.time.run(1000);
  for (const server of [primary, replica]) server.kill();
  replica.start();
  stage.time.run(500);
  replica.ask("CLUSTER", "FAILOVER", "FORCE");
  stage.time.run(2000);
  assert.deepEqual([replica.replication("role"), replica.ask("DBSIZE")], ["master", "1"]);
});

test("a cluster replica without persistence keeps no snapshot that could win an election", () => {
  const { replica } = cluster(6, { ...TIMEOUT, appendonly: "no", save: "" });
  assert.ok(!replica.disk.files.has("/data/dump.rdb"));
});
