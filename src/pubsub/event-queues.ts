/**
 * A queue of events for each thread, in shared memory. Unlike mail, an event never waits in its
 * sender, where another thread's could overtake it: what does not fit the queue's own buffer goes
 * to blocks of the heap. Senders and the receiver hold the side shard's lock.
 *
 *   queue   128 bytes of words (below), then the buffer
 *   block   i32 next block; i32 bytes used; events
 *   event   i32 length; i32 kind; u64 client; the bytes, padded to 4
 */
import { bigCapacity, bigStart, makeBigBlock } from "../keyspace/values/big-string.ts";
import { EVENT_BYTES_MAX } from "../limits.ts";
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT, H_EVENT_UNITS } from "../memory/layout.ts";

/** Something for the clients of a thread; `client` is 0 unless it is for one of them. */
export type ClientEvent = {
  readonly thread: number;
  readonly kind: number;
  readonly client: number;
  readonly bytes: Uint8Array;
};

/** 1 while there are events or losses. The only word that is read without the lock. */
const FILLED = 0;
const BUFFER_USED = 1;
const FIRST_BLOCK = 2;
const LAST_BLOCK = 3;
/** Bytes of the events in blocks. */
const OVERFLOW = 4;
/** A bit for each kind of which an event found no room. */
const LOST = 5;
/** 1 while the thread has counted the receivers of messages that it has not queued yet. */
const PUBLISHING = 6;
/** 1 while a client of the thread waits until no thread is publishing. */
const WAITING = 7;
const BUFFER_AT = 128;
const QUEUE_BYTES = 1 << 16;
const BLOCK_HEADER_BYTES = 8;
const BLOCK_BYTES_MIN = 200_000;
const EVENT_HEADER_BYTES = 16;
/** The owner of the blocks: they outlive a sender that is terminated. */
const NO_THREAD = 0xffff;

export function eventQueueBytes(threads: number, queueBytes: number = QUEUE_BYTES): number {
  return threads * queueBytes;
}

function sizeOf(length: number): number {
  return EVENT_HEADER_BYTES + ((length + 3) & ~3);
}

function write(i32: Int32Array, u8: Uint8Array, at: number, event: ClientEvent): void {
  i32[at >> 2] = event.bytes.length;
  i32[(at >> 2) + 1] = event.kind;
  i32[(at >> 2) + 2] = event.client;
  i32[(at >> 2) + 3] = event.client / 2 ** 32;
  u8.set(event.bytes, at + EVENT_HEADER_BYTES);
}

/** Adds the events in `copy`, which has its buffer to itself, to a list. */
function read(copy: Uint8Array, thread: number, into: ClientEvent[]): void {
  const words = new Uint32Array(copy.buffer);
  for (let at = 0; at < copy.length; at += sizeOf(words[at >> 2]!)) {
    const start = at + EVENT_HEADER_BYTES;
    const bytes = copy.subarray(start, start + words[at >> 2]!);
    const client = words[(at >> 2) + 2]! + words[(at >> 2) + 3]! * 2 ** 32;
    into.push({ thread, kind: words[(at >> 2) + 1]!, client, bytes });
  }
}

export class EventQueues {
  private readonly i32: Int32Array;
  private readonly u8: Uint8Array;
  private readonly heap: Heap;
  private readonly threads: number;
  private readonly queueWords: number;

  constructor(buffer: SharedArrayBuffer, threads: number, heap: Heap) {
    this.i32 = new Int32Array(buffer);
    this.u8 = new Uint8Array(buffer);
    this.heap = heap;
    this.threads = threads;
    this.queueWords = this.i32.length / threads;
  }

  isFilled(thread: number): boolean {
    return Atomics.load(this.i32, thread * this.queueWords + FILLED) !== 0;
  }

  /** True if the queue was empty, so that its thread must be woken. */
  markFilled(thread: number): boolean {
    return Atomics.exchange(this.i32, thread * this.queueWords + FILLED, 1) === 0;
  }

  /** False if there is no room. */
  append(event: ClientEvent): boolean {
    const { i32 } = this;
    const queue = event.thread * this.queueWords;
    const size = sizeOf(event.bytes.length);
    const at = BUFFER_AT + i32[queue + BUFFER_USED]!;
    if (i32[queue + FIRST_BLOCK] !== 0 || at + size > 4 * this.queueWords)
      return this.appendToBlock(queue, event, size);
    write(i32, this.u8, 4 * queue + at, event);
    i32[queue + BUFFER_USED]! += size;
    return true;
  }

