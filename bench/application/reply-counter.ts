/** Finds the ends of RESP2 replies without decoding them. */

const LF = 10;
const ZERO = 48;
const BULK = 36;
const ARRAY = 42;
const MINUS = 45;

export class ReplyCounter {
  /** Complete replies so far. */
  count = 0;
  /** The values that the current reply still lacks. */
  private missing = 1;
  private bulkBytes = 0;
  /** The first byte of the current line, and the number in it. */
  private type = 0;
  private number = 0;

  /** Throws at an error reply. */
  feed(chunk: Uint8Array, length: number): void {
    for (let at = 0; at < length;) {
      if (this.bulkBytes > 0) {
        const skipped = Math.min(this.bulkBytes, length - at);
        at += skipped;
        this.bulkBytes -= skipped;
        if (this.bulkBytes === 0) this.endValue();
      } else if (this.type === 0 && chunk[at] === MINUS) {
        throw new Error(Buffer.from(chunk.subarray(at, length)).toString().split("\r")[0]);
      } else {
        this.readLine(chunk[at++]!);
      }
    }
  }

  private readLine(byte: number): void {
    if (this.type === 0) this.type = byte;
    else if (byte === LF) this.endLine();
    else if (byte === MINUS) this.number = -1;
    else if (byte >= ZERO) this.number = (10 * this.number + byte - ZERO) | 0;
  }

  private endLine(): void {
    const { number, type } = this;
    this.type = 0;
    this.number = 0;
    if (type === ARRAY && number > 0) this.missing += number;
    if (type === BULK && number >= 0) this.bulkBytes = number + 2;
    else this.endValue();
  }

  private endValue(): void {
    if (--this.missing > 0) return;
    this.missing = 1;
    this.count++;
  }
}
