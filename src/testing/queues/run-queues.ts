/** `runQueues()`: lets BullMQ's workers finish what is due, and jumps to the next due time. */
import { realTime } from "../../env/real-time.ts";
import { watchRunningTest } from "../../env/running-test.ts";
import { type Sandbox, sandboxUnixMs } from "../../env/sandbox.ts";
import { checkMs, quiet, TIMEOUT_MS } from "../faults/idle.ts";
import { trafficOf } from "../faults/orders.ts";
import { checkFields } from "../faults/selector.ts";
import type { Subject } from "../faults/trial.ts";
import type { JobQueue, RunQueuesOptions } from "../types.ts";
import { type QueueState, QueueView } from "./queue-view.ts";

type Seen = QueueState & { readonly view: QueueView };
/** A rate-limited worker sleeps on a timer, which only this field can end. */
type SleepingWorker = { readonly abortDelayController?: { abort(): void } | null };

const JUMPS_MAX = 1000;
/** A worker that has just been created gets so long to connect. */
const CONNECT_MS = 1000;
/** Clients that poll are never quiet. The queues are read after so long anyway. */
const NOISE_MS = 50;
/** The quiet before the clock jumps over a rate limit, and before the call ends. */
const QUIET_MS = 5;
const NO_FAKE_DATE =
  'runQueues() must move a fake Date. Call useFakeTimers({ toFake: ["Date"] }), or pass setTime';

function setterOf(sandbox: Sandbox): (unixMs: number) => void {
  const { clock } = sandbox.Date as { clock?: { setSystemTime(unixMs: number): void } };
  return (unixMs) => clock?.setSystemTime(unixMs);
}

class QueueRun {
  readonly #subject: Subject;
  readonly #views: readonly QueueView[];
  readonly #options: RunQueuesOptions;
  readonly #hasTestEnded: () => boolean;
  /** The queues' last state, and the real time since which it holds. */
  #progress = { state: "", sinceMs: 0 };

  constructor(subject: Subject, views: readonly QueueView[], options: RunQueuesOptions) {
    this.#subject = subject;
    this.#views = views;
    this.#options = options;
    this.#hasTestEnded = watchRunningTest(subject.site.sandbox!);
  }

  get #nowMs(): number {
    return sandboxUnixMs(this.#subject.site.sandbox!);
  }

