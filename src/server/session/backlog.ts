/**
 * Input that a session read while it could not run requests. It is kept in one buffer that doubles
 * as needed, and is handed over all at once.
 */
const NO_BYTES = new Uint8Array(0);
const LEAST_BYTES = 1024;

export class Backlog {
  bytes: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;

  get length(): number {
    return this.end - this.start;
  }

  /** Bytes allocated. */
  get capacity(): number {
    return this.bytes.length;
  }

  /** Adds `chunk[start..end]`. */
  keep(chunk: Uint8Array, start: number, end: number): void {
    const { length } = this;
    if (this.end + end - start > this.bytes.length) {
      const bigger = new Uint8Array(Math.max(length + end - start, 2 * length, LEAST_BYTES));
      bigger.set(this.bytes.subarray(this.start, this.end));
      this.bytes = bigger;
      this.start = 0;
      this.end = length;
    }
    this.bytes.set(chunk.subarray(start, end), this.end);
    this.end += end - start;
  }

  /** Hands over the buffer and resets `start` and `end`, so read those two first. */
  take(): Uint8Array {
    const { bytes } = this;
    this.bytes = NO_BYTES;
    this.start = this.end = 0;
    return bytes;
  }

  /**
   * Takes back the unconsumed rest of a buffer from `take`. Copies the rest only if that frees most
   * of the buffer.
   */
  putBack(bytes: Uint8Array, start: number, end: number): void {
    if (this.length > 0 || end - start < bytes.length / 4) {
      // Input that has arrived meanwhile stays behind the rest.
      const later = this.bytes.subarray(this.start, this.end);
      this.take();
      this.keep(bytes, start, end);
      this.keep(later, 0, later.length);
      return;
    }
    this.bytes = bytes;
    this.start = start;
    this.end = end;
  }
}
