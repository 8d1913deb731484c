/** What a restarted node adds to its log before it has a role never raises its rank. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { quorum } from "./members.ts";
import { cluster } from "./shard.ts";

const SNAPSHOTS = { appendonly: "no", save: "3600 1" };
const KEYS = Array.from({ length: 100 }, (_, n) => `{b}${n}`);

function start(stage: Stage, server: SimServer): void {
  server.start();
  stage.until(() => (server.phase === "running" ? null : "it does not start"));
}

function shutDown(stage: Stage, server: SimServer): void {
  server.ask("SHUTDOWN");
  stage.until(() => (server.hasExited ? null : "it does not end"));
}

const NOISE = {
  messages: (server: SimServer) => server.ask("PUBLISH", "events", "m".repeat(5000)),
  "refreshed caches": (server: SimServer) => KEYS.map((key) => server.ask("PFCOUNT", key)),
};

for (const [what, makeNoise] of Object.entries(NOISE)) {
  for (const [files, directives] of Object.entries({ "a log": {}, snapshots: SNAPSHOTS })) {
    for (const restarts of [false, true]) {
      test(`quorum with ${files}: ${what} elect no stale member${restarts ? " after a restart" : ""}`, () => {
        const { primary, replica, sibling: stale, stage, writer } = quorum(directives);
        for (const key of KEYS) primary.ask("PFADD", key, "x");
        primary.ask("WAIT", 2, 0);
        shutDown(stage, stale);
        primary.ask("SET", "{b}", "new");
        assert.equal(primary.ask("WAIT", 1, 0), "1");
        primary.kill();
        replica.pause();
        start(stage, stale);
        makeNoise(stale);
        if (restarts) {
          shutDown(stage, stale);
          start(stage, stale);
        }
        replica.resume();
        assert.equal(writer().ask("GET", "{b}"), "new");
      });
    }
  }
}

test("quorum: the rank of a restarted member moves again once it is elected", () => {
  const { servers, stage, writer } = quorum();
  for (const server of servers) server.kill();
  for (const server of servers) start(stage, server);
  const elected = writer();
  stage.until(() => (elected.ask("WAIT", 2, 100) === "2" ? null : "replicas are missing"));
  for (const server of servers) if (server !== elected) server.kill();
  assert.equal(elected.ask("SET", "{b}", "new"), "OK");
  elected.kill();
  for (const server of servers) start(stage, server);
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("cluster: keys that expire on a waiting primary do not outrank its replica's writes", () => {
  const { primary, replica, stage, writer } = cluster(6, SNAPSHOTS, 1);
  for (const key of KEYS) primary.ask("SET", key, 1, "PX", 2000);
  primary.ask("SAVE");
  primary.ask("SET", "{b}", "new");
  primary.ask("WAIT", 1, 0);
  replica.ask("SAVE");
  for (const server of [primary, replica]) server.kill();
  stage.time.run(2000);
  start(stage, primary);
  stage.time.run(1000);
  assert.match(String(primary.ask("INFO", "stats")), /expired_keys:100/);
  shutDown(stage, primary);
  for (const server of [replica, primary]) start(stage, server);
  assert.equal(writer().ask("GET", "{b}"), "new");
});
