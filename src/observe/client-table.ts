/**
 * One row per client in shared memory, written by the client's own thread and read by all: CLIENT
 * LIST, CLIENT KILL and INFO ask no thread for anything. Byte layout of a row:
 *
 *   0   i32 thread + 1, 0 free      4   i32 ~id; id of a client that is to go, or has gone
 *   8   f64 id                      16  f64 created, unix ms       24  f64 last used, unix ms
 *   32  i32 database                36  i32 flags                  40  i32 RESP version
 *   44  i32 id of the last command  48  i32 query buffer bytes     52  i32 output bytes
 *   56  i32 owner port, -1 plain    60  i32 argument bytes
 *   64  texts, each u16 length and bytes: remote, local, name, library, its version
 *   832 i32 free query buffer bytes 836 i32 class                  840 i32 file descriptor, -1 none
 *   844 i32 1 if it is killed because clients take too much memory
 *   848 i32 block word: the ticket of its wait, then 2 bits; 0 if it is not blocked
 *   852 i32 the last ticket given in this row
 *   856 text: name of the user
 *   992 8 i32: see `ClientCounts`   1024 3 f64: see `ClientTotals`
 *   1048 i32 index in TRACKING      1052 i32 row and f64 id of its redirect target; id 0 none
 *   1064 2 i32 of `client-moves.ts`, which also marks a moving client in the first word
 *   1072 i32 the ticket of its forwarded call: odd until a thread has taken or withdrawn that
 *
 * A reader may see a row in the middle of a change; it checks the id before and after.
 */

import { cString, latin1, writeLatin1 } from "../base/bytes.ts";
import { fence } from "../env/memory-order.ts";
import {
  FLAG_BLOCKED,
  FLAG_CLOSING,
  FLAG_NO_EVICT,
  FLAG_SECURE,
  FLAG_UNBLOCKED,
} from "./client-flags.ts";
import { ClientMoves, THREAD_BITS } from "./client-moves.ts";

export const ROW_BYTES = 1088;
/** Memory of an idle client: its row, plus the overhead measured by `npm run bench -- rest`. */
export const CLIENT_BYTES: number = ROW_BYTES + 12 * 1024;
/** What TLS adds to that, once the client has sent and received long values. */
export const TLS_BYTES: number = 60 * 1024;
/** The header has the last id in 64 bits, then the connected clients, then `usedRows`. */
const HEADER_BYTES = 64;
const CONNECTED = 2;
const USED_ROWS = 3;

/** States in a block word's low bits: reply in progress, blocked, or a CLIENT UNBLOCK request. */
const CLAIMED = 0;
const BLOCKED = 1;
export const UNBLOCK_BY_TIMEOUT = 2;
export const UNBLOCK_BY_ERROR = 3;
const BLOCK_BITS = 3;
/**
 * Tickets run from 1 to this. They distinguish a wait from stale queue entries of earlier waits.
 */
const TICKETS = 1 << 28;
/** The block word of a client whose reply is in transit. */
const SERVED = -4;

/** Classes of clients, as CLIENT LIST TYPE and client-output-buffer-limit tell them apart. */
export const CLASS_NORMAL = 0;
export const CLASS_REPLICA = 1;
export const CLASS_PUBSUB = 2;
export const CLASS_MASTER = 3;

const REMOTE_AT = 64;
const LOCAL_AT = 176;
const NAME_AT = 288;
const LIBRARY_AT = 544;
const VERSION_AT = 704;
const TEXT_END = 832;
const QUERY_FREE_AT = 832;
const CLASS_AT = 836;
const DESCRIPTOR_AT = 840;
const EVICTED_AT = 844;
const BLOCK_AT = 848;
const TICKET_AT = 852;
const USER_AT = 856;
const COUNTS_AT = 992;
const COUNTS = 8;
const TOTALS_AT = 1024;
const TOTALS = 3;
const TRACKING_AT = 1048;
const MOVE_AT = 1064;
const CALL_AT = 1072;
/** Tracking modes: off, keys read, keys read with NOLOOP, or prefixes. */
const TRACKING = [null, "keys", "noloop", "prefixes"] as const;
/** Counts saturate at this value. */
const COUNT_MAX = 0x7fffffff;
/** Maximum length of each text field. */
export const NAME_BYTES_MAX: number = LIBRARY_AT - NAME_AT - 2;
export const LIBRARY_BYTES_MAX: number = VERSION_AT - LIBRARY_AT - 2;
export const VERSION_BYTES_MAX: number = TEXT_END - VERSION_AT - 2;

