/**
 * Input that a session read while it could not run requests. It is kept in one buffer that doubles
 * as needed, and is handed over all at once.
 */
const NO_BYTES = new Uint8Array(0);

export class Backlog {
  length = 0;
  bytes: Uint8Array = NO_BYTES;
  private readonly leastBytes: number;

  /** The first buffer has `leastBytes`. */
  constructor(leastBytes: number) {
    this.leastBytes = leastBytes;
  }

  /** Bytes allocated. */
  get capacity(): number {
    return this.bytes.length;
  }

  /** Adds `chunk[start..end]`. */
  keep(chunk: Uint8Array, start: number, end: number): void {
    const needed = this.length + end - start;
    if (needed > this.bytes.length) {
      const bigger = new Uint8Array(Math.max(needed, this.bytes.length * 2, this.leastBytes));
      bigger.set(this.bytes.subarray(0, this.length));
      this.bytes = bigger;
    }
    this.bytes.set(chunk.subarray(start, end), this.length);
    this.length = needed;
  }

  /** Hands over the buffer and resets `length`, so read that first. */
  take(): Uint8Array {
    const { bytes } = this;
    this.bytes = NO_BYTES;
    this.length = 0;
    return bytes;
  }
}
