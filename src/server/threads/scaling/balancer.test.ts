import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../base/random.ts";
import { ReplicationStatus } from "../../../observe/replication-status.ts";
import { ThreadLoads } from "../../../observe/thread-loads.ts";
import { makeSharedState } from "../shared-state.ts";
import { Balancer } from "./balancer.ts";
import { SAMPLE_MS, Scaler } from "./scaler.ts";

/** The most threads that a server asks for, while its only thread is fully busy without clients. */
function threadsWanted(isReplica: boolean, logBytesOfSamples: readonly number[]): number {
  const shared = makeSharedState({
    ...{ threads: 4, shards: 4, commands: 1, clientRows: 1, owners: 0, chunkBytes: 1 << 20 },
    ...{ memoryLimit: 0, unixMs: 0, random: new Random(1), checked: false },
  });
  const [loads, status] = [
    new ThreadLoads(shared.loads),
    new ReplicationStatus(shared.replication),
  ];
  loads.threads = [0];
  let nowMs = 0;
  const wanted: number[] = [];
  const balancer = new Balancer({
    shared,
    policy: new Scaler(shared.threads),
    workers: { growTo: (count) => wanted.push(count), mayGrow: true, order() {}, retire() {} },
    clock: { monotonicMs: () => nowMs },
    cpuMs: () => nowMs,
    machineIdleMs: () => nowMs,
    isReplica: () => isReplica,
  });
  for (const bytes of logBytesOfSamples) {
    nowMs += SAMPLE_MS;
    status.set("log_end", status.get("log_end") + bytes);
    loads.report(0, 1, nowMs + SAMPLE_MS, false);
    balancer.step();
  }
  return Math.max(...wanted);
}

test("a busy replica gets threads for its log only while it applies that log", () => {
  const stream = [1e6, 1e6, 1e6, 1e6, 1e6];
  assert.equal(threadsWanted(true, stream), 2);
  assert.equal(threadsWanted(false, stream), 1, "a primary");
  assert.equal(threadsWanted(true, [0, 0, 0, 0, 0]), 1, "an idle primary");
  assert.equal(threadsWanted(true, [0, 0, 0, 14, 0]), 1, "its PING");
});
