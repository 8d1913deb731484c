/** Stories of what clients see of a slot's keys while both shards have them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { type Console, PORT, type SimServer } from "../nodes/server.ts";
import { cluster } from "./shard.ts";

const SLOT = slotOf("{b}");
/** More than a node deletes in one turn. */
const KEYS = 1500;
const EVENTS = { "notify-keyspace-events": "EAn" };

function listen(server: SimServer): Console {
  const line = server.open(0);
  line.send([["PSUBSCRIBE", "__keyevent*"]]);
  line.values.length = 0;
  return line;
}

function scene() {
  const { primary: source, replica, servers, stage } = cluster(6, EVENTS);
  const fill = `for i = 2, ${KEYS} do redis.call('SET', '{b}' .. i, ('x'):rep(150), 'EX', 900) end`;
  source.ask("EVAL", fill, 1, "{b}");
  stage.time.run(200);
  const [dest, destReplica] = [servers[1]!, servers[4]!];
  const lines = servers.map(listen);
  const events = (): unknown[] => lines.flatMap(({ values }) => values);
  return { source, sourceReplica: replica, dest, destReplica, servers, stage, events };
}

function assertShowsNoKey(server: SimServer): void {
  const shown = [
    server.ask("DBSIZE"),
    server.ask("KEYS", "*"),
    server.ask("SCAN", 0, "COUNT", 5000),
    server.ask("RANDOMKEY"),
    server.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT),
    server.ask("CLUSTER", "GETKEYSINSLOT", SLOT, 1),
    /db0.*/.exec(String(server.ask("INFO", "keyspace")))?.[0],
  ];
  assert.deepEqual(
    shown,
    ["0", [], ["0", []], null, "0", [], undefined],
    `${server.name} shows keys`,
  );
}

/** Returns when the destination and its replica have some of the keys. */
function importSlowly({ dest, destReplica, source, stage }: ReturnType<typeof scene>): void {
  source.ask("CONFIG", "SET", "rdb-key-save-delay", 1000);
  dest.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);
  stage.until(() => (destReplica.storedKeys > 0 ? null : "no key has arrived"));
  assert.ok(dest.storedKeys < KEYS / 2);
}

test("only the owner's shard shows the keys of a moving slot, and no node sends events", () => {
  const all = scene();
  const { dest, destReplica, source, sourceReplica, stage } = all;
  importSlowly(all);
  for (const server of [dest, destReplica]) assertShowsNoKey(server);
  for (const server of [source, sourceReplica]) assert.equal(server.ask("DBSIZE"), String(KEYS));
  // The source keeps the keys until its replica has heard of the move.
  sourceReplica.pause();
  const isMoved = (): boolean => String(source.ask("EXISTS", "{b}")).startsWith("-MOVED");
  stage.until(() => (isMoved() ? null : "the slot has not moved"));
  assert.equal(source.storedKeys, KEYS);
  assertShowsNoKey(source);
  sourceReplica.resume();
  stage.until(() => (sourceReplica.storedKeys === 0 ? null : "the copies are there"));
  for (const server of [dest, destReplica]) assert.equal(server.ask("DBSIZE"), String(KEYS));
  assert.deepEqual(all.events(), []);
  dest.ask("DEL", "{b}");
  stage.time.run(100);
  assert.equal(all.events().length, 2);
});

test("a cancelled import leaves no key and no event", () => {
  const all = scene();
  const { dest, destReplica, stage } = all;
  importSlowly(all);
  assert.equal(dest.ask("CLUSTER", "MIGRATION", "CANCEL", "ALL"), "1");
  stage.time.run(200);
  assert.deepEqual([dest.storedKeys, destReplica.storedKeys, all.events()], [0, 0, []]);
});

test("a replica that restarts during an import, or takes over, shows none of its keys", () => {
  const all = scene();
  const { dest, destReplica, stage } = all;
  importSlowly(all);
  stage.time.run(100);
  for (const server of [destReplica, dest]) server.kill();
  destReplica.start();
  stage.time.run(300);
  assert.notEqual(destReplica.storedKeys, 0);
  assertShowsNoKey(destReplica);
  const line = listen(destReplica);
  destReplica.ask("CLUSTER", "FAILOVER", "TAKEOVER");
  stage.time.run(500);
  assert.deepEqual([destReplica.storedKeys, line.values], [0, []]);
});

test("a destination that hands over during an import sends no events as a replica", () => {
  const all = scene();
  const { dest, destReplica, stage } = all;
  importSlowly(all);
  destReplica.ask("CLUSTER", "FAILOVER");
  stage.until(() => (dest.replication("role") === "slave" ? null : "it has not handed over"));
  assertShowsNoKey(dest);
  stage.until(() => (dest.storedKeys + destReplica.storedKeys === 0 ? null : "copies are left"));
  assert.deepEqual(all.events(), []);
});

test("keys that move one by one, and strays, stay visible", () => {
  const { dest, destReplica, source, stage } = scene();
  const setSlot = (server: SimServer, ...words: string[]) =>
    assert.equal(server.ask("CLUSTER", "SETSLOT", SLOT, ...words), "OK");
  const counts = () => [dest, destReplica].map((server) => server.ask("DBSIZE"));
  // A cancelled import has marked the slot's keys as copies.
  dest.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);
  dest.ask("CLUSTER", "MIGRATION", "CANCEL", "ALL");
  setSlot(dest, "IMPORTING", String(source.ask("CLUSTER", "MYID")));
  setSlot(source, "MIGRATING", String(dest.ask("CLUSTER", "MYID")));
  assert.equal(source.ask("MIGRATE", dest.host, PORT, "{b}", 0, 1000), "OK");
  stage.time.run(100);
  assert.deepEqual(counts(), ["1", "1"]);
  for (const server of [source, dest]) setSlot(server, "STABLE");
  stage.time.run(100);
  assert.deepEqual(counts(), ["1", "1"]);
});
