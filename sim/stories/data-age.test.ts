/** A replica's new primary dies before the two are linked. Is the replica's data recent enough? */
import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** The sibling follows the winner of an election, and cannot log in there. */
function afterFailover() {
  const shard = cluster(7);
  const { primary, replica, sibling, stage, writeWithout, writer } = shard;
  writeWithout(sibling);
  stage.time.run(10);
  primary.kill();
  assert.equal(writer().name, replica.name);
  stage.time.run(100);
  assert.equal(sibling.replication("master_host"), replica.host);
  assert.equal(sibling.replication("master_link_status"), "down");
  return shard;
}

test("its link to the previous primary of the shard counts", () => {
  const { replica, writer } = afterFailover();
  replica.kill();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("the dead primary still has the node timeout to come back with its writes", () => {
  const { replica, stage, writer } = afterFailover();
  assert.equal(replica.ask("SET", "{b}", "newest"), "OK");
  replica.kill();
  stage.time.run(TIMEOUT_MS / 2);
  replica.start();
  assert.equal(writer().ask("GET", "{b}"), "newest");
});

test("that link grows too old like any other", () => {
  const { replica, servers, stage } = afterFailover();
  stage.time.run(15 * TIMEOUT_MS);
  replica.kill();
  stage.time.run(4 * TIMEOUT_MS);
  assert.equal(writersOf(servers, "{b}").length, 0);
});

test("a link to another shard does not count", () => {
  const { servers, sibling, stage } = cluster(7);
  const [other, itsReplica] = [servers[1]!, servers[4]!];
  sibling.ask("CONFIG", "SET", "masterauth", "wrong");
  assert.equal(sibling.ask("CLUSTER", "REPLICATE", String(other.ask("CLUSTER", "MYID"))), "OK");
  stage.time.run(100);
  for (const server of [itsReplica, other]) server.kill();
  stage.time.run(4 * TIMEOUT_MS);
  assert.equal(sibling.replication("role"), "slave");
});
