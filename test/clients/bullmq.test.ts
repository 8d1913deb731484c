/** BullMQ as it comes. Its scripts use nearly every type, cmsgpack, cjson and undeclared keys. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, type TestContext, test } from "node:test";
import {
  FlowProducer,
  type Job,
  type Processor,
  Queue,
  QueueEvents,
  Worker,
  type WorkerOptions,
} from "bullmq";
import { type Server, startZeroHop } from "../support/servers.ts";

let server: Server;
let connection: { host: string; port: number };
let queues = 0;

function closing<T extends { close(): Promise<void> }>(t: TestContext, part: T): T {
  t.after(() => part.close());
  return part;
}

function newQueue(t: TestContext): Queue {
  return closing(t, new Queue(`queue${++queues}`, { connection }));
}

/** Works until so many jobs are completed, and returns them in that order. */
async function work(
  queue: Queue,
  count: number,
  run: Processor = async () => {},
  options: Partial<WorkerOptions> = {},
): Promise<Job[]> {
  const worker = new Worker(queue.name, run, { connection, ...options });
  const done: Job[] = [];
  await new Promise((resolve, reject) => {
    worker.on("error", reject).on("completed", (job) => done.push(job) === count && resolve(null));
  }).finally(() => worker.close());
  return done;
}

const namesOf = (jobs: readonly Job[]): string[] => jobs.map(({ name }) => name);

describe("BullMQ", () => {
  before(async () => {
    server = await startZeroHop({ threads: 4 });
    connection = { host: "127.0.0.1", port: server.port };
  });

  after(() => server.stop());

  test("each of 500 jobs runs once, and its result is announced", async (t) => {
    const queue = newQueue(t);
    const events = closing(t, new QueueEvents(queue.name, { connection, lastEventId: "0" }));
    const working = work(queue, 500, async ({ data }) => data.n * 2, { concurrency: 20 });
    const jobs = await queue.addBulk(
      Array.from({ length: 500 }, (_, n) => ({ name: `${n}`, data: { n } })),
    );
    assert.equal(await jobs[499]!.waitUntilFinished(events), 998);
    assert.deepEqual(namesOf(await working).sort(), namesOf(jobs).sort());
    assert.deepEqual(await queue.getJobCounts("completed", "active"), {
      completed: 500,
      active: 0,
    });
  });

  test("priorities", async (t) => {
    const queue = newQueue(t);
    for (const priority of [3, 1, 2]) await queue.add(`${priority}`, {}, { priority });
    assert.deepEqual(namesOf(await work(queue, 3)), ["1", "2", "3"]);
  });

  test("a delay, and retries with a back-off", async (t) => {
    const queue = newQueue(t);
    await queue.add("late", {}, { delay: 100, attempts: 3, backoff: 20 });
    const [job] = await work(queue, 1, async ({ attemptsMade }) => assert.equal(attemptsMade, 2));
    assert.ok(job!.processedOn! - job!.timestamp >= 140);
  });

  test("a flow runs the parent last, with the results of its children", async (t) => {
    const queue = newQueue(t);
    const queueName = queue.name;
    const children = ["a", "b"].map((name) => ({ name, queueName }));
    await closing(t, new FlowProducer({ connection })).add({ name: "parent", queueName, children });
    const done = await work(
      queue,
      3,
      async (job) => job.name + Object.values(await job.getChildrenValues()).sort(),
    );
    assert.equal(done[2]!.returnvalue, "parenta,b");
  });

  test("a scheduler", async (t) => {
    const queue = newQueue(t);
    await queue.upsertJobScheduler("tick", { every: 50, limit: 3 });
    assert.deepEqual(namesOf(await work(queue, 3)), ["tick", "tick", "tick"]);
  });

  test("a rate limit", async (t) => {
    const queue = newQueue(t);
    for (let n = 0; n < 5; n++) await queue.add("limited", {});
    const began = Date.now();
    await work(queue, 5, undefined, { limiter: { max: 2, duration: 200 } });
    assert.ok(Date.now() - began >= 390);
  });

  test("the job of a worker that has gone is run by another", async (t) => {
    const queue = newQueue(t);
    const stuck = new Worker(queue.name, () => new Promise(() => {}), {
      connection,
      lockDuration: 100,
      skipStalledCheck: true,
      skipLockRenewal: true,
    });
    await Promise.all([once(stuck, "active"), queue.add("stalled", {})]);
    await stuck.close(true);
    const [job] = await work(queue, 1, undefined, { stalledInterval: 100 });
    assert.equal(job!.stalledCounter, 1);
  });
});
