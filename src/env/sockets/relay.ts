/**
 * Lets another thread use a link that cannot move, as one with TLS cannot. Bytes and events go both
 * ways over a channel of their own.
 */
import { BroadcastChannel } from "node:worker_threads";
import { randomHex } from "../entropy.ts";
import type { Link, LinkHandler } from "../env.ts";

type ToLink = Uint8Array | "pause" | "resume" | "end" | "destroy";
/** A number: so many more bytes have been sent. "full": the rest waits for the peer. */
type FromLink = Uint8Array | number | "full" | "end" | "close";

/** The link's own end. It reads again once `RelayedLink` has been opened with the name. */
export function relayFrom(link: Link, destroy: () => void): { name: string; handler: LinkHandler } {
  const name = `zerohop relay ${randomHex(12)}`;
  const channel = new BroadcastChannel(name);
  let written = 0;
  let isClosed = false;
  let isOpen = true;
  const post = (message: FromLink): void => void (isOpen && channel.postMessage(message));
  let isWatching = false;
  const watchSocket = (): void => {
    isWatching = (link.inTransit?.() ?? 0) > 0;
    if (isWatching) setImmediate(watchSocket);
    else if (link.pending() > 0) post("full");
  };
  link.pause();
  channel.onmessage = (event) => {
    const order = (event as { data: ToLink }).data;
    if (order === "destroy") {
      isOpen = false;
      channel.close();
      destroy();
    } else if (isClosed) post("close");
    else if (typeof order === "string") link[order]();
    else {
      written += order.length;
      link.write(order, 0, order.length);
      if (!isWatching) watchSocket();
    }
  };
  const handler: LinkHandler = {
    onData: (chunk, length) => post(chunk.slice(0, length)),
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
  return { name, handler };
}

export class RelayedLink implements Link {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number = -1;
  handler: LinkHandler | null = null;
  private channel: BroadcastChannel | null;
  private pendingBytes = 0;
  private isFull = false;

  constructor(name: string, remote: string, local: string) {
    this.remote = remote;
    this.local = local;
    this.channel = new BroadcastChannel(name);
    this.channel.onmessage = (event) => this.received((event as { data: FromLink }).data);
  }

  start(): void {
    this.resume();
  }

  private received(message: FromLink): void {
    if (message === "close") this.destroy();
    else if (message === "end") this.handler?.onEnd();
    else if (message === "full") this.isFull = true;
    else if (typeof message !== "number") this.handler?.onData(message, message.length);
    else {
      this.pendingBytes -= message;
      this.isFull = false;
      if (this.pendingBytes === 0) this.handler?.onDrain();
    }
  }

  private post(order: ToLink): void {
    this.channel?.postMessage(order);
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    this.pendingBytes += end - start;
    this.post(new Uint8Array(source.subarray(start, end)));
    return true;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.write(chunk, 0, chunk.length);
    done();
  }

  pending(): number {
    return this.pendingBytes;
  }

  unsent(): number {
    return this.pendingBytes;
  }

  inTransit(): number {
    return this.isFull || this.channel === null ? 0 : this.pendingBytes;
  }

  pause(): void {
    this.post("pause");
  }

  resume(): void {
    this.post("resume");
  }

  end(): void {
    this.post("end");
  }

  destroy(): void {
    if (this.channel === null) return;
    this.post("destroy");
    this.channel.close();
    this.channel = null;
    setImmediate(() => this.handler?.onClose());
  }
}
