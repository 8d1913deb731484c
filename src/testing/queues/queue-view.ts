/**
 * One BullMQ queue, as `runQueues` sees it. It reads the jobs from the queue's keys, since BullMQ's
 * methods tell neither when a retry is due nor the state of several queues at one moment.
 */
import { addRecording } from "../faults/orders.ts";
import type { Runner } from "../runner.ts";
import type { JobQueue, TestStore } from "../types.ts";

export type QueueState = {
  /** The IDs of the jobs that workers have taken. */
  readonly active: readonly string[];
  /** The jobs that wait for a worker, including the delayed ones that are due. */
  readonly ready: number;
  /** When the next job falls due, or Infinity. */
  readonly dueMs: number;
  /** How long the rate limiter's window still lasts, or 0. */
  readonly limitedMs: number;
};

/** A delayed job's score is its time in milliseconds, followed by a counter of 12 bits. */
const SCORES_PER_MS = 4096;

export class QueueView {
  readonly queue: JobQueue;
  readonly #store: TestStore;

  private constructor(queue: JobQueue, store: TestStore) {
    this.queue = queue;
    this.#store = store;
  }

  /** Finds the queue's node and database by a command that the queue sends. */
  static async of(queue: JobQueue, runners: readonly Runner[]): Promise<QueueView> {
    const recording = addRecording(runners, {});
    await queue.isPaused().finally(() => recording.stop());
    const meta = queue.toKey("meta");
    const sent = recording.commands.findLast(({ keys }) => keys.includes(meta));
    if (sent === undefined) throw new Error(`The queue "${queue.name}" uses another server`);
    const runner = runners.find(({ port }) => port === sent.port)!;
    return new QueueView(queue, runner.storeOf(sent.db)!);
  }

  #call(command: string, type: string, ...words: (string | number)[]): unknown {
    return this.#store.call(command, this.queue.toKey(type), ...words);
  }

  stateAt(nowMs: number): QueueState {
    const later = (nowMs + 1) * SCORES_PER_MS;
    const counts = [
      this.#call("LLEN", "wait"),
      this.#call("LLEN", "paused"),
      this.#call("ZCARD", "prioritized"),
      this.#call("ZCOUNT", "delayed", 0, `(${later}`),
    ];
    const [id] = this.#call("ZRANGEBYSCORE", "delayed", later, "+inf", "LIMIT", 0, 1) as string[];
    const score = id === undefined ? Infinity : Number(this.#call("ZSCORE", "delayed", id));
    return {
      active: this.#call("LRANGE", "active", 0, -1) as string[],
      ready: counts.reduce<number>((sum, count) => sum + Number(count), 0),
      dueMs: Math.floor(score / SCORES_PER_MS),
      limitedMs: Math.max(0, Number(this.#call("PTTL", "limiter"))),
    };
  }

  /** Makes a blocked worker look for a job, as adding one does. */
  wakeWorker(): void {
    this.#call("ZADD", "marker", 0, "0");
  }
}
