/**
 * The end of the log in shared memory, plus the sinks to write it to. With these, a thread can
 * commit without the journal's owner. See `delegation.ts` for the rules.
 *
 * The shared log follows the ring in the same buffer: two atomic words, the fields as doubles, a
 * row for each socket, the asides, the text of an error, and the bytes of the log from BASE to END.
 */
import { copyBytes } from "../../base/bytes.ts";
import { REPLICAS_MAX } from "../../observe/replication-status.ts";
import { PIECE_BYTES } from "./ring.ts";

/** 1 while threads may commit. */
const OPEN = 0;
/** One bit per thread (modulo 32) that has found the shared log closed or locked. */
const WANTED = 1;

// The owner sets these fields.
/** The descriptor of the append-only file; -1 without one. */
export const FILE = 1;
export const SOCKETS = 2;
/** The size of the backlog; -1 if only the file needs the log. */
export const BACKLOG = 3;
/** 1 if the file omits asides. */
export const SKIPS_ASIDES = 4;
/** 1 if a commit may block for an fsync. */
export const MAY_SYNC = 5;
/** The count of lost leases that the owner has dealt with. */
export const LOSSES = 6;
export const OPENED_AT_MS = 7;

// The holder of the lock changes these.
export const BASE = 8;
export const END = 9;
/** `PieceMerge.database` and `PieceMerge.isWithin`, as of END. */
export const DATABASE = 10;
export const IS_WITHIN = 11;
/** The file holds the log up to this offset. The next field counts the bytes added to it. */
export const FILED = 12;
export const FILED_BYTES = 13;
/** The log offset up to which the file is synced, or -1. */
export const SYNCED = 14;
/**
 * The time of the owner's last turn or of the last sync, whichever is later. SYNC_TOOK_MS is the
 * duration of that sync.
 */
export const SYNCED_AT_MS = 15;
export const SYNC_TOOK_MS = 16;
/**
 * The descriptor whose write or sync has not succeeded: the call is still running, it failed, or
 * its thread died. -1 for none.
 */
export const IN_DOUBT = 17;
export const COMMITS = 18;
/** The number of asides: ranges of the log that are only for replicas. None ends before FILED. */
export const ASIDES = 19;
/** 1 if the call that has failed was a sync. */
export const SYNC_FAILED = 20;
const ERROR_LENGTH = 21;

// The row of a socket.
export const DESCRIPTOR = 0;
export const SENT = 1;
export const CLIENT_ROW = 2;
export const CLIENT_ID = 3;
export const INODE = 4;
/** The last acknowledgement that another thread has read: see `socket-input.ts`. */
export const ACK_APPLIED = 5;
export const ACK_SYNCED = 6;
const SOCKET_FIELDS = 7;

export const SOCKETS_MAX: number = REPLICAS_MAX;
const SOCKETS_AT = 22;
const ASIDES_AT: number = SOCKETS_AT + SOCKET_FIELDS * SOCKETS_MAX;
const ASIDES_MAX = 256;
const FIELDS: number = ASIDES_AT + 2 * ASIDES_MAX;
const ERROR_BYTES = 128;
/** The room needed to log one piece of the ring, with a SELECT before it. */
const ROOM_BYTES: number = PIECE_BYTES + 64;

/**
 * The capacity of the shared log. Only the part that is filled between two turns of the owner takes
 * up RAM.
 */
export const SHARED_LOG_BYTES: number = 32 << 20;

/** The index of a socket's row in `fields`. */
export function socketRow(socket: number): number {
  return SOCKETS_AT + SOCKET_FIELDS * socket;
}

/** The index in `fields` of an aside's start offset. The next field holds its end offset. */
export function asideRow(aside: number): number {
  return ASIDES_AT + 2 * aside;
}

export class SharedLog {
  readonly fields: Float64Array;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  private readonly words: Int32Array;
  private readonly errorText: Buffer;

  constructor(buffer: SharedArrayBuffer, at: number) {
    this.words = new Int32Array(buffer, at, 2);
    this.fields = new Float64Array(buffer, at, FIELDS);
    this.errorText = Buffer.from(buffer, at + 8 * FIELDS, ERROR_BYTES);
    this.bytes = new Uint8Array(buffer, at + 8 * FIELDS + ERROR_BYTES);
    this.view = new DataView(buffer, this.bytes.byteOffset);
  }

  get isOpen(): boolean {
    return Atomics.load(this.words, OPEN) !== 0;
  }

  set isOpen(isOpen: boolean) {
    Atomics.store(this.words, OPEN, Number(isOpen));
  }

  /** Asks to be woken when the log is opened or the lock released. The caller must then try again. */
  want(thread: number): void {
    Atomics.or(this.words, WANTED, 1 << (thread & 31));
  }

  takeWanting(): number {
    return Atomics.load(this.words, WANTED) === 0 ? 0 : Atomics.exchange(this.words, WANTED, 0);
  }

  /** Empties the log, which continues at `offset`. */
  restart(offset: number): void {
    const { fields } = this;
    fields[BASE] = offset;
    fields[END] = offset;
    fields[FILED] = offset;
    fields[FILED_BYTES] = 0;
    fields[SYNC_TOOK_MS] = 0;
    fields[IN_DOUBT] = -1;
    fields[COMMITS] = 0;
    fields[ASIDES] = 0;
    fields[SYNC_FAILED] = 0;
    fields[ERROR_LENGTH] = 0;
  }

  get length(): number {
    return this.fields[END]! - this.fields[BASE]!;
  }

  /** One more piece of the ring fits. */
  get hasRoom(): boolean {
    return this.length + ROOM_BYTES <= this.bytes.length && this.fields[ASIDES]! < ASIDES_MAX;
  }

  append(source: Uint8Array, view: DataView, start: number, end: number): void {
    copyBytes(this.bytes, this.view, this.length | 0, source, view, start, end - start);
    this.fields[END]! += end - start;
  }

  /** Marks the last bytes as for replicas alone. */
  setAside(bytes: number): void {
    const { fields } = this;
    if (fields[SKIPS_ASIDES] === 0) return;
    const row = asideRow(fields[ASIDES]!++);
    fields[row] = fields[END]! - bytes;
    fields[row + 1] = fields[END]!;
  }

  /** Why the call on the file has failed, or null. */
  get error(): string | null {
    return this.errorText.toString("latin1", 0, this.fields[ERROR_LENGTH]) || null;
  }

  fail(error: string): void {
    this.fields[ERROR_LENGTH] = this.errorText.write(error, "latin1");
  }
}
