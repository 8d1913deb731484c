import assert from "node:assert/strict";
import { test } from "node:test";
import { expectMark } from "../stories/expect-mark.ts";
import { unlinked } from "./checks.ts";
import { REPLY_MS, SimClient } from "./client.ts";
import { SimServer } from "./server.ts";
import { Stage } from "./stage.ts";

test("a crash forgives a write whose reply is in flight, and no later one", (t) => {
  const stage = new Stage("client");
  stage.network.delayMs = () => 5;
  const server = new SimServer(stage, 1, { save: "" }, 1);
  const plan = { servers: [server], prefix: "x:", db: 0, replicas: 0, pauseMs: 1 };
  const client = new SimClient(stage, plan);
  const restart = (): void => {
    server.kill();
    server.start();
    stage.until(() => unlinked([server]));
  };
  while (server.askWithin(0, ["LLEN", "x:a"]) !== "2") stage.time.run(1);
  client.forgiveCrash(0);
  restart();
  stage.time.run(10);
  expectMark(t, "a reply arrives after the crash");
  client.check(server);
  stage.time.run(4 * REPLY_MS);
  client.stop();
  restart();
  assert.throws(() => client.check(server), /is lost/);
});
