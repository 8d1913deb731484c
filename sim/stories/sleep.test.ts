/** A primary whose machine has slept through its own replacement wakes without a lease. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import { PORT } from "../nodes/server.ts";
import { expectMark } from "./expect-mark.ts";
import { quorum } from "./members.ts";
import { cluster } from "./shard.ts";

const QUICK = { "cluster-node-timeout": 1000 };
const MODES = {
  cluster: () => cluster(6, QUICK, 1),
  "cluster with min-sync-replicas": () =>
    cluster(7, { ...QUICK, "min-sync-replicas": 1, "cluster-allow-reads-when-down": "yes" }, 1),
  quorum: () => quorum(),
};

for (const [mode, start] of Object.entries(MODES)) {
  test(`${mode}: a primary that has slept serves nothing`, () => {
    const { primary, servers, stage } = start();
    const heal = stage.cut((from, to) => from === primary || to === primary);
    const wake = primary.sleep();
    stage.until(() => (writersOf(servers, "{b}").length > 0 ? null : "nobody takes over"));
    wake();
    for (const afterMs of [0, 150]) {
      stage.time.run(afterMs);
      assert.equal(primary.takesWrite("{b}x"), false, `${afterMs} ms after waking`);
      if (mode.includes("sync")) assert.match(String(primary.ask("GET", "{b}")), /^-/);
    }
    heal();
    while (primary.replication("role") === "master") {
      assert.equal(primary.takesWrite("{b}x"), false);
      stage.time.run(0.1);
    }
  });
}

test("cluster: a ping from before the failure gives a woken primary no lease", (t) => {
  expectMark(t, "only an answer lifts the denial of a lease");
  // Voters would keep a primary whose stream has grown past its replica.
  const { primary, replica, stage } = cluster(4, { ...QUICK, "repl-ping-replica-period": 50 }, 1);
  const { network, time } = stage;
  const deliverPings = network.addFault({
    effect: "silence",
    strikes: ({ remote }) => remote === `${primary.host}:${PORT + 10_000}`,
  });
  const wake = primary.sleep();
  while (!stage.events.some((event) => event.includes("has failed"))) time.run(0.1);
  // The replica could win at any moment from now on.
  replica.pause();
  time.run(100);
  wake();
  // The voters answer on the primary's own links, and only then do their old pings arrive.
  time.run(150);
  network.delayMs = () => 5 * stage.random.float();
  deliverPings();
  for (let step = 0; step < 500; step++) {
    assert.equal(primary.takesWrite("{b}x"), false, `after ${step / 10} ms`);
    time.run(0.1);
  }
});

test("cluster: a wall clock that is set ahead by less than the lease stops no write", () => {
  const { primary, stage } = cluster(6, {}, 1);
  primary.skewMs = 1000;
  for (let ms = 0; ms < 3000; ms += 50) {
    assert.equal(primary.takesWrite("{b}x"), true, `after ${ms} ms`);
    stage.time.run(50);
  }
});

test("cluster: a wall clock that is set an hour ahead stops writes only for a moment", () => {
  const { primary, stage } = cluster(6, {}, 1);
  primary.skewMs = 3_600_000;
  stage.time.run(150);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
});

test("cluster: a wall clock that runs ahead during a crash does not delay the election", () => {
  const { primary, replica, stage, writer } = cluster(6, {}, 1);
  const killedMs = stage.time.nowMs;
  primary.kill();
  stage.time.run(10);
  replica.skewMs = 1000;
  assert.equal(writer().name, replica.name);
  assert.ok(stage.time.nowMs - killedMs < 500, `${stage.time.nowMs - killedMs} ms`);
});
