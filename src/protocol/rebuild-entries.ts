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

/** A position among the elements of a block. */
class Cursor {
  at = 0;
  private readonly bytes: Uint8Array;
  private readonly view: DataView;

  constructor(bytes: Uint8Array, view: DataView) {
    this.bytes = bytes;
    this.view = view;
  }

  skip(elements: number): void {
    for (let n = 0; n < elements; n++) this.at = entryEnd(this.bytes, this.at);
  }

  integer(): number {
    entryInteger(this.bytes, this.at);
    this.at = entryEnd(this.bytes, this.at);
    return int64.lo;
  }

  /** Leaves the sum of the next integer and a half of the block's ID in `int64`. */
  halfOfId(base: DataView, offset: number): void {
    const lo = (this.integer() >>> 0) + base.getUint32(offset + 4);
    int64.hi = (int64.hi + base.getInt32(offset) + (lo > 0xffffffff ? 1 : 0)) | 0;
    int64.lo = lo | 0;
  }

  put(to: RequestText): void {
    text.read(this.bytes, this.view, this.at);
    to.put(text.source, text.view, text.start, text.end);
    this.at = entryEnd(this.bytes, this.at);
  }
}

/** `begin` starts one entry's command, which then gets this many words: ID, names and values. */
export function putEntries(block: SavedBlock, begin: (words: number) => RequestText): void {
  const base = new DataView(block.id.buffer);
  const view = new DataView(block.elements.buffer);
  const from = new Cursor(block.elements, view);
  const shared = new Cursor(block.elements, view);
  const entries = from.integer() + from.integer();
  const sharedCount = from.integer();
  const sharedAt = from.at;
  from.skip(sharedCount);
  for (let n = 0; n < entries; n++) {
    // The element that closes the names, or the entry before.
    from.skip(1);
    const flags = from.integer();
    from.halfOfId(base, 0);
    const { hi, lo } = int64;
    from.halfOfId(base, 8);
    id.set(hi, lo, int64.hi, int64.lo);
    const hasNames = (flags & SAME_NAMES) === 0;
    const fields = hasNames ? from.integer() : sharedCount;
    if ((flags & DELETED) !== 0) {
      from.skip(hasNames ? 2 * fields : fields);
      continue;
    }
    const to = begin(1 + 2 * fields);
    to.put(idText, idView, 0, id.format(idText, 0));
    const names = hasNames ? from : shared;
    shared.at = sharedAt;
    for (let field = 0; field < fields; field++) {
      names.put(to);
      from.put(to);
    }
  }
}
