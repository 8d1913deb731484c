/**
 * A link over a handle that a listener accepted: a TCP connection or a unix socket.
 *
 * Writes go straight to the handle. The system takes almost every write at once, which frees the
 * caller's buffer and allocates nothing. Other writes wait in a queue.
 *
 * There is no net.Socket around the handle: making one costs more than the rest of a connect.
 */

import { readSync, writeSync } from "node:fs";
import { getSystemErrorName } from "node:util";
import { assert } from "../../../base/assert.ts";
import type { Link, LinkHandler } from "../../env.ts";
import { systemCalls } from "../../linux/native.ts";
import { OutputQueue } from "../buffers/output-queue.ts";
import { READ_BYTES, readBuffer, SHORT_READ_BYTES } from "../buffers/read-buffer.ts";
import { renewWriteBuffer, viewToWrite, WRITE_BUFFER_BYTES } from "../buffers/write-buffer.ts";
import { keepAlive } from "../keep-alive.ts";
import { closeConnection } from "./recalled.ts";
import {
  END_OF_STREAM,
  lastRead,
  lastWriteError,
  lastWriteWasAsync,
  newShutdownRequest,
  newWriteRequest,
  type WriteRequest,
} from "./stream-binding.ts";

/** The read buffer of `deliverNow`, which may run while another link's input is in `readBuffer`. */
let secondBuffer: Uint8Array | null = null;

const discarded = new Uint8Array(1);

/** The request for the next write. It is reused for as long as writes complete at once. */
let spare: WriteRequest = newWriteRequest();

/** An accepted handle; its shape is Node's own. */
export type AcceptedHandle = {
  close(): void;
  /** Lets the process end while it is open. */
  unref(): void;
  readonly fd?: number;
};
type SocketName = { address?: string; port?: number };
export type StreamHandle = AcceptedHandle & {
  /** Must return nothing: Node would treat the result as the next buffer. */
  onread(): void;
  useUserBuffer(buffer: Uint8Array): void;
  readStart(): number;
  readStop(): number;
  shutdown(request: WriteRequest): number;
  close(closed: () => void): void;
  getpeername(name: SocketName): number;
  getsockname(name: SocketName): number;
  setNoDelay(isOn: boolean): number;
  setKeepAlive(isOn: boolean, seconds: number): number;
  writeBuffer(request: WriteRequest, bytes: Uint8Array): number;
  readonly bytesWritten: number;
  readonly writeQueueSize?: number;
};

/** The new owner of a released handle. The link forwards these calls to it. */
type Successor = { deliverNow(): void; destroy(): void };

export class SocketLink implements Link {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number;
  /** Set right after construction, before anything can be read. */
  handler: LinkHandler | null = null;
  /** Called by `destroy`, just before the descriptor is closed. */
  beforeClose: (() => void) | null = null;
  private readsToEnd = false;
  private hasShortReads = false;
  private readonly handle: StreamHandle;
  private readonly queue: OutputQueue = new OutputQueue();
  /** The length of the running write, which the queue waits for; 0 if there is none. */
  private writingBytes = 0;
  private isEnding = false;
  private isShutDown = false;
  /** Another thread may have taken over the connection, so closing must not shut it down. */
  private isGivenAway = false;
  private state: "open" | "closing" | "closed" = "open";
  private input: "paused" | "reading" | "ended" = "paused";
  /**
   * True during `onData`. `readNow` must not return input that would overtake the current chunk.
   */
  private isDelivering = false;
  private successor: Successor | null = null;
  private recall: (() => void) | null = null;

  /** `path` is the path of the Unix socket, or null for TCP. */
  constructor(handle: AcceptedHandle, path: string | null, keepAliveSeconds: number) {
    const stream = handle as StreamHandle;
    this.handle = stream;
    this.descriptor = handle.fd ?? -1;
    stream.useUserBuffer(readBuffer);
    stream.onread = () => this.read(lastRead());
    if (path === null) {
      const local: SocketName = {};
      stream.getsockname(local);
      this.remote = remoteOf(handle);
      this.local = addressText(local.address, local.port);
      stream.setNoDelay(true);
      if (keepAliveSeconds > 0) keepAlive(stream, keepAliveSeconds, 1);
    } else {
      this.remote = `${path}:0`;
      this.local = `${path}:0`;
    }
  }

