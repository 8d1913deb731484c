/** The ring of `ring.ts` on io_uring, where a turn takes one system call. */
import { performance } from "node:perf_hooks";
import { assert } from "../../base/assert.ts";
import { KERNEL, NEWER_KERNEL, STRUCTS } from "./layouts.ts";
import { type Mapping, type Native, SystemCallError } from "./native.ts";
import {
  BUFFER_BYTES,
  BUFFERS,
  bufferAt,
  CONTROL_AT,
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

/** The kind of a completion that callers ignore. */
const CONTROL = 5;

const SUBMISSIONS = 512;
const COMPLETIONS = 2048;

const { io_uring_params: PARAMS, io_uring_sqe: SQE, io_uring_cqe: CQE } = STRUCTS;
const { io_uring_buf: OFFER, io_uring_buf_reg: REGISTRATION, __kernel_timespec: TIME } = STRUCTS;

/** The ring of provided buffers, then a timespec. */
const OFFERS_AT = CONTROL_AT;
const TIME_AT = OFFERS_AT + BUFFERS * OFFER.sizeof;

const SETUP_FLAGS =
  KERNEL.IORING_SETUP_CQSIZE |
  KERNEL.IORING_SETUP_SUBMIT_ALL |
  KERNEL.IORING_SETUP_TASKRUN_FLAG |
  KERNEL.IORING_SETUP_SINGLE_ISSUER |
  KERNEL.IORING_SETUP_DEFER_TASKRUN;
/** With MSG_WAITALL a short send counts as failed, and so has a completion. */
const SEND_FLAGS = KERNEL.MSG_DONTWAIT | KERNEL.MSG_WAITALL | KERNEL.MSG_NOSIGNAL;
/** After these errors of `enter`, the caller takes the completions and tries again. */
const TRANSIENT: readonly number[] = [KERNEL.EINTR, KERNEL.EAGAIN, KERNEL.EBUSY, KERNEL.ENOMEM];

/** The first word of a submission. */
function operation(opcode: number, flags = 0, priority = 0): number {
  return (opcode << (8 * SQE.opcode)) | (flags << (8 * SQE.flags)) | (priority << (8 * SQE.ioprio));
}

const SILENT = KERNEL.IOSQE_CQE_SKIP_SUCCESS;
const OP_SEND = operation(KERNEL.IORING_OP_SEND, SILENT);
const OP_RECEIVE_ONCE = operation(KERNEL.IORING_OP_RECV, KERNEL.IOSQE_BUFFER_SELECT);
const OP_RECEIVE = operation(
  KERNEL.IORING_OP_RECV,
  KERNEL.IOSQE_BUFFER_SELECT,
  KERNEL.IORING_RECV_MULTISHOT,
);

/** Making a BigInt allocates. */
const COUNTS: readonly bigint[] = Array.from({ length: SUBMISSIONS + 1 }, (_, n) => BigInt(n));

export class Uring implements Ring {
  readonly memory: RingMemory;
  /** Before Linux 6.15, the system counts a thread that waits in the ring as waiting for a disk. */
  readonly waitsAsIdle: boolean;
  idleMs = 0;
  kind = 0;
  tag = 0;
  result = 0;
  private flags = 0;

  private readonly native: Native;
  private readonly descriptor: number;
  private readonly enterFlags: number;
  private readonly mappings: Mapping[] = [];
  private readonly halves: Uint16Array;
  private readonly rings: Int32Array;
  private readonly submissions: Int32Array;
  /** Indexes in `rings`. */
  private readonly at: Record<"sqHead" | "sqTail" | "sqFlags" | "cqHead" | "cqTail" | "cq", number>;
  /** Counts, which wrap as the kernel's do. */
  private queued = 0;
  private submitted = 0;
  private taken = 0;
  private completed = 0;
  private offered = 0;
  /** Queued since the last call. */
  private sends = 0;
  private hasCompleted = false;
  private isOpen = true;

  /** Throws a `SystemCallError`, and then holds nothing. */
  constructor(native: Native) {
    this.native = native;
    const params = new Uint32Array(new ArrayBuffer(PARAMS.sizeof));
    params[PARAMS.flags >> 2] = SETUP_FLAGS;
    params[PARAMS.cq_entries >> 2] = COMPLETIONS;
    const setup = KERNEL.__NR_io_uring_setup;
    const made = native.c.syscall(setup, SUBMISSIONS, native.addressOf(params), 0n, 0, 0n);
    this.descriptor = native.check("io_uring_setup", made);
    this.waitsAsIdle = (params[PARAMS.features >> 2]! & NEWER_KERNEL.IORING_FEAT_NO_IOWAIT) !== 0;
    this.enterFlags =
      KERNEL.IORING_ENTER_GETEVENTS | (this.waitsAsIdle ? NEWER_KERNEL.IORING_ENTER_NO_IOWAIT : 0);
    const indexOf = (member: keyof typeof PARAMS): number => params[PARAMS[member] >> 2]! >> 2;
    this.at = {
      sqHead: indexOf("sq_off.head"),
      sqTail: indexOf("sq_off.tail"),
      sqFlags: indexOf("sq_off.flags"),
      cqHead: indexOf("cq_off.head"),
      cqTail: indexOf("cq_off.tail"),
      cq: indexOf("cq_off.cqes"),
    };
    try {
      const order = indexOf("sq_off.array");
      const ringBytes = Math.max(
        4 * (order + SUBMISSIONS),
        4 * this.at.cq + COMPLETIONS * CQE.sizeof,
      );
      this.rings = new Int32Array(this.map(ringBytes, KERNEL.IORING_OFF_SQ_RING).buffer);
      for (let i = 0; i < SUBMISSIONS; i++) this.rings[order + i] = i;
      const entries = this.map(SUBMISSIONS * SQE.sizeof, KERNEL.IORING_OFF_SQES);
      this.submissions = new Int32Array(entries.buffer);
      const mapping = this.map(MEMORY_BYTES, null);
      this.memory = new RingMemory(mapping);
      this.halves = new Uint16Array(mapping.buffer);
      this.provideBuffers();
    } catch (error) {
      this.discard();
      throw error;
    }
  }

  private map(bytes: number, offset: number | null): Mapping {
    const mapping = this.native.map(bytes, offset === null ? -1 : this.descriptor, offset ?? 0);
    this.mappings.push(mapping);
    return mapping;
  }

  private provideBuffers(): void {
    const { native } = this;
    const registration = new Int32Array(new ArrayBuffer(REGISTRATION.sizeof));
    this.memory.putAddress(
      registration,
      REGISTRATION.ring_addr >> 2,
      OFFERS_AT,
      BUFFERS * OFFER.sizeof,
    );
    registration[REGISTRATION.ring_entries >> 2] = BUFFERS;
    const call = KERNEL.__NR_io_uring_register;
    const what = BigInt(KERNEL.IORING_REGISTER_PBUF_RING);
    const result = native.c.syscall(
      call,
      this.descriptor,
      what,
      native.addressOf(registration),
      1,
      0n,
    );
    native.check("io_uring_register", result);
    for (let buffer = 0; buffer < BUFFERS; buffer++) this.offer(buffer);
  }

  offer(buffer: number): void {
    assert(buffer >= 0 && buffer < BUFFERS, "no such buffer");
    const entry = OFFERS_AT + (this.offered & (BUFFERS - 1)) * OFFER.sizeof;
    this.offered = (this.offered + 1) & 0xffff;
    this.memory.putAddress(
      this.memory.words,
      (entry + OFFER.addr) >> 2,
      bufferAt(buffer),
      BUFFER_BYTES,
    );
    this.memory.words[(entry + OFFER.len) >> 2] = BUFFER_BYTES;
    this.halves[(entry + OFFER.bid) >> 1] = buffer;
  }

  /** How many more operations may be queued before the next `enter`. */
  get room(): number {
    return SUBMISSIONS - this.unsubmitted;
  }

  get unsubmitted(): number {
    return (this.queued - this.submitted) | 0;
  }

  /** Returns the entry's first word. Its members from `user_data` on are never written, and 0. */
  private queue(first: number, descriptor: number, kind: number, tag: number): number {
    assert(this.room > 0, "the submission queue is full");
    const { submissions } = this;
    const entry = (this.queued & (SUBMISSIONS - 1)) * (SQE.sizeof >> 2);
    this.queued = (this.queued + 1) | 0;
    submissions[entry] = first;
    submissions[entry + (SQE.fd >> 2)] = descriptor;
    for (let i = SQE.off >> 2; i < SQE.user_data >> 2; i++) submissions[entry + i] = 0;
    this.putIdentity(entry + (SQE.user_data >> 2), kind, tag);
    return entry;
  }

  private putIdentity(index: number, kind: number, tag: number): void {
    this.submissions[index] = tag;
    this.submissions[index + 1] = kind;
  }

  receive(descriptor: number, tag: number, isPaced = false): void {
    assert(descriptor >= 0, "no descriptor");
    this.queue(isPaced ? OP_RECEIVE_ONCE : OP_RECEIVE, descriptor, RECEIVE, tag);
  }

  cancelReceive(tag: number): void {
    const entry = this.queue(operation(KERNEL.IORING_OP_ASYNC_CANCEL, SILENT), -1, CONTROL, 0);
    this.putIdentity(entry + (SQE.addr >> 2), RECEIVE, tag);
  }

  send(descriptor: number, tag: number, at: number, length: number): void {
    assert(descriptor >= 0 && at >= SENDS_AT && at + length <= POOL_AT, "not among the sends");
    const { submissions } = this;
    const entry = this.queue(OP_SEND, descriptor, SEND, tag);
    this.sends++;
    this.memory.putAddress(submissions, entry + (SQE.addr >> 2), at, length);
    submissions[entry + (SQE.len >> 2)] = length;
    submissions[entry + (SQE.msg_flags >> 2)] = SEND_FLAGS;
  }

  poll(descriptor: number): void {
    assert(descriptor >= 0, "no descriptor");
    const entry = this.queue(operation(KERNEL.IORING_OP_POLL_ADD), descriptor, POLL, 0);
    this.submissions[entry + (SQE.msg_flags >> 2)] = KERNEL.POLLIN;
  }

  timeout(ms: number, isRunning: boolean): void {
    assert(ms >= 0 && ms <= 0x7fffffff, "not a delay");
    const { submissions } = this;
    const { words } = this.memory;
    words[(TIME_AT + TIME.tv_sec) >> 2] = ms / 1000;
    words[(TIME_AT + TIME.tv_nsec) >> 2] = (ms % 1000) * 1e6;
    if (isRunning) {
      const entry = this.queue(operation(KERNEL.IORING_OP_TIMEOUT_REMOVE, SILENT), -1, CONTROL, 0);
      this.putIdentity(entry + (SQE.addr >> 2), TIMEOUT, 0);
      this.memory.putAddress(submissions, entry + (SQE.off >> 2), TIME_AT, TIME.sizeof);
      submissions[entry + (SQE.msg_flags >> 2)] = KERNEL.IORING_TIMEOUT_UPDATE;
    } else {
      const entry = this.queue(operation(KERNEL.IORING_OP_TIMEOUT), -1, TIMEOUT, 0);
      this.memory.putAddress(submissions, entry + (SQE.addr >> 2), TIME_AT, TIME.sizeof);
      submissions[entry + (SQE.len >> 2)] = 1;
    }
  }

  /** Several sends are real work, which must not count as idle time. A busy ring then has input. */
  enter(mayWait: boolean): boolean {
    if (!mayWait || this.sends > 1) return this.call(false);
    const beforeMs = performance.now();
    const isDone = this.call(true);
    this.idleMs += performance.now() - beforeMs;
    return isDone;
  }

  flush(): boolean {
    return this.call(false);
  }

  /** The kernel touches the rings only during the call, so plain reads and writes are enough. */
  private call(waits: boolean): boolean {
    const { at, native, rings } = this;
    assert(this.isOpen && this.taken === this.completed, "completions are left");
    this.halves[(OFFERS_AT + STRUCTS.io_uring_buf_ring.tail) >> 1] = this.offered;
    rings[at.sqTail] = this.queued;
    rings[at.cqHead] = this.taken;
    this.sends = 0;
    const result = native.c.syscall(
      KERNEL.__NR_io_uring_enter,
      this.descriptor,
      COUNTS[this.unsubmitted]!,
      waits ? 1n : 0n,
      this.enterFlags,
      0n,
    );
    if (result < 0 && !TRANSIENT.includes(native.errno))
      throw new SystemCallError("io_uring_enter", native.errno);
    this.submitted = rings[at.sqHead]!;
    this.completed = rings[at.cqTail]!;
    this.hasCompleted = this.completed !== this.taken;
    return this.unsubmitted === 0 && (rings[at.sqFlags]! & KERNEL.IORING_SQ_CQ_OVERFLOW) === 0;
  }

  /**
   * Since Linux 6.13, a call stops after 20 or 40 sockets. The kernel's flag can be stale, so it
   * counts only if that call has completed something.
   */
  get mayHaveMore(): boolean {
    return this.hasCompleted && (this.rings[this.at.sqFlags]! & KERNEL.IORING_SQ_TASKRUN) !== 0;
  }

  shutDown(descriptor: number): void {
    this.native.c.shutdown(descriptor, KERNEL.SHUT_RDWR);
  }

  next(): boolean {
    if (this.taken === this.completed) return false;
    const { rings } = this;
    const entry = this.at.cq + (this.taken & (COMPLETIONS - 1)) * (CQE.sizeof >> 2);
    this.taken = (this.taken + 1) | 0;
    this.tag = rings[entry + (CQE.user_data >> 2)]!;
    this.kind = rings[entry + (CQE.user_data >> 2) + 1]!;
    this.result = rings[entry + (CQE.res >> 2)]!;
    this.flags = rings[entry + (CQE.flags >> 2)]!;
    return true;
  }

  get isLast(): boolean {
    return (this.flags & KERNEL.IORING_CQE_F_MORE) === 0;
  }

  get buffer(): number {
    if ((this.flags & KERNEL.IORING_CQE_F_BUFFER) === 0) return -1;
    const buffer = this.flags >>> KERNEL.IORING_CQE_BUFFER_SHIFT;
    assert(buffer < BUFFERS && this.result <= BUFFER_BYTES, "a receive went past its buffer");
    return buffer;
  }

  close(): void {
    for (const { buffer } of this.mappings) buffer.transfer(0);
    this.discard();
  }

  discard(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.native.c.close(this.descriptor);
    for (const mapping of this.mappings.splice(0)) this.native.unmap(mapping);
  }
}
