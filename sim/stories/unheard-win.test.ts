/** Stories of a replica that wins an election, and is gone before anybody has heard of that. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ConfigFile } from "../../src/cluster/state/config-file.ts";
import { Election } from "../../src/cluster/state/election.ts";
import { Role } from "../../src/cluster/state/role.ts";
import { SharedCommitLease } from "../../src/topology/commit-lease.ts";
import { unlinked, writersOf } from "../nodes/checks.ts";
import type { SimServer } from "../nodes/server.ts";
import { expectMark } from "./expect-mark.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

type Shard = ReturnType<typeof cluster>;

/** Runs until the replica wins, and cuts `side` off in that moment. Returns the repair. */
function cutAtWin(t: TestContext, { stage }: Shard, side: readonly SimServer[]): () => void {
  let heal: (() => void) | null = null;
  const { takeOver } = Role.prototype;
  t.mock.method(Role.prototype, "takeOver", function (this: Role, epoch: number) {
    heal ??= stage.cut((from, to) => side.includes(from as never) !== side.includes(to as never));
    takeOver.call(this, epoch);
  });
  stage.until(() => (heal === null ? "nobody has won" : null));
  stage.time.run(100);
  return heal!;
}

/** Brings the winner back after the old primary has written. */
function assertWriteLasts(
  { primary, replica, rest, stage, writer }: Shard,
  heal: () => void,
): void {
  assert.equal(writer().name, primary.name);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  heal();
  replica.start();
  stage.time.run(TIMEOUT_MS);
  rest();
  assert.equal(writer().ask("GET", "{b}"), "new");
}

const CAUSES: Record<string, (shard: Shard) => () => void> = {
  "a crash": ({ primary }) => {
    primary.kill();
    return () => primary.start();
  },
  "a stop": ({ primary }) => {
    primary.pause();
    return () => primary.resume();
  },
  "CLUSTER FAILOVER": ({ replica }) => {
    replica.ask("CLUSTER", "FAILOVER");
    return () => {};
  },
};

for (const [name, cause] of Object.entries(CAUSES)) {
  test(`the old primary keeps what it writes when an unheard winner returns, after ${name}`, (t) => {
    const shard = cluster(6);
    const { replica } = shard;
    const comeBack = cause(shard);
    const heal = cutAtWin(t, shard, [replica]);
    replica.kill();
    comeBack();
    assertWriteLasts(shard, heal);
  });
}

test("the data of an unheard winner does not outrank what the old primary writes later", (t) => {
  const shard = cluster(6);
  const { primary, replica, stage, writer } = shard;
  primary.kill();
  const heal = cutAtWin(t, shard, [replica]);
  replica.kill();
  primary.start();
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  // It follows again, but gets no data.
  stage.network.isRefused = (from, to) => from === replica && to === primary;
  heal();
  replica.start();
  stage.time.run(TIMEOUT_MS);
  primary.kill();
  stage.network.isRefused = () => false;
  primary.start();
  stage.time.run(TIMEOUT_MS);
  stage.until(() => unlinked([primary, replica]));
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a shard has one writer when the network splits its voters as the replica wins", (t) => {
  const shard = cluster(6, { "cluster-require-full-coverage": "no" });
  const { primary, replica, rest, servers, stage, writer } = shard;
  primary.pause();
  const heal = cutAtWin(t, shard, [replica, servers[1]!]);
  primary.resume();
  for (let ms = 0; ms < 5 * TIMEOUT_MS; ms += 250) {
    stage.time.run(250);
    assert.equal(primary.takesWrite("{b}probe"), false, `after ${ms} ms`);
  }
  heal();
  rest();
  assert.equal(String(writersOf(servers, "{b}").map(({ name }) => name)), writer().name);
  assert.equal(writer().name, replica.name);
});

