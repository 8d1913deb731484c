/**
 * A node's budget for memory outside the heap: requests, replies, scripts, a command's working
 * memory, and the log's copies of a write. The node's world injects the `Container`. Each thread
 * has a view of the budget, as it has of the heap, since only it can collect its garbage.
 *
 * The budget adds up what is reserved, and measures the process after each `LARGE_BYTES`. So
 * nothing is released, an estimate is enough, and nothing is refused that would have fitted.
 */

export const LARGE_BYTES: number = 1 << 20;
/** Left free for what grows between two measurements, and for the program's code and files. */
const MARGIN_BYTES: number = 20 << 20;
/** Left free for the kernel's tables, as a part of the limit. */
const KERNEL_SHARE: number = 1 / 128;
/** The kernel's objects for a connection. The margins cover those of the first connections. */
const CONNECTION_KERNEL_BYTES = 4096;
const COVERED_CONNECTIONS = 1000;
/** Less garbage than this is not worth a collection. */
export const GARBAGE_BYTES: number = 8 << 20;
/** An exhausted process shrinks again once it has grown by this part of its remaining margin. */
const REGROWN_SHARE: number = 1 / 3;
/** From this size on, other threads must know of granted bytes that are not written yet. */
const PROMISED_FROM: number = 8 << 20;

/** The memory of a process that has a limit. */
export type Container = {
  /** The limit at the start, or Infinity. */
  readonly limitBytes: number;
  /** Slow: the limit as it is now, if it can change. */
  readLimit?(): number;
  /** Memory of the process that the system cannot drop. */
  residentBytes(): number;
  /** What this thread's JavaScript heap may still take. */
  objectBytesLeft(): number;
  /** This thread's buffers, including those that are garbage. */
  bufferBytes(): number;
  /** Set if the kernel's socket buffers count toward the limit. */
  readonly sockets?: SocketMemory | undefined;
  readonly socketCalls?: SocketCalls | undefined;
  /** Fast, but frees only what was allocated recently. */
  collectYoungGarbage(): void;
  collectGarbage(): void;
  /** Slow: makes V8 and malloc return the free pages that they keep for reuse. */
  shrink(): void;
  /** `shrink` cannot reach malloc, so buffers stay resident after they are freed. */
  readonly keepsFreedMemory?: boolean;
  /** While on, the optimizing compiler gets no new jobs. Cheap if nothing changes. */
  holdCompiler?(isOn: boolean): void;
};

export type SocketMemory = {
  /** The buffers of all sockets. */
  bytes(): number;
  /** Slow: returns a function that gives the bytes that are now queued in a socket. */
  queues(): (descriptor: number) => number;
  /** Keeps a socket's buffers small, at some cost in throughput. */
  limit(descriptor: number, isOn: boolean): void;
};

export type SocketCalls = {
  /** The input that waits in the kernel. */
  unread(descriptor: number): number;
  /** The peer has closed the connection, or its half of it, even if some input is unread. */
  hasEnded(descriptor: number): boolean;
  /** The kernel's memory for what the peer of a Unix socket has not read. */
  unixOutput(descriptor: number): number;
  limitUnix(descriptor: number, isOn: boolean): void;
};

export type BudgetHost = {
  /** Returns the free parts of the heap to the system, where that is possible. */
  discardIdle(): void;
  /** One word for all threads: the promised mebibytes. */
  readonly promised: Int32Array;
  /** Runs something once the current turn is over. */
  soon(run: () => void): void;
};

export class MemoryBudget {
  isLimited: boolean;
  limitBytes: number;
  /** The free bytes at the last measurement, less what was allocated since. */
  estimatedLeft: number = Number.POSITIVE_INFINITY;
  readonly sockets: SocketMemory | undefined;
  /** The part of the last measurement that is in socket buffers. */
  socketBytes = 0;
  /** The connections of all threads. */
  connections = 0;
  /** The kernel's memory for the output of their Unix sockets. */
  unixBytes = 0;
  /** Called when a measurement finds no free memory, possibly within a command. */
  whenShort: (() => void) | null = null;
  private readonly container: Container;
  private readonly host: BudgetHost;
  /** Bytes that were granted since the last measurement. */
  private unmeasured = 0;
  /**
   * Bytes that may have become garbage since the last collection, and the resident ones after it.
   */
  private uncollected = 0;
  private collectedTo = 0;
  /** The least bytes in buffers since the last collection of young garbage, and of all garbage. */
  private youngFrom = 0;
  private oldFrom = 0;
  /** The least resident bytes since the process was shrunk. */
  private shrunkTo = 0;
  /** A collection has not made enough room. None is tried for a grant before the next `tend`. */
  private isFutile = false;
  /** This thread's part of `host.promised`. */
  private promised = 0;