export type ClientRow = {
  row: number;
  thread: number;
  id: number;
  createdMs: number;
  lastMs: number;
  db: number;
  flags: number;
  proto: number;
  command: number;
  queryBytes: number;
  queryFreeBytes: number;
  outputBytes: number;
  argumentBytes: number;
  owner: number;
  /** One of the CLASS constants. */
  kind: number;
  descriptor: number;
  remote: string;
  local: string;
  name: string;
  libName: string;
  libVersion: string;
  user: string;
};

/** `queued` is one more than CLIENT LIST shows, so that a new row has all 0. */
export type ClientCounts = [
  channels: number,
  patterns: number,
  shardChannels: number,
  queued: number,
  watches: number,
  queuedBytes: number,
  tracks: number,
  nameBytes: number,
];

type RowTracking = {
  readonly mode: string;
  readonly isSilentOnOwn: boolean;
  readonly redirect: { readonly id: number; readonly row: number } | null;
};

export type ClientTotals = [bytesIn: number, bytesOut: number, commands: number];

/** A client's memory beyond the fixed overhead, and whether it may be evicted. */
export type ClientSize = {
  row: number;
  id: number;
  thread: number;
  bytes: number;
  isEvictable: boolean;
};

/** Bytes that the client of a row takes. */
export function rowMemory(client: ClientRow): number {
  const { queryBytes, queryFreeBytes, outputBytes, argumentBytes } = client;
  const buffers = queryBytes + queryFreeBytes + outputBytes + argumentBytes;
  return CLIENT_BYTES + tlsBytes(client.flags) + buffers;
}

function tlsBytes(flags: number): number {
  return (flags & FLAG_SECURE) === 0 ? 0 : TLS_BYTES;
}

export function clientTableBytes(rows: number): number {
  return HEADER_BYTES + rows * ROW_BYTES;
}

export class ClientTable {
  readonly rows: number;
  readonly moves: ClientMoves;
  private readonly i32: Int32Array;
  private readonly f64: Float64Array;
  private readonly lastId: BigUint64Array;
  private readonly u8: Uint8Array;
  /** Where this thread looks for a free row first. */
  private hint = 0;

  constructor(buffer: SharedArrayBuffer) {
    this.rows = (buffer.byteLength - HEADER_BYTES) / ROW_BYTES;
    this.i32 = new Int32Array(buffer);
    this.f64 = new Float64Array(buffer);
    this.lastId = new BigUint64Array(buffer, 0, 1);
    this.u8 = new Uint8Array(buffer);
    this.moves = new ClientMoves(this.i32, (row) => this.word(row), MOVE_AT >> 2);
  }

  /** Later rows have never had a client, so their memory is left untouched. */
  get usedRows(): number {
    return Atomics.load(this.i32, USED_ROWS);
  }

  /** Clients connected now. */
  count(): number {
    return Atomics.load(this.i32, CONNECTED);
  }

  /** Increments the client count, unless it has reached `max`. */
  enter(max: number): boolean {
    if (Atomics.add(this.i32, CONNECTED, 1) < max) return true;
    Atomics.sub(this.i32, CONNECTED, 1);
    return false;
  }

  /** Undoes `enter` for a client that got no row. */
  leave(): void {
    Atomics.sub(this.i32, CONNECTED, 1);
  }

  /** Counts the clients connected to an owner's port. */
  countOf(owner: number): number {
    let count = 0;
    for (let row = 0, end = this.usedRows; row < end; row++) {
      const at = this.word(row);
      if (this.i32[at] === 0 || this.i32[at + 14] !== owner) continue;
      const id = this.f64[(at >> 1) + 1]!;
      if (id !== 0 && !this.isKilled(row, id)) count++;
    }
    return count;
  }

  startIdsAfter(id: number): void {
    this.lastId[0] = BigInt(id);
  }

  /** Ids never repeat. Words that hold only an id's low half use 0 and ~0 for "no client". */
  nextId(): number {
    const id = Number(Atomics.add(this.lastId, 0, 1n)) + 1;
    return (id | 0) === 0 || ~id === 0 ? this.nextId() : id;
  }

