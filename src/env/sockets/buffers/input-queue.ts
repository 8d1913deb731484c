/**
 * The input of a link whose source cannot stop at once. Input that arrives during a pause is
 * copied, and the source resumes only after all copies are delivered. So the queue holds at most
 * one read.
 */
import { setImmediate } from "node:timers";

export type InputHost = {
  deliver(chunk: Uint8Array, length: number): void;
  pauseSource(): void;
  resumeSource(): void;
};

export class InputQueue {
  bytes = 0;
  /** `draining`: the link is resumed, but the source waits until the queue is empty. */
  private state: "reading" | "draining" | "paused" | "closed" = "reading";
  private readonly host: InputHost;
  private readonly chunks: Uint8Array[] = [];
  private ending: (() => void) | null = null;

  constructor(host: InputHost) {
    this.host = host;
  }

  get isFlowing(): boolean {
    return this.state === "reading";
  }

  /** Delivers the chunk, or keeps a copy. */
  push(chunk: Uint8Array, length: number): void {
    if (this.isFlowing) this.host.deliver(chunk, length);
    else this.keep(chunk.slice(0, length));
  }

  /** Queues the chunk without copying it, for delivery in a later turn. */
  keep(chunk: Uint8Array): void {
    if (this.state === "closed") return;
    this.chunks.push(chunk);
    this.bytes += chunk.length;
    if (this.state !== "reading") return;
    this.pause();
    this.resume();
  }

  /** The source has ended. Calls `ending` after the last chunk. */
  end(ending: () => void): void {
    if (this.state === "reading") ending();
    else this.ending = ending;
  }

  pause(): void {
    if (this.state === "reading") this.host.pauseSource();
    if (this.state !== "closed") this.state = "paused";
  }

  resume(): void {
    if (this.state !== "paused") return;
    this.state = "draining";
    if (this.bytes === 0 && this.ending === null) this.drain();
    else setImmediate(() => this.drain());
  }

  /** Delivers the queue now, unless it is paused. */
  drain(): void {
    while (this.state === "draining" && this.bytes > 0) {
      const chunk = this.chunks.shift()!;
      this.bytes -= chunk.length;
      this.host.deliver(chunk, chunk.length);
    }
    if (this.state !== "draining") return;
    const { ending } = this;
    this.state = "reading";
    this.ending = null;
    if (ending === null) this.host.resumeSource();
    else ending();
  }

  /** Moves the first bytes to `into`, and returns their number. The queue must not be empty. */
  read(into: Uint8Array): number {
    const first = this.chunks.shift()!;
    const length = Math.min(first.length, into.length);
    into.set(first.subarray(0, length));
    if (length < first.length) this.chunks.unshift(first.slice(length));
    this.bytes -= length;
    return length;
  }

  takeAll(): Uint8Array[] {
    this.bytes = 0;
    return this.chunks.splice(0);
  }

  close(): void {
    this.state = "closed";
    this.takeAll();
  }
}
