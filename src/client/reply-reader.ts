/**
 * Turns what a server sends, in pieces of any length, into replies of RESP2 and RESP3. Its place is
 * a stack of the aggregates that are not complete yet, so that every element is read once.
 */

export type TextMark = "+" | "-" | ":" | "$" | "," | "(" | "=" | "#";
export type ItemsMark = "*" | "~" | ">" | "%" | "|";

/** A map's items are keys and values in turn. */
export type ServerReply =
  | { readonly mark: TextMark; readonly bytes: Buffer }
  | { readonly mark: "nil" }
  | { readonly mark: ItemsMark; readonly items: ServerReply[] };

/** What came is no reply: the connection cannot go on. */
export class ProtocolError extends Error {}

type Open = { readonly mark: ItemsMark; readonly items: ServerReply[]; left: number };

const NIL: ServerReply = { mark: "nil" };
const TEXTS = "+-:,(#";
const BULKS = "$=";
const AGGREGATES = "*~>%|";

/** The place of the next CR LF, or -1. Lines are too short for `indexOf` to pay off. */
function lineEnd(data: Buffer, from: number): number {
  for (let at = from; at < data.length - 1; at++) {
    if (data[at] === 13 && data[at + 1] === 10) return at;
  }
  return -1;
}

export class ReplyReader {
  private chunks: Buffer[] = [];
  private size = 0;
  private at = 0;
  /** Bytes that must be there before reading on makes sense. */
  private wanted = 1;
  private readonly open: Open[] = [];

  /** Keeps `chunk`: its bytes must not change. */
  push(chunk: Buffer): void {
    this.chunks.push(chunk);
    this.size += chunk.length;
  }

  /** The next whole reply, or null until more has come. Throws a ProtocolError. */
  next(): ServerReply | null {
    if (this.size < this.wanted) return null;
    const data = this.chunks.length === 1 ? this.chunks[0]! : Buffer.concat(this.chunks, this.size);
    let reply: ServerReply | null = null;
    while (reply === null) {
      const element = this.element(data);
      if (element === null) break;
      if (element !== "opened") reply = this.add(element);
    }
    if (reply !== null && this.chunks.length === 1 && this.at < data.length) {
      // More replies of a pipeline follow in the same chunk.
      this.wanted = this.at + 1;
      return reply;
    }
    const rest = data.subarray(this.at);
    this.wanted -= this.at;
    this.chunks = rest.length === 0 ? [] : [rest];
    this.size = rest.length;
    this.at = 0;
    if (reply !== null) this.wanted = 1;
    return reply;
  }

  /** Reads one element, or the head of an aggregate; null if it is not there entirely. */
  private element(data: Buffer): ServerReply | "opened" | null {
    const end = lineEnd(data, this.at);
    if (end < 0) {
      this.wanted = data.length + 1;
      return null;
    }
    const mark = String.fromCharCode(data[this.at]!);
    const start = this.at + 1;
    if (TEXTS.includes(mark)) {
      this.at = end + 2;
      return { mark: mark as TextMark, bytes: data.subarray(start, end) };
    }
    if (mark === "_") {
      this.at = end + 2;
      return NIL;
    }
    const count = Number(data.toString("latin1", start, end));
    if (!Number.isInteger(count) || count < -1 || !(BULKS + AGGREGATES).includes(mark)) {
      const shown = JSON.stringify(data.toString("latin1", this.at, Math.min(end, this.at + 40)));
      throw new ProtocolError(`Protocol error, got ${shown} as reply`);
    }
    if (BULKS.includes(mark) && count >= 0) {
      this.wanted = end + 2 + count + 2;
      if (data.length < this.wanted) return null;
      this.at = this.wanted;
      return { mark: mark as TextMark, bytes: data.subarray(end + 2, end + 2 + count) };
    }
    this.at = end + 2;
    if (count < 0) return NIL;
    const left = mark === "%" || mark === "|" ? 2 * count : count;
    if (left === 0) return { mark: mark as ItemsMark, items: [] };
    this.open.push({ mark: mark as ItemsMark, items: [], left });
    return "opened";
  }

  /** Puts an element where it belongs. Returns the reply that it completes, if it does. */
  private add(element: ServerReply): ServerReply | null {
    let done = element;
    for (;;) {
      // Attributes are about the element after them, and nobody here wants to know.
      if (done.mark === "|") return null;
      const around = this.open.at(-1);
      if (around === undefined) return done;
      around.items.push(done);
      if (--around.left > 0) return null;
      this.open.pop();
      done = { mark: around.mark, items: around.items };
    }
  }
}
