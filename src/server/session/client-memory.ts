/**
 * Tracks client memory and enforces `maxmemory-clients`. Over the limit, clients are disconnected
 * by size class, largest first, as in Redis 7.
 *
 * Each thread writes its own sum to shared memory, so any thread can check the total at once. A
 * thread that finds the total too high scans the client rows of all threads and condemns as many
 * clients as needed. All threads treat those clients as gone at once, and the clients' own threads
 * are woken to close them.
 */
import { CLIENT_MEMORY_MIN } from "../../limits.ts";
import {
  CLIENT_BYTES,
  type ClientSize,
  type ClientTable,
  TLS_BYTES,
} from "../../observe/client-table.ts";

/** Classes go by powers of two: below 2^15 bytes, below 2^16, ..., from 2^32 on. */
const CLASS_BITS_MIN = 15;
const CLASS_BITS_MAX = 33;

/** Doubles per thread's row: one cache line. Only five are used. */
const ROW_DOUBLES = 16;
/** Index of the client bytes that count toward `maxmemory`: requests and subscriptions. */
const REQUESTS = 1;
/** Index of the bytes that connections take even while they are idle. */
const FIXED = 2;
/** Index of the number of connections. */
const CLIENTS = 3;
/** Index of the kernel's memory for Unix sockets. It is not a part of the total. */
const UNIX = 4;

/** The part of a session that memory accounting needs. */
export type MemoryClient = {
  readonly isSecure: boolean;
  /** The bytes counted for the session in total, and for its requests. Maintained by this file. */
  memoryBytes: number;
  requestBytes: number;
};

export type MemoryHost = {
  readonly thread: number;
  readonly threads: number;
  readonly clients: ClientTable;
  /** Asks a condemned client's thread to close it. */
  closeKilled(client: ClientSize): void;
  /** A session's buffers may have changed. `bytes` is the change in their total size. */
  changed(session: MemoryClient, bytes: number): void;
  log(level: "warning", text: string): void;
};

export function clientMemoryBytes(threads: number): number {
  return (1 + threads) * ROW_DOUBLES * 8;
}

export class ClientMemory {
  /** `maxmemory-clients` is set. */
  isLimited = false;
  private limit = 0;
  private readonly host: MemoryHost;
  private readonly f64: Float64Array;
  /** The eviction lock: word 0 holds the evicting thread's number plus 1, or 0 if it is free. */
  private readonly i32: Int32Array;
  private readonly own: number;
  /** Eviction could not meet the limit, and the warning has been logged. */
  private isHelpless = false;

  constructor(buffer: SharedArrayBuffer, host: MemoryHost) {
    this.host = host;
    this.f64 = new Float64Array(buffer);
    this.i32 = new Int32Array(buffer);
    this.own = rowAt(host.thread);
  }

  /** Bytes of the clients of all threads. */
  total(): number {
    return this.sum(0);
  }

  /** The part of the total in unfinished requests and subscriptions, excluding heap blocks. */
  requests(): number {
    return this.sum(REQUESTS);
  }

  /** The part of the total that connections take even while they are idle. */
  fixed(): number {
    return this.sum(FIXED);
  }

  clients(): number {
    return this.sum(CLIENTS);
  }

  secureClients(): number {
    return (this.fixed() - this.clients() * CLIENT_BYTES) / TLS_BYTES;
  }

  unixBytes(): number {
    return this.sum(UNIX);
  }

  setUnixBytes(bytes: number): void {
    this.f64[this.own + UNIX] = bytes;
  }

  /** The part of the total that is not fixed. */
  buffers(): number {
    return this.total() - this.fixed();
  }

  /** Like `buffers`, for this thread alone. */
  get ownBuffers(): number {
    return this.f64[this.own]! - this.f64[this.own + FIXED]!;
  }

  private sum(index: number): number {
    let bytes = 0;
    for (let t = 0; t < this.host.threads; t++) bytes += this.f64[rowAt(t) + index]!;
    return bytes;
  }