  private appendToBlock(queue: number, event: ClientEvent, size: number): boolean {
    const { heap, i32 } = this;
    if (i32[queue + OVERFLOW]! + size > EVENT_BYTES_MAX) return false;
    let block = i32[queue + LAST_BLOCK]!;
    if (block === 0 || this.endOf(block) + size > bigStart(block) + bigCapacity(heap, block)) {
      const last = block;
      block = this.makeBlock(BLOCK_HEADER_BYTES + size);
      if (block === 0) return false;
      if (last === 0) i32[queue + FIRST_BLOCK] = block;
      else this.wordsOf(last)[bigStart(last) >> 2] = block;
      i32[queue + LAST_BLOCK] = block;
    }
    write(this.wordsOf(block), heap.u8[block >>> CHUNK_SHIFT]!, this.endOf(block), event);
    this.wordsOf(block)[(bigStart(block) >> 2) + 1]! += size;
    i32[queue + OVERFLOW]! += size;
    return true;
  }

  private makeBlock(bytes: number): number {
    const { heap } = this;
    const { isSealed } = heap.pool;
    // The seal enforces maxmemory, which does not count these blocks.
    heap.pool.isSealed = false;
    const block = makeBigBlock(heap, Math.max(bytes, BLOCK_BYTES_MIN), NO_THREAD);
    heap.pool.isSealed = isSealed;
    if (block === 0) return 0;
    Atomics.add(heap.control, H_EVENT_UNITS, heap.blockUnits(block));
    this.wordsOf(block).fill(0, bigStart(block) >> 2, (bigStart(block) + BLOCK_HEADER_BYTES) >> 2);
    return block;
  }

  private wordsOf(block: number): Int32Array {
    return this.heap.i32[block >>> CHUNK_SHIFT]!;
  }

  private endOf(block: number): number {
    const start = bigStart(block);
    return start + BLOCK_HEADER_BYTES + this.wordsOf(block)[(start >> 2) + 1]!;
  }

  noteLoss(thread: number, kind: number): void {
    this.i32[thread * this.queueWords + LOST]! |= 1 << kind;
  }

  /** Moves a thread's events to a list. Returns a bit for each kind of which some were lost. */
  drain(thread: number, into: ClientEvent[]): number {
    const { heap, i32 } = this;
    const queue = thread * this.queueWords;
    const start = 4 * queue + BUFFER_AT;
    read(this.u8.slice(start, start + i32[queue + BUFFER_USED]!), thread, into);
    for (let block = i32[queue + FIRST_BLOCK]!; block !== 0;) {
      const first = bigStart(block) + BLOCK_HEADER_BYTES;
      read(heap.u8[block >>> CHUNK_SHIFT]!.slice(first, this.endOf(block)), thread, into);
      const next = this.wordsOf(block)[bigStart(block) >> 2]!;
      Atomics.sub(heap.control, H_EVENT_UNITS, heap.blockUnits(block));
      heap.freeLarge(block);
      block = next;
    }
    const lost = i32[queue + LOST]!;
    i32.fill(0, queue + BUFFER_USED, queue + LOST + 1);
    Atomics.store(i32, queue + FILLED, 0);
    return lost;
  }

  beginPublishing(thread: number): void {
    this.i32[thread * this.queueWords + PUBLISHING] = 1;
  }

  /** Calls `wake` with each thread that has waited. */
  endPublishing(thread: number, wake: (thread: number) => void): void {
    const { i32, queueWords } = this;
    i32[thread * queueWords + PUBLISHING] = 0;
    for (let other = 0; other < this.threads; other++) {
      if (i32[other * queueWords + WAITING] === 0) continue;
      i32[other * queueWords + WAITING] = 0;
      wake(other);
    }
  }

  /** True if some thread is publishing. It then wakes the given thread when it ends. */
  mustWait(thread: number): boolean {
    const { i32, queueWords } = this;
    for (let other = 0; other < this.threads; other++) {
      if (i32[other * queueWords + PUBLISHING] === 0) continue;
      i32[thread * queueWords + WAITING] = 1;
      return true;
    }
    return false;
  }
}
