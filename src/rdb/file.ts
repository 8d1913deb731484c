/**
 * The frame of an RDB file, around the objects that the types of values write and read:
 *
 *   "REDIS" and 4 digits of the version; Valkey from version 80 on: "VALKEY" and 3
 *   250 name, text         an aux field
 *   245 text               a library of functions
 *   247 id, fields         data of a module that belongs to no key; the first field says whether
 *                          it comes before the keys. All but the search module's are skipped
 *   254 n, 251 n, m        from here on keys of database n; it has n keys, m of which expire
 *   [252 i64 unix ms] [248 idle seconds] [249 u8 frequency] type, key, value
 *   255, u64 check sum     0: none
 */
import { assert } from "../base/assert.ts";
import { copyBytes, latin1, latin1Bytes } from "../base/bytes.ts";
import { int64, int64ToNumber } from "../base/int64.ts";
import { RDB_VERSION_READ_MAX } from "../limits.ts";
import { type Crc64, crc64, undoCrc64, writeCrc64 } from "./crc64.ts";
import {
  type KnownModule,
  type ModuleField,
  RDB_MODULE_VALUE,
  readModuleFields,
  readModuleId,
  SEARCH_TYPE_NAME,
  skipModuleField,
  skipModuleFields,
  writeModuleFields,
  writeModuleId,
} from "./module-value.ts";
import { RdbReader, typeInVersion, VALKEY_VERSION } from "./reader.ts";
import { type UnsupportedType, unsupportedType } from "./value-extent.ts";
import { RdbWriter } from "./writer.ts";

const SLOT_INFO = 244;
const FUNCTION = 245;
const MODULE_RECORD = 247;
const IDLE = 248;
const FREQUENCY = 249;
const AUX = 250;
export const RESIZE = 251;
export const EXPIRY_MS = 252;
const EXPIRY_SECONDS = 253;
export const DATABASE = 254;
const END = 255;

const OLD_MODULE_VALUE = 6;
const BEFORE_KEYS = 1;
const CHECK_SUM_SINCE = 5;
const HEAD_BYTES = 9;
const KEY_BYTES = 256;
const SHOWN_KEY_BYTES = 100;

/** The RDB version that introduced a type; 0 for the old types. */
export function versionOfType(rdbType: number): number {
  if (rdbType > 26) return 14;
  if (rdbType > 25) return 13;
  if (rdbType > 21) return 12;
  return rdbType > 19 ? 11 : 0;
}

export function writeFileHead(to: RdbWriter, version: number): void {
  const [name, digits] = version === VALKEY_VERSION ? ["VALKEY", 3] : ["REDIS", 4];
  const head = latin1Bytes(name + String(version).padStart(digits, "0"));
  to.raw(head, 0, head.length);
}

export function writeAuxField(to: RdbWriter, name: string, value: string): void {
  to.byte(AUX);
  for (const text of [name, value]) {
    const bytes = latin1Bytes(text);
    to.string(bytes, 0, bytes.length);
  }
}

export function writeLibrary(to: RdbWriter, code: Uint8Array): void {
  to.byte(FUNCTION);
  to.string(code, 0, code.length);
}

/** Selects the database for the keys that follow. */
export function writeSelect(to: RdbWriter, index: number): void {
  to.byte(DATABASE);
  to.count(index);
}

/** Like `writeSelect`, plus approximate key counts. */
export function writeDatabase(to: RdbWriter, index: number, keys: number, expires: number): void {
  writeSelect(to, index);
  to.byte(RESIZE);
  to.count(keys);
  to.count(expires);
}

/** Writes the expiry, type and key that precede a value. `expiryMs` is 0 for none. */
export function writeKey(
  to: RdbWriter,
  expiryMs: number,
  rdbType: number,
  source: Uint8Array,
  start: number,
  end: number,
): void {
  if (expiryMs > 0) {
    to.byte(EXPIRY_MS);
    to.int64(Math.floor(expiryMs / 2 ** 32), (expiryMs % 2 ** 32) | 0);
  }
  to.byte(rdbType);
  to.string(source, start, end);
}

