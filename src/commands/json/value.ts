/**
 * A JSON value is its text in normal form (see json/text.ts), stored like a string:
 *
 *   JSON_TEXT   the text
 *   JSON_BIG    the pointer to a block with the text, which never changes
 */
import type { Args } from "../../base/args.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { bigStart, makeBigBlock } from "../../keyspace/big-string.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY } from "../../keyspace/record-writer.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { JSON_BIG, JSON_TEXT } from "../../structures/record.ts";

export function isJson(db: Database, p: number): boolean {
  const kind = db.kindOf(p);
  return kind === JSON_TEXT || kind === JSON_BIG;
}

/** The text where it lies in the heap: valid until the key changes or its lock is released. */
export function documentOf(db: Database, p: number): ByteRange {
  const block = db.kindOf(p) === JSON_BIG ? db.blockOf(p) : 0;
  const source = block === 0 ? db.bytesOf(p) : db.store.heap.u8[block >>> CHUNK_SHIFT]!;
  const start = block === 0 ? db.valueAt(p) : bigStart(block);
  return { source, start, end: start + db.valueLength(p) };
}

/** A new block with the text; 0 when memory is out. */
export function blockWith(db: Database, { source, start, end }: ByteRange): number {
  const { heap } = db.store;
  const block = makeBigBlock(heap, end - start);
  if (block !== 0)
    copyLong(heap.u8[block >>> CHUNK_SHIFT]!, bigStart(block), source, start, end - start);
  return block;
}

/**
 * Stores a document under the key in argument `i` and keeps its expiry. `old` is the record that
 * was just found, and `doc` must not lie in it. Returns false when memory is out.
 */
export function storeDocument(
  db: Database,
  args: Args,
  i: number,
  old: number,
  doc: ByteRange,
): boolean {
  const { heap } = db.store;
  const length = doc.end - doc.start;
  heap.work.copied(length);
  if (length <= BIG_STRING_BYTES) {
    const p = db.writer.write(args, i, old, JSON_TEXT, length, KEEP_EXPIRY);
    if (p !== 0) copyLong(db.bytesOf(p), db.valueAt(p), doc.source, doc.start, length);
    return p !== 0;
  }
  const block = blockWith(db, doc);
  if (block === 0) return false;
  const p = db.writer.write(args, i, old, JSON_BIG, length, KEEP_EXPIRY);
  if (p === 0) heap.freeLarge(block);
  else db.writer.adoptBig(args, i, p, block);
  return p !== 0;
}
