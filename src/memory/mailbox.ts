/**
 * Messages between threads. Each receiver has a ring of bytes: any thread writes to it under the
 * ring's lock, and only the owner reads it, without a lock. A sender never blocks. It keeps the
 * bytes that do not fit, and the receiver wakes it once there is room. A mailbox, in Int32 words of
 * one shared buffer:
 *
 *     0  the lock line
 *    32  `written`: the total of bytes written
 *    64  `read`: the total of bytes read
 *    96  one bit for each thread (modulo 32) that waits for room
 *   128  the ring, whose size in bytes is a power of two
 *
 * A message is one or more pieces, and the pieces of different senders may be interleaved. A piece:
 *
 *   i32  length
 *   i32  bits 0 to 7: sender; bits 8 to 15: kind; bit 16: set on a message's last piece
 *   the bytes, padded to a multiple of 8
 *
 * The writer advances `written`, then loads `read`; the reader does the opposite. So either the
 * writer sees that its piece is the first unread one and wakes the reader, or the reader sees the
 * piece.
 */
import { assert } from "../base/assert.ts";
import { countSince } from "../base/wrapping.ts";
import { LOCK_LINE_WORDS } from "./layout.ts";
import { acquire, type LockCounters, release, type Waiting } from "./lock.ts";
import { MAIL_KINDS } from "./mail-kinds.ts";

const WRITTEN = LOCK_LINE_WORDS;
const READ = 2 * LOCK_LINE_WORDS;
const WANTED = 3 * LOCK_LINE_WORDS;
const RING_AT = 4 * LOCK_LINE_WORDS;
const RING_BYTES = 1 << 17;
const HEADER_BYTES = 8;
const LAST: number = 1 << 16;

/** Handles the mail of one kind. */
export type MailReceiver = {
  /** The receiver may keep the bytes. */
  message(sender: number, bytes: Uint8Array): void;
};

/** This thread's unsent messages for one receiver. */
type Queue = { kind: number; bytes: Uint8Array; sent: number }[];

export function mailboxBytes(threads: number, ringBytes: number = RING_BYTES): number {
  return threads * (RING_AT * 4 + ringBytes);
}

/** Starts the `written` and `read` counts of all mailboxes at `bytes`. Call before any use. */
export function startMailboxesAt(buffer: SharedArrayBuffer, threads: number, bytes: number): void {
  const words = new Int32Array(buffer);
  for (let box = 0; box < words.length; box += words.length / threads)
    words[box + WRITTEN] = words[box + READ] = bytes & ~7;
}

export type MailboxParts = {
  buffer: SharedArrayBuffer;
  thread: number;
  threads: number;
  waiting: Waiting;
  counters: LockCounters;
  wake(thread: number): void;
};

export class Mailboxes {
  private readonly i32: Int32Array;
  private readonly u8: Uint8Array;
  /** Int32 words of one mailbox, and bytes of its ring. */
  private readonly boxWords: number;
  private readonly ringBytes: number;
  private readonly parts: MailboxParts;
  private readonly queues: Map<number, Queue> = new Map();
  /** The pieces of incomplete messages, by sender. */
  private readonly partial: Map<number, Uint8Array[]> = new Map();
  /** The receiver for each kind of mail. */
  private readonly receivers: (MailReceiver | undefined)[] = new Array(MAIL_KINDS).fill(undefined);

  constructor(parts: MailboxParts) {
    this.parts = parts;
    this.i32 = new Int32Array(parts.buffer);
    this.u8 = new Uint8Array(parts.buffer);
    this.boxWords = this.i32.length / parts.threads;
    this.ringBytes = (this.boxWords - RING_AT) * 4;
  }

  /** Sets the receiver for a kind of mail. */
  register(kind: number, receiver: MailReceiver): void {
    assert(this.receivers[kind] === undefined, "a kind of mail has two receivers");
    this.receivers[kind] = receiver;
  }

  /** Sends a copy of the first `length` bytes. `to` may be this thread. */
  post(to: number, kind: number, bytes: Uint8Array, length: number): void {
    const queue = this.queues.get(to);
    if (queue !== undefined) {
      queue.push({ kind, bytes: bytes.slice(0, length), sent: 0 });
      this.flushTo(to, queue);
      return;
    }
    const sent = this.write(to, kind << 8, bytes, 0, length);
    if (sent < 0) return;
    const fresh = [{ kind, bytes: bytes.slice(sent, length), sent: 0 }];
    this.queues.set(to, fresh);
    this.flushTo(to, fresh);
  }

  /** Some posted messages are still unsent. */
  get isWaiting(): boolean {
    return this.queues.size > 0;
  }

  /** Sends as many queued messages as fit. */
  flush(): void {
    for (const [to, queue] of this.queues) this.flushTo(to, queue);
  }

