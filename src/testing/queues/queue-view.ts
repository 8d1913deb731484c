/**
 * One BullMQ queue, as `runQueues` sees it. It reads the jobs from the queue's keys, since BullMQ's
 * methods tell neither when a retry is due nor the state of several queues at one moment.
 */
import { addRecording } from "../faults/orders.ts";
import type { Subject } from "../faults/trial.ts";
import type { JobQueue, TestStore } from "../types.ts";
import type { JobWorker } from "./bullmq.ts";
import { JobEvents, type KeyCall } from "./job-events.ts";

export type QueueState = {
  /** The IDs of the jobs that workers have taken. */
  readonly active: readonly string[];
  /** The jobs that wait for a worker, including the delayed ones that are due. */
  readonly ready: number;
  /** When the next job falls due, or Infinity. */
  readonly dueMs: number;
  /** How long a rate limit still holds the ready jobs back, or 0. */
  readonly limitedMs: number;
  /** The active jobs have used up the queue's global concurrency. */
  readonly isFull: boolean;
};

/** A delayed job's score is its time in milliseconds, followed by a counter of 12 bits. */
const SCORES_PER_MS = 4096;

export class QueueView {
  readonly queue: JobQueue;
  readonly events: JobEvents;
  /** Those of the option `workers` that belong to this queue. */
  readonly #workers: readonly JobWorker[];
  readonly #store: TestStore;
  /** The end of the window in which a worker that was not given has reached its limit. */
  #limitedUntil: unknown = null;

  private constructor(
    queue: JobQueue,
    workers: readonly JobWorker[],
    store: TestStore,
    { site }: Subject,
  ) {
    this.queue = queue;
    this.#workers = workers.filter((worker) => worker.toKey("") === queue.toKey(""));
    this.#store = store;
    this.events = new JobEvents(queue.name, this.#call, () => site.wall.advancedMs);
  }

  /** Finds the queue's node and database by a command that the queue sends. One call at a time. */
  static async of(
    queue: JobQueue,
    workers: readonly JobWorker[],
    subject: Subject,
  ): Promise<QueueView> {
    const { runners } = subject;
    const recording = addRecording(runners, {});
    await queue.isPaused().finally(() => recording.stop());
    const meta = queue.toKey("meta");
    const sent = recording.commands.findLast(
      ({ args, command }) => command === "HEXISTS" && args[0] === meta,
    );
    if (sent === undefined) throw new Error(`The queue "${queue.name}" uses another server`);
    const runner = runners.find(({ port }) => port === sent.port)!;
    return new QueueView(queue, workers, runner.storeOf(sent.db)!, subject);
  }

  readonly #call: KeyCall = (command, type, ...words) => {
    const [name, ...more] = command.split(" ");
    return this.#store.call(name!, ...more, this.queue.toKey(type), ...words);
  };

  /** Whether two `Queue` objects stand for one queue. */
  isSameAs(other: QueueView): boolean {
    return this.#store === other.#store && this.queue.toKey("") === other.queue.toKey("");
  }

