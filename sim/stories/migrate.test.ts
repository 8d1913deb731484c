/** What a value keeps when MIGRATE carries it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Args } from "../../src/base/args.ts";
import { slotOf } from "../../src/testing/dataset.ts";
import { unlinked } from "../nodes/checks.ts";
import { SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";

/** Of the first shard. */
const KEY = "b";
const SLOT = slotOf(KEY);

/** The groups with their consumers, which end the reply. */
const groupsOf = (server: SimServer) =>
  (server.ask("XINFO", "STREAM", KEY, "FULL") as unknown[]).at(-1);

for (const [way, entries, version] of [
  ["whole", 3, "auto"],
  ["whole", 3, "10"],
  ["in pieces", 2100, "auto"],
  ["in pieces", 2100, "10"],
] as const) {
  test(`a stream that goes ${way} in version ${version} keeps the times of its consumers`, () => {
    const stage = new Stage("migrate");
    const directives = { "cluster-enabled": "yes", "rdb-write-version": version };
    const servers = [1, 2, 3, 4, 5, 6].map((n) => new SimServer(stage, n, directives));
    found(stage, servers);
    stage.until(() => unlinked(servers) ?? discord(servers));
    stage.time.run(500);
    const [source, dest, destReplica] = [servers[0]!, servers[1]!, servers[4]!];
    const fill = `for n = 1, ${entries} do redis.call('XADD', KEYS[1], n, 'f', n) end`;
    source.ask("EVAL", fill, 1, KEY);
    for (const group of ["one", "two"]) {
      source.ask("XGROUP", "CREATE", KEY, group, 0);
      source.ask("XGROUP", "CREATECONSUMER", KEY, group, "never");
      for (const consumer of ["early", "late", "early"]) {
        source.ask("XREADGROUP", "GROUP", group, consumer, "STREAMS", KEY, ">");
        stage.time.run(10);
      }
    }
    const before = groupsOf(source);
    assert.match(String(before), /active-time,-1/);
    const [from, to] = [source, dest].map((server) => String(server.ask("CLUSTER", "MYID")));
    dest.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", from!);
    source.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", to!);
    assert.equal(source.ask("MIGRATE", dest.host, 6379, KEY, 0, 1000), "OK");
    assert.equal(String(dest.ask("INFO", "commandstats")).includes("xadd"), way !== "whole");
    dest.ask("CLUSTER", "SETSLOT", SLOT, "NODE", to!);
    stage.time.run(500);
    destReplica.ask("READONLY");
    assert.deepEqual([groupsOf(dest), groupsOf(destReplica)], [before, before]);
  });
}

test("keys that are named twice go once, without comparing each with all others", (t) => {
  const stage = new Stage("migrate");
  const [source, dest] = [new SimServer(stage, 1, {}), new SimServer(stage, 2, {})];
  stage.until(() => unlinked([source, dest]));
  const keys = Array.from({ length: 50 }, (_, n) => `key:${n}`);
  for (const key of keys) source.ask("SET", key, key);
  const compare = t.mock.method(Args.prototype, "isSameAs");
  assert.equal(source.ask("MIGRATE", dest.host, 6379, "", 0, 1000, "KEYS", ...keys, ...keys), "OK");
  assert.deepEqual([source.ask("DBSIZE"), dest.ask("MGET", ...keys)], ["0", keys]);
  assert.ok(compare.mock.callCount() <= 2 * keys.length);
});
