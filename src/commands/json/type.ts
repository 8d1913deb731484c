import { copyLong } from "../../base/bytes.ts";
import { decodeCbor } from "../../json/cbor.ts";
import { type JsonDocument, wholeText } from "../../json/document.ts";
import { PieceTable } from "../../json/pieces/piece-table.ts";
import { normalize } from "../../json/text.ts";
import { tooLong } from "../../json/text-buffer.ts";
import { type Database, SAVED, type ValueType } from "../../keyspace/database.ts";
import { bigCapacity } from "../../keyspace/values/big-string.ts";
import {
  LOAD_ABOVE_LIMIT,
  LOAD_BAD,
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import { TAG_BYTES, tagNamed } from "../../keyspace/values/module-value.ts";
import { JSON_BYTES_MAX } from "../../limits.ts";
import { OOM } from "../../protocol/errors.ts";
import { FIELD_END, FIELD_STRING, readModuleId, writeModuleId } from "../../rdb/module-value.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import { MODULE_BIG, MODULE_SMALL } from "../../structures/record.ts";
import { MODULE_DEFAULTS, TYPE_NUMBER } from "../core/module-type.ts";
import {
  blockDocument,
  blockOfStaged,
  blockWith,
  documentOf,
  JSON_TYPE_NAME,
  SMALL_BYTES_MAX,
  storedDocument,
  textLength,
} from "./value.ts";

/** A saved document has one string: its text, which every server with JSON reads, or CBOR. */
const TEXT_VERSION = 3;
const CBOR_VERSION = 4;

/** Reads the fields of a document, and leaves its string in `from`. */
export function readJsonFields(from: RdbReader): boolean {
  return from.count() === FIELD_STRING && from.element() && from.count() === FIELD_END;
}

function saveDocument(doc: JsonDocument, to: RdbWriter): void {
  writeModuleId(to, JSON_TYPE_NAME, TEXT_VERSION);
  to.count(FIELD_STRING);
  if (doc instanceof PieceTable && to.lends(doc.length)) {
    to.count(doc.length);
    doc.eachRun(0, doc.length, to.borrower!);
  } else {
    const { source, start, end } = wholeText(doc);
    to.string(source, start, end);
  }
  to.count(FIELD_END);
}

function loadDocument(db: Database, from: RdbReader, into: LoadedValue): number {
  const isCbor = readModuleId(from).version === CBOR_VERSION;
  if (!readJsonFields(from)) return loadFailure(from);
  const doc = isCbor ? decodeCbor(from) : normalize(from.source, from.start, from.end);
  if (doc === tooLong()) {
    into.limit = `${JSON_BYTES_MAX >> 20} MiB for a JSON document`;
    return LOAD_ABOVE_LIMIT;
  }
  if (typeof doc === "string") return doc === OOM ? LOAD_NO_MEMORY : LOAD_BAD;
  into.next = from.at;
  const length = doc.end - doc.start;
  if (length <= SMALL_BYTES_MAX) {
    into.kind = MODULE_SMALL;
    into.length = length + TAG_BYTES;
    copyLong(into.small, 0, doc.source, doc.start, length);
    into.small[length] = tagNamed(db, JSON_TYPE_NAME);
    return LOADED;
  }
  into.kind = MODULE_BIG;
  const staged = db.store.heap.staged.around(from);
  into.block = staged === undefined ? blockWith(db, doc) : blockOfStaged(db, staged, doc);
  if (into.block === 0) return LOAD_NO_MEMORY;
  into.length = bigCapacity(db.store.heap, into.block);
  return LOADED;
}

export const JSON_TYPE: ValueType = {
  ...MODULE_DEFAULTS,
  name: JSON_TYPE_NAME,
  versions: [TEXT_VERSION, CBOR_VERSION],
  length: textLength,
  save(db, p, to) {
    saveDocument(storedDocument(db, p), to);
    return SAVED;
  },
  saveBlock: (heap, block, length, to) => saveDocument(blockDocument(heap, block, length), to),
  load: (db, _shard, _type, from, into) => loadDocument(db, from, into),
  digest(db, p, into) {
    const { source, start, end } = documentOf(db, p);
    into.mix(TYPE_NUMBER);
    into.mix(source.subarray(start, end));
  },
};