  constructor(container: Container, host: BudgetHost) {
    this.container = container;
    this.sockets = container.sockets;
    this.host = host;
    this.limitBytes = container.limitBytes;
    this.isLimited = Number.isFinite(container.limitBytes);
  }

  get socketCalls(): SocketCalls | undefined {
    return this.container.socketCalls;
  }

  get keepsFreedMemory(): boolean {
    return this.container.keepsFreedMemory === true;
  }

  /** Slow. True if the container's limit has changed. */
  readLimit(): boolean {
    const bytes = this.container.readLimit?.() ?? this.limitBytes;
    if (bytes === this.limitBytes) return false;
    this.limitBytes = bytes;
    this.isLimited = true;
    this.tend();
    return true;
  }

  /** Like `reserve`, for a buffer that should be collected soon after its use. */
  reserveBuffer(bytes: number, later = 0, areObjects = false): boolean {
    const isGranted = this.reserve(bytes, later, areObjects);
    if (isGranted) this.dropped(bytes);
    return isGranted;
  }

  /** Whether a buffer with `used` of `capacity` bytes may take `more`. To grow, it is copied. */
  mayFill(used: number, capacity: number, more: number): boolean {
    if (!this.isLimited || used + more < LARGE_BYTES) return true;
    return this.reserveBuffer(used + more > capacity ? used + more : more);
  }

  /** Whether `bytes` more may be written now, with `later` more to follow. */
  reserve(bytes: number, later = 0, areObjects = false): boolean {
    if (!this.isLimited) return true;
    this.unmeasured += bytes;
    if (this.unmeasured < LARGE_BYTES) return true;
    this.promise(bytes < PROMISED_FROM ? 0 : bytes + later);
    const fits = (spare: number): boolean =>
      this.left() >= bytes + later + spare &&
      (!areObjects || this.container.objectBytesLeft() >= bytes + MARGIN_BYTES + spare);
    let isGranted = fits(0);
    if (!isGranted && !this.isFutile) {
      this.freeUnused();
      // Without some to spare, every further megabyte would cost a collection.
      if (!fits(GARBAGE_BYTES)) this.container.shrink();
      isGranted = fits(GARBAGE_BYTES);
      this.isFutile = !isGranted;
    }
    if (isGranted) {
      this.unmeasured = 0;
      return true;
    }
    // A client that is refused gives up what it holds.
    this.dropped(GARBAGE_BYTES);
    this.promise(0);
    return false;
  }

  /** Counts memory that could not be refused, such as a client's input or a piece of the log. */
  allocated(bytes: number): void {
    if (!this.isLimited) return;
    this.estimatedLeft -= bytes;
    this.mayHaveAllocated(bytes);
  }

  /** Brings the next measurement nearer, and leaves the estimate to it. */
  mayHaveAllocated(bytes: number): void {
    this.unmeasured += bytes;
    if (this.unmeasured < LARGE_BYTES) return;
    this.unmeasured = 0;
    this.reclaimIfDue();
  }

  /** A refused command gives up much memory, so another collection is worth trying. */
  abandoned(): void {
    this.isFutile = false;
  }

  /** This many bytes that may have outlived a collection have become garbage, or soon will. */
  dropped(bytes: number): void {
    if (this.isLimited) this.uncollected += bytes;
  }

  /** Call it many times a second. No thread can collect another's garbage, so each does in time. */
  tend(): void {
    if (!this.isLimited) return;
    this.isFutile = false;
    this.reclaimIfDue();
  }