test("voters remember an open vote through a power cut, and only while it is open", (t) => {
  const shard = cluster(6);
  const { primary, replica, servers } = shard;
  primary.kill();
  const heal = cutAtWin(t, shard, [replica]);
  replica.kill();
  const voters = servers.slice(1, 3);
  for (const voter of voters) voter.cutPower();
  for (const server of [...voters, primary]) server.start();
  assertWriteLasts(shard, heal);
  for (const { disk } of voters)
    assert.doesNotMatch(disk.files.get("/data/nodes.conf")!.bytes.toString(), /openVote/);
});

test("a vote stays open when a second replica gets a vote, and does not win", (t) => {
  const shard = cluster(7);
  const { primary, replica, sibling, stage } = shard;
  sibling.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  stage.time.run(TIMEOUT_MS);
  primary.kill();
  const heal = cutAtWin(t, shard, [replica]);
  replica.kill();
  stage.time.run(2 * TIMEOUT_MS);
  const lostVotes = t.mock.method(Election.prototype, "gotVote", () => {});
  sibling.ask("CLUSTER", "FAILOVER", "FORCE");
  stage.time.run(TIMEOUT_MS);
  assert(lostVotes.mock.callCount() >= 2);
  primary.start();
  shard.writer();
  sibling.ask("CONFIG", "SET", "cluster-replica-no-failover", "no");
  assertWriteLasts(shard, heal);
});

