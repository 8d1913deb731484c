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
    return name.length;
  };
  const setTime = (ms: number) => t.mock.timers.setTime(ms);
  return {
    ran,
    server,
    setTime,
    queueOf: (name: string, options = {}) => open(new Queue(name, { connection, ...options })),
    workerOf: (name: string, options = {}, process: (job: Job) => Promise<unknown> = handle) =>
      open(new Worker(name, process, { connection, ...options })),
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

test("keeps to the rate limit of a worker that it is not given", async (t) => {
  const { queueOf, run, workerOf } = await start(t);
  const queue = queueOf("mail");
  await queue.addBulk(Array.from({ length: 5 }, () => ({ name: "mail", data: {} })));
  workerOf("mail", { limiter: { max: 2, duration: 300 } });
  const { completed } = await run(queue, { timeoutMs: 10_000 });
  const windows = completed.map(({ finishedOn }) => Math.floor((finishedOn - START) / 300));
  assert.deepEqual(windows, [0, 0, 1, 1, 2]);
});

test("sees no rate limit before its jobs are used up", async (t) => {
  const { queueOf, ran, run, setTime, workerOf } = await start(t);
  const queue = queueOf("mail");
  const workers = [workerOf("mail", { limiter: { max: 3, duration: HOUR } })];
  await queue.add("now", {});
  await queue.add("soon", {}, { delay: MINUTE });
  await run(queue, { workers, forMs: 0 });
  setTime(START + MINUTE);
  await run(queue, { workers, forMs: 0 });
  assert.deepEqual(ran, ["now 0", "soon 1"]);
  await workers[0]!.close();
  await queue.add("orphan", {});
  await assert.rejects(run(queue, { workers, forMs: 1, timeoutMs: 50 }), /but no worker/);
});

test("counts each attempt as progress", async (t) => {
  const { queueOf, run, workerOf } = await start(t);
  const queue = queueOf("mail");
  workerOf("mail", {}, () => delay(50).then(() => Promise.reject(new Error("no"))));
  await queue.add("flaky", {}, { attempts: 30 });
  assert.equal((await run(queue, { timeoutMs: 1000 })).failed.length, 1);
});

test("resolves with each job that has ended, once, though BullMQ keeps no trace", async (t) => {
  const { queueOf, run, workerOf } = await start(t);
  const defaultJobOptions = { removeOnComplete: true, removeOnFail: true };
  const queue = queueOf("mail", { defaultJobOptions, streams: { events: { maxLen: 50 } } });
  workerOf("mail", { concurrency: 50 });
  await queue.add("flaky", {}, { attempts: 2, backoff: MINUTE });
  await queue.add("later", {}, { delay: HOUR });
  const job = { queueName: "mail", id: "1", name: "flaky", finishedOn: START + MINUTE };
  assert.deepEqual(await run([queue, queue], { forMs: 2 * MINUTE }), {
    completed: [],
    failed: [{ ...job, failedReason: "no" }],
  });
  assert.deepEqual(await run(queue), {
    completed: [{ ...job, id: "2", name: "later", finishedOn: START + HOUR, returnvalue: 5 }],
    failed: [],
  });
  await queue.addBulk(
    Array.from({ length: 200 }, () => ({ name: "n", data: {}, opts: { delay: 1 } })),
  );
  assert.equal((await run(queue)).completed.length, 200);
  assert.equal((await queue.getMeta()).maxLenEvents, 50);
});

for (const isGiven of [false, true])
  test(`recovers the job of a crashed worker${isGiven ? " that it is given" : ""}`, async (t) => {
    const { queueOf, ran, run, workerOf } = await start(t);
    const queue = queueOf("mail");
    const taken = Promise.withResolvers<void>();
    const crashed = workerOf(
      "mail",
      { lockDuration: MINUTE },
      () => new Promise(() => taken.resolve()),
    );
    await queue.add("lost", {});
    await taken.promise;
    await crashed.close(true);
    const workers = [workerOf("mail"), ...(isGiven ? [crashed] : [])];
    await queue.add("other", {});
    await run(queue, { workers, forMs: MINUTE / 2 });
    assert.deepEqual(ran, ["other 0"]);
    await run(queue, { workers });
    assert.deepEqual(ran, ["other 0", "lost 1"]);
  });

test("leaves the slow job of a worker that it is not given", async (t) => {
  const { queueOf, ran, run, workerOf } = await start(t);
  const queue = queueOf("mail");
  const taken = Promise.withResolvers<void>();
  workerOf("mail", {}, () => delay(400, taken.resolve()));
  await queue.add("slow", {});
  await taken.promise;
  const { completed } = await run(queue, { workers: [workerOf("mail")] });
  assert.deepEqual([ran, completed.length, Date.now()], [[], 1, START]);
});

test("names a parent that is stuck for good", async (t) => {
  const { flows, queueOf, run, workerOf } = await start(t);
  const [orders, parts] = [queueOf("orders"), queueOf("parts")];
  workerOf("parts");
  const children = [{ name: "flaky", queueName: "parts", opts: { jobId: "bolt", delay: HOUR } }];
  await flows().add({ name: "ship", queueName: "orders", opts: { jobId: "o1" }, children });
  await assert.rejects(
    run(orders),
    /Job o1 \("ship"\) .*"orders" .*parts:bolt, whose queue was not/,
  );
  await assert.rejects(run([orders, parts]), /Job o1 .* for good .*bolt, which has failed: no/);
  assert.equal((await run([orders, parts], { forMs: 0 })).failed[0]!.id, "bolt");
});

test("refuses a BullMQ whose internals it does not know", async (t) => {
  const { queueOf, run, workerOf } = await start(t);
  const queue = queueOf("mail");
  const later = Object.create(queue, { metaValues: { value: { version: "bullmq:7.0.0" } } });
  await assert.rejects(run(later), /knows BullMQ 5.20 to 6, .* is of bullmq:7.0.0/);
  for (const field of ["abortDelayController", "moveStalledJobsToWait"]) {
    const workers = [Object.create(workerOf("mail"), { [field]: { value: undefined } })];
    await assert.rejects(run(queue, { workers }), /Workers of BullMQ 5.20 to 6/);
  }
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
