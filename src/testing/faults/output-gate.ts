/**
 * Stands between a session and its link, and delays, holds or drops what the session writes. It is
 * put in at a connection's first fault, so that other connections pay nothing.
 */
import type { Link } from "../../env/env.ts";

/** A server's time, which stands still while the server is paused, and ends with it. */
export type ServerTime = {
  after(ms: number, run: () => void): void;
  soon(run: () => void): void;
  /** Keeps the process alive, unless a test runner does. Returns what ends that. */
  hold(): () => void;
};

export type GateOwner = {
  /** While it is true, nothing leaves. Call `release` when that ends. */
  isHeld(): boolean;
  /** Likewise, except that `step` lets writes leave. */
  isStepped(): boolean;
  /** Called just before `close` takes effect. */
  closing(): void;
};

/** `endDelay` is null once the output is due. `content` is a write, or what ends the link. */
type Output = { endDelay: (() => void) | null; readonly content: Uint8Array | (() => void) };

export class OutputGate {
  /** What happens to the next write. A number delays it by so many milliseconds. */
  next: "pass" | "drop" | "close" | number = "pass";
  /** Sees each write that is not dropped. */
  onWrite: ((bytes: Uint8Array) => void) | null = null;
  readonly #queue: Output[] = [];
  readonly #time: ServerTime;
  readonly #owner: GateOwner;
  readonly #link: Pick<Link, "end" | "write">;

  constructor(link: Link, time: ServerTime, owner: GateOwner) {
    const destroy = link.destroy.bind(link);
    this.#time = time;
    this.#owner = owner;
    this.#link = { end: link.end.bind(link), write: link.write.bind(link) };
    link.write = (source, start, end) => {
      this.#write(Uint8Array.from(source.subarray(start, end)));
      return true;
    };
    link.writeShared = (chunk, done) => {
      this.#write(Uint8Array.from(chunk));
      done();
    };
    link.end = () => this.#add(this.#link.end);
    link.destroy = () => {
      this.#discard();
      destroy();
    };
  }

  get isHolding(): boolean {
    return this.#queue.length > 0;
  }

  #discard(): void {
    for (const { endDelay } of this.#queue.splice(0)) endDelay?.();
  }

  /** Closes the connection in place of the output that is held, or else of the next. */
  loseOutput(): void {
    const hasOutput = this.#queue.length > 0;
    this.#discard();
    if (hasOutput) this.close();
    else this.next = "close";
  }

  #write(bytes: Uint8Array): void {
    const { next } = this;
    if (next === "close") this.close();
    if (next === "close" || next === "drop") return;
    this.next = "pass";
    this.onWrite?.(bytes);
    this.#add(bytes, next === "pass" ? 0 : next);
  }

  /** Closes the connection after the output so far. */
  close(): void {
    this.next = "drop";
    this.#add(() => {
      this.#owner.closing();
      this.#link.end();
    });
  }

  #add(content: Output["content"], delayMs = 0): void {
    const output: Output = { endDelay: null, content };
    this.#queue.push(output);
    if (delayMs > 0) {
      // A socket in memory would let the process end before its reply.
      const release = this.#time.hold();
      output.endDelay = () => {
        release();
        output.endDelay = null;
        this.release();
      };
      this.#time.after(delayMs, () => output.endDelay?.());
    }
    this.release();
  }

  /** Sends what is due. */
  release(): void {
    while (this.#queue[0]?.endDelay === null && !this.#owner.isHeld()) {
      const { content } = this.#queue[0];
      if (typeof content !== "function" && this.#owner.isStepped()) return;
      this.#queue.shift();
      if (typeof content === "function") content();
      else this.#link.write(content, 0, content.length);
    }
  }

  /** The writes that only `isStepped` keeps back. */
  get waiting(): Uint8Array[] {
    const chunks: Uint8Array[] = [];
    for (const { content, endDelay } of this.#owner.isHeld() ? [] : this.#queue) {
      if (endDelay !== null || typeof content === "function") break;
      chunks.push(content);
    }
    return chunks;
  }

  /** Sends so many of `waiting` in one write. */
  step(count: number): void {
    const chunks = this.waiting.slice(0, count);
    const bytes = Buffer.concat(chunks);
    this.#queue.splice(0, chunks.length);
    if (bytes.length > 0) this.#link.write(bytes, 0, bytes.length);
    this.release();
  }

  endDelays(): void {
    if (typeof this.next === "number") this.next = "pass";
    for (const { endDelay } of [...this.#queue]) endDelay?.();
  }
}