  /** Measures the process, and takes the steps that its growth calls for, the cheapest first. */
  private reclaimIfDue(): void {
    const { container } = this;
    let resident = this.measure();
    const dueBytes = Math.max(GARBAGE_BYTES, (this.limitBytes - resident) / 4);
    // Malloc keeps the memory of freed buffers, so resident memory shows their garbage too late.
    const buffers = container.bufferBytes();
    this.youngFrom = Math.min(this.youngFrom, buffers);
    this.oldFrom = Math.min(this.oldFrom, buffers);
    this.collectedTo = Math.min(this.collectedTo, resident);
    const old = this.youngFrom - this.oldFrom;
    if (Math.max(this.uncollected, resident - this.collectedTo, old) >= dueBytes) {
      this.collect();
      resident = this.collectedTo;
    } else if (buffers - this.youngFrom >= dueBytes / 2) {
      // Most buffers of requests and replies are garbage within a turn.
      container.collectYoungGarbage();
      container.collectYoungGarbage();
      this.youngFrom = container.bufferBytes();
    }
    this.shrunkTo = Math.min(this.shrunkTo, resident);
    // Free pages add up in V8 and malloc even if nobody asks for room.
    const regrown = Math.max(LARGE_BYTES, (MARGIN_BYTES + this.estimatedLeft) * REGROWN_SHARE);
    if (this.isExhausted && resident - this.shrunkTo >= regrown) this.shrink();
    if (this.estimatedLeft < 0) this.whenShort?.();
  }

  /** Updates the estimate. Returns the resident bytes. */
  private measure(): number {
    const resident = this.container.residentBytes();
    this.socketBytes = (this.sockets?.bytes() ?? 0) + this.unixBytes;
    this.estimatedLeft = this.usableBytes - resident - this.socketBytes;
    return resident;
  }

  /** Slow: returns all that the process does not need to the system. */
  shrink(): void {
    this.host.discardIdle();
    this.container.shrink();
    this.uncollected = 0;
    this.shrunkTo = this.measure();
  }

  /** One job of the compiler can take more than the margin, and each `shrink` restarts it. */
  holdCompiler(isOn: boolean): void {
    this.container.holdCompiler?.(isOn);
  }

  /** By the estimate, the process has used half of its margin, and must give memory up. */
  get isExhausted(): boolean {
    return this.estimatedLeft < -MARGIN_BYTES / 2;
  }

  /** The limit, less the margins. */
  get usableBytes(): number {
    const kernel = Math.max(0, this.connections - COVERED_CONNECTIONS) * CONNECTION_KERNEL_BYTES;
    return this.limitBytes * (1 - KERNEL_SHARE) - MARGIN_BYTES - kernel;
  }

  /** Whether there is room for what cannot ask as it grows, such as a thread or a replica's lag. */
  hasSpare(bytes: number): boolean {
    this.reclaim(bytes);
    return this.left() >= bytes;
  }

  /** Frees garbage and idle parts of the heap, unless this many bytes are free already. */
  reclaim(bytes: number): void {
    if (this.left() < bytes) this.freeUnused();
  }

  private freeUnused(): void {
    this.host.discardIdle();
    this.collect();
  }

  /** V8 frees buffers in the background. The second collection waits for the first. */
  private collect(): void {
    const { container } = this;
    container.collectGarbage();
    container.collectGarbage();
    this.uncollected = 0;
    this.youngFrom = this.oldFrom = container.bufferBytes();
    this.collectedTo = this.measure();
  }

  /** The bytes that are free now, without collecting garbage. */
  left(): number {
    if (!this.isLimited) return Number.POSITIVE_INFINITY;
    const ofOthers = Atomics.load(this.host.promised, 0) - this.promised;
    this.measure();
    return this.estimatedLeft - ofOthers * LARGE_BYTES;
  }

  /** What this thread was granted earlier has been written by now. */
  private promise(bytes: number): void {
    const mebibytes = Math.ceil(Math.min(bytes, this.limitBytes) / LARGE_BYTES);
    if (mebibytes === this.promised) return;
    if (this.promised === 0) this.host.soon(() => this.promise(0));
    Atomics.add(this.host.promised, 0, mebibytes - this.promised);
    this.promised = mebibytes;
  }
}

export const NO_CONTAINER: Container = {
  limitBytes: Number.POSITIVE_INFINITY,
  residentBytes: () => 0,
  objectBytesLeft: () => Number.POSITIVE_INFINITY,
  bufferBytes: () => 0,
  collectYoungGarbage() {},
  collectGarbage() {},
  shrink() {},
};

/** The budget of a server without a container, or within an application. It keeps no state. */
export const UNLIMITED_MEMORY: MemoryBudget = new MemoryBudget(NO_CONTAINER, {
  discardIdle() {},
  promised: new Int32Array(1),
  soon() {},
});
