/** Lets this thread help with a load whenever the thread that reads the file wakes it. */
import type { SharedLoad } from "../../server/threads/control/control-entry.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { BatchLoader } from "./batch-loader.ts";

export class LoadHelper {
  private readonly parts: JournalDeps;
  private batches: BatchLoader | null = null;
  private isScheduled = false;

  constructor(parts: JournalDeps) {
    this.parts = parts;
  }

  join(load: SharedLoad): void {
    this.batches = new BatchLoader(this.parts.context.store, this.parts.locks, load);
  }

  wake(): void {
    if (this.batches === null || this.isScheduled) return;
    this.isScheduled = true;
    this.parts.soon(() => this.turn());
  }

  private turn(): void {
    this.isScheduled = false;
    if (this.batches?.queue.isClosed) this.batches = null;
    if (this.batches?.turn()) this.wake();
  }
}
