/** Steps of the stories about planned stops. */
import assert from "node:assert/strict";
import { writersOf } from "../nodes/checks.ts";
import type { Directives, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { cluster } from "./shard.ts";

export const SHORT_TIMEOUT_MS = 1000;
/** With factor 0, a replica stands however old its data is. */
export const EAGER: Directives = {
  "cluster-node-timeout": SHORT_TIMEOUT_MS,
  "cluster-replica-validity-factor": 0,
};

/** Returns how long the server took to exit. */
export function exited(stage: Stage, server: SimServer): number {
  const sinceMs = stage.time.nowMs;
  stage.until(() => (server.hasExited ? null : `${server.name} still runs`));
  return stage.time.nowMs - sinceMs;
}

export function stop(stage: Stage, server: SimServer, ...words: string[]): number {
  server.open(0).send([["SHUTDOWN", ...words]]);
  return exited(stage, server);
}

export function logged({ events }: Stage, pattern: RegExp): string[] {
  return events.filter((event) => pattern.test(event));
}

/** Runs in steps of a tenth of a millisecond, until the log has such a line. */
export function runUntilLogged(stage: Stage, pattern: RegExp): void {
  const from = stage.events.length;
  for (let steps = 0; !stage.events.slice(from).some((event) => pattern.test(event)); steps++) {
    assert(steps < 100_000, `nobody logs ${pattern}`);
    stage.time.run(0.1);
  }
}

/** A cluster of four, whose replica is stopped and misses the write of "new". */
export function staleReplica(directives: Directives = {}): ReturnType<typeof cluster> {
  const shard = cluster(4, { ...EAGER, ...directives }, 1);
  stop(shard.stage, shard.replica);
  assert.equal(shard.primary.ask("SET", "{b}", "new"), "OK");
  return shard;
}

/** Nobody is elected until the primary is back, with its last write. */
export function assertAwaited({
  primary,
  servers,
  stage,
  writer,
}: Pick<ReturnType<typeof cluster>, "primary" | "servers" | "stage" | "writer">): void {
  for (const server of servers) if (server !== primary && server.phase === "down") server.start();
  stage.time.run(6 * SHORT_TIMEOUT_MS);
  assert.deepEqual(
    writersOf(servers, "{b}").map(({ name }) => name),
    [],
  );
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
}
