/**
 * One server with an append-only file, which is rewritten again and again while the disk fills up,
 * fails or hangs, and the power goes. No acknowledged write is lost, except that a power cut may
 * take the last second's with `everysec`; every start succeeds, or names the hole.
 */
import assert from "node:assert/strict";
import { checkHeaps } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";

/** A second, the tick that notices its end, and the sync itself. */
const EVERYSEC_LOSS_MS = 1120;

/** A reply that a killed process has sent arrives within this time. */
const REPLY_MS = 50;

export function journalWorld(stage: Stage): void {
  const { random, time } = stage;
  const isAlways = random.chance(0.6);
  const server = new SimServer(stage, 1, {
    appendonly: "yes",
    appendfsync: isAlways ? "always" : "everysec",
    "auto-aof-rewrite-min-size": random.pick([1000, 1000, 1 << 20]),
    "auto-aof-rewrite-percentage": 10,
  });
  const serves = (): string | null =>
    server.ask("PING") === "PONG" && server.phase === "running" ? null : "it does not serve";
  const clients = [0, 1].map(
    (db) =>
      new SimClient(stage, {
        servers: [server],
        prefix: `c${db}:`,
        db,
        replicas: 0,
        pauseMs: isAlways ? 30 : 100,
      }),
  );
  stage.until(serves);
  for (let round = random.pick([1, 1, 1, 2]); round > 0; round--) {
    time.run(random.float() * (isAlways ? 300 : 1600));
    const soundUntilMs = time.nowMs;
    if (random.chance(0.6)) {
      server.disk.state = random.pick(["slow", "full", "failing", "hung", "refusing"] as const);
      stage.note(`=== the disk is ${server.disk.state}`);
      stage.count(`${server.disk.state} disk`);
      time.run(random.float() * 600);
      server.disk.state = "sound";
      // The next process finds pages in the kernel's cache that the disk lacks.
      if (random.chance(0.2)) {
        server.kill();
        time.run(REPLY_MS);
        server.start();
      }
      if (random.chance(0.5)) {
        stage.until(serves);
        time.run(random.float() * 200);
      }
    }
    const fault = random.pick(["kill", "power cut"]);
    stage.note(`=== ${fault}`);
    stage.count(fault);
    if (fault === "kill") server.kill();
    else server.cutPower();
    time.run(100);
    if (!isAlways && fault === "power cut")
      for (const client of clients) client.forgiveSince(soundUntilMs - EVERYSEC_LOSS_MS);
    server.start();
    stage.until(serves);
    for (const client of clients) client.check(server);
  }
  for (const client of clients) client.stop();
  if (random.chance(0.9)) return;
  // Until everything with a time to live has gone.
  time.run(1000);
  checkHeaps([server]);
  const digest = server.ask("DEBUG", "DIGEST");
  server.ask("SHUTDOWN");
  assert.equal(server.phase, "down");
  server.cutPower();
  server.start();
  stage.until(
    () =>
      serves() ??
      (server.ask("DEBUG", "DIGEST") === digest ? null : "a clean restart has changed the data"),
  );
}
