/** The entries of a saved stream as words of XADD. commands/stream/block.ts draws a block. */
import { int64 } from "../base/int64.ts";
import { DELETED, SAME_NAMES } from "../rdb/stream-flags.ts";
import { EntryText, entryEnd, entryInteger } from "../structures/entry.ts";
import { ID_CHARS_MAX, StreamId } from "../structures/stream-id.ts";
import type { RequestText } from "./request-text.ts";

/** The 16 bytes of the block's ID, and the elements of its listpack. */
export type SavedBlock = { readonly id: Uint8Array; readonly elements: Uint8Array };

const text = new EntryText();
const id = new StreamId();
const idText = new Uint8Array(ID_CHARS_MAX);
const idView = new DataView(idText.buffer);

/** `begin` starts one entry's command, which then gets this many words: ID, names and values. */
export function putEntries(block: SavedBlock, begin: (words: number) => RequestText): void {
  const { elements } = block;
  const [base, view] = [new DataView(block.id.buffer), new DataView(elements.buffer)];
  let at = 0;
  const skip = (): number => {
    const start = at;
    at = entryEnd(elements, at);
    return start;
  };
  const integer = (): number => {
    entryInteger(elements, skip());
    return int64.lo;
  };
  /** Leaves the sum of the next integer and a half of the block's ID in `int64`. */
  const halfOfId = (offset: number): void => {
    const lo = (integer() >>> 0) + base.getUint32(offset + 4);
    int64.hi = (int64.hi + base.getInt32(offset) + (lo > 0xffffffff ? 1 : 0)) | 0;
    int64.lo = lo | 0;
  };
  const put = (to: RequestText | null, element: number): void => {
    text.read(elements, view, element);
    to?.put(text.source, text.view, text.start, text.end);
  };
  const entries = integer() + integer();
  const names = Array.from({ length: integer() }, skip);
  for (let n = 0; n < entries; n++) {
    // The element that closes the names, or the entry before.
    skip();
    const flags = integer();
    halfOfId(0);
    const { hi, lo } = int64;
    halfOfId(8);
    id.set(hi, lo, int64.hi, int64.lo);
    const hasNames = (flags & SAME_NAMES) === 0;
    const fields = hasNames ? integer() : names.length;
    const to = (flags & DELETED) === 0 ? begin(1 + 2 * fields) : null;
    to?.put(idText, idView, 0, id.format(idText, 0));
    for (let field = 0; field < fields; field++) {
      put(to, hasNames ? skip() : names[field]!);
      put(to, skip());
    }
  }
}
