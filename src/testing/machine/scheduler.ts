/** Tasks by the time at which they are due. Time is a number here: the owner moves it. */
import type { Timers } from "../../env/env.ts";

type Task = { readonly dueMs: number; readonly run: () => void };

export class Scheduler {
  /** Far from 0, which many records of a time use for "never". */
  nowMs = 1_000_000;
  /** Like Node's, they wait at least a millisecond. */
  readonly timers: Timers = {
    after: (ms, run) => this.after(Math.max(ms, 1), run),
    every: (ms, run) => {
      const beat = (): void => {
        cancel = this.timers.after(ms, beat);
        run();
      };
      let cancel = this.timers.after(ms, beat);
      return () => cancel();
    },
  };
  /** The next one is last. Tasks that are due together run in the order in which they came. */
  private readonly tasks: Task[] = [];

  get nextMs(): number {
    return this.tasks.at(-1)?.dueMs ?? Number.POSITIVE_INFINITY;
  }

  /** Returns a function that cancels the task. */
  after(ms: number, run: () => void): () => void {
    const { tasks } = this;
    const task = { dueMs: this.nowMs + ms, run };
    tasks.splice(tasks.findLastIndex(({ dueMs }) => dueMs > task.dueMs) + 1, 0, task);
    return () => {
      const at = tasks.lastIndexOf(task);
      if (at >= 0) tasks.splice(at, 1);
    };
  }

  /** Moves the time forward, and runs every task on the way at its own time. */
  run(ms: number): void {
    const endMs = this.nowMs + ms;
    while (this.nextMs <= endMs) {
      const task = this.tasks.pop()!;
      this.moveTo(task.dueMs);
      task.run();
    }
    this.moveTo(endMs);
  }

  protected moveTo(ms: number): void {
    this.nowMs = Math.max(this.nowMs, ms);
  }
}
