/** A primary's shutdown meets slow clients, further requests, a load and a hand-over. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ClusterState } from "../../src/cluster/state/cluster-state.ts";
import { breakStreams } from "../nodes/faults.ts";
import type { SimServer } from "../nodes/server.ts";
import { addSlowClient } from "../nodes/slow-client.ts";
import { expectMark } from "./expect-mark.ts";
import { pair } from "./pair.ts";
import { cluster } from "./shard.ts";
import {
  assertAwaited,
  EAGER,
  exited,
  logged,
  runUntilLogged,
  staleReplica,
  stop,
} from "./stopping.ts";

const SNAPSHOTS = { appendonly: "no", save: "3600 1" };
const FINAL_SAVE = /n1: Saving the final RDB/;
const FAILED = "-ERR Errors trying to SHUTDOWN. Check logs.";

test("a slow client delays the exit, but not the announcement", (t) => {
  expectMark(t, "a slow client delays only the exit");
  const shard = staleReplica();
  const { primary, servers, stage } = shard;
  addSlowClient(stage, primary);
  primary.terminate();
  stage.time.run(500);
  assert.equal(primary.phase, "running");
  const fileOf = ({ disk }: SimServer): string => String(disk.files.get("/data/nodes.conf")!.bytes);
  assert.match(fileOf(primary), /finalOffset/);
  assert.match(fileOf(servers[1]!), /finalRank/);
  assert.ok(exited(stage, primary) < 5000);
  assertAwaited(shard);
});

test("a voter that starts while a slow client delays the exit learns of the stop", () => {
  const shard = staleReplica();
  const { primary, servers, stage } = shard;
  for (const voter of servers.slice(1, 3)) stop(stage, voter);
  addSlowClient(stage, primary);
  primary.terminate();
  stage.time.run(500);
  for (const voter of servers.slice(1, 3)) voter.start();
  exited(stage, primary);
  assertAwaited(shard);
});

test("a second signal starts no second save", (t) => {
  expectMark(t, "a request joins the shutdown under way");
  const shard = staleReplica(SNAPSHOTS);
  const { primary, stage } = shard;
  primary.disk.state = "slow";
  primary.terminate();
  runUntilLogged(stage, FINAL_SAVE);
  primary.terminate();
  primary.open(0).send([["SHUTDOWN"]]);
  exited(stage, primary);
  assert.equal(logged(stage, FINAL_SAVE).length, 1);
  assert.deepEqual(logged(stage, /Failed|can't exit/), []);
  primary.disk.state = "sound";
  assertAwaited(shard);
});

/** A server whose final snapshot of 300 keys takes three seconds, and has begun. */
function saving(): ReturnType<typeof pair> & { readonly replies: unknown[] } {
  const both = pair(SNAPSHOTS);
  both.slow(10);
  const line = both.primary.open(0);
  line.send([["SHUTDOWN"]]);
  both.stage.time.run(100);
  assert.equal(logged(both.stage, FINAL_SAVE).length, 1);
  return { ...both, replies: line.values };
}

for (const word of ["NOW", "FORCE"]) {
  test(`SHUTDOWN ${word} takes over the final snapshot`, (t) => {
    expectMark(t, "a later attempt takes over the final snapshot");
    const { primary, replies, restart, stage } = saving();
    stop(stage, primary, word);
    assert.equal(logged(stage, FINAL_SAVE).length, 1);
    assert.deepEqual(replies, []);
    restart(primary);
    assert.equal(primary.ask("DBSIZE"), "300");
  });
}

test("SHUTDOWN NOSAVE does not wait for the final snapshot", () => {
  const { primary, stage } = saving();
  assert.ok(stop(stage, primary, "NOSAVE") < 100);
});

test("SHUTDOWN FORCE exits although the snapshot that it took over fails", () => {
  const { primary, stage } = saving();
  primary.open(0).send([["SHUTDOWN", "FORCE"]]);
  primary.disk.state = "full";
  exited(stage, primary);
});

test("the snapshot of an aborted shutdown does not serve the next one", () => {
  const { primary, replies, restart, stage } = saving();
  assert.equal(primary.ask("SHUTDOWN", "ABORT"), "OK");
  assert.equal(primary.ask("SET", "later", 1), "OK");
  stage.time.run(1);
  assert.deepEqual(replies, [FAILED]);
  stop(stage, primary);
  restart(primary);
  assert.equal(primary.ask("GET", "later"), "1");
});

test("a refused shutdown answers every request, and writes go on", () => {
  const { primary, replies, stage } = saving();
  const second = primary.open(0);
  second.send([["SHUTDOWN"]]);
  primary.disk.state = "full";
  stage.until(() => (second.values.length > 0 ? null : "no answer"));
  assert.deepEqual([...replies, ...second.values], [FAILED, FAILED]);
  primary.disk.state = "sound";
  primary.ask("CONFIG", "SET", "stop-writes-on-bgsave-error", "no");
  stage.time.run(1000);
  assert.equal(primary.ask("SET", "later", 1), "OK");
});

