/**
 * A ring buffer of relay messages in shared memory, with one writing and one reading thread. A
 * record is a header and then any bytes, and never wraps around the end of the buffer.
 */

const SIGNALS = [
  "pause",
  "resume",
  "end",
  "destroy",
  "lazy",
  "eager",
  "full",
  "close",
  "peer",
] as const;

/** Bytes, a count of bytes, or a signal. */
export type RelayMessage = Uint8Array | number | (typeof SIGNALS)[number];

/**
 * A header holds the ID as a float64, then the kind and the value as int32s. Records are aligned to
 * this size.
 */
const HEADER_BYTES = 16;
const KIND_BYTES = 0;
const KIND_COUNT = 1;
const KIND_SIGNAL = 2;
/** The rest of the buffer is unused. */
const KIND_PADDING = 3;

/** The positions count bytes modulo 2^32. Each has its own cache line. */
const WRITE_POSITION = 0;
const READ_POSITION = 16;
const POSITIONS_BYTES = 128;

/** `capacity` must be a power of two. */
export function ringMemory(capacity: number): SharedArrayBuffer {
  return new SharedArrayBuffer(POSITIONS_BYTES + capacity);
}

function recordBytes(length: number): number {
  return (2 * HEADER_BYTES - 1 + length) & -HEADER_BYTES;
}

export class RelayRing {
  private readonly positions: Int32Array;
  private readonly bytes: Uint8Array;
  private readonly words: Int32Array;
  private readonly ids: Float64Array;
  /** The position of this thread's next record. */
  private position = 0;

  constructor(memory: SharedArrayBuffer) {
    this.positions = new Int32Array(memory, 0, POSITIONS_BYTES / 4);
    this.bytes = new Uint8Array(memory, POSITIONS_BYTES);
    this.words = new Int32Array(memory, POSITIONS_BYTES);
    this.ids = new Float64Array(memory, POSITIONS_BYTES);
  }

  /** Returns false if there is no room for the message. */
  write(id: number, message: RelayMessage): boolean {
    const { bytes, positions, words } = this;
    const capacity = bytes.length;
    const size = recordBytes(typeof message === "object" ? message.length : 0);
    let at = this.position & (capacity - 1);
    const padding = at + size > capacity ? capacity - at : 0;
    const used = (this.position - Atomics.load(positions, READ_POSITION)) | 0;
    if (used + padding + size > capacity) return false;
    if (padding > 0) {
      words[(at >> 2) + 2] = KIND_PADDING;
      at = 0;
    }
    const word = at >> 2;
    this.ids[at >> 3] = id;
    if (typeof message === "object") {
      words[word + 2] = KIND_BYTES;
      words[word + 3] = message.length;
      bytes.set(message, at + HEADER_BYTES);
    } else {
      words[word + 2] = typeof message === "number" ? KIND_COUNT : KIND_SIGNAL;
      words[word + 3] = typeof message === "number" ? message : SIGNALS.indexOf(message);
    }
    this.position = (this.position + padding + size) | 0;
    Atomics.store(positions, WRITE_POSITION, this.position);
    return true;
  }

  /**
   * Passes on the messages that were written before this call. Bytes are a view of the ring, valid
   * until `receive` returns or calls `read` again.
   */
  read(receive: (id: number, message: RelayMessage) => void): void {
    const { bytes, positions, words } = this;
    const end = Atomics.load(positions, WRITE_POSITION);
    while (((end - this.position) | 0) > 0) {
      const at = this.position & (bytes.length - 1);
      const kind = words[(at >> 2) + 2]!;
      if (kind === KIND_PADDING) {
        this.position = (this.position + bytes.length - at) | 0;
        continue;
      }
      const id = this.ids[at >> 3]!;
      const value = words[(at >> 2) + 3]!;
      const start = at + HEADER_BYTES;
      this.position = (this.position + recordBytes(kind === KIND_BYTES ? value : 0)) | 0;
      if (kind === KIND_BYTES) receive(id, bytes.subarray(start, start + value));
      else receive(id, kind === KIND_COUNT ? value : SIGNALS[value]!);
      Atomics.store(positions, READ_POSITION, this.position);
    }
  }
}