  get #running(): JobWorker[] {
    return this.#workers.filter(
      (worker) => worker.isRunning() && !worker.closing && !worker.isPaused(),
    );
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
    const active = this.#call("LRANGE", "active", 0, -1) as string[];
    const ready = counts.reduce<number>((sum, count) => sum + Number(count), 0);
    return {
      active,
      ready,
      dueMs: Math.floor(score / SCORES_PER_MS),
      limitedMs: ready > 0 ? this.#limitedMs() : 0,
      isFull: active.length >= Number(this.#call("HGET", "meta", "concurrency") ?? Infinity),
    };
  }

  /** The limiter's key counts the jobs of a window. A queue's own limit overrides its workers'. */
  #limitedMs(): number {
    const count = Number(this.#call("GET", "limiter"));
    const max = this.#call("HGET", "meta", "max");
    const isLimited = ({ opts }: JobWorker): boolean =>
      count >= Number(max ?? opts.limiter?.max ?? Infinity);
    const holds =
      this.#running.some(isLimited) || this.#call("PEXPIRETIME", "limiter") === this.#limitedUntil;
    return holds ? Math.max(0, Number(this.#call("PTTL", "limiter"))) : 0;
  }

  /**
   * For jobs that no worker takes. The limit of a worker that was not given is unknown, so an open
   * window then counts as used up.
   */
  async assumeLimit(): Promise<void> {
    const until = this.#call("PEXPIRETIME", "limiter");
    if (Number(until) > 0 && (await this.#hasOtherWorkers())) this.#limitedUntil = until;
  }

  async #hasOtherWorkers(): Promise<boolean> {
    return (await this.queue.getWorkers()).length > this.#running.length;
  }

  /** Makes a blocked worker look for a job, as adding one does. */
  wakeBlocked(): void {
    this.#call("ZADD", "marker", 0, "0");
  }

  wakeSleepers(): void {
    for (const worker of this.#workers) worker.abortDelayController?.abort();
  }

  get #checker(): JobWorker | undefined {
    return this.#running.find(({ opts }) => !opts.skipStalledCheck);
  }

  /** The active jobs that none of the given workers processes, if one of them could recover these. */
  unattended(active: readonly string[]): string[] {
    if (this.#checker === undefined) return [];
    // A worker that cannot tell may be processing any job.
    const tracked = new Set(
      this.#workers.flatMap(({ lockManager }) => lockManager?.getTrackedJobIds?.() ?? active),
    );
    return active.filter((id) => !tracked.has(id));
  }

  /** Whether a worker that was not given may be processing the job. */
  async mayBeElsewhere(id: string): Promise<boolean> {
    const token = String(this.#call("GET", `${id}:lock`));
    if (this.#workers.some((worker) => token.startsWith(worker.id))) return false;
    return await this.#hasOtherWorkers();
  }

  /** How long the job's lock still lasts. */
  lockedMs(id: string): number {
    return Math.max(0, Number(this.#call("PTTL", `${id}:lock`)));
  }

  /** Ends the jobs' locks, and runs BullMQ's own check twice: to mark the jobs, and to move them. */
  async recover(ids: readonly string[]): Promise<void> {
    for (const id of ids) this.#call("DEL", `${id}:lock`);
    for (let checks = 0; checks < 2; checks++) {
      this.#call("DEL", "stalled-check");
      await this.#checker?.moveStalledJobsToWait();
    }
  }

  /** The key of a scheduler without a limit or an end. A repeatable job has those in its options. */
  async endlessScheduler(): Promise<string | undefined> {
    const isEndless = (bounds: { endDate?: unknown; limit?: unknown } = {}): boolean =>
      !bounds.endDate && !bounds.limit;
    const repeatOf = (id: string): object | undefined =>
      JSON.parse(String(this.#call("HGET", id, "opts") ?? "{}")).repeat;
    const schedulers = await this.queue.getJobSchedulers();
    return schedulers.find(
      (one) => isEndless(one) && isEndless(repeatOf(`repeat:${one.key}:${one.next}`)),
    )?.key;
  }

  /** The jobs that wait for children, each with the keys of those children. */
  parents(): { readonly id: string; readonly name: string; readonly children: string[] }[] {
    return (this.#call("ZRANGE", "waiting-children", 0, -1) as string[]).map((id) => ({
      id,
      name: String(this.#call("HGET", id, "name")),
      children: [...(this.#call("SMEMBERS", `${id}:dependencies`) as string[])],
    }));
  }

  /** Why the job with this key has failed. Null if it has not, and undefined for another queue's. */
  failureOf(key: string): string | null | undefined {
    const prefix = this.queue.toKey("");
    if (!key.startsWith(prefix)) return undefined;
    const id = key.slice(prefix.length);
    if (!this.#call("EXISTS", id)) return "it was removed";
    return this.#call("ZSCORE", "failed", id) === null
      ? null
      : String(this.#call("HGET", id, "failedReason"));
  }
}