  /** A row for a new client of `thread`, -1 when all are taken. */
  claim(thread: number): number {
    for (;;) {
      const { usedRows } = this;
      const isLast = usedRows === this.rows;
      const row = isLast || this.count() <= usedRows ? this.claimAmong(usedRows, thread) : -1;
      if (row >= 0 || isLast) return row;
      Atomics.compareExchange(this.i32, USED_ROWS, usedRows, usedRows + 1);
      this.hint = usedRows;
    }
  }

  private claimAmong(rows: number, thread: number): number {
    for (let n = 0; n < rows; n++) {
      const row = (this.hint + n) % rows;
      const at = this.word(row);
      if (this.i32[at] !== 0) continue;
      if (Atomics.compareExchange(this.i32, at, 0, thread + 1) !== 0) continue;
      this.hint = row + 1;
      this.i32[at + 1] = ~0;
      this.i32[at + (EVICTED_AT >> 2)] = 0;
      this.i32[at + (BLOCK_AT >> 2)] = 0;
      this.moves.unpin(row);
      return row;
    }
    return -1;
  }

  /** Frees a row and decrements the client count, unless `kill` already did. */
  free(row: number): void {
    const at = this.word(row);
    const id = this.f64[(at >> 1) + 1]!;
    if (Atomics.exchange(this.i32, at + 1, id | 0) !== (id | 0)) this.leave();
    this.f64[(at >> 1) + 1] = 0;
    this.hint = row;
    Atomics.store(this.i32, at, 0);
  }

  /** Frees the rows of a thread that is gone. */
  freeAllOf(thread: number): void {
    for (let row = 0, end = this.usedRows; row < end; row++) {
      if (Atomics.load(this.i32, this.word(row)) !== thread + 1) continue;
      this.free(row);
    }
  }

  private word(row: number): number {
    return (HEADER_BYTES + row * ROW_BYTES) >> 2;
  }

  /** Initializes the row of a new client. */
  fill(client: ClientRow): void {
    const base = HEADER_BYTES + client.row * ROW_BYTES;
    this.putText(base + REMOTE_AT, client.remote, LOCAL_AT - REMOTE_AT - 2);
    this.putText(base + LOCAL_AT, client.local, NAME_AT - LOCAL_AT - 2);
    this.f64[(base + 16) >> 3] = client.createdMs;
    this.i32[(base + 56) >> 2] = client.owner;
    this.i32[(base + DESCRIPTOR_AT) >> 2] = client.descriptor;
    this.u8.fill(0, base + COUNTS_AT, base + MOVE_AT);
    this.setState(client);
    this.setUse(client.row, client.createdMs, client.command, 0, 0, 0, 0);
    Atomics.store(this.i32, (base >> 2) + 1, ~client.id);
    // The ID publishes the row.
    fence();
    this.f64[(base + 8) >> 3] = client.id;
  }

  /** What commands change: names, database, flags, protocol. */
  setState(client: {
    row: number;
    db: number;
    flags: number;
    kind: number;
    proto: number;
    name: string;
    libName: string;
    libVersion: string;
    user: string;
  }): void {
    const base = HEADER_BYTES + client.row * ROW_BYTES;
    this.i32[(base + 32) >> 2] = client.db;
    this.i32[(base + 36) >> 2] = client.flags;
    this.i32[(base + 40) >> 2] = client.proto;
    this.i32[(base + CLASS_AT) >> 2] = client.kind;
    this.putText(base + NAME_AT, cString(client.name), NAME_BYTES_MAX);
    this.putText(base + LIBRARY_AT, cString(client.libName), LIBRARY_BYTES_MAX);
    this.putText(base + VERSION_AT, cString(client.libVersion), VERSION_BYTES_MAX);
    this.putText(base + USER_AT, client.user, COUNTS_AT - USER_AT - 2);
  }

  /** Like `setUse`, but only for the fields that change in every turn. */
  setLast(row: number, lastMs: number, command: number): void {
    const base = HEADER_BYTES + row * ROW_BYTES;
    this.f64[(base + 24) >> 3] = lastMs;
    this.i32[(base + 44) >> 2] = command;
  }

