/**
 * A busy turn on libuv, in three phases: read all ready sockets, run their requests, and write all
 * replies. Each phase then stays in the processor's caches, and clients are woken less often.
 *
 * A batch begins when two sockets are read without a wait in between. So a lone request is answered
 * at once. A batch has fixed buffers, and a phase ends early if they are full.
 */
import { performance } from "node:perf_hooks";
import { setImmediate } from "node:timers";
import { assert } from "../../../base/assert.ts";
import { copyBytes, copyLong } from "../../../base/bytes.ts";
import { NO_PART } from "../../env.ts";
import { READ_BYTES, readBuffer, readMemory } from "../buffers/read-buffer.ts";
import { beginTurn, endTurn } from "../end-of-turn.ts";
import { TURN_BYTES_MIN } from "../turn-size.ts";

const READS_MAX = 128;
const WRITES_MAX = 256;
/**
 * The size limit for batching, above which copying costs too much. A longer write bypasses the
 * batch, and a longer read does not start a batch.
 */
const COPIED_BYTES_MAX = 16384;
const OUTPUT_BYTES: number = 4 * COPIED_BYTES_MAX;
/** Finished replies are written after this long, even if more requests wait. */
const RUN_MS = 0.5;
/** The clock is read once per this many sockets. */
const CLOCK_EVERY = 4;

const { nodeTiming } = performance;
const readView = new DataView(readMemory.buffer);

function moveInput(to: number, start: number, end: number): void {
  copyBytes(readMemory, readView, to, readMemory, readView, start, end - start);
}

export type BatchMember = {
  /** Runs the requests in a chunk. */
  receive(chunk: Uint8Array, length: number): void;
  /** See `LinkHandler`. The input lies in `readMemory`. */
  previewRead(start: number, end: number, isFirst: boolean): number;
  receivePart(start: number, end: number, part: number): void;
  /** Like `Link.write`, straight to the socket. */
  transmit(source: Uint8Array, start: number, end: number): boolean;
};

export class Batch {
  private phase: "idle" | "reading" | "running" = "idle";
  private lastReader: BatchMember | null = null;
  private lastIdleMs = -1;
  /**
   * Read `i` lies in `readMemory` between `readOffsets[i]` and `readOffsets[i + 1]`. The writes are
   * laid out the same way.
   */
  private readonly readers: (BatchMember | null)[] = new Array(READS_MAX).fill(null);
  private readonly readOffsets = new Int32Array(READS_MAX + 1).fill(READ_BYTES);
  private readonly parts = new Int32Array(READS_MAX);
  private reads = 0;
  private readonly writers: (BatchMember | null)[] = new Array(WRITES_MAX).fill(null);
  private readonly writeOffsets = new Int32Array(WRITES_MAX + 1);
  private writes = 0;
  private output = new Uint8Array(OUTPUT_BYTES);

  /** Runs a chunk now, or with the other reads of this turn. */
  read(reader: BatchMember, chunk: Uint8Array, length: number): void {
    assert(this.phase !== "running", "a socket was read while requests ran");
    if (this.phase === "idle") {
      if (this.isAlone(reader) || length > COPIED_BYTES_MAX) {
        beginTurn();
        reader.receive(chunk, length);
        endTurn();
        return;
      }
      this.phase = "reading";
      setImmediate(this.run);
    }
    const at = this.readOffsets[this.reads]!;
    if (chunk === readBuffer) moveInput(at, 0, length);
    else readMemory.set(chunk.subarray(0, length), at);
    this.readers[this.reads++] = reader;
    this.readOffsets[this.reads] = at + length;
    if (this.reads === READS_MAX || at + length + READ_BYTES > readMemory.length) this.run();
  }

  private isAlone(reader: BatchMember): boolean {
    if (reader === this.lastReader) return true;
    const idleMs = nodeTiming.idleTime;
    const hasWaited = idleMs !== this.lastIdleMs;
    this.lastReader = reader;
    this.lastIdleMs = idleMs;
    return hasWaited;
  }

  /** Runs the requests read so far, and writes their replies. Overwrites `readBuffer`. */
  readonly run = (): void => {
    if (this.phase !== "reading") return;
    const { readers, readOffsets } = this;
    this.phase = "running";
    if (this.reads > 1) this.lastReader = null;
    beginTurn();
    let flushAtMs = performance.now() + RUN_MS;
    for (let i = 0, previewed = 0; i < this.reads; i++) {
      if (i >= previewed) previewed = this.preview(i);
      const reader = readers[i] as BatchMember | null;
      if (reader === null) continue;
      readers[i] = null;
      const start = readOffsets[i]!;
      const end = readOffsets[i + 1]!;
      if (i < previewed) reader.receivePart(start, end, this.parts[i]!);
      else {
        moveInput(0, start, end);
        reader.receive(readBuffer, end - start);
      }
      if (i % CLOCK_EVERY !== 0 || performance.now() < flushAtMs) continue;
      this.flush();
      flushAtMs = performance.now() + RUN_MS;
    }
    this.reads = 0;
    this.phase = "idle";
    this.flush();
    endTurn();
  };

  /** Previews short reads from `first` on. Returns the first read that it has not previewed. */
  private preview(first: number): number {
    const { parts, readers, readOffsets } = this;
    for (let i = first; i < this.reads; i++) {
      const start = readOffsets[i]!;
      const end = readOffsets[i + 1]!;
      if (readers[i] === null || end - start >= TURN_BYTES_MIN) return i;
      parts[i] = readers[i]!.previewRead(start, end, i === first);
      if (parts[i] === NO_PART) return i;
    }
    return this.reads;
  }

  /** Drops the reference to a member, so that it can be garbage collected once closed. */
  forget(member: BatchMember): void {
    if (this.lastReader === member) this.lastReader = null;
  }

  /** Removes a member's first pending read, and returns a copy of it. */
  withdraw(reader: BatchMember): Uint8Array | null {
    const i = this.reads === 0 ? -1 : this.readers.indexOf(reader);
    if (i < 0) return null;
    this.readers[i] = null;
    return readMemory.slice(this.readOffsets[i], this.readOffsets[i + 1]);
  }

  /** Like `Link.write`. While requests run, short writes wait for the write phase. */
  write(writer: BatchMember, source: Uint8Array, start: number, end: number): boolean {
    const length = end - start;
    if (this.phase !== "running" || length > COPIED_BYTES_MAX) {
      this.flush();
      return writer.transmit(source, start, end);
    }
    const { writeOffsets, writers } = this;
    if (this.writes === WRITES_MAX || writeOffsets[this.writes]! + length > OUTPUT_BYTES)
      this.flush();
    const at = writeOffsets[this.writes]!;
    copyLong(this.output, at, source, start, length);
    if (this.writes === 0 || writers[this.writes - 1] !== writer) writers[this.writes++] = writer;
    writeOffsets[this.writes] = at + length;
    return true;
  }

  /** Writes the replies so far. It runs no request, so a command may call it. */
  flush(): void {
    const { writeOffsets, writers, writes } = this;
    this.writes = 0;
    for (let i = 0; i < writes; i++) {
      const { output } = this;
      const writer = writers[i]!;
      writers[i] = null;
      if (!writer.transmit(output, writeOffsets[i]!, writeOffsets[i + 1]!))
        this.output = output.slice();
    }
  }
}
