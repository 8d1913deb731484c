import assert from "node:assert/strict";
import { test } from "node:test";
import { fieldOf } from "../../src/testing/exchange.ts";
import { pair } from "./pair.ts";
import { cluster } from "./shard.ts";

test("a primary that has freed its backlog owes its lost replica no notice", () => {
  const { primary, replica, stage } = cluster(4, { "repl-backlog-ttl": 2 });
  replica.kill();
  stage.time.run(4000);
  assert.equal(fieldOf(primary.ask("INFO", "replication"), "repl_backlog_active"), "0");
  for (const value of ["new", "newer"]) assert.equal(primary.ask("SET", "{b}", value), "OK");
});

test("a former replica that has freed its backlog ignores REPLCONF GETACK", () => {
  const { follow, level, replica, reach, stage } = pair({
    appendonly: "no",
    "repl-backlog-ttl": 1,
  });
  follow();
  level();
  replica.ask("REPLICAOF", "NO", "ONE");
  reach(replica, "repl_backlog_active", "0");
  replica.ask("REPLCONF", "GETACK", "*");
  stage.time.run(100);
  assert.equal(replica.ask("PING"), "PONG");
});
