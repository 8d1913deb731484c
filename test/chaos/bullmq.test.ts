/** BullMQ as it comes, on a cluster with `min-sync-replicas` whose primaries are cut off. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { Cluster } from "ioredis";
import { isLong, needsOurs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { Deployment } from "./deployment.ts";
import type { ChaosNode } from "./node.ts";
import { syncMode } from "./sync-modes.ts";

const seed = testSeed(1);
const FAILOVERS = Number(process.env["ZEROHOP_ROUNDS"] ?? (isLong ? 50 : 3));
const LANE = "{b}";
const PRODUCERS = 4;
const PAUSE_MS = 100;

/** Clients still reach the primary. It is cut off in one direction or both, and may be killed. */
async function failOver(deployment: Deployment, old: ChaosNode, random: Random): Promise<void> {
  const isDeaf = random.chance(0.5);
  const repair = deployment.network.cutOneWay(
    (from, to) => from === old.index || (isDeaf && to === old.index),
  );
  const isKilled = random.chance(0.3);
  await delay(random.below(500));
  if (isKilled) await old.end("SIGKILL");
  await deployment.until(async () => {
    const states = await Promise.all(
      deployment.peersOf(old).map((node) => node.info("sync_state")),
    );
    return states.includes("ok") ? null : `the replicas of ${old.name} say ${states}`;
  });
  repair();
  if (isKilled) await old.start();
}

test(`every job whose add returned is completed (${seedText(seed)})`, needsOurs(), async (t) => {
  const random = new Random(seed);
  const mode = { ...syncMode("cluster", 1, [[0, 3, 4], [1], [2]]), lanes: [LANE] };
  const deployment = new Deployment(mode, (line) => t.diagnostic(line));
  let keepsFiles = true;
  const closers: (() => unknown)[] = [() => deployment.stop(keepsFiles)];
  t.after(async () => {
    for (const close of closers.toReversed()) await close();
  });
  await deployment.start(random);
  t.diagnostic(`logs, kept after a failure: ${deployment.nodes.map(({ dir }) => dir).join(" ")}`);
  await deployment.settle();
  const seeds = deployment.nodes.map(({ publicPort }) => ({ host: "127.0.0.1", port: publicPort }));
  // If its ready check meets a cluster that is down, ioredis never settles `connect()`, with Redis
  // too. A worker that reconnects during a failover would wait for that for ever.
  const redisOptions = { maxRetriesPerRequest: null };
  // By default it gives up after 16 redirects, and BullMQ then marks a finished job as failed.
  const patience = { maxRedirections: 1000, retryDelayOnMoved: 50 };
  const connection = new Cluster(seeds, { enableReadyCheck: false, redisOptions, ...patience });
  const options = { connection, prefix: LANE };
  const queue = new Queue("jobs", options);
  const stalls = { lockDuration: 5000, stalledInterval: 2000, maxStalledCount: 1000 };
  // A worker disconnects when a wait outlasts `drainDelay`. If a MOVED arrives just then, ioredis
  // stays "disconnecting" for ever, with Redis too. So the delay must be longer than a failover.
  const pace = { concurrency: 8, drainDelay: 60 };
  const worker = new Worker("jobs", async () => {}, { ...options, ...stalls, ...pace });
  connection.on("error", () => {});
  queue.on("error", () => {});
  worker.on("error", () => {});
  const added: string[] = [];
  let [last, isOver] = [0, false];
  closers.push(
    () => connection.disconnect(),
    () => worker.close(true),
    () => (isOver = true),
  );
  const produce = async (): Promise<void> => {
    while (!isOver) {
      // The server's counter would give the id of a lost job to another.
      const jobId = `job${++last}`;
      await queue.add("job", {}, { jobId }).then(
        () => added.push(jobId),
        () => {},
      );
      await delay(PAUSE_MS);
    }
  };
  const producers = Array.from({ length: PRODUCERS }, produce);
  for (let n = 0; n < FAILOVERS; n++) {
    const before = added.length;
    await deployment.until(async () =>
      added.length > before + PRODUCERS ? null : "no job is added",
    );
    await failOver(deployment, (await deployment.settle()).get(LANE)!, random);
  }
  await deployment.settle();
  isOver = true;
  await Promise.all(producers);
  await deployment.until(async () => {
    const completed = new Set(await queue.getRanges(["completed"], 0, -1));
    const missing = added.filter((id) => !completed.has(id));
    if (missing.length === 0) return null;
    const first = await queue.getJob(missing[0]!);
    return `not completed: ${missing.slice(0, 10)} (${first ? first.failedReason : "lost"})`;
  });
  t.diagnostic(`${added.length} of ${last} jobs were added through ${FAILOVERS} failovers`);
  assert.ok(added.length > FAILOVERS);
  keepsFiles = false;
});
