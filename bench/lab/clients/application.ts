/**
 * An application of the experiment `clients`, in a process of its own. It appends numbers to a
 * list, waits in a blocking pop, and subscribes. With BullMQ, it adds jobs and runs them.
 */
import { once } from "node:events";
import { createRequire } from "node:module";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Cluster, ClusterOptions, Redis, RedisOptions } from "ioredis";
import type { RedisClientType, RedisClusterType } from "redis";
import * as forBullmq from "./bullmq-options.ts";
import * as forIoredis from "./ioredis-options.ts";
import {
  type ClientName,
  inboxOf,
  JOB_VARIABLE,
  type Job,
  jobIdOf,
  type Listener,
  listOf,
  QUEUE,
  type Report,
} from "./job.ts";
import * as forNodeRedis from "./node-redis-options.ts";
import { keepProbing, type Run, supervise } from "./supervise.ts";

const WRITE_GAP_MS = 100;
const POP_SECONDS = 2;
const QUORUM_NAME = "mymaster";

/** The clients stay out of the lab's bundle, and each process loads only its own. */
const load = createRequire(import.meta.url);
const ignore = (): void => {};
const report = (what: Report): void => void process.send!(what);
const failed = (): void => report({ kind: "failed", atMs: Date.now() });
const hearing = (by: Listener) => (word: unknown) => report({ kind: "heard", by, word: `${word}` });

/** Like a web server, it begins each write on time, whatever has become of the earlier ones. */
function keepWriting(write: (n: number, beganMs: number) => Promise<unknown>): void {
  let next = 0;
  setInterval(() => {
    const n = next++;
    write(n, Date.now()).then(() => report({ kind: "acknowledged", n }), failed);
  }, WRITE_GAP_MS);
}

async function work(
  push: (value: string) => Promise<unknown>,
  pop: () => Promise<string | undefined>,
): Promise<never> {
  keepWriting(async (n, beganMs) => {
    await push(`${n}`);
    report({ kind: "done", n, beganMs, atMs: Date.now() });
  });
  for (;;) {
    try {
      const word = await pop();
      if (word !== undefined) hearing("pop")(word);
    } catch {
      failed();
      await delay(WRITE_GAP_MS);
    }
  }
}

function redisOptionsOf(job: Job, guide: Record<"plain" | "sentinel", RedisOptions>): RedisOptions {
  const { isConfigured, mode, nodes } = job;
  if (mode === "plain") return { ...nodes[0], ...(isConfigured && guide.plain) };
  return { name: QUORUM_NAME, sentinels: nodes, ...(isConfigured && guide.sentinel) };
}

function openCluster({ isConfigured, nodes }: Job, more: ClusterOptions = {}): Cluster {
  const { Cluster } = load("ioredis") as typeof import("ioredis");
  const options = { ...(isConfigured && forIoredis.cluster), ...more };
  return new Cluster(nodes, options as object).on("error", ignore);
}

async function withIoredis(job: Job): Promise<void> {
  const { Redis } = load("ioredis") as typeof import("ioredis");
  const open = (): Redis | Cluster =>
    job.mode === "cluster"
      ? openCluster(job)
      : new Redis(redisOptionsOf(job, forIoredis) as object).on("error", ignore);
  const [writer, popper, subscriber] = [open(), open(), open()];
  subscriber.on("message", (_: string, word: string) => hearing("channel")(word));
  await subscriber.subscribe(job.name);
  if (subscriber instanceof Redis && job.isConfigured) forIoredis.keepPinging(subscriber);
  if (job.mode === "cluster") {
    const sharded = openCluster(job, { shardedSubscribers: true });
    await once(sharded, "ready");
    sharded.on("smessage", (_: string, word: string) => hearing("shard channel")(word));
    await sharded.ssubscribe(job.name);
  }
  await work(
    (value) => writer.rpush(listOf(job), value),
    async () => (await popper.blpop(inboxOf(job), POP_SECONDS))?.[1],
  );
}