  /** Updates the client's usage after its turn. */
  setUse(
    row: number,
    lastMs: number,
    command: number,
    queryBytes: number,
    queryFreeBytes: number,
    outputBytes: number,
    argumentBytes: number,
  ): void {
    const base = HEADER_BYTES + row * ROW_BYTES;
    this.f64[(base + 24) >> 3] = lastMs;
    const at = (base + 44) >> 2;
    this.i32[at] = command;
    this.i32[at + 1] = Math.min(queryBytes, COUNT_MAX);
    this.i32[at + 2] = Math.min(outputBytes, COUNT_MAX);
    this.i32[at + 4] = Math.min(argumentBytes, COUNT_MAX);
    this.i32[(base + QUERY_FREE_AT) >> 2] = Math.min(queryFreeBytes, COUNT_MAX);
  }

  /** A view of the row's counts. */
  counts(row: number): ClientCounts {
    const at = this.word(row) + (COUNTS_AT >> 2);
    return this.i32.subarray(at, at + COUNTS) as unknown as ClientCounts;
  }

  setTracking(row: number, options: RowTracking | null): void {
    const at = this.word(row) + (TRACKING_AT >> 2);
    const ofKeys = options?.isSilentOnOwn ? "noloop" : "keys";
    const tracking = options?.mode === "broadcast" ? "prefixes" : ofKeys;
    this.i32[at] = options === null ? 0 : TRACKING.indexOf(tracking);
    this.f64[(at >> 1) + 1] = options?.redirect?.id ?? 0;
    this.i32[at + 1] = options?.redirect?.row ?? 0;
  }

  /** Null if the client does not track, or has left. */
  trackingOf(row: number, id: number): (typeof TRACKING)[number] {
    const at = this.word(row);
    return this.f64[(at >> 1) + 1] === id ? TRACKING[this.i32[at + (TRACKING_AT >> 2)]!]! : null;
  }

  /** The client that gets the invalidations of this one; its thread is -1 if it has left. */
  redirectOf(row: number): { id: number; thread: number } | null {
    const at = this.word(row) + (TRACKING_AT >> 2);
    const id = this.f64[(at >> 1) + 1]!;
    const target = this.i32[at + 1]!;
    return id === 0 ? null : { id, thread: this.isOpen(target, id) ? this.threadOf(target) : -1 };
  }

  eachTracking(visit: (id: number, row: number) => void): void {
    for (let row = 0, end = this.usedRows; row < end; row++) {
      const at = this.word(row);
      if (this.i32[at + (TRACKING_AT >> 2)] !== 0) visit(this.f64[(at >> 1) + 1]!, row);
    }
  }

  /** -1 for a free row. */
  threadOf(row: number): number {
    return (this.i32[this.word(row)]! & THREAD_BITS) - 1;
  }

  /** True if this client is on that thread, and not moving. */
  isOn(thread: number, { id, row }: { readonly id: number; readonly row: number }): boolean {
    const at = this.word(row);
    return this.i32[at] === thread + 1 && this.f64[(at >> 1) + 1] === id;
  }

  setDescriptor(row: number, descriptor: number): void {
    this.i32[this.word(row) + (DESCRIPTOR_AT >> 2)] = descriptor;
  }

  /** A view of the row's totals. */
  totals(row: number): ClientTotals {
    const at = (this.word(row) >> 1) + (TOTALS_AT >> 3);
    return this.f64.subarray(at, at + TOTALS) as unknown as ClientTotals;
  }

  /** Updates only the flags, which can change during a turn. */
  setFlags(row: number, flags: number): void {
    this.i32[(HEADER_BYTES + row * ROW_BYTES + 36) >> 2] = flags;
  }

  private putText(at: number, text: string, max: number): void {
    const cut = text.length > max ? text.slice(0, max) : text;
    this.u8[at] = cut.length & 0xff;
    this.u8[at + 1] = cut.length >> 8;
    writeLatin1(this.u8, at + 2, cut);
  }

  private textAt(at: number): string {
    const length = Math.min(this.u8[at]! | (this.u8[at + 1]! << 8), 512);
    return latin1(this.u8, at + 2, at + 2 + length);
  }

