/**
 * TLS directly on a socket's handle. Node's `TLSSocket` only performs the handshake and the close;
 * data passes through its native handle, with no JavaScript stream above or below.
 *
 * The native handle takes one write at a time, copies it at once, and completes it in a later turn.
 *
 * Node keeps its buffers until the connection closes, and sizes them by their first use, which is
 * 64 KiB if Node reads the socket itself. To keep them small, a server reads a client's first
 * bytes, and passes them to Node.
 */
import type { SocketConstructorOpts } from "node:net";
import { setImmediate } from "node:timers";
import type { TLSSocket } from "node:tls";
import { getSystemErrorName } from "node:util";
import { randomHex } from "../../entropy.ts";
import type { Link, LinkHandler } from "../../env.ts";
import { systemTimers } from "../../system.ts";
import { type InputHost, InputQueue } from "../buffers/input-queue.ts";
import { OutputQueue } from "../buffers/output-queue.ts";
import { WINDOW_BYTES } from "../buffers/paced-output.ts";
import { READ_BYTES, readBuffer } from "../buffers/read-buffer.ts";
import { viewToWrite } from "../buffers/write-buffer.ts";
import { closeConnection, shutDownIfRecalled } from "../libuv/recalled.ts";
import {
  isReset,
  readDescriptor,
  type SocketLink,
  type StreamHandle,
} from "../libuv/socket-link.ts";
import {
  binding,
  END_OF_STREAM,
  lastRead,
  lastWriteError,
  newWriteRequest,
  type WriteRequest,
} from "../libuv/stream-binding.ts";
import { relayFrom } from "../relay/relay.ts";
import {
  CLIENT_WINDOW_BYTES,
  commonNameOf,
  forgetRefused,
  HANDSHAKE_MS,
  keepsRefused,
  startTls,
  type TlsRole,
} from "./tls-handshake.ts";

const STALL_CHECK_MS = 500;
const RECORD_BYTES = 16_384;

const HANDLE_METHODS = ["receive", "useUserBuffer", "writeBuffer", "readStart", "readStop"];
let hasMethods: boolean | undefined;

/** Whether Node's TLS handle has the private methods that this link calls. */
export function hasTlsHandle(): boolean {
  try {
    hasMethods ??= HANDLE_METHODS.every(
      (name) => name in (binding("tls_wrap") as { TLSWrap: new () => object }).TLSWrap.prototype,
    );
  } catch {
    hasMethods = false;
  }
  return hasMethods;
}

export class TlsHandleLink implements Link, InputHost {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number;
  readonly isSecure: true = true;
  /**
   * The handler for `below`. This link routes its own events through `below.handler`, since the
   * owner of `below` may wrap this handler to guard or count them.
   */
  readonly wireHandler: LinkHandler = {
    onData: (chunk, length) => this.handler?.onData(chunk, length),
    onDrain: () => this.handler?.onDrain(),
    onEnd: () => this.handler?.onEnd(),
    onClose: () => this.handler?.onClose(),
  };
  handler: LinkHandler | null = null;
  private readonly below: SocketLink;
  private readonly role: TlsRole;
  /** `socket` and `handle` are unset until the handshake begins. */
  private socket!: TLSSocket;
  /** The handle for encrypted bytes, and the handle for the application's bytes. */
  private readonly wire: StreamHandle;
  private handle!: StreamHandle & { receive(encrypted: Uint8Array): void };
  private readonly input: InputQueue = new InputQueue(this);
  private readonly output: OutputQueue = new OutputQueue();
  /** `reset`: the peer is gone, and its remaining input is still being read. */
  private state: "accepted" | "handshake" | "open" | "reset" | "closed" = "accepted";
  private stopTimer: (() => void) | null = null;
  private windowBytes: number;
  private reading: "on" | "paused" | "ended" = "on";
  /** The length of the write that is under way; 0 if there is none. */
  private writingBytes = 0;
  /** Two requests alternate, since Node holds a request until its callback has returned. */
  private request: WriteRequest = newWriteRequest();
  private nextRequest: WriteRequest = newWriteRequest();
  private isDelivering = false;
  private isEnding = false;
  private isRelayed = false;

