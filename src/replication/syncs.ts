/**
 * `appendfsync always`: a thread asks for one sync at a time, which serves all its waiting replies.
 */
import type { Asker, Topic } from "../server/threads/asks.ts";

/** Answered once all changes so far are on the disk, however long the disk fails. */
export const SYNC: Topic<null, null> = { name: "sync" };

export class Syncs {
  private readonly journal: Asker;
  private readonly soon: (run: () => void) => void;
  private readonly waiting: (() => void)[] = [];
  /** Tells the answers for an earlier journal from those for this one. */
  private round = 0;

  constructor(journal: Asker, soon: (run: () => void) => void) {
    this.journal = journal;
    this.soon = soon;
  }

  /** Callers run in the order in which they came. */
  after(run: () => void): void {
    if (this.waiting.push(run) === 1) this.soon(() => this.ask());
  }

  /** The journal has ended, and its thread may never answer. */
  release(): void {
    this.soon(() => {
      this.round++;
      while (this.waiting.length > 0) this.waiting.shift()!();
    });
  }

  private ask(): void {
    const { round } = this;
    const served = this.waiting.length;
    if (served === 0) return;
    this.journal.ask(SYNC, null, () => {
      if (round !== this.round) return;
      const due = this.waiting.splice(0, served);
      if (this.waiting.length > 0) this.soon(() => this.ask());
      for (const run of due) run();
    });
  }
}
