/** Stories of `min-sync-replicas` on a primary that an operator has chosen. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Console, type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { figure } from "./pair.ts";

const SYNC = { "min-sync-replicas": 1, "repl-timeout": 60, "notify-keyspace-events": "KA" };

function send(client: Console, lines: string): Console {
  client.send(lines.split(";").map((line) => line.trim().split(" ")));
  return client;
}

function linked(ofPrimary: Directives = {}, ofReplicas: readonly Directives[] = [SYNC]) {
  const stage = new Stage("sync");
  const primary = new SimServer(stage, 1, { ...SYNC, ...ofPrimary }, 2);
  const replicaof = `${primary.host} ${PORT}`;
  const replicas = ofReplicas.map((own, i) => new SimServer(stage, 2 + i, { ...own, replicaof }));
  const count = String(replicas.length);
  stage.until(() => (figure(primary, "sync_replicas") === count ? null : "replicas are missing"));
  const isolate = (server: SimServer) => stage.cut((from, to) => from === server || to === server);
  return { stage, primary, replica: replicas[0]!, replicas, isolate };
}

test("an unconfirmed library is in no list or dump of the functions", () => {
  const { isolate, primary, replica, stage } = linked();
  const heal = isolate(replica);
  const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
  primary.open(0).send([["FUNCTION", "LOAD", library]]);
  const readers = ["FUNCTION LIST", "FUNCTION DUMP"].map((line) => send(primary.open(1), line));
  stage.time.run(100);
  for (const { values } of readers) assert.deepEqual(values, []);
  heal();
  stage.time.run(100);
  for (const { values } of readers) assert.match(String(values), /lib/);
});

const OBSERVERS = {
  GET: "GET k",
  MGET: "MGET other k",
  KEYS: "KEYS *",
  DBSIZE: "DBSIZE",
  "a transaction": "MULTI; EXISTS k; EXEC",
  "a script": "EVAL return(redis.call('GET','k')) 0",
  "a write that changes nothing": "SETNX k w",
  "a write that fails": "LPUSH k w",
};

for (const thread of [0, 1]) {
  test(`thread ${thread}: no client learns of a write before a replica has it`, () => {
    const { isolate, primary, replica, stage } = linked();
    const subscriber = send(primary.open(1 - thread), "SUBSCRIBE __keyspace@0__:k news");
    const worker = send(primary.open(1 - thread), "BLPOP jobs 0");
    stage.time.run(10);
    subscriber.values.length = 0;
    const heal = isolate(replica);
    const writer = send(primary.open(thread), "SET k v; PUBLISH news hello");
    const observers = Object.values(OBSERVERS).map((lines) =>
      send(primary.open(1 - thread), lines),
    );
    const clients = [writer, ...observers, send(primary.open(thread), "RPUSH jobs 1"), worker];
    stage.time.run(1000);
    for (const client of [...clients, subscriber]) assert.deepEqual(client.values, []);
    assert.equal(primary.ask("PING"), "PONG");
    heal();
    stage.until(() => (clients.every(({ values }) => values.length > 0) ? null : "no reply"));
    stage.time.run(10);
    assert.deepEqual([writer.values, observers[0]!.values], [["OK", "1"], ["v"]]);
    assert.deepEqual(
      subscriber.values.map((message) => String(message)),
      ["message,__keyspace@0__:k,set", "message,news,hello"],
    );
    assert.equal(replica.ask("GET", "k"), "v");
    assert.ok(Number(figure(primary, "sync_wait_usec")) >= 1_000_000);
  });

  test(`thread ${thread}: a primary that is demoted closes the clients that wait`, () => {
    const { isolate, primary, replica, stage } = linked();
    const subscriber = send(primary.open(thread), "SUBSCRIBE __keyspace@0__:k");
    stage.time.run(10);
    subscriber.values.length = 0;
    const heal = isolate(replica);
    const clients = [send(primary.open(thread), "SET k v"), send(primary.open(thread), "GET k")];
    stage.time.run(10);
    replica.ask("REPLICAOF", "NO", "ONE");
    primary.ask("REPLICAOF", replica.host, PORT);
    heal();
    stage.until(() => (replica.ask("SET", "j", 1) === "OK" ? null : "the roles are not swapped"));
    for (const { isDestroyed, values } of [...clients, subscriber])
      assert.deepEqual([isDestroyed, values], [true, []]);
    assert.equal(primary.ask("GET", "k"), null);
    assert.equal(replica.ask("FAILOVER"), "OK");
    stage.until(() => (primary.ask("SET", "k", 2) === "OK" ? null : "it does not lead again"));
  });
}

test("a read of another slot does not wait", () => {
  const { isolate, primary, replica } = linked();
  primary.ask("SET", "other", 1);
  isolate(replica);
  send(primary.open(0), "SET k v");
  assert.equal(primary.askWithin(0, ["GET", "other"]), "1");
});

test("without enough replicas a write is refused before it runs", () => {
  const { primary, replica, stage } = linked();
  primary.ask("SET", "k", "old");
  replica.kill();
  stage.until(() => (figure(primary, "sync_state") === "no-replicas" ? null : "not noticed"));
  const subscriber = send(primary.open(1), "SUBSCRIBE news");
  assert.match(String(primary.ask("SET", "k", "new")), /^-NOREPLICAS/);
  assert.match(String(primary.ask("EVAL", "redis.call('SET','k','new')", 0)), /NOREPLICAS/);
  assert.equal(primary.ask("PUBLISH", "news", "hello"), "1");
  assert.equal(primary.ask("GET", "k"), "old");
  stage.time.run(10);
  assert.equal(String(subscriber.values.at(-1)), "message,news,hello");
  assert.equal(primary.ask("CONFIG", "SET", "min-sync-replicas", 0), "OK");
  assert.equal(primary.ask("SET", "k", "new"), "OK");
  assert.equal(primary.ask("CONFIG", "SET", "min-sync-replicas", 1), "OK");
  assert.match(String(primary.ask("SET", "k", "newer")), /^-NOREPLICAS/);
});

test("a write whose replica stays silent ends in a closed connection, and stays hidden", () => {
  const { primary, replica, stage } = linked({ "min-replicas-max-lag": 1 });
  replica.pause();
  const writer = send(primary.open(1), "SET k v");
  stage.until(() => (writer.isDestroyed ? null : "the client still waits"));
  assert.deepEqual(writer.values, []);
  assert.equal(figure(primary, "sync_disconnections"), "1");
  assert.match(String(primary.ask("GET", "k")), /^-NOREPLICAS/);
  assert.equal(primary.ask("GET", "other"), null);
  replica.resume();
  stage.until(() => (primary.ask("GET", "k") === "v" ? null : "it stays hidden"));
});

test("a shutdown does not acknowledge what no replica has", () => {
  const { isolate, primary, replica, stage } = linked({ appendonly: "yes" });
  isolate(replica);
  const writers = [0, 1].map((thread) => send(primary.open(thread), "SET k v"));
  stage.time.run(10);
  primary.ask("SHUTDOWN", "NOW");
  stage.until(() => (primary.phase === "down" ? null : "it runs"));
  for (const { values } of writers) assert.deepEqual(values, []);
});

test("two replicas are needed, of which one acknowledges only when it is asked", () => {
  const { isolate, primary, replicas, stage } = linked({ "min-sync-replicas": 2 }, [SYNC, {}]);
  for (const replica of replicas) {
    for (let i = 0; i < 5; i++) assert.equal(primary.askWithin(100, ["SET", "k", i]), "OK");
    const heal = isolate(replica);
    const writer = send(primary.open(0), "SET k v");
    stage.time.run(1500);
    assert.deepEqual(writer.values, []);
    heal();
    stage.until(() => (writer.values.length > 0 ? null : "no reply"));
  }
});