  /** Starts reading. */
  start(): void {
    this.resume();
  }

  readToEnd(): void {
    this.readsToEnd = true;
  }

  private read(result: number, buffer: Uint8Array = readBuffer): void {
    if (result > 0) {
      this.isDelivering = true;
      this.handler?.onData(buffer, result);
      this.isDelivering = false;
    } else if (result === END_OF_STREAM) {
      this.endInput();
    } else if (result < 0) {
      this.destroy();
    }
  }

  /** Called when a read, by this link or by the ring, reaches the end of the input. */
  endInput(): void {
    this.input = "ended";
    this.handler?.onEnd();
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    if (this.state === "closed") return true;
    if (this.isWriting) return this.queue.add(source, start, end);
    if (this.send(viewToWrite(source, start, end), null)) return true;
    if (end - start > WRITE_BUFFER_BYTES) return false;
    renewWriteBuffer();
    return true;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    if (this.state === "closed") {
      done();
      return;
    }
    if (this.isWriting) this.queue.addShared(chunk, done);
    else this.sendPiece(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length), done);
  }

  private get isWriting(): boolean {
    return this.writingBytes > 0;
  }

  private sendPiece(bytes: Buffer, done: (() => void) | null): void {
    if (this.send(bytes, done)) done?.();
  }

  /** Gives bytes to the handle. True if the system took them all. */
  private send(bytes: Uint8Array, done: (() => void) | null): boolean {
    this.recall?.();
    const request = spare;
    const error = lastWriteError(this.handle.writeBuffer(request, bytes));
    if (error !== 0) {
      if (!this.readsOnAfter(error)) this.destroy();
      return true;
    }
    if (!lastWriteWasAsync()) return true;
    spare = newWriteRequest();
    this.writingBytes = bytes.length;
    // The request keeps the bytes alive until they are written.
    request.bytes = bytes;
    request.oncomplete = (status) => this.sent(status, done);
    return false;
  }

  private readsOnAfter(error: number): boolean {
    return this.readsToEnd && this.input !== "ended" && isReset(getSystemErrorName(error));
  }

  private sent(status: number, done: (() => void) | null): void {
    const hasFailed = status !== 0 && !this.readsOnAfter(status);
    if (hasFailed) this.destroy();
    this.writingBytes = 0;
    done?.();
    while (!this.isWriting && this.queue.bytes > 0 && this.state !== "closed")
      this.queue.take(Number.POSITIVE_INFINITY, (bytes, last) => this.sendPiece(bytes, last));
    if (this.isWriting || this.state === "closed" || hasFailed) return;
    if (this.isEnding) this.finish();
    else this.handler?.onDrain();
  }

  pending(): number {
    return this.writingBytes + this.queue.bytes;
  }

  unsent(): number {
    return this.isWriting ? this.queue.bytes + (this.handle.writeQueueSize ?? 0) : 0;
  }

  /**
   * Switches to short reads for good, and ignores `isOn = false`. Switching back and forth would
   * leak, since a handle keeps a little memory for every buffer that it is given.
   */
  limitReads(isOn: boolean): void {
    if (!isOn || this.hasShortReads || this.state !== "open") return;
    this.hasShortReads = true;
    this.handle.useUserBuffer(readBuffer.subarray(0, SHORT_READ_BYTES));
  }

  pause(): void {
    if (this.input !== "reading" || this.state !== "open") return;
    this.input = "paused";
    this.handle.readStop();
  }

  resume(): void {
    if (this.input !== "paused" || this.state !== "open") return;
    this.input = "reading";
    if (this.handle.readStart() !== 0) this.destroy();
  }

  readNow(into: Uint8Array): number {
    if (this.state !== "open") return -1;
    if (this.isDelivering) return 0;
    return readDescriptor(this.descriptor, into);
  }

  deliverNow(): void {
    this.successor?.deliverNow();
    if (this.input !== "reading") return;
    secondBuffer ??= new Uint8Array(READ_BYTES);
    const length = this.readNow(secondBuffer);
    if (length > 0) this.read(length, secondBuffer);
  }

  writeNow(source: Uint8Array, start: number, end: number): number {
    if (this.state !== "open") return end - start;
    if (this.isWriting) return 0;
    this.recall?.();
    try {
      return writeSync(this.descriptor, source, start, end - start);
    } catch (error) {
      if ((error as { code?: string }).code !== "EAGAIN") this.destroy();
      return 0;
    }
  }

  lend(recall: () => void): number {
    this.recall = recall;
    return this.state === "open" && !this.isWriting && !this.isEnding ? this.descriptor : -1;
  }

  detach(): readonly Uint8Array[] | null {
    const isQuiet = !this.isWriting && !this.isDelivering && !this.isEnding;
    if (!isQuiet || this.state !== "open") return null;
    this.pause();
    return [];
  }

  giveAway(): AcceptedHandle {
    this.pause();
    this.isGivenAway = true;
    return this.handle;
  }

  /** Hands the handle over to TLS, which from now on calls the handler and closes the handle. */
  releaseHandle(successor: Successor): StreamHandle {
    assert(this.handler === null, "a handle is released after it has started");
    this.state = "closed";
    this.successor = successor;
    return this.handle;
  }

  end(): void {
    this.recall?.();
    this.isEnding = true;
    if (!this.isWriting) this.finish();
  }

  /**
   * Ends the connection. With unread input, shuts it down first, since a plain close would reset
   * it. Otherwise closes at once: a shutdown waits for the event loop, and meanwhile the client's
   * connection pool could still treat the connection as live.
   */
  private finish(): void {
    if (this.state !== "open" || this.isShutDown) return;
    if (this.isInputRead()) {
      this.destroy();
      return;
    }
    this.isShutDown = true;
    const request = newShutdownRequest();
    request.handle = this.handle;
    request.oncomplete = () => this.destroy();
    if (this.handle.shutdown(request) !== 0) this.destroy();
  }

  /** True if no input is left. Otherwise the check discards one byte. */
  private isInputRead(): boolean {
    if (this.input === "ended" || systemCalls()?.isQuiet(this.descriptor)) return true;
    try {
      return readSync(this.descriptor, discarded) === 0;
    } catch (error) {
      return (error as { code?: string }).code === "EAGAIN";
    }
  }

  destroy(): void {
    this.successor?.destroy();
    if (this.state !== "open") return;
    this.recall?.();
    this.state = "closing";
    this.beforeClose?.();
    this.handler?.onClosing?.();
    if (this.isGivenAway || this.isWriting) this.handle.close(() => this.closed());
    else closeConnection(this.handle, () => this.closed());
  }

  private closed(): void {
    this.state = "closed";
    this.queue.clear();
    this.handler?.onClose();
  }
}

/** See `Link.readNow`. */
export function readDescriptor(descriptor: number, into: Uint8Array): number {
  // Check first: `readSync` throws if there is no input, and that costs as much as a round trip.
  if (systemCalls()?.isQuiet(descriptor)) return 0;
  try {
    return readSync(descriptor, into) || -1;
  } catch (error) {
    // No input has arrived, or the connection has failed, which the event loop will detect too.
    return (error as { code?: string }).code === "ECONNRESET" ? -1 : 0;
  }
}

/** Whether a write that fails with this code means that the peer is gone. */
export function isReset(code: string | undefined): boolean {
  return code === "EPIPE" || code === "ECONNRESET";
}

/** The peer's address of a TCP connection. */
export function remoteOf(handle: AcceptedHandle): string {
  const remote: SocketName = {};
  (handle as StreamHandle).getpeername(remote);
  return addressText(remote.address, remote.port);
}

export function addressText(host: string | undefined, port: number | undefined): string {
  const text = host ?? "?";
  return `${text.includes(":") ? `[${text}]` : text}:${port ?? 0}`;
}