  /** Reads a row, null if no client is there. */
  read(row: number): ClientRow | null {
    const base = HEADER_BYTES + row * ROW_BYTES;
    const at = base >> 2;
    const id = this.f64[(base + 8) >> 3]!;
    if (this.i32[at] === 0 || id === 0) return null;
    fence();
    const client: ClientRow = {
      row,
      thread: this.threadOf(row),
      id,
      createdMs: this.f64[(base + 16) >> 3]!,
      lastMs: this.f64[(base + 24) >> 3]!,
      db: this.i32[at + 8]!,
      flags: this.flagsAt(at),
      proto: this.i32[at + 10]!,
      command: this.i32[at + 11]!,
      queryBytes: this.i32[at + 12]!,
      queryFreeBytes: this.i32[at + (QUERY_FREE_AT >> 2)]!,
      outputBytes: this.i32[at + 13]!,
      owner: this.i32[at + 14]!,
      argumentBytes: this.i32[at + 15]!,
      kind: this.i32[at + (CLASS_AT >> 2)]!,
      descriptor: this.i32[at + (DESCRIPTOR_AT >> 2)]!,
      remote: this.textAt(base + REMOTE_AT),
      local: this.textAt(base + LOCAL_AT),
      name: this.textAt(base + NAME_AT),
      libName: this.textAt(base + LIBRARY_AT),
      libVersion: this.textAt(base + VERSION_AT),
      user: this.textAt(base + USER_AT),
    };
    fence();
    return this.f64[(base + 8) >> 3] === id ? client : null;
  }

  /** True while this client owns the row and accepts output. */
  isOpen(row: number, id: number): boolean {
    const at = this.word(row);
    const isClosing = (this.flagsAt(at) & FLAG_CLOSING) !== 0 || this.isKilled(row, id);
    return this.f64[(at >> 1) + 1] === id && !isClosing;
  }

  private flagsAt(at: number): number {
    const flags = this.i32[at + 9]!;
    const block = this.i32[at + (BLOCK_AT >> 2)]!;
    return (block & BLOCK_BITS) > BLOCKED ? (flags & ~FLAG_BLOCKED) | FLAG_UNBLOCKED : flags;
  }

  /** All clients, or those with these ids and of this kind, by ascending id. */
  list(ids: readonly number[] | null = null, kind: number | null = null): ClientRow[] {
    const clients: ClientRow[] = [];
    const wanted = ids && new Set(ids);
    for (let row = 0, end = this.usedRows; row < end; row++) {
      if (this.i32[(HEADER_BYTES + row * ROW_BYTES) >> 2] === 0) continue;
      // Filter first, since reading a row allocates six strings.
      if (kind !== null && this.i32[this.word(row) + (CLASS_AT >> 2)] !== kind) continue;
      if (wanted?.has(this.f64[(this.word(row) >> 1) + 1]!) === false) continue;
      const client = this.read(row);
      if (client !== null) clients.push(client);
    }
    return clients.sort((a, b) => a.id - b.id);
  }

  /** The sizes of all clients that have not been killed. */
  sizes(): ClientSize[] {
    const sizes: ClientSize[] = [];
    for (let row = 0, end = this.usedRows; row < end; row++) {
      const at = this.word(row);
      if (this.i32[at] === 0) continue;
      const id = this.f64[(at >> 1) + 1]!;
      if (id === 0 || this.isKilled(row, id)) continue;
      const flags = this.i32[at + 9]!;
      const kind = this.i32[at + (CLASS_AT >> 2)]!;
      sizes.push({
        row,
        id,
        thread: this.threadOf(row),
        bytes:
          tlsBytes(flags) +
          this.i32[at + 12]! +
          this.i32[at + 13]! +
          this.i32[at + 15]! +
          this.counts(row)[5] +
          this.counts(row)[7] +
          this.i32[at + (QUERY_FREE_AT >> 2)]!,
        isEvictable:
          (flags & FLAG_NO_EVICT) === 0 && (kind === CLASS_NORMAL || kind === CLASS_PUBSUB),
      });
    }
    return sizes;
  }

  /** Like `kill`, but marks the client as evicted for memory. */
  evict(client: { row: number; id: number }): boolean {
    if (this.f64[(this.word(client.row) >> 1) + 1] !== client.id) return false;
    this.i32[this.word(client.row) + (EVICTED_AT >> 2)] = 1;
    return this.kill(client);
  }

  /**
   * Asks a client's thread to close it, and decrements the count. False if it is gone or already
   * killed.
   */
  kill(client: { row: number; id: number }): boolean {
    const { id } = client;
    const at = this.word(client.row) + 1;
    if (Atomics.compareExchange(this.i32, at, ~id, id | 0) !== ~id) return false;
    this.leave();
    return true;
  }

  /** True if the client was killed by client eviction. */
  isEvicted(row: number): boolean {
    return this.i32[this.word(row) + (EVICTED_AT >> 2)] === 1;
  }

