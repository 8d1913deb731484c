/** `runQueues`: BullMQ's jobs run at their times, and what keeps them from running is named. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { FlowProducer, type Job, Queue, Worker } from "bullmq";
import { Cluster } from "ioredis";
import { startCluster } from "../../src/testing/cluster.ts";
import { startServer } from "../../src/testing/server.ts";
import type { RunQueuesOptions } from "../../src/testing/types.ts";

const START = Date.UTC(2027, 0, 1);
const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];

/** `ran` has each job's name and minute. */
async function start(t: TestContext, isCluster = false) {
  t.mock.timers.enable({ apis: ["Date"], now: START });
  const server = await (isCluster ? startCluster({ replicas: 0 }) : startServer());
  const cluster = "seeds" in server && new Cluster(server.seeds);
  const connection =
    "seeds" in server ? (cluster as Cluster) : { host: server.host, port: server.port, db: 2 };
  const opened: { close(): Promise<void> }[] = [];
  const open = <T extends (typeof opened)[0]>(thing: T): T => {
    opened.push(thing);
    return thing;
  };
  t.after(async () => {
    await Promise.all(opened.map((thing) => thing.close()));
    if (cluster) cluster.disconnect();
    await server.stop();
  });
  const ran: string[] = [];
  const handle = async ({ name }: Job) => {
    await delay(5);
    ran.push(`${name} ${(Date.now() - START) / MINUTE}`);
    if (name === "flaky") throw new Error("no");
  };
  const setTime = (ms: number) => t.mock.timers.setTime(ms);
  return {
    ran,
    server,
    queueOf: (name: string) => open(new Queue(name, { connection })),
    workerOf: (name: string, options = {}) =>
      open(new Worker(name, handle, { connection, ...options })),
    flows: () => open(new FlowProducer({ connection })),
    run: (queues: Queue | Queue[], options: RunQueuesOptions = {}) =>
      server.runQueues(queues, { setTime, timeoutMs: 60_000, ...options }),
  };
}

for (const isCluster of [false, true])
  test(`runs delays and backoffs until no job is left${isCluster ? ", on a cluster" : ""}`, async (t) => {
    const { queueOf, ran, run, workerOf } = await start(t, isCluster);
    const queue = queueOf("{mail}");
    workerOf("{mail}");
    await queue.add("later", {}, { delay: HOUR });
    await queue.add("flaky", {}, { attempts: 3, backoff: { type: "exponential", delay: MINUTE } });
    await run(queue);
    assert.deepEqual(ran, ["flaky 0", "flaky 1", "flaky 3", "later 60"]);
  });

test("runs a scheduler through a week, and the server's clock keeps up", async (t) => {
  const { queueOf, ran, run, server, workerOf } = await start(t);
  const queue = queueOf("mail");
  workerOf("mail");
  await queue.upsertJobScheduler("daily", { pattern: "0 9 * * *", tz: "UTC" });
  await assert.rejects(run(queue), /scheduler "daily" of the queue "mail" never ends/);
  await run(queue, { forMs: 7 * DAY });
  assert.deepEqual(
    ran,
    Array.from({ length: 7 }, (_, day) => `daily ${(day * 24 + 9) * 60}`),
  );
  const [seconds] = ("store" in server && server.store!.call("TIME")) as string[];
  assert.deepEqual([Date.now(), Number(seconds) * 1000], [START + 7 * DAY, START + 7 * DAY]);
});

test("runs a flow across queues", async (t) => {
  const { flows, queueOf, ran, run, workerOf } = await start(t);
  workerOf("parts");
  workerOf("orders");
  const children = [1, 2].map((n) => ({
    name: "part",
    queueName: "parts",
    opts: { delay: n * HOUR },
  }));
  await flows().add({ name: "order", queueName: "orders", children });
  await run([queueOf("orders"), queueOf("parts")]);
  assert.deepEqual(ran, ["part 60", "part 120", "order 120"]);
});

for (const concurrency of [1, 3])
  test(`keeps to a rate limit, with a concurrency of ${concurrency}`, async (t) => {
    const { queueOf, ran, run, workerOf } = await start(t);
    const queue = queueOf("mail");
    await queue.addBulk(Array.from({ length: 5 }, () => ({ name: "mail", data: {} })));
    const workers = [workerOf("mail", { concurrency, limiter: { max: 2, duration: HOUR } })];
    await run(queue, { workers, forMs: HOUR / 2 });
    assert.equal(ran.length, 2);
    await run(queue, { workers });
    assert.deepEqual(ran, ["mail 0", "mail 0", "mail 60", "mail 60", "mail 120"]);
  });

test("names what keeps a job from running", async (t) => {
  const { queueOf, run, server, workerOf } = await start(t);
  const queue = queueOf("mail");
  await queue.add("later", {}, { delay: HOUR });
  await assert.rejects(server.runQueues(queue), /must move a fake Date/);
  await assert.rejects(run(queue, { timeoutMs: 50 }), /"mail" has jobs to run, but no worker/);
  await queue.pause();
  await assert.rejects(run(queue), /"mail" has jobs to run, but is paused/);
  await queue.resume();
  const worker = workerOf("mail", { autorun: false });
  await worker.getNextJob("token");
  await assert.rejects(run(queue, { timeoutMs: 50 }), /Job 1 of the queue "mail" is still active/);
  await assert.rejects(run(worker as never), TypeError);
  const other = await startServer();
  t.after(() => other.stop());
  await assert.rejects(other.runQueues(queue), /uses another server/);
});
