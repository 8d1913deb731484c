/** An election gives up no more than ten timeouts of writes, even if only replication is broken. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fieldOf } from "../../src/testing/exchange.ts";
import { writersOf } from "../nodes/checks.ts";
import { breakStreams } from "../nodes/faults.ts";
import { type Directives, PORT, type SimServer } from "../nodes/server.ts";
import { quorum } from "./members.ts";
import { cluster } from "./shard.ts";

const TIMEOUT_MS = 1000;

const info = (server: SimServer, name: string) => fieldOf(server.ask("QUORUM", "INFO"), name);

/** The primary takes a write that no follower gets, and runs on for so many timeouts. */
function outdated(timeouts: number, directives: Directives = {}) {
  const members = quorum(directives);
  const { primary, replica, sibling, stage } = members;
  const mends = [replica, sibling].map((one) => breakStreams(stage, one));
  stage.time.run(100);
  primary.ask("SET", "{b}", "new");
  stage.time.run(timeouts * TIMEOUT_MS);
  return {
    ...members,
    mend: () => mends.map((mend) => mend()),
    waits() {
      stage.time.run(20 * TIMEOUT_MS);
      assert.equal(writersOf(members.servers, "{b}").length, 0);
    },
  };
}

for (const [mode, directives] of Object.entries({ quorum: {}, scopes: { scopes: "{b}=n1|n2" } })) {
  test(`${mode}: followers that have long been behind wait for their primary`, () => {
    const { mend, primary, replica, waits, writer } = outdated(11, directives);
    primary.kill();
    mend();
    waits();
    assert.match(info(replica, "quorum_wait"), /more data: n1\. .*FAILOVER TO 10.0.0.2 6379 FORCE/);
    primary.start();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });

  for (const forced of ["replica", "sibling"] as const) {
    test(`${mode}: one FAILOVER FORCE, on the ${forced}, ends the wait`, () => {
      const members = outdated(11, directives);
      members.primary.kill();
      members.mend();
      members.waits();
      const { host } = members[forced];
      assert.equal(members[forced].ask("FAILOVER", "TO", host, PORT, "FORCE", "TIMEOUT", 1), "OK");
      assert.equal(members.writer().ask("GET", "{b}"), "old");
    });
  }
}

test("within ten timeouts a follower is still elected", () => {
  const { mend, primary, writer } = outdated(9);
  primary.kill();
  mend();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("the wait outlives a restart of the followers", () => {
  const { primary, replica, servers, sibling, waits, writer } = outdated(11);
  for (const server of servers) server.kill();
  for (const server of [replica, sibling]) server.start();
  waits();
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a voter keeps the bound for a candidate that was down, and has heard nothing", () => {
  const { primary, replica, sibling, stage, waits } = outdated(0);
  replica.kill();
  primary.ask("SET", "{b}", "newer");
  stage.time.run(12 * TIMEOUT_MS);
  primary.kill();
  replica.start();
  waits();
  assert.match(info(sibling, "quorum_wait"), /n1/);
});

test("a primary that returns without its data ends the wait", () => {
  const { mend, primary, waits, writer } = outdated(11);
  primary.kill();
  mend();
  waits();
  primary.disk.erase((path) => /\.(rdb|aof|manifest)$/.test(path));
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("followers that have caught up again are elected as usual", () => {
  const { mend, primary, replica, sibling, stage, writer } = outdated(11);
  mend();
  stage.time.run(5 * TIMEOUT_MS);
  assert.equal(info(primary, "quorum_lagging"), "");
  for (const server of [primary, replica, sibling]) server.kill();
  for (const server of [replica, sibling]) server.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("with min-sync-replicas nobody waits for writes that were never acknowledged", () => {
  const { mend, primary, writer } = outdated(11, { "min-sync-replicas": 1 });
  primary.kill();
  mend();
  assert.ok(writer() !== primary);
});

test("a broken link shows on every member long before it matters", () => {
  const { primary, servers, stage } = outdated(3);
  for (const server of servers) assert.equal(info(server, "quorum_lagging"), "n2,n3");
  assert.match(String(primary.ask("SENTINEL", "CKQUORUM", "mymaster")), /^-NOGOODSLAVE .*n2, n3/);
  assert.ok(stage.events.some((event) => /n1: Quorum: .*cannot keep up/.test(event)));
});

test("cluster: a replica whose link has long been broken waits too", () => {
  const { primary, replica, servers, stage, writer } = cluster(6, {
    "cluster-node-timeout": TIMEOUT_MS,
  });
  const mend = breakStreams(stage, replica);
  stage.time.run(100);
  primary.ask("SET", "{b}", "new");
  stage.time.run(15 * TIMEOUT_MS);
  primary.kill();
  mend();
  stage.time.run(20 * TIMEOUT_MS);
  assert.equal(writersOf(servers, "{b}").length, 0);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});
