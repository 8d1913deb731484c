/** Stories of a cluster shard whose nodes hold data of different histories. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unlinked } from "../nodes/checks.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

const isData = (path: string) => /\.(rdb|aof|manifest)$/.test(path);

for (const [files, directives] of Object.entries({
  "append-only files": {},
  snapshots: { appendonly: "no", save: "900 1" },
})) {
  for (const isPrimaryBack of [true, false]) {
    const whose = isPrimaryBack ? "its primary" : "a sibling";
    test(`with ${files}, a replica's abandoned history does not outrank ${whose}`, () => {
      const more = { ...directives, "cluster-replica-validity-factor": 0 };
      const { primary, replica, sibling, stage, writer } = cluster(7, more);
      primary.ask("SAVE");
      primary.ask("SET", "{b}abandoned", "x".repeat(5000));
      assert.equal(primary.ask("WAIT", 2, 0), "2");
      for (const server of [replica, sibling]) server.ask("SHUTDOWN");
      stage.time.run(200);
      primary.kill();
      sibling.disk.erase(isData);
      // The primary goes back to its snapshot.
      primary.disk.erase((path) => path.includes("appendonly"));
      for (const server of [primary, sibling]) server.start();
      assert.equal(writer().ask("SET", "{b}", "new"), "OK");
      stage.until(() => unlinked([primary, sibling]));
      assert.equal(primary.ask("WAIT", 1, 0), "1");
      for (const server of [sibling, primary]) {
        server.ask("SHUTDOWN");
        stage.until(() => (server.phase === "down" ? null : "it still runs"));
      }
      for (const server of [replica, isPrimaryBack ? primary : sibling]) server.start();
      assert.equal(writer().ask("GET", "{b}"), "new");
    });
  }

  test(`with ${files}, a replica that comes late after a shutdown needs no full sync`, () => {
    const quiet = { ...directives, "repl-ping-replica-period": 3600 };
    const { primary, replica, rest, stage, writer } = cluster(6, quiet);
    for (const server of [replica, primary]) {
      server.ask("SHUTDOWN");
      stage.until(() => (server.phase === "down" ? null : "it still runs"));
    }
    primary.start();
    assert.equal(writer().ask("SET", "{b}", "new"), "OK");
    replica.start();
    rest();
    assert.match(String(primary.ask("INFO", "stats")), /sync_full:0/);
  });
}

test("a primary that nobody can reach does not pass its old snapshot off as the best copy", () => {
  const { primary, servers, stage, writer } = cluster(6, { appendonly: "no" });
  primary.ask("SAVE");
  primary.ask("SET", "{b}", "new");
  assert.equal(primary.ask("WAIT", 1, 0), "1");
  for (const server of servers.slice(1)) server.pause();
  primary.kill();
  primary.start();
  stage.time.run(2 * TIMEOUT_MS);
  primary.kill();
  for (const server of servers.slice(1)) server.resume();
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a primary that has crashed without a log waits for a dead replica", () => {
  const { primary, replica, stage, writer } = cluster(6, { appendonly: "no" });
  primary.ask("SAVE");
  primary.ask("SET", "{b}", "new");
  assert.equal(primary.ask("WAIT", 1, 0), "1");
  replica.ask("SAVE");
  for (const server of [replica, primary]) server.kill();
  primary.start();
  stage.time.run(0.8 * TIMEOUT_MS);
  replica.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a new primary whose snapshot is older than its term yields to a replica of the last", () => {
  const { primary, replica, sibling, stage, writer } = cluster(7, { appendonly: "no" });
  replica.ask("SAVE");
  primary.ask("SET", "{b}", "new");
  assert.equal(primary.ask("WAIT", 2, 0), "2");
  // It never links to the new primary.
  sibling.ask("CONFIG", "SET", "masterauth", "wrong", "cluster-replica-no-failover", "yes");
  stage.time.run(TIMEOUT_MS);
  primary.kill();
  assert.equal(writer(), replica);
  sibling.ask("CONFIG", "SET", "cluster-replica-no-failover", "no");
  stage.time.run(TIMEOUT_MS);
  replica.kill();
  replica.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

for (const isSiblingAhead of [true, false]) {
  const lagging = isSiblingAhead ? "n4" : "n7";
  test(`${lagging} does not win against a replica with more data of the same, earlier term`, () => {
    const more = { "cluster-replica-validity-factor": 0 };
    const { primary, replica, sibling, stage, writeWithout, writer } = cluster(7, more);
    const [better, worse] = isSiblingAhead ? [sibling, replica] : [replica, sibling];
    writeWithout(worse);
    assert.equal(primary.ask("WAIT", 1, 0), "1");
    primary.ask("CONFIG", "SET", "masterauth", "wrong");
    better.ask("CLUSTER", "FAILOVER");
    stage.time.run(TIMEOUT_MS);
    assert.equal(writer(), better);
    better.kill();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("the snapshot of a full sync ranks a replica after a crash", () => {
  const more = { appendonly: "no", save: "3600 1" };
  const { primary, replica, rest, writer } = cluster(6, more);
  primary.ask("SAVE");
  primary.ask("SET", "{b}", "new");
  replica.kill();
  replica.disk.erase(isData);
  replica.start();
  rest();
  for (const server of [primary, replica]) server.kill();
  for (const server of [primary, replica]) server.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a small snapshot that begins right after a write has its offset", () => {
  const { primary, stage, writer } = cluster(6, { appendonly: "no" });
  primary.open(0).send([["BGSAVE"], ["SET", "{b}", "saved"]]);
  stage.time.run(200);
  assert.match(primary.disk.files.get("/data/dump.rdb")!.bytes.toString(), /repl-offset/);
  primary.ask("SET", "{b}", "new");
  primary.kill();
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});
