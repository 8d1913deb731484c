/** With the default timings, a quorum replaces a crashed primary in about a second. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Request } from "../../src/testing/exchange.ts";
import { writersOf } from "../nodes/checks.ts";
import { breakStreams, OF_CALLS } from "../nodes/faults.ts";
import type { Directives } from "../nodes/server.ts";
import { type Scoped, scoped } from "./scoped.ts";

const TIMINGS: Directives = {
  "quorum-heartbeat-ms": 200,
  "quorum-down-after-ms": 5000,
  "quorum-election-timeout-ms": 3000,
};

const UNLOCK = "return redis.call('GET', KEYS[1]) and redis.call('DEL', KEYS[1]) or 0";
/** None changes anything, since the key is missing. */
const WRITES_IN_VAIN: readonly (readonly Request[])[] = [
  [["DEL", "p:none"]],
  [["LPOP", "p:none"]],
  [["BLPOP", "p:none", 0.1]],
  [["SET", "p:none", 1, "XX", "GET"]],
  [["RENAME", "p:none", "p:other"]],
  [["MIGRATE", "127.0.0.1", 1, "p:none", 0, 100]],
  [["EVAL", UNLOCK, 1, "p:none"]],
  [["EVAL", `#!lua\n${UNLOCK}`, 1, "p:none"]],
  [["MULTI"], ["EVAL", UNLOCK, 1, "p:none"], ["EXEC"]],
  [["MULTI"], ["DEL", "p:none"], ["EXEC"]],
];

/** Kills n1, and returns how long no member acknowledges a write. */
function outageMs({ servers, stage }: Scoped, afterKill = (): void => {}): number {
  const beganMs = stage.time.nowMs;
  servers[0].kill();
  afterKill();
  stage.until(() => (writersOf(servers, "p:").length > 0 ? null : "nobody writes"));
  assert.equal(writersOf(servers, "p:")[0]!.ask("SET", "p:later", 1), "OK");
  return stage.time.nowMs - beganMs;
}

