/**
 * Reads or writes many nonblocking sockets with one `io_submit`. Linux AIO is asynchronous only for
 * files: on a socket, the kernel makes the call at once and posts its result, even `EAGAIN`. So no
 * transfer outlives `run`, which `self-test.ts` checks.
 *
 * The results are taken from the memory that the kernel maps for a context, as libaio does, which
 * saves a call of `io_getevents`.
 */
import { assert } from "../../base/assert.ts";
import { KERNEL, STRUCTS } from "./layouts.ts";
import { HOT_POINTER, INT, type Native, POINTER, signature } from "./native.ts";
import { BUFFERS, CONTROL_AT, type RingMemory } from "./ring.ts";

/** The transfers of one call. A context takes this many of the host's `fs.aio-max-nr`. */
export const BATCH = 32;
/** Fewer transfers are cheaper as plain calls. */
const BATCH_MIN = 3;
export const TRANSFERS_MAX: number = BUFFERS;
/** The most pieces of one `receiveInto`. */
export const PIECES_MAX = 4;

const { iocb: IOCB, io_event: EVENT, iovec: PIECE, msghdr: MESSAGE } = STRUCTS;
const POINTER_BYTES = 8;

const IOCBS_AT = CONTROL_AT;
const POINTERS_AT = IOCBS_AT + TRANSFERS_MAX * IOCB.sizeof;
const PIECES_AT = POINTERS_AT + TRANSFERS_MAX * POINTER_BYTES;
const MESSAGE_AT = PIECES_AT + PIECES_MAX * PIECE.sizeof;
const CONTEXT_AT = MESSAGE_AT + MESSAGE.sizeof;
export const TRANSFERS_END: number = CONTEXT_AT + POINTER_BYTES;

/** The words of the kernel's `struct aio_ring`, which no header has. Its events follow. */
const SIZE = 1;
const HEAD = 2;
const TAIL = 3;
const MAGIC = 4;
const INCOMPATIBLE = 6;
const HEADER_LENGTH = 7;
const HEADER_BYTES = 32;
const KNOWN_MAGIC = 0xa10a10a1 | 0;

/** Making a BigInt allocates. */
const COUNTS: readonly bigint[] = Array.from({ length: BATCH + 1 }, (_, n) => BigInt(n));

type Calls = {
  syscall(call: number, a: bigint, b: bigint, c: bigint): number;
  sendmsg(fd: number, message: bigint, flags: number): number;
  recvmsg(fd: number, message: bigint, flags: number): number;
};

export class AioTransfers {
  /** After `run`, the bytes that each transfer has moved, or its negated error code. */
  readonly results: Int32Array = new Int32Array(TRANSFERS_MAX);
  /** The transfers that were added since the last `run`. */
  count = 0;
  private readonly native: Native;
  private readonly c: Calls;
  private readonly memory: RingMemory;
  private readonly context: bigint;
  private readonly events: Int32Array;
  /** For each batch, the address of its pointers. */
  private readonly batches: bigint[] = [];
  private readonly message: bigint;

  /** Throws if the kernel gives no context, or one of an unknown form. It then holds nothing. */
  constructor(native: Native, memory: RingMemory) {
    this.native = native;
    this.memory = memory;
    this.c = native.open<Calls>({
      syscall: signature(INT, INT, HOT_POINTER, POINTER, POINTER),
      sendmsg: signature(INT, INT, HOT_POINTER, INT),
      recvmsg: signature(INT, INT, HOT_POINTER, INT),
    });
    const { words } = memory;
    for (let n = 0; n < TRANSFERS_MAX; n++) {
      const pointerAt = POINTERS_AT + n * POINTER_BYTES;
      if (n % BATCH === 0) this.batches.push(memory.pointerTo(pointerAt, BATCH * POINTER_BYTES));
      memory.putAddress(words, pointerAt >> 2, IOCBS_AT + n * IOCB.sizeof, IOCB.sizeof);
      words[(IOCBS_AT + n * IOCB.sizeof + IOCB.aio_data) >> 2] = n;
    }
    this.message = memory.pointerTo(MESSAGE_AT, MESSAGE.sizeof);
    memory.putAddress(words, (MESSAGE_AT + MESSAGE.msg_iov) >> 2, PIECES_AT, PIECE.sizeof);
    const into = memory.pointerTo(CONTEXT_AT, POINTER_BYTES);
    native.check("io_setup", this.c.syscall(KERNEL.__NR_io_setup, COUNTS[BATCH]!, into, 0n));
    this.context = new BigInt64Array(words.buffer, CONTEXT_AT, 1)[0]!;
    const header = new Int32Array(native.memoryAt(this.context, HEADER_BYTES));
    const isKnown = header[MAGIC] === KNOWN_MAGIC && header[HEADER_LENGTH] === HEADER_BYTES;
    if (!isKnown || header[INCOMPATIBLE] !== 0 || header[SIZE]! <= BATCH) {
      this.close();
      throw new Error("the kernel's AIO results have an unknown form");
    }
    const bytes = HEADER_BYTES + header[SIZE]! * EVENT.sizeof;
    this.events = new Int32Array(native.memoryAt(this.context, bytes));
  }

