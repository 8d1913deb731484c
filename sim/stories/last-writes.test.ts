/** A planned stop bars an election only for writes that exist and will come back. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unlinked, writersOf } from "../nodes/checks.ts";
import { breakStreams } from "../nodes/faults.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { findProblems } from "../nodes/tool.ts";
import { expectMark } from "./expect-mark.ts";
import { quorum } from "./members.ts";
import { cluster } from "./shard.ts";
import {
  assertAwaited,
  EAGER,
  exited,
  logged,
  runUntilLogged,
  SHORT_TIMEOUT_MS,
  staleReplica,
  stop,
} from "./stopping.ts";

const DEFAULT_FACTOR = { "cluster-node-timeout": SHORT_TIMEOUT_MS };
const NO_FILES = { appendonly: "no", save: "" };
const SNAPSHOTS = { appendonly: "no", save: "3600 1" };

/** The last messages of an earlier stop arrive first. */
function restart(stage: Stage, servers: readonly SimServer[]): void {
  stage.time.run(10);
  for (const server of servers) if (server.phase !== "down") stop(stage, server);
  for (const server of servers) server.start();
}

test("a successor that stops without a write does not bar the third node", (t) => {
  expectMark(t, "a copy that lacks no write may replace a stopped primary");
  const { primary, replica, sibling, stage, writer } = cluster(7, DEFAULT_FACTOR, 1);
  breakStreams(stage, sibling);
  // The others log PINGs that it misses.
  stage.time.run(1500);
  stop(stage, primary, "FAILOVER");
  assert.equal(writer().name, replica.name);
  stop(stage, replica);
  assert.equal(writer().name, sibling.name);
  assert.equal(sibling.ask("GET", "{b}"), "old");
});

test("a write in an earlier generation still bars the third node", () => {
  const shard = cluster(7, EAGER, 1);
  const { primary, replica, servers, sibling, stage, writer } = shard;
  breakStreams(stage, sibling);
  primary.ask("SET", "{b}", "new");
  stop(stage, primary, "FAILOVER");
  assert.equal(writer().name, replica.name);
  stop(stage, replica);
  assertAwaited({ ...shard, primary: replica, servers: servers.slice(1) });
});

test("a winner that stops before its claim is saved announces its end", (t) => {
  expectMark(t, "a winner that stops announces its end");
  const { primary, replica, servers, sibling, stage, writer } = cluster(7, DEFAULT_FACTOR, 1);
  stop(stage, sibling);
  stop(stage, primary);
  runUntilLogged(stage, /has won/);
  replica.disk.refuses = (_call, path) => path.includes("nodes.conf");
  replica.open(0).send([["SHUTDOWN"]]);
  runUntilLogged(stage, /n4: User requested/);
  replica.disk.refuses = () => false;
  exited(stage, replica);
  restart(stage, [...servers.slice(1, 3), sibling]);
  assert.equal(writer().name, sibling.name);
});

for (const [name, files] of Object.entries({ "an AOF": {}, snapshots: SNAPSHOTS })) {
  test(`with ${name}, a primary that restarts without a write bars nobody`, (t) => {
    expectMark(t, "the last write is known after a restart");
    const shard = cluster(7, { ...EAGER, ...files }, 1);
    const { primary, replica, sibling, stage, writer } = shard;
    stop(stage, replica);
    stage.time.run(1500);
    stop(stage, sibling);
    restart(stage, [primary]);
    assert.equal(writer().name, primary.name);
    stop(stage, primary);
    replica.start();
    assert.equal(writer().name, replica.name);
  });
}

for (const [name, files] of Object.entries({ "an AOF": {}, "a snapshot": SNAPSHOTS })) {
  test(`a restore from ${name} counts as a write, which the abandoned history lacks`, () => {
    const shard = cluster(4, { ...DEFAULT_FACTOR, ...files }, 1);
    const { primary, replica, stage, writer } = shard;
    primary.ask("SET", "{b}", "new");
    primary.ask("SAVE");
    const restore = primary.disk.keep((path) => /\.(rdb|aof|manifest)$/.test(path));
    primary.ask("FLUSHALL");
    for (const server of [replica, primary]) {
      stage.time.run(10);
      stop(stage, server);
    }
    restore();
    primary.start();
    assert.equal(writer().ask("GET", "{b}"), "new");
    stop(stage, primary);
    assertAwaited(shard);
  });
}

