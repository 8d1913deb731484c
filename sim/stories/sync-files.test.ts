/** With `min-sync-replicas` and `appendonly`, only a copy that a restart would find counts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PORT, type SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { quorum } from "./members.ts";
import { figure, pair } from "./pair.ts";
import { cluster } from "./shard.ts";

const SYNC = { "min-sync-replicas": 1, appendonly: "yes", appendfsync: "everysec" };
const BASE_MS = 20_000;

/** The servers crash, sync in full, and are then busy with the base of their one key. */
function rebase(stage: Stage, servers: readonly SimServer[]): void {
  for (const server of servers) {
    server.kill();
    server.directives = { ...server.directives, "rdb-key-save-delay": BASE_MS * 1000 };
    server.start();
  }
  const isRebasing = (server: SimServer): boolean =>
    figure(server, "aof_rewrite_in_progress") === "1" &&
    server.replication("master_link_status") === "up";
  stage.until(() => (servers.every(isRebasing) ? null : "no base is being written"));
  stage.time.run(1000);
}

function untilWritten(stage: Stage, server: SimServer): void {
  stage.until(() => (server.ask("SET", "{b}", "new") === "OK" ? null : "it takes no writes"));
}

test("cluster: a replica confirms writes only once its log has a base", () => {
  const { primary, replica, stage } = cluster(6, SYNC, 1);
  rebase(stage, [replica]);
  assert.match(String(primary.ask("SET", "{b}", "new")), /^-NOREPLICAS/);
  untilWritten(stage, primary);
  assert.equal(figure(replica, "aof_rewrite_in_progress"), "0");
  assert.equal(figure(primary, "sync_full"), "2");
});

test("quorum: a member is elected without a base, and serves once it has one", () => {
  const { primary, replica, sibling, stage, writer } = quorum(SYNC);
  rebase(stage, [replica]);
  sibling.ask("CONFIG", "SET", "replica-priority", 0);
  primary.kill();
  assert.equal(writer().name, replica.name);
  assert.equal(figure(replica, "aof_rewrite_in_progress"), "0");
});

test("quorum: members that are all killed after a failover keep what they have acknowledged", () => {
  const { primary, replica, servers, sibling, stage, writer } = quorum(SYNC);
  rebase(stage, [replica, sibling]);
  primary.kill();
  untilWritten(stage, writer());
  for (const server of servers) server.kill();
  for (const server of servers) {
    server.directives = { ...server.directives, "rdb-key-save-delay": 0 };
    server.start();
  }
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a replica whose base cannot be written confirms nothing", () => {
  const { primary, reach, replica, stage } = pair(SYNC);
  replica.disk.refuses = (call, path) => call === "open" && path.includes("appendonlydir");
  replica.ask("REPLICAOF", primary.host, PORT);
  reach(replica, "aof_last_bgrewrite_status", "err");
  stage.time.run(1000);
  assert.match(String(primary.ask("SET", "{b}", "new")), /^-NOREPLICAS/);
  replica.disk.refuses = () => false;
  untilWritten(stage, primary);
});