  constructor(below: SocketLink, role: TlsRole) {
    this.remote = below.remote;
    this.local = below.local;
    this.descriptor = below.descriptor;
    this.below = below;
    this.role = role;
    this.wire = below.releaseHandle({
      deliverNow: () => this.deliverNow(),
      destroy: () => this.close(),
    });
    this.windowBytes = this.isClient ? WINDOW_BYTES : CLIENT_WINDOW_BYTES;
    if (this.isClient) this.beginHandshake();
    else this.awaitFirstBytes();
  }

  private awaitFirstBytes(): void {
    this.stopTimer = systemTimers.after(HANDSHAKE_MS, () => {
      this.role.failed(`no handshake (addr=${this.remote})`);
      this.close();
    });
    this.wire.onread = () => {
      const result = lastRead();
      if (result > 0) this.receive(Buffer.from(readBuffer.subarray(0, result)));
      else if (result < 0) this.close();
    };
    if (this.wire.readStart() !== 0) this.close();
  }

  /** Feeds Node's TLS the encrypted bytes that this link read. Starts the handshake if needed. */
  private receive(encrypted: Buffer): void {
    if (this.state === "accepted") {
      this.stopTimer!();
      this.wire.readStop();
      this.beginHandshake();
    }
    for (let at = 0; at < encrypted.length && this.state !== "closed"; at += RECORD_BYTES)
      this.handle.receive(encrypted.subarray(at, at + RECORD_BYTES));
  }

  private beginHandshake(): void {
    this.state = "handshake";
    const { Socket } = process.getBuiltinModule("node:net");
    const options = { handle: this.wire, manualStart: true, allowHalfOpen: true };
    this.socket = startTls(new Socket(options as unknown as SocketConstructorOpts), this.role, {
      remote: this.remote,
      trusted: () => this.trust(),
      failed: () => this.close(),
    });
    this.handle = Reflect.get(this.socket, "_handle");
    this.handle.useUserBuffer(readBuffer);
    this.handle.onread = () => this.read(lastRead());
    this.socket.once("close", () => this.closed());
  }

  private closed(): void {
    this.close();
    forgetRefused(this);
    this.below.handler?.onClose();
  }

  private get isEstablished(): boolean {
    return this.state === "open" || this.state === "reset";
  }

  private get isClient(): boolean {
    return this.role.clientCertificate === null;
  }

  private trust(): void {
    if (this.state !== "handshake") return;
    this.state = "open";
    if (this.reading === "paused") this.handle.readStop();
    // Write in a later turn: OpenSSL is on the stack, and must not be entered again.
    if (this.output.bytes > 0 || this.isEnding) setImmediate(() => this.advance());
  }

  private read(result: number): void {
    if (result === 0 || this.state === "closed") return;
    if (this.state === "handshake") {
      if (this.isClient)
        this.role.failed(`disconnected during the handshake (addr=${this.remote})`);
      this.close();
    } else if (result > 0) {
      this.input.push(readBuffer, result);
    } else if (this.reading !== "ended") {
      this.reading = "ended";
      this.input.end(() => this.inputEnded(result));
    }
  }

  private inputEnded(code: number): void {
    if (code === END_OF_STREAM) this.below.handler?.onEnd();
    if (code === END_OF_STREAM && this.state === "open") this.watchForStall();
    else this.close();
  }

  /**
   * Closes the link if its output stalls after the input has ended. When one of OpenSSL's own
   * writes fails, such as a session ticket, Node reports nothing and never completes another write.
   * The failure then looks like a half-close by the peer.
   */
  private watchForStall(): void {
    let stalledAt = -1;
    const stop = systemTimers.every(STALL_CHECK_MS, () => {
      const sent = this.inTransit() > 0 ? this.wire.bytesWritten : -1;
      if (sent >= 0 && sent === stalledAt) this.close();
      stalledAt = sent;
    });
    this.socket.once("close", stop);
  }

  deliver(chunk: Uint8Array, length: number): void {
    this.isDelivering = true;
    this.below.handler?.onData(chunk, length);
    this.isDelivering = false;
  }

  deliverNow(): void {
    if (this.isDelivering) return;
    this.input.drain();
    if (this.state === "closed" || this.reading !== "on") return;
    const encrypted = Buffer.allocUnsafe(READ_BYTES);
    const length = readDescriptor(this.descriptor, encrypted);
    if (length <= 0) return;
    // Save and restore the read buffer, since the caller may be using another link's chunk in it.
    const saved = readBuffer.slice();
    this.receive(encrypted.subarray(0, length));
    readBuffer.set(saved);
  }