/** The replica and the primary have stopped, and then one of the two voters. */
function withOneVoter(): ReturnType<typeof cluster> & { readonly voter: SimServer } {
  const shard = cluster(4, { ...DEFAULT_FACTOR, "cluster-require-full-coverage": "no" }, 1);
  const { primary, replica, servers, stage } = shard;
  for (const server of [replica, primary, servers[2]!]) {
    stop(stage, server);
    stage.time.run(500);
  }
  return { ...shard, voter: servers[1]! };
}

test("a voter that could not save a primary's return does not vouch after its restart", () => {
  const shard = withOneVoter();
  const { primary, stage, voter, writer } = shard;
  voter.disk.refuses = (_call, path) => path.includes("nodes.conf");
  primary.start();
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  for (const server of [primary, voter]) stop(stage, server);
  voter.disk.refuses = () => false;
  assertAwaited(shard);
});

test("a voter gives no lease while its file says that the primary has stopped", () => {
  const { primary, servers, stage, voter, writer } = withOneVoter();
  stop(stage, voter);
  voter.disk.refuses = (_call, path) => path.includes("nodes.conf");
  for (const server of [voter, primary]) server.start();
  stage.time.run(6 * SHORT_TIMEOUT_MS);
  assert.equal(writersOf(servers, "{b}").length, 0);
  voter.disk.refuses = () => false;
  assert.equal(writer().name, primary.name);
});

test("a restarted replica with the last write is elected, though its data has no age", (t) => {
  expectMark(t, "data with the last write is never too old");
  expectMark(t, "a voter remembers a stop across its own restart");
  const { primary, replica, servers, stage, writer } = cluster(4, DEFAULT_FACTOR, 1);
  stop(stage, replica);
  stop(stage, primary);
  restart(stage, servers.slice(1));
  assert.equal(writer().name, replica.name);
  assert.equal(replica.ask("GET", "{b}"), "old");
});

test("nobody vouches for a replica once its primary has run again", () => {
  const shard = cluster(4, DEFAULT_FACTOR, 1);
  const { primary, replica, stage, writer } = shard;
  stop(stage, replica);
  restart(stage, [primary]);
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  primary.kill();
  assertAwaited(shard);
});

test("a node that slept through a primary's return does not vote by its old news", (t) => {
  expectMark(t, "a replica doubts the stops that it has saved");
  const shard = cluster(6, { ...EAGER, "cluster-require-full-coverage": "no" }, 1);
  const { primary, replica, servers, stage, writer } = shard;
  const [, voter, other, , heir, otherReplica] = servers as SimServer[];
  for (const server of [replica, otherReplica!, primary]) stop(stage, server);
  stage.time.run(10);
  for (const server of [heir!, other!]) stop(stage, server);
  primary.start();
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  stop(stage, primary);
  for (const server of [heir!, other!]) server.start();
  stage.until(() => unlinked([heir!]));
  stage.time.run(1000);
  stop(stage, voter!, "FAILOVER");
  assert.equal(heir!.replication("role"), "master");
  assertAwaited(shard);
});

for (const word of ["NOSAVE", "NOW", "FORCE"]) {
  test(`restarted voters do not wait for a primary that stopped with ${word}`, (t) => {
    expectMark(t, "nobody waits for a primary that keeps no data");
    const { primary, replica, servers, stage, writer } = staleReplica();
    stop(stage, primary, word);
    restart(stage, servers.slice(1));
    assert.equal(writer().name, replica.name);
  });
}

test("a cache that is stopped as a whole does not wait for one primary", (t) => {
  expectMark(t, "nobody waits for a primary that keeps no data");
  const { primary, replica, servers, stage, writer } = staleReplica(NO_FILES);
  for (const server of [...servers.slice(1, 3), primary]) stop(stage, server);
  restart(stage, servers.slice(1));
  assert.equal(writer().name, replica.name);
});

test("a primary that saves only at a signal is no cache", () => {
  const shard = staleReplica({ ...NO_FILES, "shutdown-on-sigterm": "save" });
  const { primary, servers, stage } = shard;
  for (const server of [...servers.slice(1, 3), primary]) {
    server.terminate();
    exited(stage, server);
  }
  assertAwaited(shard);
});

