/**
 * The ring of `ring.ts` on epoll and Linux AIO, which the default seccomp profiles of containers
 * allow. A turn takes three system calls: all writes, the wait, and all reads.
 *
 * The sockets are level-triggered, and epoll reports the ready ones in rotation. So a socket that
 * finds no free buffer loses nothing, and is among the first in the next turn.
 */
import { performance } from "node:perf_hooks";
import { assert } from "../../base/assert.ts";
import { AioTransfers, PIECES_MAX, TRANSFERS_END, TRANSFERS_MAX } from "./aio-transfers.ts";
import { KERNEL, STRUCTS } from "./layouts.ts";
import {
  HOT_POINTER,
  INT,
  type Mapping,
  type Native,
  POINTER,
  SystemCallError,
  signature,
} from "./native.ts";
import {
  BUFFER_BYTES,
  BUFFERS,
  bufferAt,
  MEMORY_BYTES,
  POLL,
  POOL_AT,
  RECEIVE,
  type Ring,
  RingMemory,
  SEND,
  SENDS_AT,
  TIMEOUT,
} from "./ring.ts";

const { epoll_event: EVENT } = STRUCTS;
const CHANGE_AT = TRANSFERS_END;
const READY_AT = CHANGE_AT + EVENT.sizeof;

const NONE = -1;
/** The tag of the descriptor that `poll` watches. */
const POLLED = -1;
/** A send, a buffer, an end and a cancel for each transfer are more than one call can cause. */
const COMPLETIONS = 4 * TRANSFERS_MAX;
/** Kind, tag, result and buffer. */
const COMPLETION_WORDS = 4;

type Calls = {
  epoll_create1(flags: number): number;
  epoll_ctl(epoll: number, change: number, fd: number, event: bigint): number;
  epoll_wait(epoll: number, events: bigint, count: number, timeoutMs: number): number;
};

export class AioRing implements Ring {
  readonly memory: RingMemory;
  readonly transfers: AioTransfers;
  idleMs = 0;
  mayHaveMore = false;
  kind = 0;
  tag = 0;
  result = 0;
  buffer: number = NONE;

  private readonly native: Native;
  private readonly c: Calls;
  private readonly mapping: Mapping;
  private readonly epoll: number;
  private readonly change: bigint;
  private readonly ready: bigint;
  /** By tag; NONE while it does not receive. */
  private readonly descriptors: number[] = [];
  private readonly isPaced: boolean[] = [];
  /** By transfer: its tag, and the buffer of a read or the length of a write. */
  private readonly tags = new Int32Array(TRANSFERS_MAX);
  private readonly details = new Int32Array(TRANSFERS_MAX);
  /** A stack, so that a light load touches few buffers. */
  private readonly free = new Int32Array(BUFFERS);
  private freeCount = 0;
  /**
   * What a ready socket may have needed in the last turn, on average. A turn takes only as many
   * sockets as it can read to the end, or each would keep a part of its request in memory.
   */
  private buffersPerSocket = 1;
  private readonly completions = new Int32Array(COMPLETIONS * COMPLETION_WORDS);
  private completed = 0;
  private taken = 0;
  private polled: number = NONE;
  private isPolling = false;
  /** The timeout lasts for one `enter`. */
  private timeoutMs: number = NONE;
  private isOpen = true;

  /** If it throws, it holds nothing. */
  constructor(native: Native) {
    this.native = native;
    this.c = native.open<Calls>({
      epoll_create1: signature(INT, INT),
      epoll_ctl: signature(INT, INT, INT, INT, POINTER),
      epoll_wait: signature(INT, INT, HOT_POINTER, INT, INT),
    });
    this.mapping = native.map(MEMORY_BYTES);
    this.memory = new RingMemory(this.mapping);
    this.change = this.memory.pointerTo(CHANGE_AT, EVENT.sizeof);
    this.ready = this.memory.pointerTo(READY_AT, BUFFERS * EVENT.sizeof);
    this.epoll = this.c.epoll_create1(KERNEL.EPOLL_CLOEXEC);
    try {
      native.check("epoll_create1", this.epoll);
      this.transfers = new AioTransfers(native, this.memory);
    } catch (error) {
      this.release();
      throw error;
    }
    for (let buffer = BUFFERS - 1; buffer >= 0; buffer--) this.offer(buffer);
  }

