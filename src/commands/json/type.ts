import { copyLong } from "../../base/bytes.ts";
import { decodeCbor } from "../../json/cbor.ts";
import { normalize } from "../../json/text.ts";
import { bigCapacity } from "../../keyspace/big-string.ts";
import { type Database, SAVED, type ValueType } from "../../keyspace/database.ts";
import {
  LOAD_BAD,
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/loaded-value.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import {
  JSON_TYPE_NAME,
  RDB_MODULE_VALUE,
  readJsonFields,
  readJsonFormat,
  writeJsonValue,
} from "../../rdb/module-value.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { JSON_BIG, JSON_PIECES, JSON_TEXT } from "../../structures/record.ts";
import { blockWith, documentOf, textLength } from "./value.ts";

/** Redis's number for the values of modules, as its digests have it. */
const TYPE_NUMBER = Uint8Array.of(0, 0, 0, 5);

function loadDocument(db: Database, from: RdbReader, into: LoadedValue): number {
  const format = readJsonFormat(from);
  if (format === null || !readJsonFields(from)) return loadFailure(from);
  const doc = format === "cbor" ? decodeCbor(from) : normalize(from.source, from.start, from.end);
  if (typeof doc === "string") return LOAD_BAD;
  into.next = from.at;
  into.length = doc.end - doc.start;
  if (into.length <= BIG_STRING_BYTES) {
    into.kind = JSON_TEXT;
    copyLong(into.small, 0, doc.source, doc.start, into.length);
    return LOADED;
  }
  into.kind = JSON_BIG;
  into.block = blockWith(db.store.heap, doc);
  if (into.block === 0) return LOAD_NO_MEMORY;
  into.length = bigCapacity(db.store.heap, into.block);
  return LOADED;
}

export const JSON_TYPE: ValueType = {
  name: JSON_TYPE_NAME,
  kinds: [JSON_TEXT, JSON_PIECES, JSON_BIG],
  encoding: () => "raw",
  length: textLength,
  rdbTypes: [RDB_MODULE_VALUE],
  rdbType: () => RDB_MODULE_VALUE,
  save(db, p, to) {
    const { source, start, end } = documentOf(db, p);
    writeJsonValue(to, source, start, end);
    return SAVED;
  },
  load: (db, _shard, _type, from, into) => loadDocument(db, from, into),
  digest(db, p, into) {
    const { source, start, end } = documentOf(db, p);
    into.mix(TYPE_NUMBER);
    into.mix(source.slice(start, end));
  },
};