  /** 0 means no limit. A limit too small to talk to the server is raised to the minimum. */
  setLimit(bytes: number): void {
    const limit = bytes === 0 ? 0 : Math.max(bytes, CLIENT_MEMORY_MIN);
    if (limit === this.limit) return;
    this.limit = limit;
    this.isLimited = limit > 0;
    this.isHelpless = false;
  }

  /**
   * Records that a session uses `bytes` above the fixed overhead, of which `requests` bytes are
   * requests.
   */
  update(session: MemoryClient, bytes: number, requests: number): void {
    const fixed = fixedBytes(session);
    const growth = fixed + bytes - session.memoryBytes;
    if (requests !== session.requestBytes) this.updateRequests(session, requests);
    if (session.memoryBytes === 0) this.countFixed(session, 1);
    if (growth !== 0) this.f64[this.own]! += growth;
    session.memoryBytes += growth;
    this.host.changed(session, growth);
  }

  private countFixed(session: MemoryClient, sign: 1 | -1): void {
    this.f64[this.own + FIXED]! += sign * fixedBytes(session);
    this.f64[this.own + CLIENTS]! += sign;
    // A thread without clients may retire, and measures no more.
    if (this.f64[this.own + CLIENTS] === 0) this.setUnixBytes(0);
  }

  private updateRequests(session: MemoryClient, bytes: number): void {
    const at = this.own + REQUESTS;
    this.f64[at] = this.f64[at]! + bytes - session.requestBytes;
    session.requestBytes = bytes;
  }

  /** Stops counting a closed session. */
  forget(session: MemoryClient): void {
    this.updateRequests(session, 0);
    if (session.memoryBytes > 0) this.countFixed(session, -1);
    this.f64[this.own] = this.f64[this.own]! - session.memoryBytes;
    session.memoryBytes = 0;
  }

  /** Evicts the largest clients if the total has reached `maxmemory-clients`. */
  evict(): void {
    if (!this.isLimited || this.total() < this.limit) {
      this.isHelpless = false;
      return;
    }
    // One thread at a time, or two would evict for the same excess.
    if (Atomics.compareExchange(this.i32, 0, 0, this.host.thread + 1) !== 0) return;
    const condemned = this.condemn();
    Atomics.store(this.i32, 0, 0);
    for (const client of condemned) this.host.closeKilled(client);
  }

  /** Returns the clients that must be closed. */
  private condemn(): ClientSize[] {
    const condemned: ClientSize[] = [];
    const sizes = this.host.clients.sizes();
    let total = 0;
    for (const { bytes } of sizes) total += CLIENT_BYTES + bytes;
    if (total < this.limit) return condemned;
    for (const size of largestFirst(sizes)) {
      if (this.host.clients.evict(size)) condemned.push(size);
      total -= CLIENT_BYTES + size.bytes;
      if (total < this.limit) return condemned;
    }
    if (!this.isHelpless) {
      this.host.log("warning", "Over client maxmemory after evicting all evictable clients");
    }
    this.isHelpless = true;
    return condemned;
  }
}

/** The bytes that a connection takes while it is idle. */
export function fixedBytes({ isSecure }: MemoryClient): number {
  return isSecure ? CLIENT_BYTES + TLS_BYTES : CLIENT_BYTES;
}

function rowAt(thread: number): number {
  return (1 + thread) * ROW_DOUBLES;
}

/** The clients that may be evicted, the largest size class first. */
function largestFirst(sizes: readonly ClientSize[]): ClientSize[] {
  return sizes
    .filter(({ isEvictable }) => isEvictable)
    .sort((a, b) => classOf(CLIENT_BYTES + b.bytes) - classOf(CLIENT_BYTES + a.bytes));
}

/** The size class, from the bit length of `bytes`, as in Redis. */
export function classOf(bytes: number): number {
  const bits = bytes >= 2 ** 32 ? CLASS_BITS_MAX : 32 - Math.clz32(bytes);
  return Math.min(Math.max(bits, CLASS_BITS_MIN), CLASS_BITS_MAX) - CLASS_BITS_MIN;
}