  offer(buffer: number): void {
    assert(buffer >= 0 && buffer < BUFFERS && this.freeCount < BUFFERS, "no such buffer");
    this.free[this.freeCount++] = buffer;
  }

  receive(descriptor: number, tag: number, isPaced = false): void {
    assert(descriptor >= 0, "no descriptor");
    while (this.descriptors.length <= tag) this.descriptors.push(NONE);
    this.isPaced[tag] = isPaced;
    if (this.watch(descriptor, tag) === 0) this.descriptors[tag] = descriptor;
    else this.complete(RECEIVE, tag, -this.native.errno, NONE);
  }

  private watch(descriptor: number, tag: number): number {
    const { words } = this.memory;
    words[(CHANGE_AT + EVENT.events) >> 2] = KERNEL.EPOLLIN;
    words[(CHANGE_AT + EVENT.data) >> 2] = tag;
    return this.c.epoll_ctl(this.epoll, KERNEL.EPOLL_CTL_ADD, descriptor, this.change);
  }

  cancelReceive(tag: number): void {
    this.endReceive(tag, -KERNEL.ECANCELED);
  }

  private endReceive(tag: number, result: number): void {
    const descriptor = this.descriptors[tag]!;
    if (descriptor === NONE) return;
    this.descriptors[tag] = NONE;
    this.c.epoll_ctl(this.epoll, KERNEL.EPOLL_CTL_DEL, descriptor, this.change);
    this.complete(RECEIVE, tag, result, NONE);
  }

  /** A write to a closed socket raises SIGPIPE, which Node ignores. */
  send(descriptor: number, tag: number, at: number, length: number): void {
    assert(at >= SENDS_AT && at + length <= POOL_AT, "not among the sends");
    const n = this.transfers.add(KERNEL.IOCB_CMD_PWRITE, descriptor, at, length);
    this.tags[n] = tag;
    this.details[n] = length;
  }

  poll(descriptor: number): void {
    if (this.polled === NONE) {
      this.native.check("epoll_ctl", this.watch(descriptor, POLLED));
      this.polled = descriptor;
    }
    assert(descriptor === this.polled, "a ring polls one descriptor");
    this.isPolling = true;
  }

  timeout(ms: number): void {
    assert(ms >= 0 && ms <= 0x7fffffff, "not a delay");
    this.timeoutMs = ms;
  }

  enter(mayWait: boolean): boolean {
    this.flush();
    const room = Math.max(Math.floor(this.freeCount / this.buffersPerSocket), 1);
    const count = mayWait && this.completed === 0 ? this.sleep(room) : this.findReady(room, 0);
    if (this.timeoutMs !== NONE) this.complete(TIMEOUT, 0, 0, NONE);
    this.timeoutMs = NONE;
    const before = this.completed;
    this.readReady(count);
    this.mayHaveMore = count === room && this.completed > before;
    return true;
  }

  flush(): boolean {
    assert(this.isOpen && this.taken === 0, "completions are left");
    const { transfers } = this;
    const { count, results } = transfers;
    transfers.run();
    for (let n = 0; n < count; n++) {
      if (results[n] !== this.details[n]) this.complete(SEND, this.tags[n]!, results[n]!, NONE);
    }
    return true;
  }

  private sleep(room: number): number {
    const beforeMs = performance.now();
    const count = this.findReady(room, this.timeoutMs);
    this.idleMs += performance.now() - beforeMs;
    return count;
  }

