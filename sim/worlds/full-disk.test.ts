/** A primary that cannot write its log hands over to a replica. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { quorum } from "./members.ts";
import { cluster } from "./shard.ts";

for (const [mode, start] of Object.entries({ cluster: () => cluster(6, {}, 1), quorum })) {
  test(`${mode}: a replica takes over from a primary whose disk stays full`, () => {
    const { primary, stage, writer } = start();
    primary.disk.state = "full";
    primary.askWithin(10, ["SET", "{b}x", "unconfirmed"]);
    stage.time.run(1000);
    assert.match(String(primary.ask("SET", "{b}", "new")), /^-MISCONF/);
    stage.time.run(4000);
    assert.equal(primary.replication("role"), "slave");
    assert.equal(writer().ask("SET", "{b}", "new", "GET"), "old");
  });

  test(`${mode}: a primary whose disk is full for a moment stays`, () => {
    const { primary, stage, writer } = start();
    primary.disk.state = "full";
    primary.askWithin(500, ["SET", "{b}", "new"]);
    primary.disk.state = "sound";
    stage.time.run(5000);
    assert.equal(writer(), primary);
  });
}
