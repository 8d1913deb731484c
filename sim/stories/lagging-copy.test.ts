/** `/readyz/copy` fails again on a replica that has long been behind a live primary. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LAGGING } from "../../src/replication/lag-watch.ts";
import { breakStreams } from "../nodes/faults.ts";
import { lackOf } from "../nodes/pods.ts";
import type { SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { quorum } from "./members.ts";
import { pair } from "./pair.ts";
import { cluster } from "./shard.ts";

const TIMEOUT_MS = 1000;

const SCENES = {
  cluster: () => cluster(6, { "cluster-node-timeout": TIMEOUT_MS }, 1),
  quorum: () => quorum(),
  scope: () => quorum({ scopes: "{b}=n1|n2" }),
};

function write(stage: Stage, primary: SimServer, timeouts: number): void {
  for (let n = 0; n < 10 * timeouts; n++) {
    assert.equal(primary.ask("SET", "{b}", n), "OK");
    stage.time.run(TIMEOUT_MS / 10);
  }
}

for (const [name, scene] of Object.entries(SCENES)) {
  test(`${name}: a replica fails the probe after two timeouts, until it has caught up`, () => {
    const { primary, replica, stage } = scene();
    write(stage, primary, 3);
    assert.equal(lackOf(replica), null);
    const mend = breakStreams(stage, replica);
    write(stage, primary, 1);
    assert.equal(lackOf(replica), null);
    write(stage, primary, 2);
    assert.equal(lackOf(replica), LAGGING);
    mend();
    write(stage, primary, 6);
    assert.equal(lackOf(replica), null);
  });

  for (const timeouts of [1, 3]) {
    test(`${name}: an outage keeps the verdict after ${timeouts} timeouts of lag`, () => {
      const { primary, replica, servers, stage } = scene();
      breakStreams(stage, replica);
      write(stage, primary, timeouts);
      for (const server of servers) if (server !== replica) server.kill();
      stage.time.run(10 * TIMEOUT_MS);
      assert.equal(lackOf(replica), timeouts === 1 ? null : LAGGING);
    });
  }
}

test("a lagging replica passes the probe once it is promoted", () => {
  const { primary, replica, stage, writer } = SCENES.cluster();
  breakStreams(stage, replica);
  write(stage, primary, 3);
  primary.kill();
  assert.equal(writer().name, replica.name);
  assert.equal(lackOf(replica), null);
});

test("a plain replica notes that a live primary keeps it out, but not that one is down", () => {
  const { follow, level, primary, replica, restart, stage } = pair({ "repl-timeout": 60 });
  const isShutOut = (): boolean =>
    replica.node!.servers[0]!.context.replicationStatus.get("is_shut_out") === 1;
  follow();
  level();
  primary.ask("SAVE");
  primary.kill();
  stage.time.run(30_000);
  assert.ok(!isShutOut());
  replica.ask("CONFIG", "SET", "masterauth", "wrong");
  restart(primary);
  stage.time.run(8000);
  assert.ok(!isShutOut());
  stage.time.run(22_000);
  assert.ok(isShutOut());
  replica.ask("CONFIG", "SET", "masterauth", "");
  level();
  assert.ok(!isShutOut());
});