test("a winner whose disk is slow does not pass for a loser", (t) => {
  const shard = cluster(6);
  const { primary, replica, rest, stage, writer } = shard;
  const { flush, persistClaim } = ConfigFile.prototype;
  let slow: ConfigFile | null = null;
  t.mock.method(
    ConfigFile.prototype,
    "persistClaim",
    function (this: ConfigFile, then: () => void) {
      slow ??= this;
      persistClaim.call(this, then);
    },
  );
  const held = t.mock.method(
    ConfigFile.prototype,
    "flush",
    function (this: ConfigFile, isNew: boolean) {
      if (this !== slow) flush.call(this, isNew);
    },
  );
  primary.kill();
  stage.until(() => (slow === null ? `${replica.name} has not won` : null));
  primary.start();
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  held.mock.restore();
  stage.time.run(TIMEOUT_MS);
  rest();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

/** Runs until the old primary takes a new epoch, and stalls its saves. Returns the repair. */
function stallOutbid(t: TestContext, { stage }: Shard): () => void {
  const { flush } = ConfigFile.prototype;
  const claims = t.mock.method(ConfigFile.prototype, "persistClaim").mock;
  const held = t.mock.method(
    ConfigFile.prototype,
    "flush",
    function (this: ConfigFile, isNew: boolean) {
      if (this !== claims.calls[0]?.this) flush.call(this, isNew);
    },
  );
  stage.until(() => (claims.callCount() === 0 ? "no new epoch" : null));
  return () => held.mock.restore();
}

for (const [name, cause] of Object.entries(CAUSES)) {
  for (const delay of ["a disk", "a partition", "both"]) {
    const isCutOff = delay !== "a disk";
    test(`after ${name}, a winner keeps its writes if a new epoch is delayed by ${delay}`, (t) => {
      if (isCutOff) expectMark(t, "an isolated primary compares copies before it outranks one");
      else expectMark(t, "an unsaved epoch does not outbid a winner");
      const shard = cluster(6);
      const { primary, replica, rest, stage, writer } = shard;
      const comeBack = cause(shard);
      const heal = cutAtWin(t, shard, [replica]);
      comeBack();
      const save = stallOutbid(t, shard);
      const rejoin = stage.cut((from, to) => isCutOff && (from === primary) !== (to === primary));
      if (delay === "a partition") save();
      heal();
      stage.time.run(3 * TIMEOUT_MS);
      assert.equal(replica.ask("SET", "{b}", "new"), "OK");
      assert.equal(primary.takesWrite("{b}probe"), false);
      // A comparison of copies would keep the write too, but only after the disk is back.
      if (!isCutOff) assert.equal(primary.replication("role"), "slave");
      save();
      stage.time.run(TIMEOUT_MS);
      rejoin();
      stage.time.run(TIMEOUT_MS);
      rest();
      assert.equal(writer().ask("GET", "{b}"), "new");
    });
  }
}

test("a primary that voted for the winner takes no writes before its new epoch is saved", (t) => {
  const shard = cluster(6);
  const { primary, replica, servers, stage } = shard;
  // This voter has no open vote, so it would give the primary a majority.
  const mend = stage.cut((from, to) => from === replica && to === servers[1]);
  replica.ask("CLUSTER", "FAILOVER");
  const heal = cutAtWin(t, shard, [replica]);
  replica.kill();
  const save = stallOutbid(t, shard);
  stage.time.run(2 * TIMEOUT_MS);
  assert.equal(primary.takesWrite("{b}probe"), false);
  save();
  mend();
  assertWriteLasts(shard, heal);
});

test("a lease that is given up just before the next begins costs no writer its connection", (t) => {
  const shard = cluster(6, { "cluster-ping-interval": 500 }, 2);
  const { primary, replica, stage } = shard;
  const outbids = t.mock.method(Role.prototype, "outbidReplicas").mock;
  const losses = t.mock.method(SharedCommitLease.prototype, "countLoss").mock;
  const runUntil = (isDone: () => boolean): void => {
    for (let ms = 0; ms < 2 * TIMEOUT_MS && !isDone(); ms++) stage.time.run(1);
    assert(isDone());
  };
  replica.ask("CLUSTER", "FAILOVER");
  cutAtWin(t, shard, [replica]);
  replica.kill();
  runUntil(() => outbids.callCount() > 0);
  assert.equal(losses.callCount(), 0);
  const heal = stage.cut((_from, to) => to === primary);
  runUntil(() => losses.callCount() > 0);
  heal();
  const line = primary.open(1);
  runUntil(() => {
    line.send([["SET", "{b}", "new"]]);
    return line.isDestroyed || line.values.includes("OK");
  });
  assert.equal(line.isDestroyed, false);
});

/** With this timeout, a winner that returns serves before its old primary misses a majority. */
const DEFAULT_TIMEOUT = { "cluster-node-timeout": 15_000 };

test("a winner keeps its writes if a new epoch is unheard for less than a timeout", (t) => {
  expectMark(t, "a late outbid compares copies");
  const shard = cluster(4, DEFAULT_TIMEOUT, 1);
  const { primary, replica, rest, stage, writer } = shard;
  replica.ask("CLUSTER", "FAILOVER");
  const heal = cutAtWin(t, shard, [replica]);
  const save = stallOutbid(t, shard);
  const rejoin = stage.cut((from, to) => (from === primary) !== (to === primary));
  save();
  heal();
  stage.until(() =>
    replica.ask("SET", "{b}", "new") === "OK" ? null : "the winner takes no write",
  );
  rejoin();
  stage.time.run(2000);
  rest();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a winner that only the voters reach hears from them that it is outbid", (t) => {
  expectMark(t, "an outbid winner is told at once");
  const shard = cluster(4, DEFAULT_TIMEOUT, 1);
  const { primary, replica, stage } = shard;
  replica.ask("CLUSTER", "FAILOVER");
  const heal = cutAtWin(t, shard, [replica]);
  stage.cut((...ends) => ends.includes(primary) && ends.includes(replica));
  const save = stallOutbid(t, shard);
  const rejoin = stage.cut((from, to) => (from === primary) !== (to === primary));
  save();
  heal();
  stage.time.run(1200);
  rejoin();
  stage.time.run(20);
  assert.equal(replica.replication("role"), "slave");
  for (let ms = 0; ms < 10_000; ms += 100) {
    stage.time.run(100);
    assert.equal(replica.takesWrite("{b}probe"), false, `after ${ms} ms`);
  }
});
