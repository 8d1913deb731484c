/** What `runQueues` needs of BullMQ beyond its documented methods, and the checks for that. */
import type { JobQueue } from "../types.ts";

export type JobWorker = {
  /** Begins the token of each lock that it takes. */
  readonly id: string;
  readonly opts: {
    readonly limiter?: { readonly max: number };
    readonly skipStalledCheck?: boolean;
  };
  readonly closing?: unknown;
  /** A rate-limited worker sleeps on a timer, which only this can end. */
  readonly abortDelayController: { abort(): void } | null;
  /** The method came with 5.64. Only the recovery of stalled jobs needs it. */
  readonly lockManager?: { getTrackedJobIds?(): string[] };
  toKey(type: string): string;
  isRunning(): boolean;
  isPaused(): boolean;
  moveStalledJobsToWait(): Promise<void>;
};

/** The releases whose keys `QueueView` can read. A paid edition has another name. */
const KNOWN_VERSION = /^bullmq:(?:5\.(?:[2-9]\d|\d{3})|6)\./;

export function checkQueue(queue: JobQueue): void {
  if (typeof queue?.getWorkers !== "function")
    throw new TypeError("runQueues() takes a Queue of BullMQ, or an array of them");
  const version = (queue as { metaValues?: { version?: string } }).metaValues?.version;
  if (!KNOWN_VERSION.test(version ?? ""))
    throw new TypeError(
      `runQueues() knows BullMQ 5.20 to 6, and the queue "${queue.name}" is of ${version ?? "an older version"}`,
    );
}

export function checkWorkers(workers: unknown): readonly JobWorker[] {
  const isKnown = (worker: Partial<JobWorker> | null): boolean =>
    worker?.abortDelayController !== undefined &&
    typeof worker.moveStalledJobsToWait === "function";
  if (Array.isArray(workers) && workers.every(isKnown)) return workers;
  throw new TypeError("workers is an array of the Workers of BullMQ 5.20 to 6");
}
