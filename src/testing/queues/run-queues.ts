/** `runQueues()`: lets BullMQ's workers finish what is due, and jumps to the next due time. */
import { realTime } from "../../env/real-time.ts";
import { type Sandbox, sandboxUnixMs } from "../../env/sandbox.ts";
import { checkMs, quiet, RETURN_MS, TIMEOUT_MS, tapsOf } from "../faults/idle.ts";
import { trafficOf } from "../faults/orders.ts";
import { checkFields } from "../faults/selector.ts";
import type { Subject } from "../faults/trial.ts";
import { watchRunningTest } from "../system/running-test.ts";
import type { FinishedJob, JobQueue, RanQueues, RunQueuesOptions } from "../types.ts";
import { checkQueue, checkWorkers } from "./bullmq.ts";
import { type QueueState, QueueView } from "./queue-view.ts";
import { checkNoParentWaits } from "./stuck-parents.ts";

/** `stalled` are the active jobs that no worker processes. */
type Seen = QueueState & { readonly view: QueueView; readonly stalled: readonly string[] };

const JUMPS_MAX = 1000;
/** A worker that has just been created gets so long to connect. */
const CONNECT_MS = 1000;
/** Clients that poll are never quiet. The queues are read after so long anyway. */
const NOISE_MS = 50;
/** The quiet before the clock jumps over a rate limit, and before the call ends. */
const QUIET_MS = 5;
/** A worker takes up or gives back a job within so long. A job without one has then stalled. */
const UNATTENDED_MS = 100;
const NO_FAKE_DATE =
  'runQueues() must move a fake Date. Call useFakeTimers({ toFake: ["Date"] }), or pass setTime';

function setterOf(sandbox: Sandbox): ((unixMs: number) => void) | undefined {
  const { clock } = sandbox.Date as { clock?: { setSystemTime(unixMs: number): void } };
  return clock && ((unixMs) => clock.setSystemTime(unixMs));
}

class QueueRun {
  readonly #subject: Subject;
  readonly #views: readonly QueueView[];
  readonly #options: RunQueuesOptions;
  readonly #hasTestEnded: () => boolean;
  readonly #setTime: ((unixMs: number) => void) | undefined;
  /** For each queue, the real time since which each of its active jobs has had no worker. */
  readonly #unattended = new Map<QueueView, Map<string, number>>();
  /** The queues' last state, and the real time since which it holds. */
  #progress = { state: "", sinceMs: 0 };

  constructor(subject: Subject, views: readonly QueueView[], options: RunQueuesOptions) {
    this.#subject = subject;
    this.#views = views;
    this.#options = options;
    this.#setTime = options.setTime ?? setterOf(subject.site.sandbox!);
    this.#hasTestEnded = watchRunningTest(subject.site.sandbox!);
  }

  get #nowMs(): number {
    return sandboxUnixMs(this.#subject.site.sandbox!);
  }

