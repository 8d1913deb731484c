/** Lets a snapshot take only the steps that a test grants. Otherwise its shards seem to be busy. */
import { Snapshot } from "../../src/journal/snapshot/snapshot.ts";
import type { RdbWriter } from "../../src/rdb/writer.ts";

/** The names of the large values. They are too short to be compressed. */
const NAMES = /\{[ab]\}[a-z]+\d/g;

export class Walk {
  steps = 0;
  granted = 0;
  /** The large value that was last begun. */
  key = "";
  /** Makes the snapshot borrow long strings, as it does in a full container. */
  isShortOfMemory = false;

  /** What each snapshot, or each of its threads, has written. */
  readonly outputs: Map<Snapshot, Buffer[]> = new Map();

  reset(): void {
    Object.assign(this, { steps: 0, granted: 0, key: "" });
    this.outputs.clear();
  }

  /** Controls all snapshots of this process while `run` runs. */
  control(run: () => void): void {
    const { step } = Snapshot.prototype;
    const walk = this;
    Snapshot.prototype.step = function (this: Snapshot, to: RdbWriter): boolean {
      if (walk.granted === 0) return false;
      this.isShortOfMemory ||= walk.isShortOfMemory;
      const start = to.length;
      const hasStepped = step.call(this, to);
      const written = Buffer.from(to.bytes.subarray(start, to.length));
      walk.outputs
        .set(this, walk.outputs.get(this) ?? [])
        .get(this)!
        .push(written);
      walk.key = written.toString("latin1").match(NAMES)?.at(-1) ?? walk.key;
      walk.granted--;
      walk.steps++;
      return hasStepped;
    };
    try {
      run();
    } finally {
      Snapshot.prototype.step = step;
    }
  }
}
