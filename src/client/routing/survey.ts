/** Questions to the nodes about their deployment. */
import { realTime, within } from "../../env/real-time.ts";
import type { Report } from "./node-report.ts";

/** One round of questions. */
export type Survey = {
  /** Null if the node gives no answer. */
  ask(address: string): Promise<Report | null>;
  /** Notes why an answer does not count. */
  reject(address: string, why: string): void;
  /** Takes an answer as the truth. Returns whether the survey may end. */
  adopt(report: Report): Promise<boolean>;
  /** Like `adopt`, for a server that replaces an unreachable primary. */
  replace(report: Report): Promise<boolean>;
};

/** How long one survey waits for a node, if others could answer in its place. */
export const ANSWER_MS = 250;
/** A node counts as silent after this time, plus three times that of its quickest answer. */
const SILENT_MS = 750;

/** Questions that outlast their survey: a silent node delays none, and a late answer counts. */
export class OpenQuestions {
  readonly #open = new Map<string, { readonly sinceMs: number; readonly done: Promise<void> }>();
  /** Null for a question that has failed. */
  readonly #answers = new Map<string, Report | null>();
  readonly #quickestMs = new Map<string, number>();

  /** Asks all at once, except those that owe an answer or have one waiting. */
  async ask(survey: Survey, addresses: readonly string[], patienceMs: number): Promise<void> {
    const due = addresses.filter((address) => !this.#answers.get(address));
    await within(patienceMs, Promise.all(due.map((address) => this.#askOne(survey, address))));
  }

  #askOne(survey: Survey, address: string): Promise<void> {
    const earlier = this.#open.get(address);
    if (earlier !== undefined) return earlier.done;
    const sinceMs = realTime.nowMs();
    const done: Promise<void> = survey.ask(address).then((report) => {
      if (this.#open.get(address)?.done !== done) return;
      this.#open.delete(address);
      this.#answers.set(address, report);
      const quickestMs = this.#quickestMs.get(address) ?? Infinity;
      if (report !== null)
        this.#quickestMs.set(address, Math.min(quickestMs, realTime.nowMs() - sinceMs));
    });
    this.#open.set(address, { sinceMs, done });
    return done;
  }

  answerOf(address: string): Report | null {
    return this.#answers.get(address) ?? null;
  }

  /** Whether a node that has given no answer since `sinceMs` may only be slow or far away. */
  mayYetAnswer(address: string, sinceMs: number): boolean {
    if (this.#answers.has(address)) return false;
    return realTime.nowMs() - sinceMs < SILENT_MS + 3 * (this.#quickestMs.get(address) ?? 0);
  }

  /** Removes the answers so far, and returns them. */
  take(): Report[] {
    const reports = [...this.#answers.values()].filter((report) => report !== null);
    this.#answers.clear();
    return reports;
  }

  /** Drops all questions, whose answers would be older than the one from `primary`. */
  restart(primary: string): void {
    this.#open.clear();
    this.#answers.clear();
    for (const address of this.#quickestMs.keys())
      if (address !== primary) this.#quickestMs.delete(address);
  }
}
