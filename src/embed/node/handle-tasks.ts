/**
 * The tasks that a handle has scheduled on its event loop. An application may make millions of
 * synchronous calls without returning to that loop, so a call can run the tasks too.
 */
import { soon, systemTimers, systemWaiting } from "../../env/system.ts";

type Task = { readonly dueMs: number; readonly run: () => void; cancel(): void };

export class HandleTasks {
  private readonly tasks: Set<Task> = new Set();
  private readonly ready: (() => void)[] = [];
  private isScheduled = false;

  soon(run: () => void): void {
    this.ready.push(run);
    if (this.isScheduled) return;
    this.isScheduled = true;
    soon(() => {
      this.isScheduled = false;
      this.runReady();
    });
  }

  after(ms: number, run: () => void): () => void {
    const stopTimer = systemTimers.after(ms, () => this.run(task));
    const cancel = (): void => {
      this.tasks.delete(task);
      stopTimer();
    };
    const task = { dueMs: systemWaiting.now() + ms, run, cancel };
    this.tasks.add(task);
    return cancel;
  }

  /** Runs what is due, without the event loop. True if more is due at once. */
  runDue(): boolean {
    const nowMs = systemWaiting.now();
    for (const task of this.tasks) if (task.dueMs < nowMs) this.run(task);
    this.runReady();
    return this.ready.length > 0;
  }

  clear(): void {
    for (const { cancel } of this.tasks) cancel();
    this.ready.length = 0;
  }

  private runReady(): void {
    for (const run of this.ready.splice(0)) run();
  }

  private run(task: Task): void {
    task.cancel();
    task.run();
  }
}