/** The three kinds of client have the same methods for all that the application does. */
type NodeRedis = RedisClientType & Pick<RedisClusterType, "sSubscribe">;

function createNodeRedis({ isConfigured, mode, nodes }: Job): NodeRedis {
  const { createClient, createCluster, createSentinel } = load("redis") as typeof import("redis");
  const rootNodes = nodes.map((socket) => ({ socket }));
  const sentinel = { name: QUORUM_NAME, sentinelRootNodes: nodes };
  const create = {
    plain: () => createClient(rootNodes[0]),
    sentinel: () => createSentinel({ ...(isConfigured && forNodeRedis.sentinel), ...sentinel }),
    cluster: () => createCluster({ ...(isConfigured && forNodeRedis.cluster), rootNodes }),
  }[mode];
  return (create() as unknown as NodeRedis).on("error", ignore);
}

async function withNodeRedis(job: Job): Promise<void> {
  const isSupervised = job.isConfigured && job.mode !== "sentinel";
  const open = async (setUp?: (client: NodeRedis) => Promise<void>): Promise<Run<NodeRedis>> => {
    if (isSupervised) return supervise(() => createNodeRedis(job), setUp);
    const client = createNodeRedis(job);
    await client.connect();
    await setUp?.(client);
    return (call) => call(client);
  };
  const [writer, popper] = [await open(), await open()];
  const subscriber = await open(async (client) => {
    await client.subscribe(job.name, hearing("channel"));
    if (job.mode === "cluster") await client.sSubscribe(job.name, hearing("shard channel"));
  });
  if (isSupervised) keepProbing(subscriber, job.mode === "cluster" ? [`${job.name}:probe`] : []);
  await work(
    (value) => writer((client) => client.rPush(listOf(job), value)),
    async () => (await popper((client) => client.blPop(inboxOf(job), POP_SECONDS)))?.element,
  );
}

async function withBullmq(job: Job): Promise<void> {
  const { Queue, Worker } = load("bullmq") as typeof import("bullmq");
  type Data = { n: number; beganMs: number };
  const isCluster = job.mode === "cluster";
  const options = () => ({
    prefix: job.name,
    connection: (isCluster ? openCluster(job) : redisOptionsOf(job, forBullmq)) as Cluster,
  });
  const queue = new Queue<Data>(QUEUE, options()).on("error", ignore);
  const worker = new Worker<Data>(
    QUEUE,
    async ({ data }) => report({ kind: "done", ...data, atMs: Date.now() }),
    { ...options(), ...(isCluster && job.isConfigured && forBullmq.clusterWorker) },
  ).on("error", failed);
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  keepWriting((n, beganMs) => queue.add("job", { n, beganMs }, { jobId: jobIdOf(n) }));
}

async function withOurs(job: Job): Promise<void> {
  const { ClusterClient } = await import("../../../src/client/routing/cluster-client.ts");
  const { host, port } = job.nodes[0]!;
  const client = await ClusterClient.connect(host, port);
  await client.subscribe(job.name, hearing("channel"));
  if (job.mode === "cluster") await client.ssubscribe(job.name, hearing("shard channel"));
  await work(
    (value) => client.rpush(listOf(job), value),
    async () => (await client.blpop(inboxOf(job), { timeout: POP_SECONDS }))?.[1],
  );
}

const APPLICATIONS: Record<ClientName, (job: Job) => Promise<void>> = {
  ioredis: withIoredis,
  "node-redis": withNodeRedis,
  BullMQ: withBullmq,
  ClusterClient: withOurs,
};

/** This file, or the lab's bundle if it is a part of that. */
export const APPLICATION_FILE: string = fileURLToPath(import.meta.url);

const given = process.env[JOB_VARIABLE];
if (given !== undefined) {
  const job = JSON.parse(given) as Job;
  process.on("disconnect", () => process.exit());
  await APPLICATIONS[job.client](job);
  // In the bundle, the lab's own main program would run next.
  await new Promise(ignore);
}
