/**
 * Replies of RESP2 from this server, which stay bytes: as objects, the millions of elements that
 * one reply may have would not fit a thread's heap.
 */
export const ARRAY = 42;
export const BULK = 36;
export const ERROR = 45;
export const INTEGER = 58;

const LF = 10;
const MINUS = 45;
const ZERO = 48;
const EMPTY: Buffer = Buffer.alloc(0);

/** Reads one element after another; of an array, only its first line. */
export class ElementReader {
  /** Where the next element begins. */
  at = 0;
  mark = 0;
  /** Of an array or a bulk string; -1 for nil. */
  count = 0;
  /** Where the text of any other element is. */
  start = 0;
  end = 0;

  /** False if the element is not all there. */
  read(bytes: Buffer): boolean {
    const { at } = this;
    let lineEnd = at + 1;
    while (lineEnd < bytes.length && bytes[lineEnd] !== LF) lineEnd++;
    if (lineEnd >= bytes.length) return false;
    this.mark = bytes[at]!;
    const hasCount = this.mark === ARRAY || this.mark === BULK;
    this.count = hasCount ? countAt(bytes, at + 1, lineEnd - 1) : 0;
    const hasBody = this.mark === BULK && this.count >= 0;
    this.start = hasBody ? lineEnd + 1 : at + 1;
    this.end = hasBody ? this.start + this.count : lineEnd - 1;
    if (this.end + 2 > bytes.length) return false;
    this.at = this.end + 2;
    return true;
  }
}

function countAt(bytes: Buffer, start: number, end: number): number {
  if (bytes[start] === MINUS) return -1;
  let count = 0;
  for (let at = start; at < end; at++) count = 10 * count + bytes[at]! - ZERO;
  return count;
}

/** Cuts bytes that come in pieces into whole replies. */
export class ReplySplitter {
  private readonly chunks: Buffer[] = [];
  private readonly reader: ElementReader = new ElementReader();
  /** Begins with the reply that is being read. */
  private bytes: Buffer = EMPTY;
  /** Elements that it still lacks. */
  private left = 1;

  /** Keeps `chunk`. */
  push(chunk: Buffer): void {
    if (this.bytes.length === 0) this.bytes = chunk;
    else this.chunks.push(chunk);
  }

  next(): Buffer | null {
    const { chunks, reader } = this;
    if (chunks.length > 0) this.bytes = Buffer.concat([this.bytes, ...chunks.splice(0)]);
    const { bytes } = this;
    while (this.left > 0) {
      if (!reader.read(bytes)) return null;
      this.left += reader.mark === ARRAY && reader.count > 0 ? reader.count - 1 : -1;
    }
    const { at } = reader;
    reader.at = 0;
    this.left = 1;
    this.bytes = at === bytes.length ? EMPTY : bytes.subarray(at);
    return at === bytes.length ? bytes : bytes.subarray(0, at);
  }
}

export function itemsOf(array: Buffer): Buffer[] {
  const splitter = new ReplySplitter();
  const items: Buffer[] = [];
  splitter.push(array.subarray(array.indexOf(LF) + 1));
  for (let item = splitter.next(); item !== null; item = splitter.next()) items.push(item);
  return items;
}

/** Of a reply that is no array. */
export function textOf(reply: Buffer): string {
  const reader = new ElementReader();
  reader.read(reply);
  return reply.toString("utf8", reader.start, reader.end);
}
