/**
 * Tracks the sockets on one thread's ring, with their queued sends and received input.
 *
 * `submit` collects all completions and files them by socket, so the kernel never holds received
 * input that a direct read could overtake. Only `deliver` calls handlers, so a handler may safely
 * call `submit`.
 */
import { assert } from "../../../base/assert.ts";
import { copyLong } from "../../../base/bytes.ts";
import { type LinkHandler, NO_PART } from "../../env.ts";
import { KERNEL } from "../../linux/layouts.ts";
import {
  BUFFERS,
  bufferAt,
  CHUNK_BYTES,
  POLL,
  RECEIVE,
  type Ring,
  SEND,
  SENDS_AT,
  SENDS_BYTES,
  SENDS_MAX,
  TIMEOUT,
} from "../../linux/ring.ts";
import { block } from "../../system.ts";
import { TURN_BYTES_MIN } from "../turn-size.ts";

/** Longer writes are not worth a copy. */
export const SEND_BYTES_MAX = 32768;
/** A socket that holds this many buffers stops receiving, to leave the pool to the others. */
const HELD_MAX = 16;
/** A cancel normally works at once. Otherwise it is retried up to this many times, 1 ms apart. */
const CANCELS_MAX = 100;
const NONE = -1;

export type SocketOwner = {
  /** The socket has input, or its input has ended. */
  readable(): void;
  /** See `LinkHandler.preview`. The input lies in `RingSockets.memory`. */
  preview(start: number, end: number, isFirst: boolean): number;
  /** Receives the bytes of a send that the kernel did not accept. Must not call any handler. */
  keepUnsent(bytes: Uint8Array): void;
};

/**
 * A socket's receive state. `due`: waiting for a receive to start. `full`: the receive ended while
 * the socket held buffers; it becomes `due` after its turn, behind the sockets that got no buffer.
 * `ended` and `failed` are reported only after the held buffers are delivered.
 */
type Input = "stopped" | "due" | "receiving" | "full" | "stopping" | "ended" | "failed";

export class RingSocket {
  readonly descriptor: number;
  readonly owner: SocketOwner;
  readonly tag: number;
  input: Input = "stopped";
  /** A linked list of the buffers that the socket holds. */
  firstBuffer: number = NONE;
  lastBuffer: number = NONE;
  heldBuffers = 0;
  heldMax: number = HELD_MAX;
  /** Bytes of the first buffer that were delivered. */
  takenBytes = 0;
  /** The number of its first buffer in the batch, if the owner has previewed that. */
  part: number = NO_PART;
  /** The socket is in the `readable` queue. */
  isListed = false;
  /** Its receive could not be canceled and may still complete, so its tag is never reused. */
  isAbandoned = false;
  sendAt = 0;
  sendLength = 0;

  constructor(descriptor: number, owner: SocketOwner, tag: number) {
    this.descriptor = descriptor;
    this.owner = owner;
    this.tag = tag;
  }
}

/** A queue that allocates only to grow. */
class SocketQueue {
  length = 0;
  private items: (RingSocket | null)[] = new Array(64).fill(null);
  private head = 0;

  push(socket: RingSocket): void {
    if (this.length === this.items.length) {
      const { head, items } = this;
      this.items = items
        .slice(head)
        .concat(items.slice(0, head), new Array(items.length).fill(null));
      this.head = 0;
    }
    this.items[(this.head + this.length++) & (this.items.length - 1)] = socket;
  }

  at(index: number): RingSocket {
    return this.items[(this.head + index) & (this.items.length - 1)]!;
  }

  shift(): RingSocket {
    const socket = this.items[this.head]!;
    this.items[this.head] = null;
    this.head = (this.head + 1) & (this.items.length - 1);
    this.length--;
    return socket;
  }
}