  isKilled(row: number, id: number): boolean {
    return this.i32[this.word(row) + 1] === (id | 0);
  }

  /** Returns the ticket for a call that another thread may take. The count outlasts the client. */
  offerCall(row: number): number {
    const at = this.word(row) + (CALL_AT >> 2);
    const ticket = (Atomics.load(this.i32, at) + 1) | 1;
    Atomics.store(this.i32, at, ticket);
    return ticket;
  }

  /** Takes or withdraws a call. Only one thread gets true. */
  endCallOffer(row: number, ticket: number): boolean {
    const at = this.word(row) + (CALL_AT >> 2);
    return Atomics.compareExchange(this.i32, at, ticket, ticket + 1) === ticket;
  }

  /** The ticket that `setBlocked` gives next. */
  nextTicket(row: number): number {
    return (this.i32[this.word(row) + (TICKET_AT >> 2)]! % TICKETS) + 1;
  }

  /** Marks the client as blocked, so that CLIENT UNBLOCK can wake it. */
  setBlocked(row: number): void {
    const at = this.word(row);
    const ticket = this.nextTicket(row);
    this.i32[at + (TICKET_AT >> 2)] = ticket;
    Atomics.store(this.i32, at + (BLOCK_AT >> 2), (ticket << 2) | BLOCKED);
  }

  /** Ends the wait. Returns the requested UNBLOCK constant, or a lower value if there is none. */
  takeUnblock(row: number): number {
    return Atomics.exchange(this.i32, this.word(row) + (BLOCK_AT >> 2), 0) & BLOCK_BITS;
  }

  /**
   * Like `takeUnblock`, but changes nothing and returns -1 if another thread has claimed the wait.
   */
  cancelBlocked(row: number): number {
    const at = this.word(row) + (BLOCK_AT >> 2);
    for (;;) {
      const word = Atomics.load(this.i32, at);
      if (word !== 0 && (word & BLOCK_BITS) === CLAIMED) return -1;
      if (Atomics.compareExchange(this.i32, at, word, 0) === word) return word & BLOCK_BITS;
    }
  }

  /**
   * Claims the right to serve a blocked client; `settleClaim` must follow. "contested" means that
   * another thread holds the claim and may still release it.
   */
  claimBlocked(row: number, id: number, ticket: number): "claimed" | "contested" | "over" {
    const at = this.word(row);
    if (this.f64[(at >> 1) + 1] !== id || this.isKilled(row, id)) return "over";
    const claimed = (ticket << 2) | CLAIMED;
    const blocked = (ticket << 2) | BLOCKED;
    const was = Atomics.compareExchange(this.i32, at + (BLOCK_AT >> 2), blocked, claimed);
    return was === blocked ? "claimed" : was === claimed ? "contested" : "over";
  }

  /** Ends a claim: the client is either served or blocked again. */
  settleClaim(row: number, ticket: number, isServed: boolean): void {
    const at = this.word(row) + (BLOCK_AT >> 2);
    const word = isServed ? SERVED : (ticket << 2) | BLOCKED;
    Atomics.compareExchange(this.i32, at, (ticket << 2) | CLAIMED, word);
  }

  /** Marks the client as served: its own thread has the reply. */
  setServed(row: number): void {
    Atomics.store(this.i32, this.word(row) + (BLOCK_AT >> 2), SERVED);
  }

  isAskedToUnblock(row: number): boolean {
    return (this.i32[this.word(row) + (BLOCK_AT >> 2)]! & BLOCK_BITS) > BLOCKED;
  }

  /**
   * Requests an unblock; `how` is an UNBLOCK constant. Returns the client's thread, or -1 if it is
   * not blocked or a request is already pending.
   */
  unblock(id: number, how: number): number {
    for (let row = 0, end = this.usedRows; row < end; row++) {
      const at = this.word(row);
      if (this.f64[(at >> 1) + 1] !== id) continue;
      const thread = this.threadOf(row);
      const word = at + (BLOCK_AT >> 2);
      const blocked = Atomics.load(this.i32, word);
      // Another client may have come to this row meanwhile.
      if ((blocked & BLOCK_BITS) !== BLOCKED || this.f64[(at >> 1) + 1] !== id) return -1;
      const was = Atomics.compareExchange(this.i32, word, blocked, (blocked & ~BLOCK_BITS) | how);
      return was === blocked ? thread : -1;
    }
    return -1;
  }
}
