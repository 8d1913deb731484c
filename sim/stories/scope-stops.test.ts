/** On SIGTERM, a scope's owner hands over to a member that is in step. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unlinked } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { scoped } from "./scoped.ts";
import { exited, logged, stop } from "./stopping.ts";

const DEFAULT_TIMINGS = { "quorum-heartbeat-ms": 200, "quorum-down-after-ms": 5000 };
/** A stop without a hand-over takes less than the 200 ms for which one redirects clients. */
const PLAIN_STOP_MS = 150;

/** The follower's link to the owner's client port is refused, while their heartbeats go on. */
function cutStream(stage: Stage, owner: SimServer, follower: SimServer): void {
  stage.network.addFault({
    effect: "reset",
    strikes: ({ machine, remote }) => remote === `${owner.host}:${PORT}` && machine === follower,
  });
}

for (const sync of [0, 1]) {
  test(`the fallback takes over at once with every write, with min-sync-replicas ${sync}`, () => {
    const all = { ...DEFAULT_TIMINGS, "min-sync-replicas": sync };
    const { servers, stage, untilWrites } = scoped("p:=n2|n3", all);
    const [, writer, fallback] = servers;
    const client = new SimClient(stage, { servers, prefix: "p:", db: 0, replicas: 0, pauseMs: 10 });
    stage.time.run(200);
    writer.terminate();
    stage.time.run(150);
    assert.ok(fallback.takesWrite("p:1"));
    assert.equal(writer.ask("SET", "p:1", 1), `-MISDIRECTED writer is ${fallback.host}:${PORT}`);
    assert.ok(exited(stage, writer) < 500);
    assert.deepEqual(logged(stage, /return to n2|leaving although/), []);
    client.stop();
    stage.time.run(100);
    const kept = client.writesOn(fallback);
    assert.ok(client.acknowledged.size > 5);
    for (const number of client.acknowledged.keys()) assert.ok(kept.has(number), `${number}`);
    writer.start();
    untilWrites(writer, "p:");
  });
}

test("a primary hands over its role and each scope; one without a fallback delays nothing", () => {
  const { servers, stage } = scoped("p:=n1|n2, q:=n1|n3, r:=n1", DEFAULT_TIMINGS);
  const [n1, n2, n3] = servers;
  n1.terminate();
  assert.ok(exited(stage, n1) < 500);
  assert.deepEqual([n2.takesWrite("p:"), n3.takesWrite("q:")], [true, true]);
  assert.ok(n2.takesWrite("x") || n3.takesWrite("x"));
  assert.equal(logged(stage, /Scope 'r:': no hand-over: no fallback is ready/).length, 1);
});

test("INFO lists the members that follow an owner, until they stop", () => {
  const { servers, stage } = scoped("p:=n2|n3");
  const [primary, writer, reader] = servers;
  assert.deepEqual(
    servers.map((one) => one.replication("connected_slaves")),
    ["2", "2", "0"],
  );
  assert.match(
    writer.replication("slave1"),
    /^ip=10.0.0.3,port=6379,state=online,offset=\d+,lag=0/,
  );
  reader.terminate();
  exited(stage, reader);
  stage.time.run(10);
  for (const one of [primary, writer]) assert.equal(one.replication("connected_slaves"), "1");
});

test("a default scope is handed over, and SHUTDOWN FAILOVER does it too", () => {
  const { servers, stage } = scoped("=n1|n3", DEFAULT_TIMINGS);
  servers[0].open(0).send([["SHUTDOWN", "FAILOVER"]]);
  assert.ok(exited(stage, servers[0]) < 500);
  assert.ok(servers[2].takesWrite("x"));
});

for (const fault of ["is down", "lacks the writes"]) {
  test(`a writer does not wait for a fallback that ${fault}`, () => {
    const { servers, stage } = scoped("p:=n2|n3", DEFAULT_TIMINGS);
    const [, writer, fallback] = servers;
    if (fault === "is down") fallback.kill();
    else cutStream(stage, writer, fallback);
    assert.equal(writer.ask("SET", "p:1", 1), "OK");
    stage.time.run(2600);
    writer.terminate();
    assert.ok(exited(stage, writer) < PLAIN_STOP_MS);
    assert.equal(logged(stage, /without a hand-over: no fallback is ready/).length, 1);
  });
}

