/**
 * Module types share two kinds of records: MODULE_SMALL has the bytes of a value, and MODULE_BIG a
 * block with them (see big-string.ts). The last byte is the tag. The tag names the type, and its
 * lowest bit is free for the type to use. Tags exist only in memory.
 *
 * Files name a type by its id. A new type is a folder of `commands/`, and a line each in
 * `commands/all.ts`, `value-types.ts` and `modules.ts`.
 */
import type { ViewedRange } from "../../base/byte-range.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { type KnownModule, readModuleId } from "../../rdb/module-value.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { MODULE_BIG, TYPE_MASK } from "../../structures/record.ts";
import { bigStart } from "./big-string.ts";

/** The part of a database that this file needs. */
type Records<Type extends KnownModule = KnownModule> = {
  readonly store: { readonly heap: Heap };
  readonly types: readonly Type[];
  kindOf(p: number): number;
  blockOf(p: number): number;
  bytesOf(p: number): Uint8Array;
  valueAt(p: number): number;
  valueLength(p: number): number;
};

export const TAG_BYTES = 1;
export const OWN_BIT = 1;
/** The index of the first module type in `Database.types`, just past the last record kind. */
export const MODULE_TYPES_FIRST: number = TYPE_MASK + 1;

export function tagOf(db: Records, p: number): number {
  const last = db.valueLength(p) - TAG_BYTES;
  if (db.kindOf(p) !== MODULE_BIG) return db.bytesOf(p)[db.valueAt(p) + last]!;
  const block = db.blockOf(p);
  return db.store.heap.u8[block >>> CHUNK_SHIFT]![bigStart(block) + last]!;
}

export function moduleTypeOf<Type extends KnownModule>(db: Records<Type>, p: number): Type {
  return db.types[MODULE_TYPES_FIRST + (tagOf(db, p) >> 1)]!;
}

/** The tag of a module type; negative if there is none of this name. */
export function tagNamed({ types }: Records, name: string): number {
  for (let n = MODULE_TYPES_FIRST; n < types.length; n++)
    if (types[n]!.name === name) return (n - MODULE_TYPES_FIRST) << 1;
  return -1;
}

/** A big module value's bytes, without its tag. `length` is the record's value length. */
export function blockBytes(heap: Heap, block: number, length: number): ViewedRange {
  const chunk = block >>> CHUNK_SHIFT;
  const start = bigStart(block);
  const end = start + length - TAG_BYTES;
  return { source: heap.u8[chunk]!, view: heap.view[chunk]!, start, end };
}

/**
 * The type that can read the module value at the reader's position, or null. The reader does not
 * advance.
 */
export function moduleTypeAt<Type extends KnownModule>(
  db: Records<Type>,
  from: RdbReader,
): Type | null {
  const { at } = from;
  const { name, version } = readModuleId(from);
  if (from.problem !== "none") return null;
  from.rewind(at);
  const tag = tagNamed(db, name);
  const type = tag < 0 ? null : db.types[MODULE_TYPES_FIRST + (tag >> 1)]!;
  return type?.versions?.includes(version) ? type : null;
}
