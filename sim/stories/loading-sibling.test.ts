/** Stories of cluster elections during which one replica is loading its files. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import type { SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { expectMark } from "./expect-mark.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** The data of a replica would grow too old during the wait. */
const DIRECTIVES = { "cluster-replica-validity-factor": 3, "repl-ping-replica-period": 1 };

function restartSlowly(server: SimServer, stage: Stage): void {
  server.ask("BGREWRITEAOF");
  stage.time.run(500);
  server.kill();
  server.directives = { ...server.directives, "key-load-delay": 1e9 };
  server.start();
}

for (const end of ["kill", "cutPower"] as const) {
  test(`${end}: a replica that may lack data waits for a sibling's long load`, (t) => {
    expectMark(t, "a loading sibling is awaited beyond two timeouts");
    const { primary, replica, sibling, stage, writeWithout, writer } = cluster(7, DIRECTIVES);
    writeWithout(replica);
    restartSlowly(sibling, stage);
    primary[end]();
    stage.time.run(8 * TIMEOUT_MS);
    sibling.ask("CONFIG", "SET", "key-load-delay", 0);
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("a sibling's load delays the election by repl-timeout at most", () => {
  const { primary, replica, servers, sibling, stage, writeWithout } = cluster(7, DIRECTIVES);
  writeWithout(replica);
  restartSlowly(sibling, stage);
  primary.kill();
  stage.time.run(60_000);
  assert.equal(writersOf(servers, "{b}").length, 0);
  stage.time.run(3 * TIMEOUT_MS);
  assert.equal(writersOf(servers, "{b}")[0]?.name, replica.name);
});

test("a replica that has kept up since its sibling began to load waits only two timeouts", () => {
  const { primary, replica, servers, sibling, stage } = cluster(7, DIRECTIVES);
  restartSlowly(sibling, stage);
  stage.time.run(TIMEOUT_MS);
  primary.kill();
  stage.time.run(4 * TIMEOUT_MS);
  assert.equal(writersOf(servers, "{b}")[0]?.name, replica.name);
});

test("CLUSTER FAILOVER FORCE ends the wait", () => {
  const { primary, replica, servers, sibling, stage, writeWithout } = cluster(7, DIRECTIVES);
  writeWithout(replica);
  restartSlowly(sibling, stage);
  primary.kill();
  stage.time.run(4 * TIMEOUT_MS);
  assert.equal(replica.ask("CLUSTER", "FAILOVER", "FORCE"), "OK");
  stage.time.run(1000);
  assert.equal(writersOf(servers, "{b}")[0]?.name, replica.name);
});

test("a sibling that has loaded takes over though the replica that waited for it has died", () => {
  const { primary, replica, sibling, stage, writeWithout, writer } = cluster(7, DIRECTIVES);
  writeWithout(replica);
  restartSlowly(sibling, stage);
  primary.kill();
  stage.time.run(3 * TIMEOUT_MS);
  replica.kill();
  stage.time.run(TIMEOUT_MS);
  sibling.ask("CONFIG", "SET", "key-load-delay", 0);
  assert.equal(writer().ask("GET", "{b}"), "new");
});
