/** Every wait of `min-sync-replicas` in a cluster has an end, and says what it waits for. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { fieldOf } from "../../src/testing/exchange.ts";
import { writersOf } from "../nodes/checks.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { findProblems } from "../nodes/tool.ts";
import { discord } from "../worlds/cluster.ts";
import { expectMark } from "./expect-mark.ts";
import { figure } from "./pair.ts";
import { cluster } from "./shard.ts";

const TIMEOUT_MS = 1000;
const SYNC = { "min-sync-replicas": 1, "cluster-node-timeout": TIMEOUT_MS };

const idOf = (server: SimServer): string => String(server.ask("CLUSTER", "MYID"));
const awaitedBy = (server: SimServer): string =>
  fieldOf(server.ask("CLUSTER", "INFO"), "cluster_awaited_nodes");

function syncCluster() {
  const shard = cluster(6, SYNC, 1);
  const { primary, servers, stage } = shard;
  let count = servers.length;
  const add = (head: SimServer | null): SimServer => {
    const server = new SimServer(stage, ++count, primary.directives, 1);
    stage.until(() => (server.phase === "running" ? null : "it does not start"));
    server.ask("CLUSTER", "MEET", servers[1]!.host, PORT);
    const follows = (): boolean =>
      head === null || server.ask("CLUSTER", "REPLICATE", idOf(head)) === "OK";
    stage.until(() => (follows() ? null : "they do not meet"));
    return server;
  };
  return { ...shard, add };
}

/** The primary restarts while its only replica is lost for good, and gets a new replica. */
function withLostReplica() {
  const shard = syncCluster();
  const { primary, replica, stage } = shard;
  const lostId = idOf(replica);
  replica.kill();
  primary.kill();
  primary.start();
  stage.time.run(3 * TIMEOUT_MS);
  const fresh = shard.add(primary);
  stage.time.run(3 * TIMEOUT_MS);
  return { ...shard, fresh, lostId };
}

test("a restarted primary names the lost replica, and serves once that is forgotten", () => {
  const { lostId, primary, writer } = withLostReplica();
  assert.equal(primary.takesWrite("{b}x"), false);
  assert.equal(awaitedBy(primary), lostId);
  assert.equal(primary.ask("CLUSTER", "FORGET", lostId), "OK");
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("a replica that could never sync is not forced on a primary that has the data", () => {
  const { fresh } = withLostReplica();
  for (const mode of ["FORCE", "TAKEOVER"])
    assert.match(String(fresh.ask("CLUSTER", "FAILOVER", mode)), /^-ERR .*CLUSTER FORGET/);
});

/** A new shard imports its first slot. Its primary is at the given point of the hand-over. */
function firstImport(afterMs: number) {
  const shard = syncCluster();
  const { add, servers, stage } = shard;
  const head = add(null);
  const added = [head, add(head), add(head)];
  const all = [...servers, ...added];
  stage.until(() => (figure(head, "sync_replicas") === "2" ? discord(all) : "it has no replicas"));
  stage.time.run(TIMEOUT_MS);
  head.ask("CLUSTER", "MIGRATION", "IMPORT", slotOf("{b}"), slotOf("{b}"));
  const isHeld = (): boolean =>
    String(shard.primary.ask("CLUSTER", "MIGRATION", "STATUS", "ALL")).includes("handoff");
  for (let n = 0; n < 4000 && !isHeld(); n++) stage.time.run(0.2);
  assert.ok(isHeld());
  stage.time.run(afterMs);
  const served = (): unknown => {
    stage.until(() => (writersOf(all, "{b}").length === 1 ? null : "nobody writes"));
    return writersOf(all, "{b}")[0]!.ask("GET", "{b}");
  };
  return { ...shard, added, all, head, served };
}

for (const afterMs of [0, 9, 14]) {
  test(`a shard without slots replaces a primary that dies ${afterMs} ms into a hand-over`, () => {
    const { all, head, served, stage } = firstImport(afterMs);
    head.kill();
    assert.equal(served(), "old");
    head.start();
    stage.until(() => (head.replication("role") === "slave" ? discord(all) : "it does not follow"));
    assert.equal(served(), "old");
  });
}

test("the source of a hand-over takes its slots back once the other shard is forgotten", () => {
  const { added, primary, served, stage } = firstImport(0);
  const ids = added.map(idOf);
  for (const server of added) server.kill();
  stage.time.run(4 * TIMEOUT_MS);
  assert.deepEqual(awaitedBy(primary).split(",").sort(), ids.toSorted());
  for (const id of ids) primary.ask("CLUSTER", "FORGET", id);
  assert.equal(served(), "old");
});

test("check says that a hand-over waits for a destination without slots or replicas", async (t) => {
  const { add, added, all, head, primary, served, stage } = firstImport(5);
  const lostIds = added.slice(1).map(idOf);
  for (const server of added) server.kill();
  head.start();
  stage.time.run(3 * TIMEOUT_MS);
  for (const server of all) for (const id of lostIds) server.ask("CLUSTER", "FORGET", id);
  stage.time.run(3 * TIMEOUT_MS);
  assert.equal(writersOf(all, "{b}").length, 0);
  expectMark(t, "check examines the destination of a hand-over");
  const [problem] = await findProblems(stage, `${primary.host}:${PORT}`);
  assert.match(problem?.why ?? "", new RegExp(`Add a replica: .* --replica-of ${head.host}:`));
  add(head);
  assert.equal(served(), "old");
});

test("clients that give up on a held slot do not keep their connections", () => {
  const { added, primary, stage } = firstImport(5);
  for (const server of added) server.kill();
  stage.time.run(TIMEOUT_MS);
  const clients = (): string => fieldOf(primary.ask("INFO", "clients"), "connected_clients");
  const before = clients();
  for (let n = 0; n < 5; n++) assert.equal(primary.askWithin(10, ["GET", "{b}"]), undefined);
  assert.equal(clients(), before);
});
