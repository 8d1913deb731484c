import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterMember } from "../../src/cluster/member.ts";
import { Command } from "../../src/commands/command.ts";
import { KEY_RO } from "../../src/commands/key-specs.ts";
import { KeptValues, SNAPSHOT_NO_MEMORY } from "../../src/keyspace/kept-values.ts";
import { ElectionGroup } from "../../src/quorum/election-group.ts";
import { StreamApplier } from "../../src/replication/stream-applier.ts";
import { DispatchLocks } from "../../src/server/dispatch/shard-locks.ts";
import { ClusterMap } from "../../src/topology/cluster-map.ts";
import { needsLong } from "../../test/support/environment.ts";
import { firstFailure, testSeeds } from "./seeds.ts";

testSeeds("replication", 40, {
  writes: 40,
  "partial resyncs": 0.5,
  evictions: 0.1,
  "stalled scripts": 0.3,
  "slow reads": 0.5,
});
testSeeds("cluster", 25, { writes: 80, "new writers": 0.2, "slow reads": 1 });
testSeeds("quorum", 10, { writes: 20, "new writers": 0.2, "slow reads": 0.5 });
testSeeds("scopes", 5, { writes: 60, "new writers": 0.2, "slow reads": 0.5 });
testSeeds("cluster-storm", 12, { writes: 20, "new writers": 0.3 });
testSeeds("quorum-storm", 8, { writes: 10, "new writers": 0.3 });

test("planted: a replica that resumes in database 0", (t) => {
  t.mock.getter(StreamApplier.prototype, "database", () => 0);
  assert.match(
    firstFailure("replication", { symptom: /differ|lack data/, from: 9 }),
    /differ|lack data/,
  );
});

test("planted: a barrier that does not wait for scripts", (t) => {
  t.mock.method(DispatchLocks.prototype, "wantAllScripts", () => {});
  assert.match(firstFailure("replication", { from: 8 }), /differ|is lost/);
});

test("planted: a primary that writes without a lease", (t) => {
  const { prototype } = ClusterMap;
  const isUp = Object.getOwnPropertyDescriptor(prototype, "isUp")!;
  // A mock would keep a record of every command.
  Object.defineProperty(prototype, "isUp", { get: () => true });
  t.after(() => Object.defineProperty(prototype, "isUp", isUp));
  assert.match(firstFailure("cluster", { symptom: /two writers/, from: 9 }), /two writers/);
});

test(
  "planted: a restarted primary that does not compare its data with its replicas'",
  needsLong(),
  (t) => {
    t.mock.method(ClusterMember.prototype, "dataState", () => "unranked");
    assert.match(firstFailure("cluster-storm"), /is lost/);
  },
);

test("planted: members that do not compare their data", (t) => {
  t.mock.method(ElectionGroup.prototype, "position", () => ({ generation: 1, offset: 0 }));
  assert.match(firstFailure("quorum"), /is lost/);
});

test("planted: a replica that drops what a slow read has held up", needsLong(), (t) => {
  t.mock.method(StreamApplier.prototype, "whenApplied", (done: () => void) => done());
  assert.match(firstFailure("cluster"), /is lost/);
});

test("planted: a flush that ends the snapshot under way", (t) => {
  t.mock.method(KeptValues.prototype, "keepAll", function (this: KeptValues) {
    this.abandon(SNAPSHOT_NO_MEMORY);
  });
  assert.match(firstFailure("replication"), /snapshot|without a link/);
});

test("planted: a write command whose keys count as read", (t) => {
  const { prototype } = Command;
  const { keyPositions } = prototype;
  prototype.keyPositions = function (args, keys) {
    const result = keyPositions.call(this, args, keys);
    if (this.name === "sadd") keys.flags.fill(KEY_RO);
    return result;
  };
  t.after(() => (prototype.keyPositions = keyPositions));
  assert.match(firstFailure("scopes"), /differ/);
});
