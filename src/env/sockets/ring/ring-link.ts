/**
 * A client's link on the thread's ring. The ring receives, and sends the short writes of a
 * turn together. Everything else stays with the `SocketLink` below: long writes, the rest of a
 * write that the socket did not take, and closing. So the kernel never keeps a caller's buffer.
 *
 * `pending` does not count a send that is queued on the ring. The send is submitted before any
 * other use of the descriptor.
 */
import { performance } from "node:perf_hooks";
import { setImmediate } from "node:timers";
import { type LinkHandler, NO_PART } from "../../env.ts";
import type { AcceptedHandle, SocketLink } from "../libuv/socket-link.ts";
import type { StartableLink } from "../portable/net-link.ts";
import { nextTurnBytes, TURN_BYTES_MIN, TURN_BYTES_USUAL, turnMs } from "../turn-size.ts";
import type { RingLoop } from "./ring-loop.ts";
import {
  type RingSocket,
  type RingSockets,
  SEND_BYTES_MAX,
  type SocketOwner,
} from "./ring-sockets.ts";

export class RingLink implements SocketOwner, StartableLink {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number;
  private readonly below: SocketLink;
  private readonly sockets: RingSockets;
  /** Null once the link has left the ring. */
  private socket: RingSocket | null;
  /** Input that was received and could not be delivered, copied out of the ring's pool. */
  private kept: Uint8Array[] = [];
  private keptBytes = 0;
  private turnBytes: number = TURN_BYTES_USUAL;
  private input: "paused" | "reading" | "ended" = "paused";
  /**
   * True during `onData`. `readNow` must not return input that would overtake the current chunk.
   */
  private isDelivering = false;

  constructor(below: SocketLink, ring: RingLoop) {
    this.below = below;
    this.remote = below.remote;
    this.local = below.local;
    this.descriptor = below.descriptor;
    this.sockets = ring.sockets;
    this.socket = ring.add(below.descriptor, this);
    below.beforeClose = () => this.dropInput();
  }

  get handler(): LinkHandler | null {
    return this.below.handler;
  }

  set handler(handler: LinkHandler | null) {
    this.below.handler = handler;
  }

  start(): void {
    this.resume();
  }

  readToEnd(): void {
    this.stopBatching();
    this.below.readToEnd();
  }

  preview(start: number, end: number, isFirst: boolean): number {
    return this.below.handler?.preview?.(this.sockets.memory, start, end, isFirst) ?? NO_PART;
  }

  keepUnsent(bytes: Uint8Array): void {
    this.below.write(bytes, 0, bytes.length);
  }

  /** Delivers the received input to the handler, and then the end of the input if it has ended. */
  readable(): void {
    const { socket, sockets } = this;
    if (this.input !== "reading") return;
    if (this.keptBytes > 0) {
      this.deliverKept();
      return;
    }
    if (socket === null) return;
    if (socket.part !== NO_PART) {
      this.isDelivering = true;
      sockets.deliverPart(socket, this.below.handler!);
      this.isDelivering = false;
    } else if (socket.firstBuffer >= 0) {
      const length = sockets.take(socket, this.turnBytes);
      if (length < TURN_BYTES_MIN) this.deliverChunk(sockets.memory, length);
      else this.deliverLong(socket, length);
    }
    if (socket.input === "ended" || socket.input === "failed") this.deliverEnd(socket);
  }

  /**
   * Delivers the chunk that was just taken, and further chunks until the turn runs out of bytes or
   * time.
   */
  private deliverLong(socket: RingSocket, firstLength: number): void {
    const { sockets, turnBytes } = this;
    const isAlone = sockets.count === 1;
    const beganMs = performance.now();
    let bytes = 0;
    let ms = 0;
    for (let length = firstLength; length > 0;) {
      this.deliverChunk(sockets.memory, length);
      bytes += length;
      ms = performance.now() - beganMs;
      // If the handler paused the link or took it off the ring, `take` returns 0 and the loop ends.
      const mayGoOn = this.keptBytes === 0 && ms < turnMs(isAlone);
      length = mayGoOn ? sockets.take(socket, turnBytes - bytes) : 0;
    }
    this.turnBytes = nextTurnBytes(turnBytes, bytes, ms, isAlone);
  }

  private deliverChunk(chunk: Uint8Array, length: number): void {
    this.isDelivering = true;
    this.below.handler?.onData(chunk, length);
    this.isDelivering = false;
  }

