/**
 * Batches the reads of a busy stream of small writes by polling on a timer. A primary sends a few
 * commands at a time, and waking up for them costs a replica more than running them.
 *
 * The bytes wait in this machine's kernel, and only while no client needs them. Batching stops when
 * the primary needs an acknowledgement, at the tick after a request that could see the stream, and
 * while the socket has a backlog.
 */

const BATCH_MS = 4;
export const BATCH_BYTES: number = 65536;
/** By default, reads are batched only above this rate: about 5,000 short writes a second. */
const DENSE_BYTES_PER_MS = 300;
/** A read this large is already a batch, and more data may follow. */
const LARGE_READ_BYTES = 16384;
/**
 * The bytes that must arrive in small reads before batching begins. This is more than
 * `SocketDrain`'s backlog threshold.
 */
const LEAD_BYTES = 32768;

export type BatchedLink = {
  pause(isOn: boolean): void;
  /** Reads and delivers the socket's buffered bytes, even while paused. False if there are none. */
  readNow(): boolean;
};

type After = (ms: number, run: () => void) => void;

export class BatchedReads {
  private readonly link: BatchedLink;
  private readonly after: After;
  private readonly denseBytesPerMs: number;
  /** Ticks that must pass before batching may begin. */
  private heldTicks = 0;
  /** Bytes that must arrive after those ticks before batching begins. */
  private leadBytes: number = LEAD_BYTES;
  /** The timer's pending read, which is set while batching keeps the link paused. */
  private nextRead: (() => void) | null = null;
  /** Received since the last tick. */
  private bytes = 0;
  /** The arguments of the last tick. */
  private tickMs = 0;
  private clientReads = 0;

  constructor(link: BatchedLink, after: After, denseBytesPerMs: number = DENSE_BYTES_PER_MS) {
    this.denseBytesPerMs = denseBytesPerMs;
    this.link = link;
    this.after = after;
  }

  received(bytes: number): void {
    this.bytes += bytes;
    if (this.heldTicks === 0) this.leadBytes = Math.max(0, this.leadBytes - bytes);
    if (bytes >= LARGE_READ_BYTES) this.restart();
    if (this.leadBytes > 0 || this.nextRead !== null) return;
    const read = (): void => {
      if (this.nextRead !== read) return;
      if (this.link.readNow()) this.after(BATCH_MS, read);
      // No data: let the event loop wait for the next write, or for the link to close.
      else this.resume();
    };
    this.nextRead = read;
    this.link.pause(true);
    this.after(BATCH_MS, read);
  }

  /**
   * Cancels the timer's read and unpauses the link. Call this before resuming the link for any
   * other reason. Otherwise bytes could be reordered: a paused in-process node queues the event
   * loop's reads, and the timer's read would overtake them.
   */
  resume(): void {
    if (this.nextRead !== null) this.link.pause(false);
    this.nextRead = null;
  }

  /** Does the timer's read now. If that leaves a backlog, the event loop takes over. */
  readAhead(): void {
    if (this.nextRead !== null && !this.link.readNow()) this.resume();
  }

  /** Stops batching until another LEAD_BYTES have arrived, so the event loop empties the socket. */
  private restart(): void {
    this.resume();
    this.leadBytes = LEAD_BYTES;
  }

  /** Suspends batching for a whole tick: the stream is needed now, and probably will be again. */
  interrupt(): void {
    this.restart();
    this.heldTicks = 2;
  }

  /**
   * Stops batching if the stream has slowed down or a client is active. `clientReads` changes
   * with each request that could see the stream.
   */
  tick(nowMs: number, clientReads: number): void {
    const isDense = this.bytes > this.denseBytesPerMs * (nowMs - this.tickMs);
    if (!isDense) this.restart();
    if (clientReads !== this.clientReads) this.interrupt();
    if (this.heldTicks > 0) this.heldTicks--;
    this.bytes = 0;
    this.tickMs = nowMs;
    this.clientReads = clientReads;
  }
}