export class RingSockets {
  /** The ring's bytes. `take` fills their beginning. */
  readonly memory: Uint8Array;
  count = 0;
  /** V8 discards the code that knows a class once a collection finds no object of it. */
  lastRemoved: RingSocket | null = null;
  /**
   * Whether the ring's poll and timeout are pending. `RingLoop` sets these flags, and the
   * completions clear them.
   */
  isPolling = false;
  hasTimeout = false;
  private readonly ring: Ring;
  private readonly byTag: (RingSocket | null)[] = [];
  private readonly freeTags: number[] = [];
  private readonly readable = new SocketQueue();
  private readonly due = new SocketQueue();
  private readonly senders = new SocketQueue();
  private lastSender: RingSocket | null = null;
  private sendsEnd: number = SENDS_AT;
  private readonly shortSends: { socket: RingSocket; bytes: Uint8Array }[] = [];
  /** Indexed by buffer: its received bytes, and the next buffer in its socket's list. */
  private readonly lengths = new Int32Array(BUFFERS);
  private readonly following = new Int32Array(BUFFERS);
  private freeBuffers: number = BUFFERS;

  constructor(ring: Ring) {
    this.ring = ring;
    this.memory = ring.memory.bytes;
  }

  add(descriptor: number, owner: SocketOwner): RingSocket {
    const socket = new RingSocket(descriptor, owner, this.freeTags.pop() ?? this.byTag.length);
    this.byTag[socket.tag] = socket;
    this.count++;
    return socket;
  }

  /** Removes a socket from the ring. First call `settle`, and take all of the socket's input. */
  remove(socket: RingSocket): void {
    assert(socket.firstBuffer === NONE && socket.sendLength === 0, "a socket leaves with its data");
    assert(socket.input !== "receiving" && socket.input !== "due", "a socket leaves too early");
    this.count--;
    this.lastRemoved = socket;
    if (socket.isAbandoned) return;
    this.byTag[socket.tag] = null;
    this.freeTags.push(socket.tag);
  }

  /** True if the thread must not sleep. */
  get hasWork(): boolean {
    return this.readable.length > 0 || this.due.length > 0;
  }

  get queuedSends(): number {
    return this.senders.length;
  }

  receive(socket: RingSocket): void {
    if (socket.input === "stopped") this.getInLine(socket);
  }

  private getInLine(socket: RingSocket): void {
    socket.input = "due";
    this.due.push(socket);
  }

  /**
   * Queues at most one receive per free buffer. The other sockets keep their place in line for the
   * next call. The caller must `submit` afterwards.
   */
  startReceives(): void {
    const { due, ring } = this;
    for (let left = this.freeBuffers; left > 0 && due.length > 0; left--) {
      const socket = due.shift();
      if (socket.input !== "due") continue;
      socket.input = "receiving";
      ring.receive(socket.descriptor, socket.tag, socket.heldMax === 1);
    }
  }

  /** See `Link.limitReads`. */
  limitReads(socket: RingSocket, isOn: boolean): void {
    socket.heldMax = isOn ? 1 : HELD_MAX;
    if (!isOn || socket.input !== "receiving") return;
    this.ring.cancelReceive(socket.tag);
    this.flush();
  }

  /**
   * Submits the socket's send and ends its receive. Afterwards the kernel has no operation on the
   * socket.
   */
  settle(socket: RingSocket): void {
    if (socket.input === "due" || socket.input === "full") socket.input = "stopped";
    if (socket.input === "receiving") socket.input = "stopping";
    for (let cancels = 0; socket.input === "stopping"; cancels++) {
      if (cancels === CANCELS_MAX) {
        this.abandon(socket);
        break;
      }
      if (cancels > 1) block(1);
      this.ring.cancelReceive(socket.tag);
      this.flush();
      // The kernel reports the end of the receive only after the sockets that were ready earlier.
      while (socket.input === "stopping" && this.ring.mayHaveMore) this.submit(false);
    }
    if (socket.sendLength > 0) this.flush();
  }

