/** Links and listeners of the portable I/O path, on the public API of `node:net`. */
import type { ListenOptions, Server, Socket } from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import type { Link, LinkHandler } from "../../env.ts";
import { isDenied, isNode } from "../../runtime.ts";
import { feedInput } from "../buffers/feed-input.ts";
import { PacedOutput } from "../buffers/paced-output.ts";
import { keepAlive } from "../keep-alive.ts";
import { type AcceptedHandle, addressText, isReset, SocketLink } from "../libuv/socket-link.ts";

/**
 * Node finishes a write at once if the socket has room. Other runtimes report the write later, so
 * on those a socket counts as full only when a write has been pending for this long.
 */
const FULL_AFTER_MS = 20;

type Written = (error?: NodeJS.ErrnoException | null) => void;

/** A link that reads nothing until it has its handler and is started. */
export type StartableLink = Link & {
  handler: LinkHandler | null;
  start(): void;
  /**
   * From now on, everything that the peer has sent is delivered, even if the connection is reset.
   */
  readToEnd(): void;
};

/** A connection that has no link yet. */
export class NetHandle implements AcceptedHandle {
  readonly socket: Socket;

  constructor(socket: Socket) {
    this.socket = socket;
    // Ignore errors, since "close" also reports a lost connection.
    socket.on("error", () => {});
  }

  close(): void {
    this.socket.destroy();
  }

  unref(): void {
    this.socket.unref();
  }
}

/**
 * Creates the link for a connection of either I/O path. `path` is the path of the Unix socket, or
 * null for TCP.
 */
export function linkOf(
  handle: AcceptedHandle,
  path: string | null,
  keepAliveSeconds: number,
): StartableLink {
  return handle instanceof NetHandle
    ? new NetLink(handle.socket, path, keepAliveSeconds)
    : new SocketLink(handle, path, keepAliveSeconds);
}

/** Rejects with the system's error. */
export function listenNet(
  options: ListenOptions,
  accepted: (handle: NetHandle) => void,
): Promise<Server> {
  return new Promise((resolve, reject) => {
    // Check first: Node would throw its own error where no caller can catch it.
    if (isDenied("net")) throw new Error("Node's --permission denies the network: add --allow-net");
    const { createServer } = process.getBuiltinModule("node:net");
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (socket) =>
      accepted(new NetHandle(socket)),
    );
    // Errors after the server listens are only failed accepts, and are ignored.
    server.on("error", reject);
    server.listen({ ...options, exclusive: true }, () => resolve(server));
  });
}

/** A `Dial` on `node:net`. */
export function connectNet(
  place: { host: string; port: number; localAddress?: string },
  done: (result: NetHandle | string) => void,
): () => void {
  const socket = process.getBuiltinModule("node:net").connect({ ...place, allowHalfOpen: true });
  const handle = new NetHandle(socket);
  let isPending = true;
  const settle = (result: NetHandle | string): void => {
    if (!isPending) return;
    isPending = false;
    done(result);
  };
  socket.once("connect", () => settle(handle));
  socket.once("error", ({ code = "" }: NodeJS.ErrnoException) => settle(code));
  return () => {
    if (isPending) socket.destroy();
    isPending = false;
  };
}

class NetLink implements Link {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number = -1;
  handler: LinkHandler | null = null;
  private readonly socket: Socket;
  private readonly output: PacedOutput;
  private isEnding = false;
  private isFull = false;
  private fullTimer: NodeJS.Timeout | undefined;

  constructor(socket: Socket, path: string | null, keepAliveSeconds: number) {
    this.socket = socket;
    this.output = new PacedOutput({
      buffered: () => socket.writableLength,
      send: (bytes) => this.send(bytes),
    });
    this.remote =
      path === null ? addressText(socket.remoteAddress, socket.remotePort) : `${path}:0`;
    this.local = path === null ? addressText(socket.localAddress, socket.localPort) : `${path}:0`;
    if (path === null) {
      socket.setNoDelay(true);
      if (keepAliveSeconds > 0) keepAlive(socket, keepAliveSeconds, 1000);
    }
    socket.pause();
    socket.on("data", (chunk: Buffer) => this.deliver(chunk));
    socket.on("end", () => this.handler?.onEnd());
    socket.on("close", () => {
      clearTimeout(this.fullTimer);
      this.output.close();
      this.handler?.onClose();
    });
  }

  start(): void {
    this.socket.resume();
  }

  private deliver(chunk: Buffer): void {
    if (this.handler !== null) feedInput(this.handler, chunk);
  }

  /**
   * Ignores writes that fail with a reset, and delivers the buffered input after an error.
   * Otherwise Node would destroy the socket at its first error, and drop the input that the kernel
   * and the stream still hold.
   */
  readToEnd(): void {
    const { socket } = this;
    const { _write: write, _writev: writev } = socket;
    const forgiving = (done: Written): Written => {
      return (error) => done(isReset(error?.code) && !socket.readableEnded ? null : error);
    };
    socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, forgiving(done));
    if (writev) socket._writev = (chunks, done) => writev.call(socket, chunks, forgiving(done));
    socket.once("error", () => {
      socket.removeAllListeners("data");
      for (let rest = socket.read(); rest !== null; rest = socket.read()) this.deliver(rest);
    });
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    return this.output.write(source, start, end);
  }

  private send(bytes: Uint8Array): void {
    const { socket } = this;
    if (!socket.writable) return;
    socket.write(Buffer.from(bytes), this.written);
    if (socket.writableLength === 0) return;
    if (isNode) this.isFull = true;
    else this.fullTimer ??= setTimeout(() => (this.isFull = true), FULL_AFTER_MS).unref();
  }

  private readonly written = (error?: Error | null): void => {
    if (error || this.socket.destroyed || this.socket.writableLength > 0) return;
    clearTimeout(this.fullTimer);
    this.fullTimer = undefined;
    this.isFull = false;
    this.output.feed();
    if (this.isEnding) this.end();
    else if (this.pending() === 0) this.handler?.onDrain();
  };

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.output.writeShared(chunk, done);
  }

  pending(): number {
    return this.output.pending;
  }

  unsent(): number {
    return this.pending();
  }

  inTransit(): number {
    return this.isFull || this.socket.destroyed ? 0 : this.pending();
  }

  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  end(): void {
    const { socket } = this;
    this.isEnding = true;
    if (this.output.isFed && !socket.writableEnded) socket.end(() => socket.destroy());
  }

  destroy(): void {
    this.socket.destroy();
  }
}
