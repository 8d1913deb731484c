/**
 * One thread's end of the control log: changes to state other than keys, which all threads apply in
 * the same order. The publisher posts a change to every thread, then raises the serial in shared
 * memory. A thread whose serial is behind takes the changes at once, without its event loop.
 *
 * So a change published before a request is sent is applied before that request runs, on any
 * connection.
 */
import { H_CONTROL_SERIAL } from "../../../memory/layout.ts";

export type ControlChannel<Entry> = {
  /** Calls `run` while no other thread can append to the control log. */
  ordered(run: () => void): void;
  /** Appends to the control log for all other threads. Call it within `ordered`. */
  postControl(entry: Entry): void;
  /** Entries of the control log that this thread has not taken yet, in order. */
  takeControl(): Entry[];
};

export class ControlLog<Entry> {
  private readonly control: Int32Array;
  private readonly channel: ControlChannel<Entry>;
  private readonly apply: (entry: Entry) => void;
  /** Entries yet to be applied. Applying one may call `take` again, which must keep their order. */
  private readonly taken: Entry[] = [];
  /**
   * The serial that this thread has caught up to. A thread that starts late finds the entries that
   * it missed in its channel.
   */
  serial: number;
  /**
   * The serial of the last applied entry. It may be ahead of `serial`, since an entry is posted
   * before the shared serial is raised.
   */
  applied: number;

  /** `first` is the serial before any entry. */
  constructor(
    control: Int32Array,
    first: number,
    channel: ControlChannel<Entry>,
    apply: (entry: Entry) => void,
  ) {
    this.serial = first | 0;
    this.applied = first | 0;
    this.control = control;
    this.channel = channel;
    this.apply = (entry) => {
      this.applied = (this.applied + 1) | 0;
      apply(entry);
    };
  }

  /**
   * Skips the first `serial` entries, for a thread that has received their result as a snapshot.
   */
  skipTo(serial: number): void {
    this.serial = serial;
    this.applied = serial;
  }

  isBehind(): boolean {
    // No atomic read is needed. A request that must see an entry was sent after the entry was
    // published, and its trip through the kernel acts as a memory barrier.
    return this.control[H_CONTROL_SERIAL] !== this.serial;
  }

  /** Applies the entries that other threads have published. */
  take(): void {
    const serial = Atomics.load(this.control, H_CONTROL_SERIAL);
    const { taken } = this;
    for (const entry of this.channel.takeControl()) taken.push(entry);
    while (taken.length > 0) this.apply(taken.shift()!);
    this.serial = serial;
  }

  publish(entry: Entry): void {
    this.channel.ordered(() => {
      // The publisher first applies all earlier entries, so every thread sees the same order.
      if (this.isBehind()) this.take();
      this.channel.postControl(entry);
      this.serial = (Atomics.add(this.control, H_CONTROL_SERIAL, 1) + 1) | 0;
    });
    this.apply(entry);
  }
}
