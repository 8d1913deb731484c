/**
 * The memory that a container has left. The heap has a limit of its own, but requests, replies,
 * scripts and the log's copies of a write lie outside of it, and a client chooses their size.
 *
 * The headroom is measured and not budgeted, so nothing is refused that would have fitted. Callers
 * ask only for a client that holds `LARGE_BYTES` or more: the others are not the cause of a lack.
 */

export const LARGE_BYTES: number = 1 << 20;
/** Left free for what grows between two measurements, and for the program's code and files. */
const MARGIN_BYTES: number = 20 << 20;
/** Left free for the kernel's tables, as a part of the limit. */
const KERNEL_SHARE: number = 1 / 128;
/** Less garbage than this is not worth a collection. */
const GARBAGE_BYTES: number = 8 << 20;
/** An exhausted process shrinks again only after it has grown by this much. */
const REGROWN_BYTES: number = 4 << 20;
/** From this size on, other threads must know of granted bytes that are not written yet. */
const PROMISED_FROM: number = 8 << 20;

export type HeadroomHost = {
  readonly limitBytes: number;
  /** Memory of the process that the system cannot drop. */
  residentBytes(): number;
  /** What this thread's JavaScript heap may still take. */
  objectBytesLeft(): number;
  collectGarbage(): void;
  /** Returns the free parts of the heap to the system, where that is possible. */
  discardIdle(): void;
  /** Slow: makes V8 and malloc return the free pages that they keep for reuse. */
  shrink(): void;
  /** One word for all threads: the promised mebibytes. */
  readonly promised: Int32Array;
  /** Runs something once the current turn is over. */
  soon(run: () => void): void;
};

export class Headroom {
  private readonly host: HeadroomHost;
  /** Bytes that were granted since the last measurement. */
  private unmeasured = 0;
  /**
   * Bytes that may have become garbage since the last collection, and the resident ones after it.
   */
  private uncollected = 0;
  private collectedTo = 0;
  /** The least resident bytes since `tend` has shrunk the process. */
  private shrunkTo = 0;
  /** A collection has not made enough room. None is tried for a grant before the next `tend`. */
  private isFutile = false;
  /** This thread's part of `host.promised`. */
  private promised = 0;

  constructor(host: HeadroomHost) {
    this.host = host;
  }

  /** Like `hasRoom`, for a buffer that should be collected soon after its use. */
  grants(bytes: number, later = 0, areObjects = false): boolean {
    const isGranted = this.hasRoom(bytes, later, areObjects);
    if (isGranted) this.dropped(bytes);
    return isGranted;
  }

  /** Whether `bytes` more may be written now, with `later` more to follow. */
  hasRoom(bytes: number, later: number, areObjects: boolean): boolean {
    this.unmeasured += bytes;
    if (this.unmeasured < LARGE_BYTES) return true;
    this.promise(bytes < PROMISED_FROM ? 0 : bytes + later);
    const fits = (spare: number): boolean =>
      this.left() >= bytes + later + spare &&
      (!areObjects || this.host.objectBytesLeft() >= bytes + MARGIN_BYTES + spare);
    let isGranted = fits(0);
    if (!isGranted && !this.isFutile) {
      this.reclaim();
      // Without some to spare, every further megabyte would cost a collection.
      if (!fits(GARBAGE_BYTES)) this.host.shrink();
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

  /** A refused command gives up much memory, so another collection is worth trying. */
  abandoned(): void {
    this.isFutile = false;
  }

  /** This many bytes have become garbage, or soon will. */
  dropped(bytes: number): void {
    this.uncollected += bytes;
  }

  /** Call it many times a second. No thread can collect another's garbage, so each does in time. */
  tend(): void {
    const { host } = this;
    this.isFutile = false;
    const resident = host.residentBytes();
    this.collectedTo = Math.min(this.collectedTo, resident);
    const garbage = Math.max(this.uncollected, resident - this.collectedTo);
    if (garbage >= Math.max(GARBAGE_BYTES, (host.limitBytes - resident) / 4)) this.collect();
    this.shrunkTo = Math.min(this.shrunkTo, resident);
    const isNearLimit = this.unused(resident) < 0;
    if (!isNearLimit || resident - this.shrunkTo < REGROWN_BYTES || !this.isExhausted) return;
    // Free pages add up in V8 and malloc even if nobody asks for room.
    host.discardIdle();
    host.shrink();
    this.shrunkTo = host.residentBytes();
  }

  /** The process has used half of its margin, and must give memory up. */
  get isExhausted(): boolean {
    return this.unused() < -MARGIN_BYTES / 2;
  }

  /** Whether there is room for what cannot ask as it grows, such as a thread or a replica's lag. */
  hasSpare(bytes: number): boolean {
    if (this.left() < bytes) this.reclaim();
    return this.left() >= bytes;
  }

  private reclaim(): void {
    this.host.discardIdle();
    this.collect();
  }

  /** V8 frees buffers in the background. The second collection waits for the first. */
  private collect(): void {
    const { host } = this;
    host.collectGarbage();
    host.collectGarbage();
    this.uncollected = 0;
    this.collectedTo = host.residentBytes();
  }

  /** The bytes that are free now, without collecting garbage. */
  left(): number {
    const ofOthers = Atomics.load(this.host.promised, 0) - this.promised;
    return this.unused() - ofOthers * LARGE_BYTES;
  }

  private unused(resident: number = this.host.residentBytes()): number {
    return this.host.limitBytes * (1 - KERNEL_SHARE) - MARGIN_BYTES - resident;
  }

  /** What this thread was granted earlier has been written by now. */
  private promise(bytes: number): void {
    const mebibytes = Math.ceil(Math.min(bytes, this.host.limitBytes) / LARGE_BYTES);
    if (mebibytes === this.promised) return;
    if (this.promised === 0) this.host.soon(() => this.promise(0));
    Atomics.add(this.host.promised, 0, mebibytes - this.promised);
    this.promised = mebibytes;
  }
}

/** This thread's. Null without a limit, and where the server runs in an application. */
export let headroom: Headroom | null = null;

export function limitHeadroom(host: HeadroomHost): void {
  headroom = new Headroom(host);
}

/**
 * Whether a buffer that has `used` of `capacity` bytes may take `more`. To grow, it must be copied.
 */
export function mayFill(used: number, capacity: number, more: number): boolean {
  if (headroom === null || used + more < LARGE_BYTES) return true;
  return headroom.grants(used + more > capacity ? used + more : more);
}
