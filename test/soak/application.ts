/** The clients of a soak run: a web application's traffic, a ledger of writes, and BullMQ. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { applicationMix, type MixOptions, type Request } from "../../bench/application/mix.ts";
import type { ClientOptions } from "./quorum.ts";

const CLIENTS = 4;
const BATCH = 20;
const BATCHES_PER_CONNECTION = 40;
/** Bounds the load to 2,000 requests and 25 jobs a second. */
const PAUSE_MS = 40;
/** What a client may be told while the primary changes. */
const OF_FAILOVER = [
  /READONLY|UNBLOCKED|EXECABORT|NOREPLICAS|MISDIRECTED/,
  /ECONNRESET|EPIPE|Connection is closed|Command aborted|All sentinels are unreachable/,
];

export class Application {
  requests = 0;
  /** Jobs that were added, and have not run yet. */
  readonly openJobs: Set<string> = new Set();
  /** Each acknowledged write has set the next bit of the key "ledger". */
  private writes = 0;
  private jobs = 0;
  private failure: Error | undefined;
  private readonly options: ClientOptions;
  private readonly redis: Redis;
  private readonly queue: Queue;
  private readonly worker: Worker;

  constructor(options: ClientOptions) {
    this.options = options;
    this.redis = this.connect();
    // The check would also warn that the server evicts.
    const common = { connection: this.redis, skipVersionCheck: true };
    const stalls = { stalledInterval: 5000, maxStalledCount: 1000 };
    this.queue = new Queue("{jobs}", common).on("error", this.noteError);
    this.worker = new Worker("{jobs}", async ({ id }) => this.openJobs.delete(id!), {
      ...common,
      ...stalls,
      concurrency: 4,
    }).on("error", this.noteError);
  }

  private readonly noteError = (error: Error): void => {
    if (!OF_FAILOVER.some((texts) => texts.test(error.message))) this.failure ??= error;
  };

  private connect(): Redis {
    return new Redis(this.options).on("error", this.noteError);
  }

  /** Fills the cache, so that it evicts from the first round on. */
  async fill(bytes: number): Promise<void> {
    const value = "v".repeat(20_000);
    for (let n = 0; n < bytes / value.length; n++)
      await this.redis.set(`old:${n}`, value, "EX", 600);
  }

  /** Sends traffic for as long as `work` takes. */
  async runDuring(mix: MixOptions, work: () => Promise<void>): Promise<void> {
    const nextRequest = applicationMix(mix);
    let isOver = false;
    const repeat = async (step: () => Promise<void>, limit = Infinity): Promise<void> => {
      for (let n = 0; n < limit && !isOver; n++)
        await Promise.all([step().catch(this.noteError), delay(PAUSE_MS)]);
    };
    const visit = async (): Promise<void> => {
      while (!isOver) {
        const redis = this.connect();
        await repeat(
          () => this.send(redis, Array.from({ length: BATCH }, nextRequest)),
          BATCHES_PER_CONNECTION,
        );
        redis.disconnect();
      }
    };
    await Promise.all([
      work().finally(() => (isOver = true)),
      repeat(() => this.redis.setbit("ledger", this.writes, 1).then(() => void this.writes++)),
      repeat(() => this.addJob()),
      ...Array.from({ length: CLIENTS }, visit),
    ]);
    assert.ifError(this.failure);
  }

  private async send(redis: Redis, requests: readonly Request[]): Promise<void> {
    const pipeline = redis.pipeline();
    for (const [name, ...words] of requests.flat()) pipeline.call(name!.toLowerCase(), ...words);
    for (const [error] of (await pipeline.exec())!) if (error !== null) this.noteError(error);
    this.requests += requests.length;
  }

  private async addJob(): Promise<void> {
    const jobId = `job${++this.jobs}`;
    this.openJobs.add(jobId);
    await this.queue.add("job", {}, { jobId, removeOnComplete: 100 }).catch((error) => {
      this.openJobs.delete(jobId);
      throw error;
    });
  }

  async checkLedger(): Promise<void> {
    assert.ok(this.writes > 0, "no write was acknowledged");
    const first = await this.redis.bitpos("ledger", 0);
    assert.ok(first >= this.writes, `write ${first} of ${this.writes} is lost`);
  }

  /** Removes the keys of a prefix that have no TTL. The others are left to expiry and eviction. */
  async retire(prefix: string): Promise<void> {
    const lasting = (await this.redis.keys(`${prefix}*`)).filter(
      (key) => !/page:|hits:|lock:/.test(key),
    );
    await this.redis.unlink(lasting);
  }

  async close(): Promise<void> {
    await Promise.all([this.worker.close(true), this.queue.close()]);
    this.redis.disconnect();
  }
}