  private findReady(room: number, timeoutMs: number): number {
    const count = this.c.epoll_wait(this.epoll, this.ready, room, timeoutMs);
    if (count >= 0) return count;
    const { errno } = this.native;
    if (errno !== KERNEL.EINTR) throw new SystemCallError("epoll_wait", errno);
    return 0;
  }

  private readReady(events: number): void {
    const { details, tags, transfers } = this;
    const { words } = this.memory;
    for (let event = 0; event < events; event++) {
      const tag = words[(READY_AT + event * EVENT.sizeof + EVENT.data) >> 2]!;
      if (tag === POLLED) {
        if (this.isPolling) this.complete(POLL, 0, 0, NONE);
        this.isPolling = false;
      } else if (this.freeCount > 0) {
        const buffer = this.free[--this.freeCount]!;
        const descriptor = this.descriptors[tag]!;
        const n = transfers.add(KERNEL.IOCB_CMD_PREAD, descriptor, bufferAt(buffer), BUFFER_BYTES);
        tags[n] = tag;
        details[n] = buffer;
      }
    }
    const { count, results } = transfers;
    let filled = 0;
    transfers.run();
    for (let n = 0; n < count; n++) {
      const result = results[n]!;
      if (result > 0) {
        this.complete(RECEIVE, tags[n]!, result, details[n]!);
        if (result === BUFFER_BYTES && !this.isPaced[tags[n]!]) {
          filled++;
          this.readMore(tags[n]!);
        }
      } else {
        this.offer(details[n]!);
        this.readNothing(tags[n]!, result);
      }
    }
    if (count > 0) this.buffersPerSocket = 1 + Math.floor((PIECES_MAX * filled) / count);
  }

  /** A socket that has filled its buffer gets several more in one call. */
  private readMore(tag: number): void {
    const { free, transfers } = this;
    const pieces = Math.min(PIECES_MAX, this.freeCount);
    if (pieces === 0) return;
    for (let piece = 0; piece < pieces; piece++)
      transfers.setPiece(piece, bufferAt(free[this.freeCount - 1 - piece]!), BUFFER_BYTES);
    const result = transfers.receiveInto(this.descriptors[tag]!, pieces);
    if (result <= 0) this.readNothing(tag, result);
    for (let left = result; left > 0; left -= BUFFER_BYTES)
      this.complete(RECEIVE, tag, Math.min(left, BUFFER_BYTES), free[--this.freeCount]!);
  }

  private readNothing(tag: number, result: number): void {
    if (result !== -KERNEL.EAGAIN && result !== -KERNEL.EINTR) this.endReceive(tag, result);
  }

  private complete(kind: number, tag: number, result: number, buffer: number): void {
    assert(this.completed < COMPLETIONS, "too many completions");
    const { completions } = this;
    const at = COMPLETION_WORDS * this.completed++;
    completions[at] = kind;
    completions[at + 1] = tag;
    completions[at + 2] = result;
    completions[at + 3] = buffer;
  }

  next(): boolean {
    if (this.completed === 0) return false;
    const { completions } = this;
    const at = COMPLETION_WORDS * this.taken++;
    this.kind = completions[at]!;
    this.tag = completions[at + 1]!;
    this.result = completions[at + 2]!;
    this.buffer = completions[at + 3]!;
    if (this.taken === this.completed) this.taken = this.completed = 0;
    return true;
  }

  get isLast(): boolean {
    return this.buffer === NONE;
  }

  shutDown(descriptor: number): void {
    this.native.c.shutdown(descriptor, KERNEL.SHUT_RDWR);
  }

  close(): void {
    if (this.isOpen) this.mapping.buffer.transfer(0);
    this.discard();
  }

  discard(): void {
    if (!this.isOpen) return;
    this.transfers.close();
    this.release();
  }

  private release(): void {
    this.isOpen = false;
    if (this.epoll >= 0) this.native.c.close(this.epoll);
    this.native.unmap(this.mapping);
  }
}
