/**
 * Walks replies of RESP2 and RESP3 in a buffer, one element at a time, and allocates nothing. An
 * aggregate is its head, followed by its elements. What to build from them is up to the caller.
 */

export const BULK_ERROR = 33;
export const BOOLEAN = 35;
export const BULK = 36;
export const MAP = 37;
export const BIG_NUMBER = 40;
export const ARRAY = 42;
export const STATUS = 43;
export const DOUBLE = 44;
export const ERROR = 45;
export const INTEGER = 58;
export const VERBATIM = 61;
export const PUSH = 62;
export const NULL = 95;
export const ATTRIBUTES = 124;
export const SET = 126;

/** The "txt:" before a verbatim text. */
export const FORMAT_BYTES = 4;

const CR = 13;
const LF = 10;
const MINUS = 45;
const ZERO = 48;
const COUNT_DIGITS_MAX = 15;
const SHOWN_BYTES_MAX = 40;
const HEAD_BITS = 3;
const HEAD_MASK = 7;

/** What follows a mark. The last two are also the elements for each unit of the count. */
const UNKNOWN = 0;
const LINE = -1;
const BODY = -2;
const ITEMS = 1;
const PAIRS = 2;
const SHAPES = new Int8Array(256);
for (const mark of [STATUS, ERROR, INTEGER, DOUBLE, BIG_NUMBER, BOOLEAN, NULL]) SHAPES[mark] = LINE;
for (const mark of [BULK, VERBATIM, BULK_ERROR]) SHAPES[mark] = BODY;
for (const mark of [ARRAY, SET, PUSH]) SHAPES[mark] = ITEMS;
for (const mark of [MAP, ATTRIBUTES]) SHAPES[mark] = PAIRS;

export const NO_REPLY: Buffer = Buffer.alloc(0);

/** The bytes are no reply, so their connection cannot go on. */
export class ProtocolError extends Error {}

/**
 * Most elements are strings of under 1,000 bytes. For their line, this is the count, with the
 * line's length in the low bits. For any other line it is -1.
 */
function shortHead(bytes: Uint8Array, at: number): number {
  if (at + 6 > bytes.length || bytes[at] !== BULK) return -1;
  const first = bytes[at + 1]! - ZERO;
  if (first >>> 0 > 9) return -1;
  if (bytes[at + 2] === CR) return (first << HEAD_BITS) | 4;
  const second = bytes[at + 2]! - ZERO;
  if (second >>> 0 > 9) return -1;
  if (bytes[at + 3] === CR) return ((10 * first + second) << HEAD_BITS) | 5;
  const third = bytes[at + 3]! - ZERO;
  if (third >>> 0 > 9 || bytes[at + 4] !== CR) return -1;
  return ((100 * first + 10 * second + third) << HEAD_BITS) | 6;
}

export class ElementReader {
  bytes: Uint8Array = NO_REPLY;
  /** Where the next element begins. */
  at = 0;
  mark = 0;
  /** The bytes of a bulk string, the items of an array or the pairs of a map; -1 for nil. */
  count = 0;
  /** Where the element's text is. */
  start = 0;
  end = 0;
  /** After a `read` that has failed: the length that `bytes` needs, or 0 if it needs a line's end. */
  wanted = 0;

  open(bytes: Uint8Array, at = 0): this {
    this.bytes = bytes;
    this.at = at;
    return this;
  }

  get isNil(): boolean {
    return this.count < 0 || this.mark === NULL;
  }

  /** The elements that follow as parts of this one. */
  get children(): number {
    const shape = SHAPES[this.mark]!;
    return shape > 0 && this.count > 0 ? shape * this.count : 0;
  }

  /** False, with `at` unchanged, if the element is not all there. Throws a ProtocolError. */
  read(): boolean {
    const { at } = this;
    this.wanted = 0;
    if (!this.readLine()) return false;
    if (SHAPES[this.mark] !== BODY || this.count < 0) return true;
    this.start = this.at;
    this.end = this.at + this.count;
    this.wanted = this.end + 2;
    const isWhole = this.wanted <= this.bytes.length;
    this.at = isWhole ? this.wanted : at;
    return isWhole;
  }

  /** Like `read`, but stops before the body of a bulk string. */
  readLine(): boolean {
    const head = shortHead(this.bytes, this.at);
    if (head < 0) return this.readAnyLine();
    this.mark = BULK;
    this.count = head >> HEAD_BITS;
    this.at += head & HEAD_MASK;
    return true;
  }

  private readAnyLine(): boolean {
    const { bytes } = this;
    const last = bytes.length - 1;
    if (this.at > last) return false;
    const mark = bytes[this.at]!;
    const shape = SHAPES[mark]!;
    const start = this.at + 1;
    let end = start;
    let count = 0;
    if (shape === UNKNOWN) throw this.noReply();
    if (shape === LINE) {
      while (end < last && (bytes[end] !== CR || bytes[end + 1] !== LF)) end++;
    } else {
      for (; end < last; end++) {
        const digit = bytes[end]! - ZERO;
        if (digit >>> 0 > 9) break;
        count = 10 * count + digit;
      }
      if (end === start && end < last && bytes[end] === MINUS) {
        count = -1;
        end += 2;
      }
    }
    if (end >= last) return false;
    if (shape !== LINE && !this.isCount(start, end, count)) throw this.noReply();
    this.mark = mark;
    this.count = count;
    this.start = start;
    this.end = end;
    this.at = end + 2;
    return true;
  }

  private isCount(start: number, end: number, count: number): boolean {
    const { bytes } = this;
    if (bytes[end] !== CR || end === start || end - start > COUNT_DIGITS_MAX) return false;
    return count >= 0 || bytes[start + 1] === ZERO + 1;
  }

  /** Passes `count` values with all their parts. Returns how many elements are not there yet. */
  skip(count: number): number {
    const { bytes } = this;
    let left = count;
    while (left > 0) {
      const head = shortHead(bytes, this.at);
      const end = this.at + (head & HEAD_MASK) + (head >> HEAD_BITS) + 2;
      if (head >= 0 && end <= bytes.length) {
        this.at = end;
        left--;
        continue;
      }
      const { at } = this;
      const mark = at + 4 <= bytes.length ? bytes[at]! : 0;
      const digit = mark === ARRAY ? bytes[at + 1]! - ZERO : -1;
      // Short rows and single lines are the other common elements.
      if (digit >= 0 && digit <= 9 && bytes[at + 2] === CR) {
        this.at = at + 4;
        left += digit - 1;
        continue;
      }
      if (SHAPES[mark] === LINE) {
        let cr = at + 1;
        while (cr + 1 < bytes.length && bytes[cr] !== CR) cr++;
        if (cr + 1 < bytes.length && bytes[cr + 1] === LF) {
          this.at = cr + 2;
          left--;
          continue;
        }
      }
      if (this.read()) left += this.children - (this.mark === ATTRIBUTES ? 0 : 1);
      else break;
    }
    return left;
  }

  /** Reads the next element that is no attribute. Attributes only describe what follows them. */
  readValue(): void {
    while (this.read() && this.mark === ATTRIBUTES) this.skip(this.children);
  }

  private noReply(): ProtocolError {
    const [line] = String.fromCharCode(
      ...this.bytes.subarray(this.at, this.at + SHOWN_BYTES_MAX),
    ).split("\r\n");
    return new ProtocolError(`Protocol error, got ${JSON.stringify(line)} as reply`);
  }
}
