/** Lets a snapshot take only the steps that a test grants. Otherwise its shards seem to be busy. */
import { Snapshot, type StringSink } from "../../src/journal/snapshot/snapshot.ts";
import { writeKey, writeSelect } from "../../src/rdb/file.ts";
import { type ElementSink, RdbWriter } from "../../src/rdb/writer.ts";

/** The names of the large values. They are too short to be compressed. */
const NAMES = /\{[ab]\}[a-z]+\d/g;

const taken = new RdbWriter();

/** A sink that also writes the strings which it takes to `to`. */
function recording(sink: StringSink, to: RdbWriter): StringSink {
  return {
    pendingBytes: sink.pendingBytes,
    takeString(database, slot, key, end, expiryMs) {
      if (!sink.takeString(database, slot, key, end, expiryMs)) return false;
      writeSelect(to, database);
      writeKey(to, expiryMs, 0, key.source, key.start, key.end);
      to.string(key.source, key.end, end);
      return true;
    },
  };
}

/** Likewise for elements. */
function recordingElements(sink: ElementSink, to: RdbWriter): ElementSink {
  return {
    takeElement(name, value) {
      if (!sink.takeElement(name, value)) return false;
      for (const word of [name, value]) if (word) to.string(word.source, word.start, word.end);
      return true;
    },
    takeScored(name, score) {
      if (!sink.takeScored(name, score)) return false;
      to.string(name.source, name.start, name.end);
      to.double(score);
      return true;
    },
  };
}

export class Walk {
  steps = 0;
  granted = 0;
  /** The large value that was last begun. */
  key = "";
  /** Makes the snapshot borrow long strings, as it does in a full container. */
  isShortOfMemory = false;

  /** What each snapshot, or each of its threads, has written. */
  readonly outputs: Map<Snapshot, Buffer[]> = new Map();
  /** The strings that a move has sent as commands instead. */
  readonly strings: RdbWriter = new RdbWriter();

  reset(): void {
    Object.assign(this, { steps: 0, granted: 0, key: "" });
    this.outputs.clear();
    this.strings.clear();
  }

  /** Controls all snapshots of this process while `run` runs. */
  control(run: () => void): void {
    const { step } = Snapshot.prototype;
    const walk = this;
    Snapshot.prototype.step = function (this: Snapshot, to: RdbWriter): boolean {
      if (walk.granted === 0) return false;
      this.isShortOfMemory ||= walk.isShortOfMemory;
      const start = to.length;
      const { strings } = this;
      this.strings = strings && recording(strings, walk.strings);
      const { elements } = to;
      taken.clear();
      to.elements = elements && recordingElements(elements, taken);
      const hasStepped = step.call(this, to);
      this.strings = strings;
      to.elements = elements;
      // Elements are taken only while nothing is written, so they come first.
      const parts = [taken.bytes.subarray(0, taken.length), to.bytes.subarray(start, to.length)];
      const written = Buffer.concat(parts);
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
