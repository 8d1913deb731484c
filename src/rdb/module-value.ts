/**
 * Values of Redis's modules: a 64-bit id (nine letters of 6 bits, then a version of 10), then
 * fields. Each field has its kind in front: 1 and 2 integers, 3 float, 4 double, 5 string, 0 end.
 *
 * A JSON document has one string: its text in version 3, which every server with JSON reads, and
 * CBOR in version 4.
 */
import { latin1, latin1Bytes } from "../base/bytes.ts";
import { int64, int64ToNumber } from "../base/int64.ts";
import type { RdbReader } from "./reader.ts";
import type { RdbWriter } from "./writer.ts";

export const RDB_MODULE_VALUE = 7;
export const JSON_TYPE_NAME = "ReJSON-RL";

/** The record of Redis's search module. */
export const SEARCH_TYPE_NAME = "ft_index0";

/** An integer of 64 bits with a sign, as exact as a number can be; a double; a binary string. */
export type ModuleField = number | { readonly double: number } | string;

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const FIELD_END = 0;
const FIELD_UNSIGNED = 2;
const FIELD_DOUBLE = 4;
const FIELD_STRING = 5;
const VERSION_BITS = 10n;
/** The id of JSON_TYPE_NAME in version 0. */
const JSON_ID_HIGH = 0x45e25238;
const JSON_ID_LOW = 0xdf912c00;
const TEXT_VERSION = 3;
const CBOR_VERSION = 4;

/** Reads an id. */
export function readModuleId(from: RdbReader): { name: string; version: number } {
  if (!from.uint64()) return { name: "", version: 0 };
  const id = (BigInt(int64.hi >>> 0) << 32n) | BigInt(int64.lo >>> 0);
  const letter = (i: number): string => LETTERS[Number((id >> BigInt(58 - 6 * i)) & 63n)]!;
  const name = Array.from({ length: 9 }, (_, i) => letter(i)).join("");
  return { name, version: Number(BigInt.asUintN(Number(VERSION_BITS), id)) };
}

export function writeModuleId(to: RdbWriter, name: string, version: number): void {
  const letters = [...name].reduce((id, one) => (id << 6n) | BigInt(LETTERS.indexOf(one)), 0n);
  const id = (letters << VERSION_BITS) | BigInt(version);
  to.uint64(Number(id >> 32n), Number(BigInt.asUintN(32, id)));
}

/** Reads all fields, and the end. */
export function readModuleFields(from: RdbReader): ModuleField[] {
  const fields: ModuleField[] = [];
  for (let kind = from.count(); kind > FIELD_END; kind = from.count()) {
    if (kind <= FIELD_UNSIGNED) fields.push(from.uint64() ? int64ToNumber(int64.hi, int64.lo) : 0);
    else if (kind === FIELD_DOUBLE) fields.push({ double: from.double() });
    else if (kind !== FIELD_STRING) from.problem = "bad";
    else if (from.string()) fields.push(latin1(from.source, from.start, from.end));
  }
  return fields;
}

export function writeModuleFields(to: RdbWriter, fields: readonly ModuleField[]): void {
  for (const field of fields) {
    if (typeof field === "number") {
      to.count(FIELD_UNSIGNED);
      to.uint64(Math.floor(field / 2 ** 32), field >>> 0);
    } else if (typeof field === "string") {
      to.count(FIELD_STRING);
      to.string(latin1Bytes(field), 0, field.length);
    } else {
      to.count(FIELD_DOUBLE);
      to.double(field.double);
    }
  }
  to.count(FIELD_END);
}

/** Reads an id. Returns null for other modules and other versions. */
export function readJsonFormat(from: RdbReader): "text" | "cbor" | null {
  if (!from.uint64() || int64.hi !== JSON_ID_HIGH) return null;
  const version = int64.lo - JSON_ID_LOW;
  return version === TEXT_VERSION ? "text" : version === CBOR_VERSION ? "cbor" : null;
}

/** Reads the fields of a document, and leaves its string in `from`. */
export function readJsonFields(from: RdbReader): boolean {
  return from.count() === FIELD_STRING && from.string() && from.count() === FIELD_END;
}

export function skipModuleFields(from: RdbReader): void {
  for (let kind = from.count(); kind > FIELD_END; kind = from.count()) {
    if (kind <= 2) from.count();
    else if (kind <= 4) from.raw(kind === 3 ? 4 : 8);
    else if (kind === FIELD_STRING) from.skipString();
    else from.problem = "bad";
  }
}

export function writeJsonValue(
  to: RdbWriter,
  source: Uint8Array,
  start: number,
  end: number,
): void {
  to.uint64(JSON_ID_HIGH, JSON_ID_LOW + TEXT_VERSION);
  to.count(FIELD_STRING);
  to.string(source, start, end);
  to.count(FIELD_END);
}
