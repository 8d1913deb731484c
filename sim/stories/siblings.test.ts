/** Stories of the two replicas of a cluster's primary, in an election after the node timeout. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import type { SimServer } from "../nodes/server.ts";
import { expectMark } from "./expect-mark.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

const idOf = (server: SimServer): string => String(server.ask("CLUSTER", "MYID"));

test("the better replica has a node timeout to return if it crashes within the election", (t) => {
  const { primary, replica, servers, sibling, stage, writeWithout, writer } = cluster(7);
  writeWithout(replica);
  assert.equal(String(primary.askWithin(5000, ["WAITAOF", 0, 1, 0])), "1,1");
  primary.cutPower();
  const hasFailed = (): boolean => /master,fail /.test(String(replica.ask("CLUSTER", "NODES")));
  stage.until(() => (hasFailed() ? null : "the primary has not failed"));
  stage.time.run(200);
  expectMark(t, "a crashed sibling with more data is awaited");
  sibling.kill();
  stage.time.run(0.6 * TIMEOUT_MS);
  assert.equal(writersOf(servers, "{b}").length, 0);
  sibling.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("equal replicas that draw the same delay do not split the votes", (t) => {
  const { primary, replica, sibling, stage, writer } = cluster(7, {}, 1);
  const first = idOf(replica) < idOf(sibling) ? replica : sibling;
  t.mock.method(stage.random, "below", () => 0);
  stage.network.delayMs = () => 20;
  expectMark(t, "after a timeout, an equal replica lets the smaller ID stand first");
  primary.cutPower();
  assert.equal(writer().name, first.name);
  const candidates = [replica, sibling].filter((one) =>
    String(one.ask("CLUSTER", "INFO")).includes("auth-req_sent"),
  );
  assert.deepEqual(
    candidates.map(({ name }) => name),
    [first.name],
  );
});
