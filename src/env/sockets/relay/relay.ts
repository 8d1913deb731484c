/**
 * Lets another thread use a link that cannot move: a TLS link, or any link on the portable I/O
 * path. Bytes and events go both ways over a named channel, or over a channel of a `Multiplexer`.
 */
import { toBinary } from "../../../base/bytes.ts";
import { openChannel, type ThreadChannel } from "../../channel.ts";
import type { Link, LinkHandler } from "../../env.ts";
import { feedInput } from "../buffers/feed-input.ts";
import { PacedOutput, WINDOW_BYTES } from "../buffers/paced-output.ts";
import type { RelayMessage } from "./relay-ring.ts";

/**
 * Messages to the thread that owns the link. A number is the count of input bytes consumed since
 * the last report. "lazy" and "eager" select how soon that thread reports sent bytes.
 */
type ToLink = Uint8Array | number | "pause" | "resume" | "end" | "destroy" | "lazy" | "eager";
/**
 * Messages from the thread that owns the link. A number is the count of output bytes sent since the
 * last report. "full": the socket is full. "peer": the next bytes are the name in the peer's
 * certificate, not input.
 */
type FromLink = Uint8Array | number | "full" | "end" | "close" | "peer";

/** The link stops reading while the other thread has more than this many unread bytes. */
const UNREAD_MAX = 1 << 20;
/**
 * Above this much pending output, sent bytes are reported at once, since the writer may be waiting
 * for the output to drain.
 */
const LAZY_BYTES_MAX = WINDOW_BYTES / 8;

/** A channel between the two ends of a relay. `post` copies any bytes. */
export type RelayChannel = ThreadChannel<RelayMessage> & {
  /** Like `post`, but the message may wait a moment for another message to wake the receiver. */
  postLazily(message: RelayMessage): void;
};

/**
 * Handles a message. If `isBorrowed`, its bytes are valid only until this function returns or takes
 * a message from any channel.
 */
export type RelayReceiver = (message: RelayMessage, isBorrowed: boolean) => void;

/** The name of a channel, or a function that opens one. */
export type RelayRoute = string | ((receive: RelayReceiver) => RelayChannel);

function openRoute(route: RelayRoute, receive: RelayReceiver): RelayChannel {
  if (typeof route !== "string") return route(receive);
  const channel = openChannel<RelayMessage>(route, (message) => receive(message, false));
  // Posting a view would clone its whole buffer.
  const post = (message: RelayMessage): void =>
    channel.post(typeof message === "object" ? new Uint8Array(message) : message);
  return { ...channel, post, postLazily: post };
}

export type Relay = LinkHandler & {
  /**
   * Sends the other thread's output so far, and closes the link without waiting for that thread.
   */
  hangUp(): void;
};

/**
 * The relay's end on the thread that owns the link. The link resumes reading once the `RelayedLink`
 * at the other end is started.
 */
