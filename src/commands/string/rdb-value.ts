/** Strings as values of RDB files and DUMP payloads. */

import { copyBytes } from "../../base/bytes.ts";
import { INT64_CHARS_MAX, int64, isInt32, parseInt64 } from "../../base/int64.ts";
import { type Database, SAVED } from "../../keyspace/database.ts";
import { bigStart, makeBigBlock } from "../../keyspace/values/big-string.ts";
import {
  LOAD_BAD,
  LOAD_MORE,
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { PartialString } from "../../rdb/partial-string.ts";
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
  if (into.own !== null) return loadPiece(db, from, into);
  if (from.peekLength() > BIG_STRING_BYTES) return loadFirstPiece(db, from, into);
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
  into.kind = STRING_BYTES;
  copyBytes(into.small, into.view, 0, source, view, start, length);
  return LOADED;
}

function loadFirstPiece(db: Database, from: RdbReader, into: LoadedValue): number {
  const partial = new PartialString(from);
  if (from.problem !== "none") return loadFailure(from);
  into.own = partial;
  into.kind = STRING_BIG;
  into.length = partial.length;
  into.block = makeBigBlock(db.store.heap, partial.length);
  return into.block === 0 ? LOAD_NO_MEMORY : loadPiece(db, from, into);
}

function loadPiece(db: Database, from: RdbReader, into: LoadedValue): number {
  const { heap } = db.store;
  const partial = into.own as PartialString;
  const { written } = partial;
  const chunk = into.block >>> CHUNK_SHIFT;
  const outcome = partial.take(from, heap.u8[chunk]!, heap.view[chunk]!, bigStart(into.block));
  if (outcome === "bad") return LOAD_BAD;
  heap.work.copied(partial.written - written);
  into.next = from.at;
  return outcome === "whole" ? LOADED : LOAD_MORE;
}
