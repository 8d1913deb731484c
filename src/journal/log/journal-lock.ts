/**
 * The journal's lock: one word that holds the number of the committing thread plus 1, or 0. A
 * thread that finds the lock taken continues with other work. Only the journal's owner sleeps on
 * the lock, and the holder takes no other lock.
 */
import { H_JOURNAL_LOCK } from "../../memory/layout.ts";
import type { Waiting } from "../../memory/lock.ts";

/** Set while entries are moving from the ring to the shared log, and are complete in neither. */
const MERGING = 1 << 30;

export class JournalLock {
  private readonly control: Int32Array;
  private readonly holder: number;

  constructor(control: Int32Array, thread: number) {
    this.control = control;
    this.holder = thread + 1;
  }

  get isFree(): boolean {
    return Atomics.load(this.control, H_JOURNAL_LOCK) === 0;
  }

  tryAcquire(): boolean {
    return Atomics.compareExchange(this.control, H_JOURNAL_LOCK, 0, this.holder) === 0;
  }

  setMerging(isOn: boolean): void {
    Atomics.store(this.control, H_JOURNAL_LOCK, isOn ? this.holder | MERGING : this.holder);
  }

  release(): void {
    Atomics.store(this.control, H_JOURNAL_LOCK, 0);
  }

  /** Returns when the lock is free, after `ms`, or earlier. */
  sleep(waiting: Waiting, ms: number): void {
    const seen = Atomics.load(this.control, H_JOURNAL_LOCK);
    if (seen !== 0) waiting.wait(this.control, H_JOURNAL_LOCK, seen, ms);
  }

  wakeSleeper(): void {
    Atomics.notify(this.control, H_JOURNAL_LOCK);
  }

  /** Releases the lock of a thread that has ended. False if that thread lost entries. */
  recover(): boolean {
    const { control, holder } = this;
    return Atomics.compareExchange(control, H_JOURNAL_LOCK, holder, 0) !== (holder | MERGING);
  }
}
