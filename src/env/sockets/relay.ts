/**
 * Lets another thread use a link that cannot move: one with TLS, or any on the portable I/O path.
 * Bytes and events go both ways over a channel of their own.
 */
import type { MessagePort } from "node:worker_threads";
import { openChannel, type ThreadChannel } from "../channel.ts";
import type { Link, LinkHandler } from "../env.ts";
import { PacedOutput } from "./paced-output.ts";

/** A number: so many more bytes have been read. */
type ToLink = Uint8Array | number | "pause" | "resume" | "end" | "destroy";
/** A number: so many more bytes have been sent. "full": the rest waits for the peer. */
type FromLink = Uint8Array | number | "full" | "end" | "close";

/** The link stops reading while the other thread has this much to catch up on. */
const UNREAD_MAX = 1 << 20;

/** The link's own end. It reads again once the `RelayedLink` at the other end is started. */
export function relayFrom(link: Link, to: string | MessagePort, destroy: () => void): LinkHandler {
  let unread = 0;
  let isPaused = true;
  let written = 0;
  let isClosed = false;
  let isOpen = true;
  const post = (message: FromLink): void => void (isOpen && channel.post(message));
  const regulate = (): void => (isPaused || unread > UNREAD_MAX ? link.pause() : link.resume());
  let isWatching = false;
  const watchSocket = (): void => {
    isWatching = (link.inTransit?.() ?? 0) > 0;
    if (isWatching) setImmediate(watchSocket);
    else if (link.pending() > 0) post("full");
  };
  link.pause();
  const channel: ThreadChannel<ToLink | FromLink> = openChannel(to, (order) => {
    if (order === "destroy") {
      isOpen = false;
      channel.close();
      destroy();
    } else if (isClosed) post("close");
    else if (order === "end") link.end();
    else if (typeof order === "object") {
      written += order.length;
      link.write(order, 0, order.length);
      if (!isWatching) watchSocket();
    } else {
      if (typeof order === "number") unread -= order;
      else isPaused = order === "pause";
      regulate();
    }
  });
  return {
    onData(chunk, length) {
      post(chunk.slice(0, length));
      unread += length;
      if (unread > UNREAD_MAX) link.pause();
    },
    onDrain() {
      post(written);
      written = 0;
    },
    onEnd: () => post("end"),
    onClose() {
      isClosed = true;
      post("close");
    },
  };
}

export class RelayedLink implements Link {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number = -1;
  declare readonly isSecure?: true;
  handler: LinkHandler | null = null;
  private channel: ThreadChannel<ToLink | FromLink> | null;
  /** Closing a port closes both ends, and some runtimes then drop its last messages. */
  private readonly closesChannel: boolean;
  /** Received, and not delivered because the link is paused. */
  private readonly input: (Uint8Array | "end")[] = [];
  /** Events that `readNow` took off the channel. */
  private readonly events: FromLink[] = [];
  private readBytes = 0;
  /** Posted, and not reported as sent. */
  private postedBytes = 0;
  private readonly output: PacedOutput = new PacedOutput({
    buffered: () => this.postedBytes,
    send: (bytes) => {
      this.postedBytes += bytes.length;
      this.post(new Uint8Array(bytes));
    },
  });
  /** `due`: the end waits for output that is not posted yet. */
  private ending: "no" | "due" | "posted" = "no";
  private isFull = false;
  private isPaused = true;
  private isDelivering = false;

  constructor(from: string | MessagePort, remote: string, local: string, isSecure = false) {
    this.remote = remote;
    this.local = local;
    if (isSecure) this.isSecure = true;
    this.closesChannel = typeof from === "string";
    this.channel = openChannel<ToLink | FromLink>(from, (message) => {
      this.queue(message as FromLink);
      this.deliver();
    });
  }

  start(): void {
    this.resume();
  }

  private queue(message: FromLink): void {
    // At once, so that `pending` is right while a script keeps the events from being handled.
    if (typeof message === "number") this.postedBytes -= message;
    if (typeof message === "object" || message === "end") this.input.push(message);
    else this.events.push(message);
  }

  private deliver(): void {
    this.isDelivering = true;
    while (!this.isPaused && this.channel !== null && this.input.length > 0) {
      const next = this.input.shift()!;
      if (next === "end") this.handler?.onEnd();
      else {
        this.consumed(next.length);
        this.handler?.onData(next, next.length);
      }
    }
    this.isDelivering = false;
    while (this.channel !== null && this.events.length > 0) this.handle(this.events.shift()!);
  }

  private handle(event: FromLink): void {
    if (event === "close") this.destroy();
    else if (typeof event !== "number") this.isFull = true;
    else if (event > 0) {
      this.isFull = false;
      this.output.feed();
      if (this.ending === "due") this.end();
      else if (this.pending() === 0) this.handler?.onDrain();
    }
  }

  private consumed(bytes: number): void {
    this.readBytes += bytes;
    if (this.readBytes < UNREAD_MAX / 4) return;
    this.post(this.readBytes);
    this.readBytes = 0;
  }

  private post(order: ToLink): void {
    this.channel?.post(order);
  }

  readNow(into: Uint8Array): number {
    const { channel, events, input } = this;
    if (channel === null) return -1;
    if (this.isDelivering) return 0;
    const before = input.length + events.length;
    for (let next = channel.take(); next !== null; next = channel.take())
      this.queue(next as FromLink);
    if (input.length + events.length > before) setImmediate(() => this.deliver());
    const [first] = input;
    if (first === undefined) return events.includes("close") ? -1 : 0;
    if (first === "end") return -1;
    const length = Math.min(first.length, into.length);
    into.set(first.subarray(0, length));
    if (length === first.length) input.shift();
    else input[0] = first.slice(length);
    this.consumed(length);
    return length;
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    return this.output.write(source, start, end);
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.output.writeShared(chunk, done);
  }

  pending(): number {
    return this.output.pending;
  }

  unsent(): number {
    return this.output.pending;
  }

  inTransit(): number {
    return this.isFull || this.channel === null ? 0 : this.output.pending;
  }

  pause(): void {
    this.isPaused = true;
    this.post("pause");
  }

  resume(): void {
    this.isPaused = false;
    this.post("resume");
    if (this.input.length > 0) setImmediate(() => this.deliver());
  }

  end(): void {
    this.ending = this.output.isFed ? "posted" : "due";
    if (this.ending === "posted") this.post("end");
  }

  destroy(): void {
    if (this.channel === null) return;
    this.post("destroy");
    if (this.closesChannel) this.channel.close();
    this.channel = null;
    setImmediate(() => {
      this.output.close();
      this.handler?.onClose();
    });
  }
}
