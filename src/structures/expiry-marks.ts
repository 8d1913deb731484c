/**
 * A thread's guess at which records have a TTL: one bit for each of some classes of pointers.
 *
 * Only a record says whether it expires, and reading it is a cache miss. Where few do, the marks
 * say which records of a segment to read first. A wrong or missing mark costs only time.
 */

const BITS_LOG = 19;
/** Marks outlive their records. All are dropped before many of them would be wrong. */
const MARKS_MAX: number = 1 << (BITS_LOG - 3);

function bitOf(p: number): number {
  return Math.imul(p, 0x9e3779b1) >>> (32 - BITS_LOG);
}

export class ExpiryMarks {
  private readonly words: Int32Array = new Int32Array(1 << (BITS_LOG - 5));
  private count = 0;

  has(p: number): boolean {
    const bit = bitOf(p);
    return (this.words[bit >>> 5]! & (1 << bit)) !== 0;
  }

  add(p: number): void {
    if (this.has(p)) return;
    if (++this.count === MARKS_MAX) {
      this.words.fill(0);
      this.count = 1;
    }
    const bit = bitOf(p);
    this.words[bit >>> 5] = this.words[bit >>> 5]! | (1 << bit);
  }
}