for (const isHeard of [true, false]) {
  test(`cluster-wait-for-last-writes no ends the wait for a stop that was ${isHeard ? "heard" : "missed"}`, async () => {
    const { primary, replica, servers, stage, writer } = staleReplica();
    for (const server of [...(isHeard ? [] : servers.slice(1, 3)), primary]) stop(stage, server);
    restart(stage, servers.slice(1));
    stage.time.run(6 * SHORT_TIMEOUT_MS);
    assert.equal(logged(stage, /cannot take over.*cluster-wait-for-last-writes no/).length, 1);
    const problems = await findProblems(stage, `${replica.host}:${PORT}`);
    assert.ok(problems.some(({ why }) => why.includes("cluster-wait-for-last-writes no")));
    for (const server of servers.slice(1))
      assert.equal(server.ask("CONFIG", "SET", "cluster-wait-for-last-writes", "no"), "OK");
    assert.equal(writer().name, replica.name);
  });
}

/** A quorum whose followers miss the write of "new". */
function laggingQuorum(directives = {}): ReturnType<typeof quorum> {
  const members = quorum({ "shutdown-timeout": 1, ...directives });
  for (const server of [members.replica, members.sibling]) breakStreams(members.stage, server);
  assert.equal(members.primary.ask("SET", "{b}", "new"), "OK");
  return members;
}

for (const words of ["", "NOSAVE", "NOW", "FORCE"]) {
  test(`a quorum does not wait for a primary ${words ? `that stopped with ${words}` : "without persistence"}`, (t) => {
    if (words !== "NOW") expectMark(t, "an owner that keeps no data bars no member");
    const { primary, stage, writer } = laggingQuorum(words ? {} : NO_FILES);
    stop(stage, primary, ...words.split(" ").filter(Boolean));
    assert.equal(writer().ask("GET", "{b}"), "old");
  });
}

test("a quorum waits for a primary with persistence, unless FORCE ends its shutdown", () => {
  const waiting = laggingQuorum();
  stop(waiting.stage, waiting.primary);
  assertAwaited(waiting);
  const { primary, stage, writer } = laggingQuorum({ "shutdown-timeout": 10 });
  primary.open(0).send([["SHUTDOWN"]]);
  stage.time.run(500);
  stop(stage, primary, "NOW", "FORCE");
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("a cache still gives its followers the last writes before it exits", () => {
  const { primary, replica, sibling, stage, writer } = quorum(NO_FILES);
  const mends = [replica, sibling].map((server) => breakStreams(stage, server));
  primary.ask("SET", "{b}", "new");
  primary.open(0).send([["SHUTDOWN"]]);
  stage.time.run(500);
  for (const mend of mends) mend();
  exited(stage, primary);
  assert.equal(writer().ask("GET", "{b}"), "new");
});

for (const scopes of ["", "{b}=n1|n2"]) {
  test(`an owner that was elected and stops without a write bars nobody${scopes && ", with scopes"}`, (t) => {
    expectMark(t, "a generation without writes bars no member");
    const { primary, replica, sibling, stage, writer } = quorum({ "shutdown-timeout": 1, scopes });
    stage.time.run(500);
    for (const server of [replica, sibling]) server.ask("CONFIG", "SET", "replica-priority", 0);
    const mends = [replica, sibling].map((server) => breakStreams(stage, server));
    const resume = stage.cut((from, to) => (from === primary) !== (to === primary));
    replica.ask("CONFIG", "SET", "replica-priority", 100);
    stage.until(() => (replica.takesWrite("{b}probe") ? null : "no successor"));
    stop(stage, primary, "NOW");
    resume();
    sibling.ask("CONFIG", "SET", "replica-priority", 100);
    mends.push(breakStreams(stage, primary));
    primary.start();
    stage.time.run(500);
    stop(stage, replica);
    for (const mend of mends) mend();
    assert.equal(writer().ask("GET", "{b}"), "old");
  });
}

test("a scope's fallback that has the last write is elected after its own restart", (t) => {
  expectMark(t, "a follower of a scope records how far it has come");
  const { servers, stage, writer } = quorum({ scopes: "{b}=n1|n2" });
  const [owner, fallback, bystander] = servers as [SimServer, SimServer, SimServer];
  bystander.directives = { ...bystander.directives, "scope-follow": "none" };
  restart(stage, [bystander]);
  stage.until(() => (owner.ask("SET", "outside", 1) === "OK" ? null : "n1 is not the primary"));
  stage.time.run(1000);
  stop(stage, owner);
  restart(stage, [fallback, bystander]);
  assert.equal(writer().name, fallback.name);
});