  async run(): Promise<void> {
    const { forMs } = this.#options;
    const endMs = this.#nowMs + (forMs ?? Infinity);
    this.#wakeSleepers();
    for (let jumps = 0; ; jumps++) {
      let seen = await this.#finishDueJobs(0);
      const isLimited = seen.some(({ limitedMs, ready }) => ready > 0 && limitedMs > 0);
      if (isLimited || this.#nextMs(seen) > endMs || this.#nextMs(seen) === Infinity)
        seen = await this.#finishDueJobs(QUIET_MS);
      const nextMs = Math.min(this.#nextMs(seen), endMs);
      if (nextMs === Infinity || this.#nowMs >= endMs) return await this.#checkNotPaused(seen);
      if (forMs === undefined) await this.#checkEnds(jumps);
      this.#jumpTo(nextMs);
    }
  }

  #nextMs(seen: readonly Seen[]): number {
    const reopens = ({ limitedMs, ready }: Seen): number =>
      ready > 0 && limitedMs > 0 ? this.#nowMs + limitedMs : Infinity;
    return Math.min(...seen.flatMap((each) => [each.dueMs, reopens(each)]));
  }

  #jumpTo(unixMs: number): void {
    const { site } = this.#subject;
    this.#checkTestRuns();
    const ms = unixMs - this.#nowMs;
    if (ms <= 0) return;
    (this.#options.setTime ?? setterOf(site.sandbox!))(unixMs);
    if (this.#nowMs < unixMs) throw new Error(NO_FAKE_DATE);
    // The server's wall clock follows `Date`. This ends the timeouts of blocked commands.
    site.advance(ms, false);
    this.#progress.sinceMs = realTime.nowMs();
    this.#wakeSleepers();
  }

  #wakeSleepers(): void {
    for (const worker of this.#options.workers ?? [])
      (worker as SleepingWorker).abortDelayController?.abort();
  }

  #checkTestRuns(): void {
    if (this.#hasTestEnded()) throw new Error("runQueues() was cut short by the end of its test");
  }

  /** Resolves when no job is active, and those that are ready are paused or rate-limited. */
  async #finishDueJobs(quietMs: number): Promise<Seen[]> {
    for (; ; await realTime.sleep(1)) {
      await quiet(this.#subject.runners, quietMs, NOISE_MS);
      this.#checkTestRuns();
      const seen = this.#read();
      const state = stateOf(seen);
      const isNew = state !== this.#progress.state;
      if (isNew) this.#progress = { state, sinceMs: realTime.nowMs() };
      const busy = seen.find(({ active }) => active.length > 0);
      if (busy !== undefined) {
        this.#checkProgress(
          `Job ${busy.active[0]} of the queue "${busy.view.queue.name}" is still active`,
        );
        continue;
      }
      const ready = seen.filter(({ limitedMs, ready }) => ready > 0 && limitedMs === 0);
      if (ready.length === 0) return seen;
      const paused = await Promise.all(ready.map(({ view }) => view.queue.isPaused()));
      // Workers have gone on meanwhile.
      if (stateOf(this.#read()) !== state) continue;
      const waiting = ready.filter((_, at) => !paused[at]);
      if (waiting.length === 0) return seen;
      for (const { view } of waiting) await this.#urge(view);
    }
  }

  #read(): Seen[] {
    const nowMs = this.#nowMs;
    return this.#views.map((view) => ({ view, ...view.stateAt(nowMs) }));
  }

  /** For a queue whose jobs no worker has taken. */
  async #urge(view: QueueView): Promise<void> {
    const { queue } = view;
    view.wakeWorker();
    const { timeoutMs = TIMEOUT_MS } = this.#options;
    if (realTime.nowMs() - this.#progress.sinceMs < Math.min(CONNECT_MS, timeoutMs)) return;
    if ((await queue.getWorkers()).length === 0)
      throw new Error(`The queue "${queue.name}" has jobs to run, but no worker`);
    const hint = ". A worker may be paused; one with a rate limit belongs in the option workers";
    this.#checkProgress(`No worker has taken a job of the queue "${queue.name}"`, hint);
  }

  #checkProgress(problem: string, hint = ""): void {
    const { timeoutMs = TIMEOUT_MS } = this.#options;
    if (realTime.nowMs() - this.#progress.sinceMs >= timeoutMs)
      throw new Error(`${problem} after ${timeoutMs} ms${hint}`);
  }

  /** This comes last, since a later job may resume the queue. */
  async #checkNotPaused(seen: readonly Seen[]): Promise<void> {
    for (const { ready, view } of seen)
      if (ready > 0 && (await view.queue.isPaused()))
        throw new Error(`The queue "${view.queue.name}" has jobs to run, but is paused`);
  }

  async #checkEnds(jumps: number): Promise<void> {
    if (jumps === JUMPS_MAX)
      throw new Error(`The queues are not idle after ${JUMPS_MAX} jumps of the clock: pass forMs`);
    for (const { queue } of this.#views) {
      const schedulers = await queue.getJobSchedulers();
      const endless = schedulers.find(({ endDate, limit }) => !endDate && !limit);
      if (endless !== undefined)
        throw new Error(
          `The scheduler "${endless.key}" of the queue "${queue.name}" never ends: pass forMs`,
        );
    }
  }
}

function stateOf(seen: readonly Seen[]): string {
  return JSON.stringify(seen.map(({ active, dueMs, ready }) => [active, dueMs, ready]));
}

export async function runQueues(
  subject: Subject,
  queues: JobQueue | readonly JobQueue[],
  options: RunQueuesOptions,
): Promise<void> {
  trafficOf(subject.runners[0]!, "runQueues");
  checkFields("runQueues", options, ["forMs", "setTime", "timeoutMs", "workers"]);
  const { forMs = 0, timeoutMs = TIMEOUT_MS, workers = [] } = options;
  checkMs({ forMs, timeoutMs });
  if (!Array.isArray(workers)) throw new TypeError("workers is an array of BullMQ's workers");
  const all = [queues].flat();
  if (all.length === 0 || all.some((queue) => typeof queue?.getWorkers !== "function"))
    throw new TypeError("runQueues() takes a Queue of BullMQ, or an array of them");
  const views = await Promise.all(all.map((queue) => QueueView.of(queue, subject.runners)));
  await new QueueRun(subject, views, options).run();
}
