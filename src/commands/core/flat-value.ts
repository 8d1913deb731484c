/**
 * Values of module types that are one run of bytes, which commands change in place. A big one is
 * copied first if a snapshot has pinned its block.
 *
 * Filters and sketches are not cut into smaller blocks: their writes touch random places, so a
 * snapshot would have all blocks copied anyway.
 */
import type { Args } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { refuse } from "../../base/refuse.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY } from "../../keyspace/record-writer.ts";
import { bigStart, isPinned, makeBigBlock } from "../../keyspace/values/big-string.ts";
import { blockBytes, TAG_BYTES, tagNamed } from "../../keyspace/values/module-value.ts";
import { BIG_STRING_BYTES, FLAT_VALUE_BYTES_MAX } from "../../limits.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { OOM, WRONGTYPE } from "../../protocol/errors.ts";
import { MODULE_BIG, MODULE_SMALL } from "../../structures/record.ts";
import type { Session } from "./session.ts";

export const TOO_BIG: string = dataError(
  `ERR the value would exceed ${FLAT_VALUE_BYTES_MAX} bytes`,
);

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);

/** Offsets count from the start of the value. */
export class FlatBytes implements ViewedRange {
  source: Uint8Array = NO_BYTES;
  view: DataView = NO_VIEW;
  start = 0;
  end = 0;

  static of(source: Uint8Array): FlatBytes {
    const view = new DataView(source.buffer, source.byteOffset, source.length);
    return Object.assign(new FlatBytes(), { source, view, end: source.length });
  }

  get length(): number {
    return this.end - this.start;
  }

  /** Points at the value of a record. */
  open(db: Database, p: number): this {
    const { heap } = db.store;
    const block = db.kindOf(p) === MODULE_BIG ? db.blockOf(p) : 0;
    const chunk = (block || p) >>> CHUNK_SHIFT;
    this.source = heap.u8[chunk]!;
    this.view = heap.view[chunk]!;
    this.start = block === 0 ? db.valueAt(p) : bigStart(block);
    this.end = this.start + db.valueLength(p) - TAG_BYTES;
    return this;
  }

  /** Releases the chunk, so that it can be collected. */
  close(): void {
    this.source = NO_BYTES;
    this.view = NO_VIEW;
  }

  u32(at: number): number {
    return this.view.getUint32(this.start + at, true);
  }

  setU32(at: number, number: number): void {
    this.view.setUint32(this.start + at, number, true);
  }

  f64(at: number): number {
    return this.view.getFloat64(this.start + at, true);
  }

  setF64(at: number, number: number): void {
    this.view.setFloat64(this.start + at, number, true);
  }

  addF64(at: number, number: number): void {
    this.setF64(at, this.f64(at) + number);
  }

  put(at: number, bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    copyLong(this.source, this.start + at, bytes, start, end - start);
  }
}

/** The key in argument 1 of the running command. */
export class FlatValue {
  /** Valid once the key is found or created. They move with `resize` and `own`. */
  readonly bytes: FlatBytes = new FlatBytes();
  readonly #name: string;
  #db: Database | null = null;
  #args: Args | null = null;
  #session: Session | null = null;
  #record = 0;

  constructor(name: string) {
    this.#name = name;
  }

  get db(): Database {
    return this.#db!;
  }

  get session(): Session {
    return this.#session!;
  }

  begin(db: Database, args: Args, session: Session): void {
    this.#db = db;
    this.#args = args;
    this.#session = session;
  }

  end(): void {
    this.#db = this.#args = this.#session = null;
    this.bytes.close();
  }

  /** Opens the value if it has this type. Never refuses. */
  lookUp(purpose: "read" | "write"): "found" | "missing" | "other type" {
    const { db } = this;
    const args = this.#args!;
    const p = purpose === "read" ? db.findRead(args, 1) : db.findWrite(args, 1);
    this.#record = p;
    if (p === 0) return "missing";
    if (db.typeOf(p).name !== this.#name) return "other type";
    this.bytes.open(db, p);
    return "found";
  }

  /** Like `lookUp`, but refuses a key of another type. */
  exists(purpose: "read" | "write"): boolean {
    const state = this.lookUp(purpose);
    return state === "other type" ? refuse(WRONGTYPE) : state === "found";
  }

  /** Like `exists`, but also refuses a missing key. */
  find(purpose: "read" | "write", missing: string): void {
    if (!this.exists(purpose)) refuse(missing);
  }

  /** Reads the key of another argument. A later `resize` needs another `find`. */
  findSource(i: number, missing: string): FlatBytes {
    const { db } = this;
    const p = db.findRead(this.#args!, i);
    if (p === 0) refuse(missing);
    return db.typeOf(p).name === this.#name ? new FlatBytes().open(db, p) : refuse(WRONGTYPE);
  }

  /** Gives the key `length` bytes: the first `kept` of its value, then zeros. */
  resize(length: number, kept = 0): void {
    if (!(length <= FLAT_VALUE_BYTES_MAX)) refuse(TOO_BIG);
    const { bytes, db } = this;
    const { heap } = db.store;
    const isBig = length + TAG_BYTES > BIG_STRING_BYTES;
    if (isBig && !this.#hasRoom(length - kept)) refuse(OOM);
    const block = isBig ? makeBigBlock(heap, length + TAG_BYTES) : 0;
    if (isBig && block === 0) refuse(OOM);
    const { source, start } = bytes;
    // The record's write may free or overwrite the old bytes.
    const small = isBig ? NO_BYTES : source.slice(start, start + kept);
    if (isBig) {
      const to = blockBytes(heap, block, length + TAG_BYTES);
      copyLong(to.source, to.start, source, start, kept);
    }
    const kind = isBig ? MODULE_BIG : MODULE_SMALL;
    const p = db.writer.write(this.#args!, 1, this.#record, kind, length + TAG_BYTES, KEEP_EXPIRY);
    if (p === 0 && isBig) heap.freeLarge(block);
    if (p === 0) refuse(OOM);
    if (isBig) db.writer.adoptBig(this.#args!, 1, p, block);
    bytes.open(db, p).put(0, small);
    bytes.source.fill(0, bytes.start + kept, bytes.end);
    bytes.source[bytes.end] = tagNamed(db, this.#name);
    heap.work.copied(length);
    // The next write of the record needs its place in the table, which an insert does not leave.
    this.#record = db.find(this.#args!, 1);
  }

  /** Eviction makes room after a write, but not for a value beyond the limit. */
  #hasRoom(bytes: number): boolean {
    const { isApplying, server } = this.#session!;
    const { maxmemory } = server.config;
    if (maxmemory === 0 || isApplying) return true;
    const evicts = server.config.text("maxmemory-policy") !== "noeviction";
    return bytes + (evicts ? 0 : server.services.memory.used()) <= maxmemory;
  }

  /** Must precede a change in place. */
  own(): void {
    const { bytes, db } = this;
    const p = this.#record;
    const isShared = db.kindOf(p) === MODULE_BIG && isPinned(db.store.heap, db.blockOf(p));
    if (isShared) this.resize(bytes.length, bytes.length);
  }

  /** Ends a write. Redis's probabilistic types send no key event. */
  changed(event = ""): void {
    this.db.changes.key(event, this.#args!, 1);
  }
}
