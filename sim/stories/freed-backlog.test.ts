import assert from "node:assert/strict";
import { test } from "node:test";
import { fieldOf } from "../../src/testing/exchange.ts";
import { cluster } from "./shard.ts";

test("a primary that has freed its backlog owes its lost replica no notice", () => {
  const { primary, replica, stage } = cluster(4, { "repl-backlog-ttl": 2 });
  replica.kill();
  stage.time.run(4000);
  assert.equal(fieldOf(primary.ask("INFO", "replication"), "repl_backlog_active"), "0");
  for (const value of ["new", "newer"]) assert.equal(primary.ask("SET", "{b}", value), "OK");
});