  private deliverKept(): void {
    const chunk = this.kept.shift()!;
    this.keptBytes -= chunk.length;
    this.deliverChunk(chunk, chunk.length);
    this.readOn();
  }

  private deliverEnd(socket: RingSocket): void {
    if (this.input !== "reading" || this.socket === null || socket.firstBuffer >= 0) return;
    if (this.keptBytes > 0) return;
    this.input = "ended";
    if (socket.input === "failed") this.destroy();
    else this.below.endInput();
  }

  /** Schedules the delivery of `kept`, or receives again if it is empty. This bounds its size. */
  private readOn(): void {
    const { socket } = this;
    if (this.input !== "reading") return;
    const hasEnded = socket?.input === "ended" || socket?.input === "failed";
    if (this.keptBytes > 0 || hasEnded) setImmediate(() => this.readable());
    else if (socket === null) this.below.resume();
    else this.sockets.receive(socket);
  }

  /** Stops receiving, and returns this socket's buffers to the pool for the other sockets. */
  private settle(): void {
    const { socket, sockets } = this;
    if (socket === null) return;
    sockets.settle(socket);
    for (let copy = sockets.takeCopy(socket); copy !== null; copy = sockets.takeCopy(socket)) {
      this.kept.push(copy);
      this.keptBytes += copy.length;
    }
  }

  stopBatching(): void {
    this.settle();
    // A failed send may have closed the link meanwhile.
    if (this.socket === null) return;
    this.sockets.remove(this.socket);
    this.socket = null;
    this.readOn();
  }

  private dropInput(): void {
    this.input = "ended";
    this.stopBatching();
    this.kept = [];
    this.keptBytes = 0;
  }

  private flush(): void {
    if (this.socket !== null && this.socket.sendLength > 0) this.sockets.flush();
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    const { below, sockets } = this;
    const length = end - start;
    if (length === 0) return true;
    if (length > SEND_BYTES_MAX) this.flush();
    else if (this.socket !== null && !sockets.canSend(this.socket, length)) sockets.flush();
    const { socket } = this;
    if (socket === null || length > SEND_BYTES_MAX || below.pending() > 0)
      return below.write(source, start, end);
    sockets.send(socket, source, start, end);
    return true;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.flush();
    this.below.writeShared(chunk, done);
  }

  writeNow(source: Uint8Array, start: number, end: number): number {
    this.flush();
    return this.below.writeNow(source, start, end);
  }

  pending(): number {
    return this.below.pending();
  }

  unsent(): number {
    return this.below.unsent();
  }

  keptInput(): number {
    return this.keptBytes;
  }

  limitReads(isOn: boolean): void {
    if (this.socket !== null) this.sockets.limitReads(this.socket, isOn);
    // Limit `below` too, since it takes over reading if this link leaves the ring.
    this.below.limitReads(isOn);
  }

  pause(): void {
    if (this.input !== "reading") return;
    this.input = "paused";
    this.settle();
    this.below.pause();
  }

  resume(): void {
    if (this.input !== "paused") return;
    this.input = "reading";
    this.readOn();
  }

  readNow(into: Uint8Array): number {
    if (this.isDelivering) return 0;
    const { socket } = this;
    const first = this.kept.shift() ?? (socket === null ? null : this.sockets.takeCopy(socket));
    if (first === null) return socket?.input === "failed" ? -1 : this.below.readNow(into);
    const length = Math.min(first.length, into.length);
    into.set(first.subarray(0, length));
    if (length < first.length) this.kept.unshift(first.slice(length));
    this.keptBytes = this.kept.reduce((sum, chunk) => sum + chunk.length, 0);
    this.readOn();
    return length;
  }

  deliverNow(): void {
    this.stopBatching();
    if (this.isDelivering) return;
    if (this.keptBytes > 0) this.readable();
    else this.below.deliverNow();
  }

  lend(recall: () => void): number {
    this.stopBatching();
    return this.below.lend(recall);
  }

  detach(): readonly Uint8Array[] | null {
    if (this.isDelivering) return null;
    const { input } = this;
    this.pause();
    this.flush();
    if (this.below.detach() === null) {
      if (input === "reading") this.resume();
      return null;
    }
    this.keptBytes = 0;
    return this.kept.splice(0);
  }

  giveAway(): AcceptedHandle {
    this.pause();
    this.flush();
    return this.below.giveAway();
  }

  end(): void {
    this.stopBatching();
    this.below.end();
  }

  destroy(): void {
    this.dropInput();
    this.below.destroy();
  }
}