  /** `opcode` is IOCB_CMD_PREAD or IOCB_CMD_PWRITE. Returns the transfer's index. */
  add(opcode: number, descriptor: number, at: number, length: number): number {
    assert(descriptor >= 0 && this.count < TRANSFERS_MAX, "no room for a transfer");
    const { memory } = this;
    const { words } = memory;
    const iocb = (IOCBS_AT + this.count * IOCB.sizeof) >> 2;
    words[iocb + (IOCB.aio_lio_opcode >> 2)] = opcode;
    words[iocb + (IOCB.aio_fildes >> 2)] = descriptor;
    memory.putAddress(words, iocb + (IOCB.aio_buf >> 2), at, length);
    words[iocb + (IOCB.aio_nbytes >> 2)] = length;
    return this.count++;
  }

  /** Makes the transfers in their order. Returns how many of them went by `io_submit`. */
  run(): number {
    const { count } = this;
    let batched = 0;
    this.count = 0;
    for (let first = 0; first < count; first += BATCH) {
      const size = Math.min(BATCH, count - first);
      // A plain call also finds out why the kernel has refused a transfer.
      const taken = size < BATCH_MIN ? 0 : this.submit(first, size);
      for (let n = taken; n < size; n++) this.runAlone(first + n);
      batched += taken;
    }
    return batched;
  }

  /** Returns how many of the transfers the kernel has taken. */
  private submit(first: number, size: number): number {
    const { events, results } = this;
    const pointers = this.batches[first / BATCH]!;
    const taken = this.c.syscall(KERNEL.__NR_io_submit, this.context, COUNTS[size]!, pointers);
    let head = events[HEAD]!;
    for (let n = first; n < first + taken; n++) {
      const event = (HEADER_BYTES + head * EVENT.sizeof) >> 2;
      if (head === events[TAIL] || events[event + (EVENT.data >> 2)] !== n)
        throw new Error("a transfer is not over when io_submit returns");
      results[n] = events[event + (EVENT.res >> 2)]!;
      head = head + 1 === events[SIZE] ? 0 : head + 1;
    }
    events[HEAD] = head;
    return Math.max(taken, 0);
  }

  private runAlone(n: number): void {
    const { words } = this.memory;
    const iocb = (IOCBS_AT + n * IOCB.sizeof) >> 2;
    const base = (PIECES_AT + PIECE.iov_base) >> 2;
    words[base] = words[iocb + (IOCB.aio_buf >> 2)]!;
    words[base + 1] = words[iocb + (IOCB.aio_buf >> 2) + 1]!;
    words[(PIECES_AT + PIECE.iov_len) >> 2] = words[iocb + (IOCB.aio_nbytes >> 2)]!;
    const isRead = words[iocb + (IOCB.aio_lio_opcode >> 2)] === KERNEL.IOCB_CMD_PREAD;
    this.results[n] = this.transfer(isRead, words[iocb + (IOCB.aio_fildes >> 2)]!, 1);
  }

  /** Names a piece of memory for `receiveInto`. */
  setPiece(piece: number, at: number, length: number): void {
    assert(piece < PIECES_MAX, "too many pieces");
    const { memory } = this;
    const entry = PIECES_AT + piece * PIECE.sizeof;
    memory.putAddress(memory.words, (entry + PIECE.iov_base) >> 2, at, length);
    memory.words[(entry + PIECE.iov_len) >> 2] = length;
  }

  /** Reads one socket into the first pieces now. Returns a result as in `results`. */
  receiveInto(descriptor: number, pieces: number): number {
    return this.transfer(true, descriptor, pieces);
  }

  /** The message's fixed address lets any buffer through without a new BigInt. */
  private transfer(isRead: boolean, descriptor: number, pieces: number): number {
    this.memory.words[(MESSAGE_AT + MESSAGE.msg_iovlen) >> 2] = pieces;
    const result = isRead
      ? this.c.recvmsg(descriptor, this.message, KERNEL.MSG_DONTWAIT)
      : this.c.sendmsg(descriptor, this.message, KERNEL.MSG_DONTWAIT | KERNEL.MSG_NOSIGNAL);
    return result < 0 ? -this.native.errno : result;
  }

  /** Returns the context to the host. The kernel takes some milliseconds for that. */
  close(): void {
    this.c.syscall(KERNEL.__NR_io_destroy, this.context, 0n, 0n);
  }
}