test("a fallback whose stream has only just broken costs about a second", () => {
  const { servers, stage } = scoped("p:=n2|n3", DEFAULT_TIMINGS);
  const [reader, writer, fallback] = servers;
  cutStream(stage, writer, fallback);
  assert.equal(writer.ask("SET", "p:1", "last"), "OK");
  writer.terminate();
  assert.ok(exited(stage, writer) < 1500);
  assert.equal(logged(stage, /without a hand-over: n3 is not in step/).length, 1);
  assert.equal(reader.ask("GET", "p:1"), "last");
});

test("a fallback takes over before any heartbeat has reported its copy", () => {
  const { servers, stage } = scoped("p:=n2|n3", DEFAULT_TIMINGS);
  const [, writer, fallback] = servers;
  assert.equal(writer.ask("MOVE-SCOPE", "p:", "FROM", "n2", "TO", "n3"), "OK");
  fallback.terminate();
  assert.ok(exited(stage, fallback) < 500);
  assert.ok(writer.takesWrite("p:"));
});

test("a move that is still copying gives way to the fallback", () => {
  const { servers, stage } = scoped("p:=n2|n3", DEFAULT_TIMINGS);
  const [target, writer, fallback] = servers;
  cutStream(stage, writer, target);
  writer.ask("SET", "p:1", 1);
  writer.ask("MOVE-SCOPE", "p:", "FROM", "n2", "TO", "n1", "ASYNC");
  stage.time.run(2600);
  writer.terminate();
  assert.ok(exited(stage, writer) < 500);
  assert.ok(fallback.takesWrite("p:"));
});

test("two members that are each other's fallback do not wait for each other", () => {
  const { servers, stage } = scoped("p:=n2|n3, q:=n3|n2", DEFAULT_TIMINGS);
  const [, n2, n3] = servers;
  for (const server of [n2, n3]) server.terminate();
  assert.ok(exited(stage, n2) + exited(stage, n3) < 200 + PLAIN_STOP_MS);
});

test("a writer whose shutdown is refused gets its scope back", () => {
  const { servers, stage, untilWrites } = scoped("p:=n2|n3", { appendonly: "no", save: "3600 1" });
  const [, writer, fallback] = servers;
  writer.disk.state = "full";
  writer.terminate();
  stage.time.run(150);
  assert.ok(fallback.takesWrite("p:"));
  stage.until(() => (logged(stage, /errors trying to shut down/).length > 0 ? null : "it goes on"));
  writer.disk.state = "sound";
  writer.ask("SAVE");
  untilWrites(writer, "p:");
});

test("an owner does not warn of the writes that it receives from others while it stops", () => {
  const { servers, stage } = scoped("p:=n2|n3", DEFAULT_TIMINGS);
  const [primary, writer] = servers;
  const plain = new SimServer(stage, 4, { replicaof: `${writer.host} ${PORT}` }, 1);
  stage.until(() => unlinked([plain]));
  const line = primary.open(0);
  stage.time.timers.every(0.1, () => line.send([["INCR", "outside"]]));
  stage.time.run(10);
  stop(stage, writer);
  assert.deepEqual(logged(stage, /leaving although/), []);
});

test("an owner names the member that has not confirmed the last writes of its scope", () => {
  const { servers, stage } = scoped("p:=n2|n1", { ...DEFAULT_TIMINGS, "shutdown-timeout": 1 });
  const [, writer, reader] = servers;
  reader.pause();
  writer.ask("SET", "p:1", 1);
  stop(stage, writer);
  assert.match(
    logged(stage, /Shutdown: leaving/).join("\n"),
    /^.*the replica n3 has not confirmed.*$/,
  );
});