for (const [name, scopes] of Object.entries({ "a primary": "", "a scope's writer": "p:=n1|n2" })) {
  test(`${name} that is killed is replaced within 1.5 s`, () => {
    const story = scoped(scopes, TIMINGS);
    assert.equal(story.servers[0].ask("SET", "p:k", 1), "OK");
    const ms = outageMs(story);
    assert.ok(ms < 1500, `${ms} ms`);
    assert.equal(story.servers[1].ask("GET", "p:k"), "1");
  });

  for (const appendonly of ["yes", "no"]) {
    test(`${name} that restarts at once with appendonly ${appendonly} costs no more`, () => {
      const story = scoped(scopes, { ...TIMINGS, appendonly });
      assert.equal(story.servers[0].ask("SET", "p:k", 1), "OK");
      story.stage.time.run(500);
      const ms = outageMs(story, () => story.servers[0].start());
      assert.ok(ms < 1500, `${ms} ms`);
      assert.equal(writersOf(story.servers, "p:")[0]!.ask("GET", "p:k"), "1");
    });
  }

  test(`${name} that restarts at once with the only copy of a write is elected again`, () => {
    const story = scoped(scopes, { ...TIMINGS, appendonly: "yes" });
    const [primary, ...others] = story.servers;
    const mends = others.map((one) => breakStreams(story.stage, one));
    assert.equal(primary.ask("SET", "p:k", 1), "OK");
    const ms = outageMs(story, () => {
      for (const mend of mends) mend();
      primary.start();
    });
    assert.ok(ms < 1500, `${ms} ms`);
    assert.equal(writersOf(story.servers, "p:")[0]!.ask("GET", "p:k"), "1");
  });

  for (const requests of WRITES_IN_VAIN) {
    const words = requests.flat().join(" ").replace(UNLOCK, "unlock").replace("\n", " ");
    test(`${name} without its short lease delays the reply to ${words}`, () => {
      const { servers, stage } = scoped(scopes, TIMINGS);
      const [primary] = servers;
      const [writer, reader] = [primary.open(0), primary.open(0)];
      const mend = OF_CALLS["silent heartbeats"]!(primary, stage, servers);
      stage.time.run(1000);
      writer.send(requests);
      reader.send([["EVAL_RO", "return redis.call('EXISTS', KEYS[1])", 1, "p:none"]]);
      stage.time.run(1000);
      assert.deepEqual([writer.values, reader.values], [[], ["0"]]);
      mend();
      stage.time.run(2500);
      assert.deepEqual([writer.values.length, writer.isDestroyed], [requests.length, false]);
    });
  }

  test(`${name} without a majority gives no result for a script or a blocked write`, () => {
    const { servers, stage } = scoped(scopes, TIMINGS);
    const [primary] = servers;
    const [early, late] = [primary.open(0), primary.open(0)];
    early.send([["BLPOP", "p:none", 2]]);
    late.send([["BLPOP", "p:none", 8]]);
    OF_CALLS["silent heartbeats"]!(primary, stage, servers);
    for (const one of servers.slice(1)) one.pause();
    stage.time.run(4800);
    assert.match(String(primary.ask("EVAL", UNLOCK, 1, "p:none")), /^-NOREPLICAS/);
    assert.equal(primary.ask("EVAL", "#!lua flags=no-writes\nreturn 1", 0), "1");
    stage.time.run(4000);
    assert.deepEqual([early.values, early.isDestroyed], [[], true]);
    assert.match(String(late.values), /^-NOREPLICAS/);
  });

  test(`${name} whose followers lag has the whole timeout to come back`, () => {
    const { servers, stage } = scoped(scopes, TIMINGS);
    const [primary, ...others] = servers;
    const mends = others.map((one) => breakStreams(stage, one));
    assert.equal(primary.ask("SET", "p:k", 1), "OK");
    stage.time.run(500);
    primary.kill();
    stage.time.run(3500);
    assert.deepEqual(writersOf(servers, "p:"), []);
    primary.start();
    for (const mend of mends) mend();
    stage.until(() => (others[0]!.ask("GET", "p:k") === "1" ? null : "the write is missing"));
  });

  test(`${name} without its short lease delays replies and WAIT, and fails no write`, () => {
    const { servers, stage } = scoped(scopes, TIMINGS);
    const [primary, ...others] = servers;
    const client = primary.open(0);
    const mend = OF_CALLS["silent heartbeats"]!(primary, stage, servers);
    for (const one of others) one.pause();
    client.send([
      ["SET", "p:k", 1],
      ["WAIT", 1, 0],
    ]);
    stage.time.run(700);
    for (const one of others) one.resume();
    const later = primary.open(0);
    later.send([["SET", "p:k", 2]]);
    stage.time.run(3000);
    assert.deepEqual([client.values, later.values], [["OK"], []]);
    assert.equal(primary.replication("commit_held_by"), "lease");
    mend();
    stage.time.run(1500);
    assert.deepEqual([client.values.length, later.values], [2, ["OK"]]);
    assert.equal(stage.elections.length, scopes === "" ? 1 : 2);
  });
}

for (const directives of [{ "failover-on-crash": "no" }, { "min-sync-replicas": 1 }]) {
  test(`with ${Object.entries(directives)[0]!.join(" ")}, the primary has the whole timeout`, () => {
    const ms = outageMs(scoped("", { ...TIMINGS, ...directives }));
    assert.ok(ms > 4500, `${ms} ms`);
  });
}

test("a member that is elected on slow links acknowledges nothing without a promise that binds", () => {
  const { servers, stage } = scoped("", TIMINGS);
  const [primary, successor] = servers;
  primary.kill();
  while (stage.elections.length < 2) stage.time.run(0.05);
  stage.network.delayMs = () => 600;
  while (!successor.takesWrite("k")) stage.time.run(1);
  const client = successor.open(0);
  client.send([["SET", "k", 1]]);
  stage.time.run(50);
  assert.deepEqual([client.values, successor.replication("commit_held_by")], [[], "lease"]);
  stage.time.run(1500);
  assert.deepEqual(client.values, ["OK"]);
});
