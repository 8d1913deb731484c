/** A cluster's replica copies only its primary, not another node that has taken its address. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { cluster } from "./shard.ts";

test("a primary that returns with an empty folder does not empty its replica", () => {
  const directives = { "cluster-node-timeout": 1000, "failover-on-crash": "no" };
  const { primary, stage, writer } = cluster(6, directives, 1);
  primary.kill();
  primary.disk.erase(() => true);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "old");
  assert.ok(stage.events.some((event) => event.includes("has taken your primary's address")));
});