test("SHUTDOWN NOW ends a wait for a replica, and the log names the replica", (t) => {
  expectMark(t, "a shutdown names a replica that it leaves behind");
  const { follow, level, primary, replica, stage } = pair({ "repl-timeout": 60 });
  follow();
  level();
  replica.pause();
  primary.ask("SET", "k", "v");
  primary.terminate();
  stage.time.run(500);
  assert.equal(primary.phase, "running");
  assert.ok(stop(stage, primary, "NOW") < 100);
  assert.match(
    logged(stage, /leaving although/).join(),
    /10.0.0.2:6379 has not confirmed the last/,
  );
});

test("the log names a replica without a link, and none that has everything", () => {
  const { primary, replica, rest, stage } = cluster(4, EAGER, 1);
  const mend = breakStreams(stage, replica);
  stage.time.run(5000);
  primary.ask("SET", "{b}", "new");
  stop(stage, primary);
  mend();
  primary.start();
  rest();
  stop(stage, primary);
  const lines = logged(stage, /leaving although/);
  assert.equal(lines.length, 1);
  assert.match(lines[0]!, /10.0.0.4:6379 has no link/);
});

/** The voters have missed the primary's first stop. It is loading, and slow to save nodes.conf. */
function loading(t: TestContext): ReturnType<typeof staleReplica> {
  const shard = staleReplica();
  const { primary, servers, stage } = shard;
  const voters = servers.slice(1, 3);
  for (const server of [...voters, primary]) stop(stage, server);
  primary.disk.state = "hung";
  for (const server of [...voters, primary]) server.start();
  stage.time.run(300);
  const { whenSaved } = ClusterState.prototype;
  t.mock.method(
    ClusterState.prototype,
    "whenSaved",
    function (this: ClusterState, then: () => void) {
      whenSaved.call(this, () => stage.time.after(1500, then));
    },
  );
  primary.disk.state = "sound";
  assert.equal(primary.phase, "loading");
  return shard;
}

for (const how of ["SIGTERM", "SHUTDOWN"]) {
  test(`a primary that gets ${how} while it loads is still awaited`, (t) => {
    expectMark(t, "a load that outlasts the stop reports no rank");
    const shard = loading(t);
    const { primary, stage } = shard;
    if (how === "SIGTERM") primary.terminate();
    else primary.open(0).send([["SHUTDOWN"]]);
    exited(stage, primary);
    assertAwaited(shard);
  });
}

test("a primary that gets SHUTDOWN just as its load ends is still awaited", (t) => {
  const shard = loading(t);
  const { primary, stage } = shard;
  runUntilLogged(stage, /n1: DB loaded/);
  assert.equal(primary.phase, "loading");
  stop(stage, primary);
  assertAwaited(shard);
});

test("a hand-over does not outlive its primary's process", (t) => {
  expectMark(t, "a hand-over ends with its primary's pause");
  const { primary, rest, servers, stage, writer } = cluster(4, { "cluster-node-timeout": 1000 }, 1);
  const primaries = servers.slice(0, 3);
  stage.network.delayMs = () => 5;
  primary.terminate();
  runUntilLogged(stage, /writes wait/);
  for (const voter of primaries.slice(1)) voter.open(0).send([["SHUTDOWN"]]);
  for (const server of primaries) exited(stage, server);
  for (const server of primaries) server.start();
  let acknowledged = 0;
  for (const endMs = stage.time.nowMs + 6000; stage.time.nowMs < endMs; stage.time.run(1))
    if (Number(primary.ask("INCR", "{b}count")) > 0) acknowledged++;
  rest();
  assert.equal(writer().name, primary.name);
  assert.equal(writer().ask("GET", "{b}count"), String(acknowledged));
});

test("a shutdown follows the save points that are set while it waits for a replica", () => {
  const { follow, level, primary, replica, restart, stage } = pair({
    save: "",
    "repl-timeout": 60,
  });
  follow();
  level();
  replica.pause();
  primary.ask("SET", "k", "v");
  primary.terminate();
  stage.time.run(500);
  assert.equal(primary.ask("CONFIG", "SET", "save", "3600 1"), "OK");
  stop(stage, primary);
  restart(primary);
  assert.equal(primary.ask("GET", "k"), "v");
});

for (const [first, second] of [
  [["SAVE", "FAILOVER"], []],
  [["FAILOVER"], ["SAVE", "FAILOVER"]],
] as const) {
  test(`SHUTDOWN ${first.join(" ")} saves if "${second.join(" ")}" comes during its hand-over`, () => {
    const { primary, stage } = cluster(4, { appendonly: "no", save: "" }, 1);
    for (const words of [first, second]) primary.open(0).send([["SHUTDOWN", ...words]]);
    exited(stage, primary);
    assert.equal(logged(stage, FINAL_SAVE).length, 1);
  });
}