  pauseSource(): void {
    if (this.reading !== "on") return;
    this.reading = "paused";
    if (this.isEstablished) this.handle.readStop();
  }

  resumeSource(): void {
    if (this.reading !== "paused") return;
    this.reading = "on";
    if (this.isEstablished) this.handle.readStart();
  }

  private get dropsOutput(): boolean {
    return this.state === "reset" || this.state === "closed";
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    if (start === end || this.dropsOutput) return true;
    if (this.state === "open" && this.pending() === 0 && end - start <= this.windowBytes) {
      this.send(viewToWrite(source, start, end));
      return true;
    }
    const isCopied = this.output.add(source, start, end);
    this.feed();
    return isCopied;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    if (this.dropsOutput) done();
    else this.output.addShared(chunk, done);
    this.feed();
  }

  private feed(): void {
    if (this.state !== "open" || this.writingBytes > 0 || this.output.bytes === 0) return;
    this.output.take(this.windowBytes, (piece, done) => {
      this.send(piece);
      done?.();
    });
  }

  private send(bytes: Uint8Array): void {
    const request = this.nextRequest;
    this.nextRequest = this.request;
    this.request = request;
    // Set these first, since a write that fails may complete before `writeBuffer` returns.
    request.oncomplete = this.sent;
    this.writingBytes = bytes.length;
    if (lastWriteError(this.handle.writeBuffer(request, bytes)) !== 0) this.close();
  }

  private readonly sent = (status: number): void => {
    this.writingBytes = 0;
    if (this.state !== "open") return;
    if (status === 0) this.advance();
    else if (this.readsOnAfter(status)) this.state = "reset";
    else this.close();
  };

  /**
   * Whether to keep reading after a write has failed. A replica must receive everything that its
   * primary has sent, even if it cannot acknowledge it.
   */
  private readsOnAfter(error: number): boolean {
    const hasInput = this.reading !== "ended" || this.input.bytes > 0;
    return this.isClient && hasInput && !this.isEnding && isReset(getSystemErrorName(error));
  }

  private advance(): void {
    this.feed();
    if (this.isEnding) this.end();
    else if (this.state === "open" && this.pending() === 0) this.below.handler?.onDrain();
  }

  carryStream(): void {
    this.windowBytes = WINDOW_BYTES;
  }

  peerName(): string | undefined {
    return this.state === "open" ? commonNameOf(this.socket) : undefined;
  }

  pending(): number {
    return this.writingBytes + this.output.bytes;
  }

  unsent(): number {
    return this.pending();
  }

  inTransit(): number {
    const pending = this.pending();
    return pending === 0 || this.dropsOutput || this.wire.writeQueueSize! > 0 ? 0 : pending;
  }

  keptInput(): number {
    return this.input.bytes;
  }

  pause(): void {
    this.input.pause();
  }

  resume(): void {
    this.input.resume();
  }

  giveAway(): string {
    this.isRelayed = true;
    this.carryStream();
    const name = `zerohop relay ${randomHex(12)}`;
    this.handler = relayFrom(this, name, () => this.close());
    return name;
  }

  end(): void {
    const { socket } = this;
    this.isEnding = true;
    const isRefused = !this.isClient && (this.state === "accepted" || this.state === "handshake");
    if (this.state === "reset" || (isRefused && !keepsRefused(this))) this.close();
    else if (this.state === "open" && this.pending() === 0 && !socket.writableEnded)
      socket.end(() => this.close());
  }

  destroy(): void {
    if (!this.isRelayed) this.close();
  }

  private close(): void {
    if (this.state === "closed") return;
    const { socket, state, wire } = this;
    this.state = "closed";
    this.stopTimer?.();
    this.input.close();
    // A client that is closed for using too much memory must free its output within this turn.
    this.output.clear();
    this.handler?.onClosing?.();
    if (state === "accepted") closeConnection(wire, () => this.closed());
    else if (socket.destroyed || wire.writeQueueSize! > 0) socket.destroy();
    else shutDownIfRecalled(wire, () => socket.destroy());
  }
}
