/** Stores a loaded value under a key, or frees it. */
import type { Args } from "../../base/args.ts";
import { copyBytes } from "../../base/bytes.ts";
import { isBig } from "../../structures/record.ts";
import type { Database } from "../database.ts";
import type { LoadedValue } from "./loaded-value.ts";

/**
 * Stores a loaded value under key `i`, and drops the value of `old`, the record that `find` just
 * returned. Returns the new record. When memory runs out, frees the loaded value and returns 0.
 */
export function linkLoaded(
  db: Database,
  args: Args,
  i: number,
  old: number,
  value: LoadedValue,
  expiryMs: number,
): number {
  const p = link(db, args, i, old, value, expiryMs);
  if (p !== 0) db.noteElements(args, i, p);
  return p;
}

function link(
  db: Database,
  args: Args,
  i: number,
  old: number,
  value: LoadedValue,
  expiryMs: number,
): number {
  const { kind, length, block } = value;
  value.block = 0;
  if (isBig(kind)) {
    const p = db.writer.write(args, i, old, kind, length, expiryMs);
    if (p === 0) db.store.heap.freeLarge(block);
    else db.writer.adoptBig(args, i, p, block);
    return p;
  }
  if (block !== 0) {
    const p = db.writer.writeValue(args, i, old, block, expiryMs);
    if (p === 0) db.dropUnlinked(db.store.shardOf(args.slot[i]!), block);
    return p;
  }
  const p = db.writer.write(args, i, old, kind, length, expiryMs);
  if (p === 0) return 0;
  copyBytes(db.bytesOf(p), db.viewOf(p), db.valueAt(p), value.small, value.view, 0, length);
  return p;
}

/** Frees the remains of a failed `load`. */
export function dropLoaded(db: Database, shard: number, value: LoadedValue): void {
  const { kind, block } = value;
  value.block = 0;
  if (block === 0) return;
  if (isBig(kind)) db.store.heap.freeLarge(block);
  else db.dropUnlinked(shard, block);
}