export function writeFileEnd(to: RdbWriter): void {
  to.byte(END);
  to.checkSum();
}

/** The opcode and the checksum. */
export const FILE_END_BYTES = 9;

/** Returns a replacement for the file's trailer that adds one aux field. */
export function fileEndWithAuxField(end: Uint8Array, name: string, value: string): Uint8Array {
  const view = new DataView(end.buffer, end.byteOffset);
  const sum = { lo: view.getInt32(1, true), hi: view.getInt32(5, true) };
  const to = new RdbWriter();
  writeAuxField(to, name, value);
  writeFileEnd(to);
  const sumAt = to.length - 8;
  // A sum of 0 says that the file has none.
  if (sum.lo !== 0 || sum.hi !== 0) {
    undoCrc64(sum, END);
    crc64(to.bytes, 0, sumAt, sum);
  }
  return to.bytes.subarray(0, writeCrc64(sum, to.bytes, sumAt));
}

/** A synthetic aux field from the reader. Its value names a module whose record was skipped. */
export const SKIPPED_MODULE = "skipped-module";
/** A synthetic aux field: the reader has filled its `searchRecord`. */
export const SEARCH_RECORD = "search-record";

/** A synthetic aux field: a key was skipped, and the value describes it. */
export const SKIPPED_KEY = "skipped-key";

export type SearchRecord = { readonly version: number; readonly fields: readonly ModuleField[] };

export function writeSearchRecord(to: RdbWriter, { fields, version }: SearchRecord): void {
  to.byte(MODULE_RECORD);
  writeModuleId(to, SEARCH_TYPE_NAME, version);
  writeModuleFields(to, [BEFORE_KEYS, ...fields]);
}

/** The kind of item just read. "more" means that the input ends within the next item. */
export type RdbItem = "aux" | "library" | "database" | "key" | "end" | "more" | "bad";

/** A key's metadata in an RDB file. */
export class KeyHead {
  database = 0;
  /** About how many keys that database has, if the file says so; else 0. */
  expectedKeys = 0;
  rdbType = 0;
  expiryMs = 0;
  idleSeconds = -1;
  frequency = -1;
}

const EMPTY_RECORD_BYTES_MAX = 16;

/**
 * Reads a file that comes in pieces. After "key" the caller reads the value with `reader`, and then
 * calls `took`. After "more", or a value that is cut short, it calls `close` and reopens the input
 * from `taken`, with the new bytes appended.
 */
export class RdbFileReader {
  readonly reader: RdbReader = new RdbReader();
  /** Offset up to which the input is consumed. */
  taken = 0;
  /** Why the file cannot be read. */
  problem = "";
  /** Name and value of an aux field. */
  name = "";
  value = "";
  library: Uint8Array = new Uint8Array(0);
  /** The module types to accept; null accepts all. */
  modules: readonly KnownModule[] | null = null;
  /** Whether to skip unsupported keys of known layout. Null if the option is not offered. */
  skipsUnsupported: boolean | null = null;
  searchRecord: SearchRecord = { version: 0, fields: [] };
  /** Holds the last key read, at offset 0. Reused for each key. */
  keyBuffer: Uint8Array = new Uint8Array(KEY_BYTES);
  keyView: DataView = new DataView(this.keyBuffer.buffer);
  keyLength = 0;
  readonly head: KeyHead = new KeyHead();
  /** Key counts by database. A file may select a database again without repeating its size. */
  private readonly sizes: Map<number, number> = new Map();
  /** The input is within the fields of a module's value, which is skipped piece by piece. */
  private isSkippingFields = false;
  /** -1 until the header is read. */
  private version = -1;
  private input: Uint8Array = new Uint8Array(0);
  private inputEnd = 0;
  private readonly sum: Crc64 = { hi: 0, lo: 0 };
  /** Offset in the input up to which the bytes are in `sum`. */
  private summed = 0;

  open(input: Uint8Array, view: DataView, start: number, end: number): void {
    assert(this.summed === this.taken, "the last piece of an RDB file was not closed");
    this.summed = start;
    this.input = input;
    this.inputEnd = end;
    this.taken = start;
    this.reader.open(input, view, start, end);
  }