  async run(): Promise<void> {
    const { forMs } = this.#options;
    const endMs = this.#nowMs + (forMs ?? Infinity);
    for (const view of this.#views) view.wakeSleepers();
    for (let jumps = 0; ; jumps++) {
      let seen = await this.#finishDueJobs(0);
      const limited = seen.filter(({ limitedMs }) => limitedMs > 0);
      // Another worker of the queue may have a higher limit, or none.
      for (const { view } of limited) view.wakeBlocked();
      if (limited.length > 0 || this.#nextMs(seen) > endMs || this.#nextMs(seen) === Infinity)
        seen = await this.#finishDueJobs(QUIET_MS);
      const nextMs = Math.min(this.#nextMs(seen), endMs);
      if (nextMs === Infinity || this.#nowMs >= endMs) {
        await this.#checkNotPaused(seen);
        if (forMs === undefined) checkNoParentWaits(this.#views);
        return;
      }
      if (forMs === undefined) await this.#checkEnds(jumps);
      this.#jumpTo(nextMs);
    }
  }

  #nextMs(seen: readonly Seen[]): number {
    const nowMs = this.#nowMs;
    const times = ({ dueMs, limitedMs, stalled, view }: Seen): number[] => [
      dueMs,
      nowMs + (limitedMs || Infinity),
      ...stalled.map((id) => nowMs + view.lockedMs(id)),
    ];
    return Math.min(...seen.flatMap(times));
  }

  #jumpTo(unixMs: number): void {
    const { site } = this.#subject;
    this.#checkTestRuns();
    const ms = unixMs - this.#nowMs;
    if (ms <= 0) return;
    this.#setTime?.(unixMs);
    if (this.#nowMs < unixMs) throw new Error(NO_FAKE_DATE);
    // The server's wall clock follows `Date`. This ends the timeouts of blocked commands.
    site.advance(ms, false);
    this.#progress.sinceMs = realTime.nowMs();
    for (const view of this.#views) view.wakeSleepers();
  }

  #checkTestRuns(): void {
    if (this.#hasTestEnded()) throw new Error("runQueues() was cut short by the end of its test");
  }

  /** Resolves when no job is being processed, and those that are ready are held back. */
  async #finishDueJobs(quietMs: number): Promise<Seen[]> {
    for (; ; await realTime.sleep(1)) {
      await quiet(this.#subject.runners, quietMs, NOISE_MS);
      this.#checkTestRuns();
      const seen = this.#read();
      const state = stateOf(seen);
      const isNew = state !== this.#progress.state;
      if (isNew) this.#progress = { state, sinceMs: realTime.nowMs() };
      const busy = await this.#busyJob(seen);
      if (busy !== null) {
        const hint =
          ". If its worker has crashed, pass another in the option workers (BullMQ 5.64 or later)";
        this.#checkProgress(`${busy} is still active`, hint);
        continue;
      }
      if (await this.#recover(seen)) continue;
      const ready = seen.filter(
        ({ isFull, limitedMs, ready }) => ready > 0 && !limitedMs && !isFull,
      );
      const paused = await Promise.all(ready.map(({ view }) => view.queue.isPaused()));
      // Workers have gone on meanwhile.
      if (stateOf(this.#read()) !== state) continue;
      const waiting = ready.filter((_, at) => !paused[at]);
      if (waiting.length === 0) return seen;
      for (const { view } of waiting) await this.#urge(view);
    }
  }

  #read(): Seen[] {
    const [nowMs, realMs] = [this.#nowMs, realTime.nowMs()];
    // A worker whose connection has a fault may yet get its job, or finish it.
    const isDisturbed = tapsOf(this.#subject.runners).some(
      (tap) =>
        tap.holdsOutput || tap.absences.some(({ closedMs }) => realMs - closedMs < RETURN_MS),
    );
    return this.#views.map((view) => {
      view.events.read();
      const state = view.stateAt(nowMs);
      const before = this.#unattended.get(view);
      const ids = isDisturbed ? [] : view.unattended(state.active);
      const since = new Map(ids.map((id) => [id, before?.get(id) ?? realMs]));
      this.#unattended.set(view, since);
      return {
        view,
        ...state,
        stalled: ids.filter((id) => realMs - since.get(id)! >= UNATTENDED_MS),
      };
    });
  }

  /** Names an active job that a worker may be processing. */
  async #busyJob(seen: readonly Seen[]): Promise<string | null> {
    for (const { active, stalled, view } of seen)
      for (const id of active)
        if (!stalled.includes(id) || (await view.mayBeElsewhere(id)))
          return `Job ${id} of the queue "${view.queue.name}"`;
    return null;
  }

  /** Recovers the stalled jobs whose locks have ended; without a fake `Date`, all of them. */
  async #recover(seen: readonly Seen[]): Promise<boolean> {
    for (const { stalled, view } of seen) {
      const ids = stalled.filter((id) => this.#setTime === undefined || view.lockedMs(id) === 0);
      if (ids.length === 0) continue;
      this.#checkProgress(`Job ${ids[0]} of the queue "${view.queue.name}" is still stalled`);
      this.#unattended.delete(view);
      await view.recover(ids);
      return true;
    }
    return false;
  }

  /** For a queue whose jobs no worker has taken. */
  async #urge(view: QueueView): Promise<void> {
    const { queue } = view;
    view.wakeBlocked();
    view.wakeSleepers();
    const { timeoutMs = TIMEOUT_MS } = this.#options;
    const idleMs = realTime.nowMs() - this.#progress.sinceMs;
    if (idleMs >= UNATTENDED_MS) await view.assumeLimit();
    if (idleMs < Math.min(CONNECT_MS, timeoutMs)) return;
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
    for (const view of this.#views) {
      const endless = await view.endlessScheduler();
      if (endless !== undefined)
        throw new Error(
          `The scheduler "${endless}" of the queue "${view.queue.name}" never ends: pass forMs`,
        );
    }
  }
}

function stateOf(seen: readonly Seen[]): string {
  return JSON.stringify(
    seen.map(({ active, dueMs, ready, view }) => [active, dueMs, ready, view.events.progress]),
  );
}

/** Jest's strict matchers accept only the arrays and objects of the test's own realm. */
function resultOf(views: readonly QueueView[], sandbox: Sandbox): RanQueues {
  const inOrder = (jobs: FinishedJob[]): FinishedJob[] =>
    jobs.sort((a, b) => a.finishedOn - b.finishedOn);
  const completed = inOrder(views.flatMap(({ events }) => events.completed));
  const failed = inOrder(views.flatMap(({ events }) => events.failed));
  return (sandbox as typeof globalThis).JSON.parse(JSON.stringify({ completed, failed }));
}

export async function runQueues(
  subject: Subject,
  queues: JobQueue | readonly JobQueue[],
  options: RunQueuesOptions,
): Promise<RanQueues> {
  trafficOf(subject.runners[0]!, "runQueues");
  checkFields("runQueues", options, ["forMs", "setTime", "timeoutMs", "workers"]);
  const { forMs = 0, timeoutMs = TIMEOUT_MS, workers = [] } = options;
  checkMs({ forMs, timeoutMs });
  const all = [queues].flat();
  if (all.length === 0) throw new TypeError("runQueues() takes at least one Queue of BullMQ");
  for (const queue of all) checkQueue(queue);
  const known = checkWorkers(workers);
  const views: QueueView[] = [];
  try {
    for (const queue of all) {
      const view = await QueueView.of(queue, known, subject);
      if (!views.some((other) => other.isSameAs(view))) views.push(view);
    }
    await new QueueRun(subject, views, options).run();
    for (const { events } of views) events.keepPosition();
    return resultOf(views, subject.site.sandbox!);
  } finally {
    if (subject.runners.every(({ phase }) => phase !== "down"))
      for (const { events } of views) events.close();
  }
}
