/** A socket in memory that stands in for the result of `net.connect` or `tls.connect`. */
import type { AddressInfo, Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { realTime } from "../../env/real-time.ts";
import type { Defer } from "../../env/same-turn.ts";
import { MemorySocket } from "../../env/sockets/in-process/memory-socket.ts";
import { backSocket } from "./back-socket.ts";

const LOOPBACK = "127.0.0.1";
const FIRST_PORT = 32_768;

/** The options of `net.connect` that matter here. */
export type DialOptions = {
  readonly host?: string | undefined;
  readonly port?: number | string | undefined;
  readonly path?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly timeout?: number | undefined;
};

let dials = 0;

/** The creator must call `connected` or `refuse`. The socket does not keep the process alive. */
export class DialedSocket extends MemorySocket {
  connecting = true;
  readonly localAddress: string = LOOPBACK;
  readonly localPort: number;
  readonly remoteAddress: string = LOOPBACK;
  readonly remoteFamily: string = "IPv4";
  readonly remotePort: number;
  declare readonly encrypted?: true;
  declare readonly authorized?: true;
  timeout = 0;
  private readonly defer: Defer;
  private activeMs = 0;
  private cancelTimeout: () => void = () => {};

  constructor(options: DialOptions, isTls: boolean, defer: Defer) {
    const localPort = FIRST_PORT + (dials++ % FIRST_PORT);
    const remotePort = Number(options.port ?? 0);
    const ends = { remote: `${LOOPBACK}:${localPort}`, local: `${LOOPBACK}:${remotePort}` };
    super({ defer, ends });
    this.defer = defer;
    this.localPort = localPort;
    this.remotePort = remotePort;
    if (isTls) Object.assign(this, { encrypted: true, authorized: true });
    this.unref().setTimeout(options.timeout ?? 0);
    if (options.signal) addAbortSignal(options.signal, this);
  }

  get pending(): boolean {
    return this.connecting || this.destroyed;
  }

  get readyState(): string {
    if (this.connecting) return "opening";
    if (this.readable) return this.writable ? "open" : "readOnly";
    return this.writable ? "writeOnly" : "closed";
  }

  /** Schedules the "connect" event. Call it before the server's first write. */
  connected(): void {
    this.defer(() => {
      if (this.destroyed) return;
      this.connecting = false;
      this.emit("connect");
      this.emit("ready");
      if (this.encrypted) this.emit("secureConnect");
    });
  }

  refuse(error: Error): void {
    this.defer(() => this.destroy(error));
  }

  address(): AddressInfo {
    return { address: LOOPBACK, family: "IPv4", port: this.localPort };
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  resetAndDestroy(): this {
    return this.destroy();
  }

  /** Emits "timeout" after `ms` without a read or a write; 0 turns that off. */
  setTimeout(ms: number, listener?: () => void): this {
    this.timeout = ms;
    if (listener !== undefined) this[ms > 0 ? "once" : "off"]("timeout", listener);
    this.cancelTimeout();
    this.activeMs = 0;
    this.noteActivity();
    return this;
  }

  private noteActivity(): void {
    if (!(this.timeout > 0) || this.destroyed) return;
    const isWatched = this.activeMs > 0;
    this.activeMs = realTime.nowMs();
    if (!isWatched) this.watchIdleness();
  }

  private readonly watchIdleness = (): void => {
    const leftMs = this.activeMs + this.timeout - realTime.nowMs();
    if (leftMs > 0) {
      this.cancelTimeout = realTime.wake(leftMs, this.watchIdleness);
      return;
    }
    this.activeMs = 0;
    this.emit("timeout");
  };

  override push(chunk: unknown): boolean {
    this.noteActivity();
    return super.push(chunk);
  }

  override _write(chunk: Buffer, encoding: string, done: () => void): void {
    this.noteActivity();
    super._write(chunk, encoding, done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.connecting = false;
    this.cancelTimeout();
    super._destroy(error, done);
  }

  /**
   * Makes this socket the connection behind a `net.Socket` that the caller has constructed itself.
   */
  backs(socket: Socket): Socket {
    if ("encrypted" in socket) {
      const error = new Error("zerohop/register serves TLS only through tls.connect()");
      this.destroy().defer(() => socket.destroy(error));
      return socket;
    }
    return backSocket(socket, this);
  }
}