  /** Marks the input as consumed up to `at`. */
  took(at: number): void {
    this.taken = at;
  }

  /** Finishes the current buffer, which the caller may then reuse. Returns `taken`. */
  close(): number {
    crc64(this.input, this.summed, this.taken, this.sum);
    this.summed = this.taken;
    return this.taken;
  }

  next(): RdbItem {
    if (this.version < 0 && !this.begin()) return this.problem === "" ? "more" : "bad";
    for (;;) {
      const item = this.one();
      if (item === null) {
        this.took(this.reader.at);
        continue;
      }
      if (item !== "more" && item !== "bad" && item !== "end") this.took(this.reader.at);
      return item;
    }
  }

  private begin(): boolean {
    if (this.inputEnd - this.taken < HEAD_BYTES) return false;
    const head = latin1(this.input, this.taken, this.taken + HEAD_BYTES);
    const [, redis, valkey] = /^(?:REDIS(\d{4})|VALKEY(\d{3}))$/.exec(head) ?? [];
    const version = Number(redis ?? valkey);
    if (Number.isNaN(version)) this.problem = "it does not begin as an RDB file";
    else if (redis !== undefined && version > RDB_VERSION_READ_MAX)
      this.problem = `it has version ${version}, ${RDB_VERSION_READ_MAX} is the last known`;
    if (this.problem !== "") return false;
    this.version = version;
    this.reader.at += HEAD_BYTES;
    this.took(this.reader.at);
    return true;
  }

  /** Reads the next item; null if it is only metadata for the next key. */
  private one(): RdbItem | null {
    const { head, reader } = this;
    if (this.isSkippingFields) {
      this.isSkippingFields = skipModuleField(reader) || reader.problem !== "none";
      return this.found(null);
    }
    const code = reader.byte();
    switch (code) {
      case AUX:
        this.name = this.text();
        this.value = this.text();
        return this.found("aux");
      case FUNCTION:
        this.library = reader.string() ? this.copy() : this.library;
        return this.found("library");
      case DATABASE:
        head.database = reader.count();
        head.expectedKeys = this.sizes.get(head.database) ?? 0;
        return this.found("database");
      case RESIZE:
        head.expectedKeys = Math.max(reader.count(), 0);
        this.sizes.set(head.database, head.expectedKeys);
        reader.count();
        return this.found(null);
      case SLOT_INFO:
        for (let n = 0; n < 3; n++) reader.count();
        return this.found(null);
      case EXPIRY_MS:
        if (reader.int64()) head.expiryMs = int64ToNumber(int64.hi, int64.lo);
        return this.found(null);
      case EXPIRY_SECONDS:
        head.expiryMs = this.seconds() * 1000;
        return this.found(null);
      case IDLE:
        head.idleSeconds = reader.count();
        return this.found(null);
      case FREQUENCY:
        head.frequency = reader.byte();
        return this.found(null);
      case MODULE_RECORD:
        return this.moduleRecord();
      case END:
        return this.end();
      default:
        if (code > 200) return this.fail(`it has a part of a kind that is not known (${code})`);
        return this.key(code);
    }
  }

  private key(code: number): RdbItem | null {
    const { head, reader } = this;
    head.rdbType = typeInVersion(code, this.version);
    if (!reader.string()) return this.found(null);
    this.keepKey();
    if (code === OLD_MODULE_VALUE || code === RDB_MODULE_VALUE) return this.moduleKey(code);
    const unsupported = unsupportedType(head.rdbType);
    return unsupported === null ? this.found("key") : this.refuseOrSkip(unsupported);
  }

