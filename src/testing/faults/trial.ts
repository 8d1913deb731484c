/**
 * What `tryFaults` and `tryRaces` share: a test's code runs many times, each time from the same data
 * and with quiet clients. A server has one trial at a time, which ends with its test.
 */
import { realTime } from "../../env/real-time.ts";
import { hasFakeTimers } from "../../env/same-turn.ts";
import type { Runner, Site } from "../runner.ts";
import { newAsyncScope, watchRunningTest } from "../system/running-test.ts";
import type { Snapshot } from "../types.ts";
import type { Absence, Batching } from "./client-tap.ts";
import { quiet, RETURN_MS } from "./idle.ts";
import { trafficOf } from "./orders.ts";
import type { RunningTrial, Traffic } from "./traffic.ts";

/** A server or a cluster. */
export type Subject = {
  readonly site: Site;
  readonly runners: readonly Runner[];
  readonly owner: {
    snapshot(): Promise<Snapshot>;
    restore(snapshot: Snapshot): Promise<void>;
  };
};

/** What the test's code has thrown. After a hang, that code is still running. */
export type Failure = {
  readonly cause: unknown;
  readonly hangs: boolean;
  readonly isUnawaited?: true;
};

/** A client that polls may never be quiet. The next run then starts after so long. */
const NOISE_MS = 250;
/** Once a client has stayed away, later runs wait only this long. */
const SHORT_RETURN_MS = 300;

export function failureOf(text: string, { cause }: Failure, advice = ""): Error {
  const reason = (cause as Error | undefined)?.message ?? String(cause);
  return new Error(`${text}: ${reason}${advice}`, { cause });
}

/** Calls a check or a body, which may also fail by returning false. */
export async function verdictOf(judge: () => unknown): Promise<void> {
  if ((await judge()) === false) throw new Error("it returns false");
}

export function checkCount(name: string, count: number, least: number): void {
  if (!Number.isInteger(count) || count < least)
    throw new RangeError(`${name} is a whole number from ${least}`);
}

export class Trial implements RunningTrial {
  batching: Batching = "follow";
  readonly subject: Subject;
  readonly traffics: readonly Traffic[];
  readonly #method: string;
  readonly #timeoutMs: number;
  /** Tells a `restore()` of the test's own runs from one of the next test. */
  readonly #inside = newAsyncScope();
  readonly #hasTestEnded: () => boolean;
  #isInterrupted = false;
  #ended: Promise<unknown> = Promise.resolve();
  #snapshot: Snapshot | null = null;
  #runBeganMs = 0;
  #returnMs = RETURN_MS;

  constructor(subject: Subject, method: string, timeoutMs: number) {
    if (!(timeoutMs > 0 && timeoutMs < Infinity))
      throw new RangeError("timeoutMs is a number from 1");
    this.traffics = subject.runners.map((runner) => trafficOf(runner, method));
    this.subject = subject;
    this.#method = method;
    this.#timeoutMs = timeoutMs;
    this.#hasTestEnded = watchRunningTest(subject.site.sandbox!);
  }

  get isOver(): boolean {
    return this.#isInterrupted || this.#hasTestEnded();
  }

  async interrupt(): Promise<void> {
    if (this.#inside.getStore()) return;
    this.#isInterrupted = true;
    await this.#ended;
  }

  /** Calls `runs`, and then restores the data unless the server has passed to another test. */
  async conduct<Result>(runs: () => Promise<Result>): Promise<Result> {
    for (const { trial } of this.traffics) if (trial?.isOver) await trial.interrupt();
    if (this.traffics.some(({ trial }) => trial !== null))
      throw new Error(
        `${this.#method}() needs the server to itself, but an earlier call still runs`,
      );
    for (const traffic of this.traffics) traffic.trial = this;
    const result = this.#inside.run(true, () => this.#restoring(runs));
    this.#ended = result.catch(() => {});
    return await result;
  }

  async #restoring<Result>(runs: () => Promise<Result>): Promise<Result> {
    const { owner } = this.subject;
    try {
      await this.settle(0);
      this.#snapshot = await owner.snapshot();
      try {
        return await runs();
      } finally {
        if (!this.isOver) await owner.restore(this.#snapshot);
      }
    } finally {
      for (const traffic of this.traffics) traffic.trial = null;
      this.#inside.disable();
    }
  }

  #checkNotOver(): void {
    if (this.isOver)
      throw new Error(`${this.#method}() was cut short by the end of its test, or by a restore()`);
  }

  /** Brings back the data for the next run. */
  async reset(): Promise<void> {
    this.#checkNotOver();
    await this.subject.owner.restore(this.#snapshot!);
    this.#checkNotOver();
    this.#runBeganMs = realTime.nowMs();
  }

  /**
   * Calls the test's code, and resolves with null if it succeeds in time.
   * The code may call `renew` to start its time again.
   */
  async attempt(code: (renew: () => void) => unknown): Promise<Failure | null> {
    let cancel = (): void => {};
    let renew = (): void => {};
    const hang = new Promise<Failure>((resolve) => {
      renew = () => {
        cancel();
        cancel = realTime.hold(this.#timeoutMs, () => resolve(this.#hang()));
      };
    });
    renew();
    const failure = await Promise.race([
      hang,
      (async () => code(renew))().then(
        () => null,
        (cause: unknown) => ({ cause, hangs: false }),
      ),
    ]);
    cancel();
    return failure;
  }

  #hang(): Failure {
    const isFake = hasFakeTimers(this.subject.site.sandbox!);
    const hint = isFake ? " (timers are fake, and clients need real ones to reconnect)" : "";
    return { cause: new Error(`it hangs for ${this.#timeoutMs} ms${hint}`), hangs: true };
  }

  /**
   * Waits until the clients are quiet, and those that this run has closed are back. A client that
   * the run itself has opened is not waited for, since the run closes it too.
   */
  async settle(quietMs: number): Promise<void> {
    const { runners } = this.subject;
    const isMissed = ({ closedMs, openedMs }: Absence): boolean =>
      openedMs < this.#runBeganMs && closedMs >= this.#runBeganMs;
    const isAwaited = (absence: Absence): boolean =>
      isMissed(absence) && realTime.nowMs() - absence.closedMs < this.#returnMs;
    const isAway = (test: typeof isMissed): boolean =>
      this.traffics.some(({ tap }) => tap?.absences.some(test));
    let wasAway: boolean;
    do wasAway = isAway(isAwaited);
    while (!(await quiet(runners, quietMs, NOISE_MS, isAwaited)) && (wasAway || isAway(isAwaited)));
    if (isAway(isMissed)) this.#returnMs = SHORT_RETURN_MS;
  }
}
