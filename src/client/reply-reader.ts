/** Replies as trees that keep their marks and bytes, for tools and the client's questions. */
import { BULK_ERROR, ElementReader } from "../base/element-reader.ts";
import { ReplySplitter } from "../base/reply-splitter.ts";

export type TextMark = "+" | "-" | ":" | "$" | "," | "(" | "=" | "#";
export type ItemsMark = "*" | "~" | ">" | "%";

/** A map's items are keys and values in turn. */
export type ServerReply =
  | { readonly mark: TextMark; readonly bytes: Buffer }
  | { readonly mark: "nil" }
  | { readonly mark: ItemsMark; readonly items: ServerReply[] };

const NIL: ServerReply = { mark: "nil" };
const AGGREGATES = "*~>%";

function build(reader: ElementReader, bytes: Buffer): ServerReply {
  reader.readValue();
  if (reader.isNil) return NIL;
  const mark = reader.mark === BULK_ERROR ? "-" : String.fromCharCode(reader.mark);
  if (!AGGREGATES.includes(mark))
    return { mark: mark as TextMark, bytes: bytes.subarray(reader.start, reader.end) };
  const items: ServerReply[] = [];
  for (let left = reader.children; left > 0; left--) items.push(build(reader, bytes));
  return { mark: mark as ItemsMark, items };
}

/** The whole reply that begins at `start`. The tree refers to `bytes`. */
export function treeOf(bytes: Buffer, start = 0): ServerReply {
  return build(new ElementReader().open(bytes, start), bytes);
}

/** Turns what a server sends, in pieces of any length, into trees. */
export class ReplyReader {
  private readonly splitter: ReplySplitter = new ReplySplitter();

  /** Keeps `chunk`: its bytes must not change. */
  push(chunk: Buffer): void {
    this.splitter.push(chunk);
  }

  /** The next whole reply, or null until more has come. Throws a ProtocolError. */
  next(): ServerReply | null {
    const { splitter } = this;
    return splitter.next() ? treeOf(splitter.bytes, splitter.start) : null;
  }
}