  private refuseOrSkip({ name, skip }: UnsupportedType): RdbItem | null {
    const key = latin1(this.keyBuffer, 0, Math.min(this.keyLength, SHOWN_KEY_BYTES));
    const what = `the key ${JSON.stringify(key)} of database ${this.head.database}`;
    if (skip === undefined || !this.skipsUnsupported) {
      const remedy = skip === undefined ? "it cannot be skipped" : "rdb-skip-unsupported skips it";
      const hint = this.skipsUnsupported === null ? "" : `; ${remedy}`;
      return this.fail(`${what} is ${name}, which is not supported${hint}`);
    }
    skip(this.reader);
    this.name = SKIPPED_KEY;
    this.value = `${what}, ${name}`;
    if (this.reader.problem === "none") this.forgetKey();
    return this.found("aux");
  }

  /** Peeks at the module ID, which is part of the value. */
  private moduleKey(code: number): RdbItem | null {
    const { reader } = this;
    const { at } = reader;
    const { name, version } = readModuleId(reader);
    if (reader.problem !== "none") return this.found(null);
    reader.rewind(at);
    const versions = this.modules?.find((known) => known.name === name)?.versions;
    const isReadable = this.modules === null || versions?.includes(version);
    if (isReadable && code === RDB_MODULE_VALUE) return this.found("key");
    const skip = (): void => {
      reader.uint64();
      this.isSkippingFields = true;
    };
    const inVersion = versions === undefined ? "" : ` in version ${version}`;
    const type = { name: `a value of the module type ${name}${inVersion}` };
    return this.refuseOrSkip(code === RDB_MODULE_VALUE ? { ...type, skip } : type);
  }

  private moduleRecord(): RdbItem | null {
    const { reader } = this;
    const { name, version } = readModuleId(reader);
    const isSearch = name === SEARCH_TYPE_NAME;
    this.name = isSearch ? SEARCH_RECORD : SKIPPED_MODULE;
    this.value = name;
    const { at } = reader;
    if (isSearch) this.searchRecord = { version, fields: readModuleFields(reader).slice(1) };
    else skipModuleFields(reader);
    if (!isSearch && reader.problem === "none" && reader.at - at <= EMPTY_RECORD_BYTES_MAX) {
      reader.rewind(at);
      // After the time of its saving, an empty record has at most counts of zero.
      if (readModuleFields(reader).every((field, n) => n === 0 || field === 0)) return null;
    }
    if (reader.problem !== "bad") return this.found("aux");
    return this.fail(`it has a damaged record of the module type ${this.value}`);
  }

  private found(item: RdbItem | null): RdbItem | null {
    const { problem } = this.reader;
    if (problem === "none") return item;
    return problem === "short" ? "more" : this.fail("its bytes make no sense");
  }

  private fail(problem: string): RdbItem {
    this.problem = problem;
    return "bad";
  }

  /** Resets the key's metadata after its value is read. */
  forgetKey(): void {
    const { head } = this;
    head.expiryMs = 0;
    head.idleSeconds = -1;
    head.frequency = -1;
  }

  private keepKey(): void {
    const { source, view, start, end } = this.reader;
    this.keyLength = end - start;
    if (this.keyLength > this.keyBuffer.length) {
      this.keyBuffer = new Uint8Array(this.keyLength);
      this.keyView = new DataView(this.keyBuffer.buffer);
    }
    copyBytes(this.keyBuffer, this.keyView, 0, source, view, start, this.keyLength);
  }

  private copy(): Uint8Array {
    const { source, start, end } = this.reader;
    return source.slice(start, end);
  }

  private text(): string {
    const { reader } = this;
    return reader.string() ? latin1(reader.source, reader.start, reader.end) : "";
  }

  private seconds(): number {
    let value = 0;
    for (let shift = 0; shift < 32; shift += 8) value |= this.reader.byte() << shift;
    return value;
  }

  private end(): RdbItem {
    const { reader } = this;
    const { at } = reader;
    const hasSum = this.version >= CHECK_SUM_SINCE;
    if (hasSum && !reader.int64()) return "more";
    this.took(at);
    this.close();
    if (!hasSum) return "end";
    const { hi, lo } = int64;
    const isRight = hi === this.sum.hi && (lo | 0) === this.sum.lo;
    this.taken = reader.at;
    this.summed = reader.at;
    if ((hi === 0 && lo === 0) || isRight) return "end";
    return this.fail("its check sum is wrong (RDB CRC error)");
  }
}