export function relayFrom(link: Link, to: RelayRoute, destroy: () => void): Relay {
  let unread = 0;
  let isPaused = true;
  let written = 0;
  let isLazy = false;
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
  let isPeerKnown = false;
  /** Posts the name in the peer's certificate. Called at the first input, after the handshake. */
  const postPeerName = (): void => {
    isPeerKnown = true;
    const name = link.peerName?.();
    if (name === undefined) return;
    post("peer");
    post(Buffer.from(name, "latin1"));
  };
  link.pause();
  const obey: RelayReceiver = (order, isBorrowed) => {
    if (order === "destroy") {
      isOpen = false;
      channel.close();
      destroy();
    } else if (isClosed) post("close");
    else if (order === "end") link.end();
    else if (order === "lazy" || order === "eager") isLazy = order === "lazy";
    else if (typeof order === "object") {
      written += order.length;
      // Copy borrowed bytes if the write exceeds the window, since the link may then keep them.
      const mustCopy = isBorrowed && link.pending() + order.length > WINDOW_BYTES;
      link.write(mustCopy ? new Uint8Array(order) : order, 0, order.length);
      if (!isWatching) watchSocket();
    } else {
      if (typeof order === "number") unread -= order;
      else isPaused = order === "pause";
      regulate();
    }
  };
  const channel: RelayChannel = openRoute(to, obey);
  return {
    hangUp() {
      for (let order = channel.take(); order !== null; order = isOpen ? channel.take() : null)
        obey(order, false);
      if (isOpen && !isClosed) link.end();
    },
    onData(chunk, length) {
      if (!isPeerKnown) postPeerName();
      post(chunk.subarray(0, length));
      unread += length;
      if (unread > UNREAD_MAX) link.pause();
    },
    onDrain() {
      if (!isLazy) post(written);
      else if (isOpen && written > 0) channel.postLazily(written);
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
  private channel: RelayChannel | null;
  /** Input that was received and not delivered, because the link is paused. */
  private readonly input: (Uint8Array | "end")[] = [];
  /** Events that `readNow` took off the channel. */
  private readonly events: FromLink[] = [];
  private readBytes = 0;
  /** Bytes that were posted and are not yet reported as sent. */
  private postedBytes = 0;
  private readonly output: PacedOutput = new PacedOutput({
    buffered: () => this.postedBytes,
    send: (bytes) => {
      this.postedBytes += bytes.length;
      if (this.reports === "lazy" && this.postedBytes > LAZY_BYTES_MAX)
        this.report("until drained");
      this.post(bytes);
    },
  });
  /** `due`: "end" will be posted after the remaining output. */
  private ending: "no" | "due" | "posted" = "no";
  /** How soon the other thread reports sent bytes. "until drained": at once, then lazily again. */
  private reports: "eager" | "lazy" | "until drained" = "eager";
  /**
   * The name in the peer's certificate. Null between the "peer" signal and the message with the
   * name.
   */
  private peer: string | undefined | null = undefined;
  private isFull = false;
  private isPaused = true;
  private isDelivering = false;

  constructor(from: RelayRoute, remote: string, local: string, isSecure = false) {
    this.remote = remote;
    this.local = local;
    if (isSecure) this.isSecure = true;
    this.channel = openRoute(from, (message, isBorrowed) => {
      if (isBorrowed && typeof message === "object" && this.peer !== null)
        this.receiveBorrowed(message);
      else this.queue(message as FromLink);
      this.deliver();
    });
  }

  start(): void {
    this.resume();
  }

  peerName(): string | undefined {
    return this.peer ?? undefined;
  }

  /**
   * Lets the other thread report sent bytes lazily. This saves a wake-up for each short reply, but
   * `onDrain` may come a moment late.
   */
  allowLateDrains(): void {
    this.report("lazy");
  }

  /**
   * Makes the other thread report sent bytes at once. A replication stream needs this, since
   * replies to writes wait until the stream's bytes have been sent.
   */
  stopBatching(): void {
    if (this.reports !== "eager") this.report("eager");
  }

  private report(reports: RelayedLink["reports"]): void {
    this.reports = reports;
    this.post(reports === "lazy" ? "lazy" : "eager");
  }

  private receiveBorrowed(bytes: Uint8Array): void {
    if (this.isPaused || this.input.length > 0 || this.handler === null) {
      this.input.push(new Uint8Array(bytes));
      return;
    }
    this.isDelivering = true;
    this.consumed(bytes.length);
    feedInput(this.handler, bytes);
    this.isDelivering = false;
  }

  private queue(message: FromLink): void {
    // Count sent bytes at once, so that `pending` stays correct while a script delays the events.
    if (typeof message === "number") this.postedBytes -= message;
    if (message === "peer") this.peer = null;
    else if (this.peer === null) this.peer = toBinary(message as Uint8Array);
    else if (typeof message === "object" || message === "end") this.input.push(message);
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
      if (this.reports === "until drained" && this.pending() === 0) this.report("lazy");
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

  takeReports(): void {
    const { channel, events, input } = this;
    if (channel === null || this.isDelivering) return;
    const before = input.length + events.length;
    for (let next = channel.take(); next !== null; next = channel.take())
      this.queue(next as FromLink);
    if (input.length + events.length > before) setImmediate(() => this.deliver());
  }

  readNow(into: Uint8Array): number {
    const { events, input } = this;
    if (this.channel === null) return -1;
    if (this.isDelivering) return 0;
    this.takeReports();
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
    this.channel.close();
    this.channel = null;
    setImmediate(() => {
      this.output.close();
      this.handler?.onClose();
    });
  }
}
