/** A node that waits for a better copy says for whom, and how to end the wait. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fieldOf } from "../../src/testing/exchange.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import { findProblems } from "../nodes/tool.ts";
import { quorum } from "./members.ts";
import { figure } from "./pair.ts";
import { cluster } from "./shard.ts";

const QUICK = { "cluster-node-timeout": 1000 };

function restartEmpty(server: SimServer): void {
  server.kill();
  server.disk.erase((path) => /\.(rdb|aof|manifest)$/.test(path));
  server.start();
}

test("empty members name the missing one, and their advice ends the wait", () => {
  const { primary, replica, sibling, stage, writer } = quorum();
  primary.kill();
  for (const member of [replica, sibling]) restartEmpty(member);
  stage.time.run(3000);
  for (const member of [replica, sibling]) {
    const wait = figure(member, "quorum_wait");
    assert.match(wait, new RegExp(`more data: ${primary.name}\\. Start`));
    assert.ok(stage.events.some((event) => event.endsWith(wait)));
    assert.equal(member.ask(...wait.split(": ").at(-1)!.split(" ")), "OK");
  }
  stage.time.run(500);
  assert.equal(figure(writer(), "quorum_wait"), "");
});

test("a restarted primary names the replica that it waits for", async () => {
  const { primary, replica, stage, writer } = cluster(6, QUICK, 1);
  const awaited = (): string => fieldOf(primary.ask("CLUSTER", "INFO"), "cluster_awaited_nodes");
  const id = replica.ask("CLUSTER", "MYID");
  // It has the only copy, but cannot save the epoch of its election.
  replica.disk.state = "full";
  restartEmpty(primary);
  stage.time.run(3000);
  assert.equal(awaited(), id);
  assert.ok(stage.events.some((event) => event.includes(`may have more data: ${id}`)));
  const problems = await findProblems(stage, `${primary.host}:${PORT}`);
  assert.match(problems.map(({ what }) => what).join(), new RegExp(`waits for ${replica.host}`));
  replica.disk.state = "sound";
  assert.equal(writer().ask("GET", "{b}"), "old");
  stage.until(() => awaited() || null);
});

test("a replica that lacks witnesses logs that once", () => {
  const { primary, replica, stage } = cluster(6, { ...QUICK, "min-sync-replicas": 1 }, 1);
  primary.kill();
  restartEmpty(replica);
  stage.time.run(6000);
  assert.equal(stage.events.filter((event) => /that it lacks. Start/.test(event)).length, 1);
});
