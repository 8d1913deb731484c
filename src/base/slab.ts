/**
 * Cuts short byte arrays from a common buffer. An array with a buffer of its own takes a call of
 * `malloc` and of `free`, which costs more than most commands. An array keeps its whole buffer
 * alive, so the size suits how long the arrays live.
 */
export class Slab {
  private readonly size: number;
  private buffer: ArrayBuffer = new ArrayBuffer(0);
  private left = 0;

  constructor(size: number) {
    this.size = size;
  }

  /** Zeros that nobody else has. */
  take(length: number): Uint8Array {
    const { size } = this;
    if (4 * length > size) return new Uint8Array(length);
    if (length > this.left) {
      this.buffer = new ArrayBuffer(size);
      this.left = size;
    }
    this.left -= length;
    return new Uint8Array(this.buffer, this.left, length);
  }
}
