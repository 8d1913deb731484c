/** Stories of a cluster's primary that loses slots while its first thread runs a long command. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { override } from "./key-moves.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

type Shard = ReturnType<typeof cluster>;

function write({ primary }: Shard) {
  const line = primary.open(1);
  line.send([["SET", "{b}", "new"]]);
  return line;
}

const REPLACEMENTS: Record<string, (shard: Shard) => void> = {
  FORCE: ({ replica }) => replica.ask("CLUSTER", "FAILOVER", "FORCE"),
  TAKEOVER: ({ replica }) => replica.ask("CLUSTER", "FAILOVER", "TAKEOVER"),
  "a partition"({ primary, stage }) {
    const heal = stage.cut((from, to) => from === primary || to === primary);
    stage.time.run(3 * TIMEOUT_MS);
    heal();
  },
};

for (const [cause, replace] of Object.entries(REPLACEMENTS)) {
  test(`after ${cause}, the other threads redirect writes`, () => {
    const shard = cluster(6, {}, 2);
    const end = shard.primary.occupyFirstThread();
    replace(shard);
    shard.stage.time.run(3 * TIMEOUT_MS);
    const line = write(shard);
    end();
    shard.stage.time.run(1000);
    assert.match(String(line.values), /^-MOVED/);
  });

  test(`after ${cause}, a write that never reached the replica is not acknowledged`, () => {
    // With timestamps, only the first thread commits.
    const shard = cluster(6, { "aof-timestamp-enabled": "yes" }, 2);
    const end = shard.primary.occupyFirstThread();
    const line = write(shard);
    replace(shard);
    shard.stage.time.run(1500);
    end();
    shard.rest();
    assert.equal(shard.replica.ask("GET", "{b}"), "old");
    assert.deepEqual(line.values, []);
    assert(line.isDestroyed);
  });

  test(`after ${cause}, a thread that commits by itself acknowledges no late write`, () => {
    const shard = cluster(6, { appendfsync: "everysec" }, 2);
    const { primary, replica, stage } = shard;
    const end = primary.occupyFirstThread();
    const early = write(shard);
    stage.time.run(10);
    assert.deepEqual(early.values, ["OK"]);
    const late = primary.open(1);
    late.send([["SET", "{b}", "late"]]);
    primary.node!.lives[1]!.pause();
    replace(shard);
    stage.time.run(1500);
    primary.node!.lives[1]!.resume();
    stage.time.run(500);
    end();
    shard.rest();
    assert.equal(replica.ask("GET", "{b}"), "new");
    assert.deepEqual(late.values, []);
    assert(late.isDestroyed);
  });
}

test("the other threads redirect writes to a slot that another primary has claimed", () => {
  const shard = cluster(6, {}, 2);
  const other = shard.servers[1]!;
  const end = shard.primary.occupyFirstThread();
  override(other, "{b}");
  shard.stage.time.run(1000);
  const line = write(shard);
  end();
  shard.stage.time.run(1000);
  assert.match(String(line.values), /^-MOVED/);
  assert.equal(shard.primary.ask("SET", "{f}", 1), "OK");
});
