/** Strings as values of RDB files and DUMP payloads. */

import { copyBytes, copyLong } from "../../base/bytes.ts";
import { INT64_CHARS_MAX, int64, isInt32, parseInt64 } from "../../base/int64.ts";
import { bigStart, makeBigBlock } from "../../keyspace/big-string.ts";
import { type Database, SAVED } from "../../keyspace/database.ts";
import {
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/loaded-value.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import { STRING_BIG, STRING_BYTES, STRING_INT32, STRING_INT64 } from "../../structures/record.ts";
import { found, isNumber, readInteger, readString } from "./value.ts";

export function saveString(db: Database, p: number, to: RdbWriter): number {
  if (isNumber(db, p)) {
    readInteger(db, p);
    to.integer(int64.hi, int64.lo);
  } else {
    readString(db, p);
    to.string(found.source, found.start, found.end);
  }
  return SAVED;
}

export function loadString(db: Database, from: RdbReader, into: LoadedValue): number {
  if (!from.string()) return loadFailure(from);
  const { source, view, start, end } = from;
  const length = end - start;
  into.next = from.at;
  into.length = length;
  if (length <= INT64_CHARS_MAX && parseInt64(source, start, end)) {
    const { hi, lo } = int64;
    into.kind = isInt32(hi, lo) ? STRING_INT32 : STRING_INT64;
    into.length = into.kind === STRING_INT32 ? 4 : 8;
    into.view.setInt32(0, lo, true);
    into.view.setInt32(4, hi, true);
    return LOADED;
  }
  if (length <= BIG_STRING_BYTES) {
    into.kind = STRING_BYTES;
    copyBytes(into.small, into.view, 0, source, view, start, length);
    return LOADED;
  }
  const { heap } = db.store;
  into.kind = STRING_BIG;
  into.block = makeBigBlock(heap, length);
  if (into.block === 0) return LOAD_NO_MEMORY;
  const to = heap.u8[into.block >>> CHUNK_SHIFT]!;
  heap.work.copied(length);
  copyLong(to, bigStart(into.block), source, start, length);
  return LOADED;
}
