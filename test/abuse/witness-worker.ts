/**
 * The thread of a witness (witness.ts): one connection with ordinary work, so that neither a busy
 * client beside it nor its garbage counts as the server's time. Any message ends it.
 */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { Histogram } from "../../bench/histogram.ts";
import { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { Stalls } from "../support/stalls.ts";
import type { Witnessed, WitnessTask } from "./witness.ts";

const {
  address,
  pid,
  name,
  mayBeFull = false,
  flushes = 0,
  pauseMs = 1,
} = workerData as WitnessTask;
const port = parentPort as NonNullable<typeof parentPort>;
let running = true;
port.once("message", () => {
  running = false;
});

const client = await RespClient.connect(address);
const times = new Histogram();
const stalls = new Stalls(pid);
let kept = show((await client.call("GET", name)).reply);
let losses = 0;
for (let round = 0; running; round++) {
  stalls.begin();
  const startedAt = performance.now();
  const [set, get, ping] = await client.pipeline([
    ["SET", name, round],
    ["GET", name],
    ["PING", round],
  ]);
  const ms = performance.now() - startedAt;
  times.record(Math.max(0, ms - stalls.withheldMs()) * 1e6);
  const isRefused = mayBeFull && set !== undefined && /^-OOM /.test(show(set.reply));
  if (!isRefused) {
    assert.equal(set && show(set.reply), "+OK");
    kept = `$"${round}"`;
  }
  const value = show(get!.reply);
  if (value !== kept && value === "$nil" && ++losses <= flushes) kept = value;
  assert.equal(value, kept);
  assert.equal(ping && show(ping.reply), `$"${round}"`);
  if (round === 0) port.postMessage("at work");
  await delay(pauseMs);
}
await client.call("DEL", name);
client.close();
stalls.stop();
const seen: Witnessed = {
  rounds: times.count,
  p99Ms: times.percentileNs(0.99) / 1e6,
  slowestMs: times.maxNs / 1e6,
};
port.postMessage(seen);
