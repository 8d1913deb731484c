/**
 * A ring reads and writes many sockets with few system calls. There are two: `uring.ts` on
 * io_uring, and `aio-ring.ts` on epoll and Linux AIO. Every address that the kernel gets lies in
 * one mapping of the ring's own:
 *
 *   0           `chunk`, which the kernel never sees
 *   CONTROL_AT  the structures of the ring's system calls
 *   SENDS_AT    the bytes of the queued sends
 *   POOL_AT     the buffers for receives
 *
 * Callers rely on two properties, which `self-test.ts` checks:
 *   1. The kernel reads from a socket only during `enter` and `flush`.
 *   2. A send never waits. It is over when they return, and completes only if it fell short.
 */
import { assert } from "../../base/assert.ts";
import type { Mapping } from "./native.ts";

export const CHUNK_BYTES = 65536;
export const CONTROL_BYTES = 32768;
/** Room for the sends of one `enter`. */
export const SENDS_BYTES = 262144;
export const SENDS_MAX = 128;
/** A power of two. */
export const BUFFERS = 256;
export const BUFFER_BYTES = 16384;
/** Buffers of exactly a power of two would all begin in the same set of the cache. */
const BUFFER_STRIDE = BUFFER_BYTES + 64;

export const CONTROL_AT: number = CHUNK_BYTES;
export const SENDS_AT: number = CONTROL_AT + CONTROL_BYTES;
export const POOL_AT: number = SENDS_AT + SENDS_BYTES;
export const MEMORY_BYTES: number = POOL_AT + BUFFERS * BUFFER_STRIDE;

/** What a completion belongs to. */
export const RECEIVE = 1;
export const SEND = 2;
export const POLL = 3;
export const TIMEOUT = 4;

const WORD_RANGE = 2 ** 32;

/** Where a buffer for receives begins in `bytes`. */
export function bufferAt(buffer: number): number {
  return POOL_AT + buffer * BUFFER_STRIDE;
}

export class RingMemory {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  private readonly address: number;

  constructor({ address, buffer }: Mapping) {
    this.address = Number(address);
    assert(Number.isSafeInteger(this.address + MEMORY_BYTES), "an address is too high");
    this.bytes = new Uint8Array(buffer);
    this.words = new Int32Array(buffer);
  }

  /** Writes the address of `length` bytes of the mapping as two words. */
  putAddress(into: Int32Array, index: number, at: number, length: number): void {
    assert(at >= CONTROL_AT && length > 0 && at + length <= MEMORY_BYTES, "outside of the mapping");
    const address = this.address + at;
    into[index] = address | 0;
    into[index + 1] = address / WORD_RANGE;
  }

  /** The address of a control structure, as an argument. It allocates. */
  pointerTo(at: number, length: number): bigint {
    assert(at >= CONTROL_AT && at + length <= SENDS_AT, "not a control structure");
    return BigInt(this.address + at);
  }
}

export type Ring = {
  readonly memory: RingMemory;
  /** How long the ring has waited so far. */
  readonly idleMs: number;

  /** Returns a buffer to the pool. */
  offer(buffer: number): void;
  /**
   * Receives into the pool until a completion `isLast`. With `isPaced`, it fills at most one buffer
   * for each `enter`.
   */
  receive(descriptor: number, tag: number, isPaced?: boolean): void;
  cancelReceive(tag: number): void;
  send(descriptor: number, tag: number, at: number, length: number): void;
  /** Completes once, when the descriptor is readable. It must be the same one each time. */
  poll(descriptor: number): void;
  /**
   * Starts the one timeout, or moves it if it is running. It may complete early. At most once for
   * each `enter`.
   */
  timeout(ms: number, isRunning: boolean): void;

  /**
   * Submits what is queued and completes what can be. With `mayWait`, it may sleep until there is a
   * completion. False if `flush` must follow, once the completions are taken.
   */
  enter(mayWait: boolean): boolean;
  /** Like `enter(false)`, but it need not receive. */
  flush(): boolean;
  /** The last call may have left ready sockets unreported. */
  readonly mayHaveMore: boolean;

  /** Makes the next completion the current one. False if there is none. */
  next(): boolean;
  readonly kind: number;
  readonly tag: number;
  /** A number of bytes, or a negated error code. */
  readonly result: number;
  /** The current completion ends its operation. */
  readonly isLast: boolean;
  /** The buffer of the current completion, which must be offered again; -1 if it has none. */
  readonly buffer: number;

  /** Ends a connection although the ring still refers to its socket. */
  shutDown(descriptor: number): void;
  /** Also detaches the buffers, so that a stale view reads nothing instead of crashing. */
  close(): void;
  /**
   * Closes a ring that no link has used. It detaches no buffer, which would slow the thread down
   * for good: see `memory-grant.ts`.
   */
  discard(): void;
};
