/** Drawn BullMQ scenarios end under `runQueues` as they do on Redis in real time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FlowProducer, type Job, type JobsOptions, Queue, Worker } from "bullmq";
import { startServer } from "../../src/testing/server.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeeds } from "../support/random.ts";
import { startReference } from "../support/servers.ts";

/** `failures` are its first attempts. `next` is the queue to which its processor adds a job. */
type Task = {
  readonly queue: number;
  readonly failures: number;
  readonly next: number | null;
  readonly opts: JobsOptions;
};

type Scenario = {
  /** What tells the two queues apart. */
  readonly by: "name" | "prefix" | "db";
  readonly workers: readonly { queue: number; concurrency: number; max: number | null }[];
  readonly tasks: readonly Task[];
  readonly hasFlow: boolean;
};

const WINDOW_MS = 60;

function draw(random: Random): Scenario {
  const by = random.pick(["name", "prefix", "db"] as const);
  const workers = [0, 1, ...(random.chance(0.5) ? [0] : [])].map((queue) => ({
    queue,
    concurrency: random.between(1, 3),
    max: random.pick([null, 2, 100]),
  }));
  const tasks = Array.from({ length: random.between(3, 7) }, () => ({
    queue: random.below(2),
    failures: random.pick([0, 0, 1, 3]),
    next: random.chance(0.3) ? random.below(2) : null,
    opts: {
      attempts: random.between(1, 3),
      backoff: random.pick([0, 30]),
      delay: random.pick([0, 0, 20, 90]),
      priority: random.below(3),
      removeOnComplete: random.chance(0.5),
      removeOnFail: random.chance(0.5),
    },
  }));
  return { by, workers, tasks, hasFlow: by !== "db" && random.chance(0.5) };
}

/** Starts a scenario. `ends` gets each job's name and result, and `attempts` each try's name. */
async function begin({ by, hasFlow, tasks, workers: plans }: Scenario, port: number, id: number) {
  const places = [0, 1].map((at) => ({
    name: `q${id}-${by === "name" ? at : 0}`,
    prefix: `p${by === "prefix" ? at : 0}`,
    connection: { host: "127.0.0.1", port, db: by === "db" ? at : 0 },
  }));
  const queues = places.map(({ name, ...options }) => new Queue(name, options));
  const [attempts, ends] = [[] as string[], [] as string[]];
  const allEnded = Promise.withResolvers<void>();
  let left = tasks.length + (hasFlow ? 2 : 0);
  const process = async ({ attemptsMade, data, name }: Job<Partial<Task>>): Promise<void> => {
    attempts.push(name);
    if (attemptsMade < (data.failures ?? 0)) throw new Error("no");
    if (typeof data.next !== "number") return;
    left++;
    await queues[data.next]!.add(`after ${name}`, {}, { delay: 10 });
  };
  const end = (line: string): void => {
    ends.push(line);
    if (--left === 0) allEnded.resolve();
  };
  const workers = plans.map(({ concurrency, max, queue }) => {
    const { name, ...options } = places[queue]!;
    const limit = max === null ? {} : { limiter: { max, duration: max > 2 ? 60_000 : WINDOW_MS } };
    // Two workers share one counter, whose window the first job sets.
    const isAlone = plans.filter((plan) => plan.queue === queue).length === 1;
    return new Worker(name, process, {
      ...options,
      concurrency,
      ...(isAlone || max === 2 ? limit : {}),
    })
      .on("completed", (job) => end(`${job.name} completed`))
      .on("failed", (job) => job!.finishedOn && end(`${job!.name} failed`));
  });
  for (const [at, task] of tasks.entries())
    await queues[task.queue]!.add(`job ${at}`, task, task.opts);
  const flows = new FlowProducer({ connection: places[0]!.connection });
  const [parent, child] = places.map(({ name, prefix }) => ({ queueName: name, prefix }));
  if (hasFlow)
    await flows.add({
      ...parent!,
      name: "parent",
      children: [{ ...child!, name: "child", opts: { delay: 40 } }],
    });
  const close = () => Promise.all([...workers, ...queues, flows].map((one) => one.close()));
  return { allEnded: allEnded.promise, attempts, close, ends, queues, workers };
}

test("scenarios with two queues end as in real time, and no later", needs("redis-8"), async (t) => {
  const reference = await startReference();
  t.after(() => reference.stop());
  await using server = await startServer();
  for (const seed of testSeeds(isLong ? 40 : 4)) {
    const scenario = draw(new Random(seed));
    const beganMs = Date.now();
    const real = await begin(scenario, (reference.address as { port: number }).port, seed);
    await real.allEnded;
    const realMs = Date.now() - beganMs;
    await real.close();

    t.mock.timers.enable({ apis: ["Date"], now: beganMs });
    const { attempts, close, queues, workers } = await begin(scenario, server.port, seed);
    const setTime = (ms: number) => t.mock.timers.setTime(ms);
    const ran = await server
      .runQueues(queues, { setTime, workers, timeoutMs: 60_000 })
      .finally(close);
    const fakeMs = Date.now() - beganMs;
    t.mock.timers.reset();

    const text = `${seedText(seed)}: ${JSON.stringify(scenario)}`;
    const ends = Object.entries(ran).flatMap(([end, jobs]) =>
      jobs.map(({ name }: Job) => `${name} ${end}`),
    );
    assert.deepEqual(
      [attempts.sort(), ends.sort()],
      [real.attempts.sort(), real.ends.sort()],
      text,
    );
    // Another order of the jobs can cost a window or two of a rate limit.
    assert.ok(fakeMs <= realMs + 3 * WINDOW_MS, `${text}: ${fakeMs} ms, and ${realMs} on Redis`);
  }
});