  /** Fails a connection whose receive cannot be canceled. */
  private abandon(socket: RingSocket): void {
    this.ring.shutDown(socket.descriptor);
    socket.isAbandoned = true;
    socket.input = "failed";
    this.list(socket);
  }

  /**
   * Receives from the ready sockets that `submit` left out. Returns false if the buffer pool ran
   * out.
   */
  receiveReady(): boolean {
    while (this.freeBuffers > 0 && this.ring.mayHaveMore) this.submit(false);
    return this.freeBuffers > 0;
  }

  /**
   * Whether `send` may be called. A socket has one send at a time, since a second send could
   * overtake the remainder of a partial one.
   */
  canSend(socket: RingSocket, length: number): boolean {
    if (this.sendsEnd + length > SENDS_AT + SENDS_BYTES) return false;
    return socket.sendLength === 0 ? this.senders.length < SENDS_MAX : socket === this.lastSender;
  }

  /** Copies the bytes for the next `submit`. */
  send(socket: RingSocket, source: Uint8Array, start: number, end: number): void {
    const { bytes } = this.ring.memory;
    const at = this.sendsEnd;
    const length = end - start;
    copyLong(bytes, at, source, start, length);
    if (socket.sendLength === 0) {
      socket.sendAt = at;
      this.senders.push(socket);
      this.lastSender = socket;
    }
    socket.sendLength += length;
    this.sendsEnd = at + length;
  }

  /** Runs all queued operations and receives. It may wait for the first completion. */
  submit(mayWait: boolean): void {
    this.queueSends();
    this.takeCompletions(this.ring.enter(mayWait));
  }

  /** Submits the queued operations without waiting. Unlike `submit`, it need not collect input. */
  flush(): void {
    this.queueSends();
    this.takeCompletions(this.ring.flush());
  }

  private queueSends(): void {
    const { ring, senders } = this;
    for (let left = senders.length; left > 0; left--) {
      const socket = senders.shift();
      ring.send(socket.descriptor, socket.tag, socket.sendAt, socket.sendLength);
      senders.push(socket);
    }
  }

  private takeCompletions(isSubmitted: boolean): void {
    const { ring, senders, shortSends } = this;
    for (let isDone = isSubmitted; ; isDone = ring.flush()) {
      while (ring.next()) this.completed();
      if (isDone) break;
    }
    while (senders.length > 0) senders.shift().sendLength = 0;
    this.lastSender = null;
    this.sendsEnd = SENDS_AT;
    while (shortSends.length > 0) {
      const { bytes, socket } = shortSends.pop()!;
      socket.owner.keepUnsent(bytes);
    }
  }

  private completed(): void {
    const { ring } = this;
    if (ring.kind === RECEIVE) {
      this.received(this.byTag[ring.tag]!);
    } else if (ring.kind === SEND) {
      const socket = this.byTag[ring.tag]!;
      const { sendAt, sendLength } = socket;
      const bytes = ring.memory.bytes.slice(sendAt + Math.max(ring.result, 0), sendAt + sendLength);
      this.shortSends.push({ socket, bytes });
    } else if (ring.kind === POLL) {
      this.isPolling = false;
    } else if (ring.kind === TIMEOUT) {
      this.hasTimeout = false;
    }
  }

  private received(socket: RingSocket): void {
    const { ring } = this;
    const { buffer, result } = ring;
    if (result > 0 && !socket.isAbandoned) this.hold(socket, buffer, result);
    else if (buffer >= 0) ring.offer(buffer);
    if (socket.isAbandoned) return;
    if (!ring.isLast) {
      if (socket.heldBuffers === socket.heldMax) ring.cancelReceive(socket.tag);
      return;
    }
    if (result > 0 || result === -KERNEL.ENOBUFS || result === -KERNEL.ECANCELED) {
      if (socket.input === "stopping") socket.input = "stopped";
      else if (socket.firstBuffer !== NONE) socket.input = "full";
      else this.getInLine(socket);
    } else {
      socket.input = result === 0 ? "ended" : "failed";
      this.list(socket);
    }
  }