  private flushTo(to: number, queue: Queue): void {
    if (this.sendAll(to, queue)) {
      this.queues.delete(to);
      return;
    }
    // Ask to be woken, then retry: the receiver may have made room before it saw the request.
    const box = to * this.boxWords;
    Atomics.or(this.i32, box + WANTED, 1 << (this.parts.thread & 31));
    if (this.sendAll(to, queue)) this.queues.delete(to);
  }

  private sendAll(to: number, queue: Queue): boolean {
    for (;;) {
      const message = queue[0];
      if (message === undefined) return true;
      const { bytes, kind } = message;
      const sent = this.write(to, kind << 8, bytes, message.sent, bytes.length);
      if (sent >= 0) {
        message.sent = sent;
        return false;
      }
      queue.shift();
    }
  }

  /**
   * Writes bytes `start..end` in pieces. `about` is the kind, shifted to its place in the header.
   * Returns -1 if everything fit, else the index of the first unwritten byte.
   */
  private write(to: number, about: number, bytes: Uint8Array, start: number, end: number): number {
    const { thread, waiting, counters } = this.parts;
    const box = to * this.boxWords;
    const pieceMax = this.ringBytes >> 2;
    while (!acquire(this.i32, box, thread, waiting, 1000, counters)) {
      // Retry. The lock is held for microseconds only, so its holder must be waiting for a core.
    }
    const first = this.i32[box + WRITTEN]!;
    let written = first;
    let at = start;
    let isDone = false;
    while (!isDone) {
      const length = Math.min(end - at, pieceMax);
      const padded = (HEADER_BYTES + length + 7) & ~7;
      const used = countSince(Atomics.load(this.i32, box + READ), written);
      if (used + padded > this.ringBytes) break;
      isDone = at + length === end;
      this.putPiece(box, written, isDone ? about | LAST : about, bytes, at, length);
      written = (written + padded) | 0;
      at += length;
    }
    Atomics.store(this.i32, box + WRITTEN, written);
    const wasEmpty = Atomics.load(this.i32, box + READ) === first;
    release(this.i32, box);
    if (wasEmpty && written !== first) this.parts.wake(to);
    return isDone ? -1 : at;
  }

  private putPiece(
    box: number,
    written: number,
    about: number,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): void {
    const ring = (box + RING_AT) * 4;
    const at = written & (this.ringBytes - 1);
    // Pieces begin at multiples of 8, so a header never wraps around.
    const word = (ring + at) >> 2;
    this.i32[word] = length;
    this.i32[word + 1] = this.parts.thread | about;
    const from = (at + HEADER_BYTES) & (this.ringBytes - 1);
    const before = Math.min(length, this.ringBytes - from);
    this.u8.set(bytes.subarray(start, start + before), ring + from);
    if (before < length) this.u8.set(bytes.subarray(start + before, start + length), ring);
  }

  /** Delivers this thread's mail to the registered receivers. */
  take(): void {
    const { i32 } = this;
    const box = this.parts.thread * this.boxWords;
    let read = i32[box + READ]!;
    while (read !== Atomics.load(i32, box + WRITTEN)) {
      read = this.takePiece(box, read);
      Atomics.store(i32, box + READ, read);
    }
    if (Atomics.load(i32, box + WANTED) === 0) return;
    const wanted = Atomics.exchange(i32, box + WANTED, 0);
    for (let t = 0; t < this.parts.threads; t++) {
      if (t !== this.parts.thread && (wanted & (1 << (t & 31))) !== 0) this.parts.wake(t);
    }
  }

  private takePiece(box: number, read: number): number {
    const ring = (box + RING_AT) * 4;
    const word = (ring + (read & (this.ringBytes - 1))) >> 2;
    const length = this.i32[word]!;
    const about = this.i32[word + 1]!;
    const from = (read + HEADER_BYTES) & (this.ringBytes - 1);
    const bytes = new Uint8Array(length);
    const before = Math.min(length, this.ringBytes - from);
    bytes.set(this.u8.subarray(ring + from, ring + from + before));
    if (before < length) bytes.set(this.u8.subarray(ring, ring + length - before), before);
    this.accept(about, bytes);
    return (read + ((HEADER_BYTES + length + 7) & ~7)) | 0;
  }

  private accept(about: number, bytes: Uint8Array): void {
    const sender = about & 0xff;
    const receiver = this.receivers[(about >> 8) & 0xff];
    assert(receiver !== undefined, "mail of a kind that nobody receives");
    const earlier = this.partial.get(sender);
    if ((about & LAST) === 0) {
      if (earlier === undefined) this.partial.set(sender, [bytes]);
      else earlier.push(bytes);
    } else if (earlier === undefined) {
      receiver.message(sender, bytes);
    } else {
      this.partial.delete(sender);
      receiver.message(sender, joined([...earlier, bytes]));
    }
  }
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(pieces.reduce((sum, piece) => sum + piece.length, 0));
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}
