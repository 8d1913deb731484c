/** A cluster's node crashes or loses power within a save of nodes.conf that nobody waits for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { expectMark } from "./expect-mark.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

test("a node starts as itself after a power cut at any step of a save", (t) => {
  const { primary, replica, rest, stage } = cluster(6, { appendonly: "no", save: "" }, 1);
  const id = replica.ask("CLUSTER", "MYID");
  expectMark(t, "a save that nobody awaits goes to the log first");
  for (let afterMs = 0; afterMs < 6; afterMs += 0.5) {
    stage.time.run(500);
    let isSaving = false;
    replica.disk.duringWrite = () => (isSaving = true);
    primary.ask("CONFIG", "SET", "cluster-announce-hostname", `name-${2 * afterMs}`);
    for (let ms = 0; ms < 5000 && !isSaving; ms += 0.1) stage.time.run(0.1);
    assert(isSaving, "the new name is not saved");
    stage.time.run(afterMs);
    replica.cutPower();
    replica.start();
    rest();
    assert.equal(replica.ask("CLUSTER", "MYID"), id);
  }
});

test("a save outlives a crash before nodes.conf is replaced", (t) => {
  const { primary, replica, stage } = cluster(6, { appendonly: "no", save: "" }, 1);
  // Until it has heard every node's shard ID, the replica has other reasons to save.
  stage.time.run(TIMEOUT_MS);
  expectMark(t, "a save that nobody awaits goes to the log first");
  let isSaving = false;
  replica.disk.duringWrite = () => (isSaving = true);
  primary.ask("CONFIG", "SET", "cluster-announce-hostname", "new-name");
  for (let ms = 0; ms < 5000 && !isSaving; ms += 0.1) stage.time.run(0.1);
  replica.kill();
  // The node must not hear the name again.
  stage.cut((from, to) => from === replica || to === replica);
  replica.start();
  stage.time.run(100);
  assert.match(String(replica.ask("CLUSTER", "NODES")), /new-name/);
});