  private hold(socket: RingSocket, buffer: number, length: number): void {
    assert(buffer >= 0, "bytes were received into no buffer");
    this.freeBuffers--;
    socket.heldBuffers++;
    this.lengths[buffer] = length;
    this.following[buffer] = NONE;
    if (socket.firstBuffer === NONE) socket.firstBuffer = buffer;
    else this.following[socket.lastBuffer] = buffer;
    socket.lastBuffer = buffer;
    this.list(socket);
  }

  private list(socket: RingSocket): void {
    if (socket.isListed) return;
    socket.isListed = true;
    this.readable.push(socket);
  }

  /** Gives each readable socket one turn. A socket with more input is queued again. */
  deliver(): void {
    const { readable } = this;
    for (let left = readable.length, previewed = 0; left > 0; left--, previewed--) {
      if (previewed <= 0) previewed = this.preview(left);
      const socket = readable.shift();
      socket.isListed = false;
      socket.owner.readable();
      socket.part = NO_PART;
      if (socket.firstBuffer !== NONE) this.list(socket);
      else if (socket.input === "full") this.getInLine(socket);
    }
  }

  /** Makes a batch of the next sockets with short input, up to `most`. Returns their number. */
  private preview(most: number): number {
    for (let n = 0; n < most; n++) {
      const socket = this.readable.at(n);
      if (socket.heldBuffers !== 1 || socket.takenBytes !== 0) return n;
      const length = this.lengths[socket.firstBuffer]!;
      if (length >= TURN_BYTES_MIN) return n;
      const start = bufferAt(socket.firstBuffer);
      socket.part = socket.owner.preview(start, start + length, n === 0);
      if (socket.part === NO_PART) return n;
    }
    return most;
  }

  /** Hands over the previewed input in place. The kernel gets its buffer back only afterwards. */
  deliverPart(socket: RingSocket, handler: LinkHandler): void {
    const { part } = socket;
    const buffer = this.unlinkFirst(socket);
    const start = bufferAt(buffer);
    handler.onPart!(this.memory, start, start + this.lengths[buffer]!, part);
    this.free(buffer);
  }

  /** Moves up to `limit` bytes of a socket's input to the start of `memory`. Returns their number. */
  take(socket: RingSocket, limit: number): number {
    const room = Math.min(limit, CHUNK_BYTES);
    let filled = 0;
    while (socket.firstBuffer !== NONE && filled < room) {
      const { firstBuffer, takenBytes } = socket;
      const rest = this.lengths[firstBuffer]! - takenBytes;
      const length = Math.min(rest, room - filled);
      const from = bufferAt(firstBuffer) + takenBytes;
      this.memory.copyWithin(filled, from, from + length);
      filled += length;
      if (length === rest) this.free(this.unlinkFirst(socket));
      else socket.takenBytes += length;
    }
    return filled;
  }

  /**
   * Frees a socket's first buffer and returns a copy of its unread bytes, or null if it holds none.
   */
  takeCopy(socket: RingSocket): Uint8Array | null {
    if (socket.firstBuffer === NONE) return null;
    const from = bufferAt(socket.firstBuffer);
    const copy = this.ring.memory.bytes.slice(
      from + socket.takenBytes,
      from + this.lengths[socket.firstBuffer]!,
    );
    this.free(this.unlinkFirst(socket));
    return copy;
  }

  private unlinkFirst(socket: RingSocket): number {
    const buffer = socket.firstBuffer;
    socket.firstBuffer = this.following[buffer]!;
    socket.heldBuffers--;
    socket.takenBytes = 0;
    socket.part = NO_PART;
    return buffer;
  }

  private free(buffer: number): void {
    this.freeBuffers++;
    this.ring.offer(buffer);
  }
}
