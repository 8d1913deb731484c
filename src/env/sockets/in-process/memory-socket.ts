/**
 * A connection within one thread: a stream for the client, and a link for the server. The client's
 * writes reach the server at once. The server's writes reach the client later, by default in the
 * next turn of the event loop, so that a client never runs inside the server.
 */
import { Duplex } from "node:stream";
import type { LinkHandler } from "../../env.ts";
import { realTime } from "../../real-time.ts";
import type { Defer } from "../../same-turn.ts";
import { feedInput } from "../buffers/feed-input.ts";
import type { StartableLink } from "../portable/net-link.ts";

const { setImmediate } = process.getBuiltinModule("node:timers");
const { nextTick } = process;
/**
 * The default address of both ends. It is a loopback address, so that protected mode and directives
 * set to "local" accept the client.
 */
const ADDRESS = "127.0.0.1:0";

export type MemorySocketOptions = {
  /** Schedules each delivery to the client. It must let timers run during a loop of commands. */
  readonly defer?: Defer | undefined;
  /** The addresses as the server sees them. */
  readonly ends?: { readonly remote: string; readonly local: string };
};

/**
 * The subset of `net.Socket` that Redis clients use. Like a real socket, it keeps the process alive
 * while it is open.
 */
export class MemorySocket extends Duplex {
  readonly link: MemoryLink;
  private release: (() => void) | null = null;

  constructor(options: MemorySocketOptions = {}) {
    super({ allowHalfOpen: false, emitClose: false });
    this.link = new MemoryLink(this, options);
    this.ref();
  }

  override _read(): void {
    this.link.wantsOutput();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.link.receive(chunk, done);
  }

  /** Corked writes arrive together. */
  override _writev(writes: { chunk: Buffer }[], done: () => void): void {
    this._write(Buffer.concat(writes.map(({ chunk }) => chunk)), "buffer", done);
  }

  override _final(done: () => void): void {
    this.link.receive(null, done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.link.destroy();
    done(error);
    // Emit "close" by hand, since a socket's "close" event has a `hadError` argument.
    nextTick(() => this.emit("close", error !== null));
  }

  ref(): this {
    if (!this.destroyed) this.release ??= realTime.hold(Number.MAX_SAFE_INTEGER, () => {});
    return this;
  }

  unref(): this {
    this.release?.();
    this.release = null;
    return this;
  }

  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }
}

class MemoryLink implements StartableLink {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number = -1;
  handler: LinkHandler | null = null;
  private readonly socket: MemorySocket;
  private readonly defer: Defer;
  private phase: "paused" | "reading" | "closing" | "closed" = "paused";
  /** The client's write that waits for `resume`. */
  private held: (() => void) | null = null;
  private output: Buffer[] = [];
  private outputBytes = 0;
  private isClientFull = false;
  private isTurnDue = false;

  constructor(socket: MemorySocket, { defer, ends }: MemorySocketOptions) {
    this.socket = socket;
    this.defer = defer ?? ((run) => void setImmediate(run));
    this.remote = ends?.remote ?? ADDRESS;
    this.local = ends?.local ?? ADDRESS;
  }

  private get isOpen(): boolean {
    return this.phase === "paused" || this.phase === "reading";
  }

  /** Passes a client's write to the server. A null chunk ends the input. */
  receive(chunk: Buffer | null, done: () => void): void {
    if (this.phase === "paused") {
      this.held = () => this.receive(chunk, done);
      return;
    }
    if (this.phase === "reading" && this.handler !== null) {
      if (chunk !== null) feedInput(this.handler, chunk);
      else this.handler.onEnd();
    }
    done();
  }

  wantsOutput(): void {
    if (!this.isClientFull) return;
    this.isClientFull = false;
    this.turnSoon();
  }

  private turnSoon(): void {
    if (this.isTurnDue) return;
    this.isTurnDue = true;
    this.defer(this.turn);
  }

  private readonly turn = (): void => {
    const { held, output, socket } = this;
    this.isTurnDue = false;
    if (this.phase === "closed") return;
    const isClosing = this.phase === "closing";
    const hasOutput = output.length > 0;
    // Close the session first, so that it is gone by the time the client sees its last reply, such
    // as the reply to QUIT.
    if (isClosing) this.tellClosed();
    if (hasOutput && (isClosing || !this.isClientFull)) {
      this.output = [];
      this.outputBytes = 0;
      this.isClientFull = !socket.push(output.length === 1 ? output[0] : Buffer.concat(output));
      if (this.isOpen && this.outputBytes === 0) this.handler?.onDrain();
    }
    if (held !== null && this.phase !== "paused") {
      this.held = null;
      held();
    }
    // As with a socket, the client acts on the last reply before it sees the end.
    if (isClosing && hasOutput) this.turnSoon();
    else if (isClosing) this.close();
  };

  private close(): void {
    this.phase = "closed";
    this.socket.unref().push(null);
  }

  private tellClosed(): void {
    const { handler } = this;
    this.handler = null;
    handler?.onClose();
  }

  start(): void {
    this.resume();
  }

  readToEnd(): void {}

  /**
   * Returns -1 if the client has disconnected, else 0. There is never anything to read, since the
   * client's writes reach the server without the event loop.
   */
  readNow(): number {
    return this.socket.writableEnded || !this.isOpen ? -1 : 0;
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    if (!this.isOpen || start === end) return true;
    this.output.push(Buffer.from(source.subarray(start, end)));
    this.outputBytes += end - start;
    this.turnSoon();
    return true;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.write(chunk, 0, chunk.length);
    done();
  }

  pending(): number {
    return this.outputBytes;
  }

  unsent(): number {
    return this.outputBytes;
  }

  pause(): void {
    if (this.phase === "reading") this.phase = "paused";
  }

  resume(): void {
    if (this.phase !== "paused") return;
    this.phase = "reading";
    if (this.held !== null) this.turnSoon();
  }

  end(): void {
    this.destroy();
  }

  /** The client still receives the output that was already written. */
  destroy(): void {
    if (!this.isOpen) return;
    this.phase = "closing";
    this.turnSoon();
  }
}
