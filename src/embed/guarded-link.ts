/** A session's link: a socket whose callbacks go through `guarded`. */
import type { Link, LinkHandler } from "../env/env.ts";
import { PolledOutput } from "../env/sockets/buffers/polled-output.ts";
import type { StartableLink } from "../env/sockets/portable/net-link.ts";
import type { ClientSession } from "../server/session/client-session.ts";
import type { StoreThread } from "./store-thread.ts";

export class GuardedLink implements Link {
  readonly socket: StartableLink;
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number;
  session: ClientSession | null = null;
  private readonly thread: StoreThread;
  private readonly gone: (link: GuardedLink) => void;
  /** Callbacks of pending zero-copy writes. */
  private readonly lent: Map<number, () => void> = new Map();
  private lentLast = 0;
  /**
   * Set once the link carries a replication stream, which must flow while the application is busy.
   */
  private output: PolledOutput | null = null;

  constructor(thread: StoreThread, socket: StartableLink, gone: (link: GuardedLink) => void) {
    this.thread = thread;
    this.socket = socket;
    this.remote = socket.remote;
    this.local = socket.local;
    this.descriptor = socket.descriptor;
    this.gone = gone;
  }

  /** Starts reading for a session. */
  start(session: ClientSession): void {
    const { thread } = this;
    this.session = session;
    const handler: LinkHandler = {
      onData: (chunk, length) => thread.guarded(() => session.onData(chunk, length)),
      onDrain: () => this.drained(),
      onEnd: () => thread.guarded(() => session.onEnd()),
      onClose: () => {
        this.stopPolling();
        thread.guarded(() => session.onClose());
        this.gone(this);
      },
    };
    this.socket.handler = handler;
    this.socket.start();
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    if (this.output === null && this.descriptor >= 0 && this.session?.isStream) this.startPolling();
    return (this.output ?? this.socket).write(source, start, end);
  }

  private startPolling(): void {
    this.output = new PolledOutput({
      writeNow: (source, start, end) => this.socket.writeNow!(source, start, end),
      drained: () => this.drained(),
    });
    this.thread.node.links.streams.push({ link: this.socket, output: this.output });
  }

  private stopPolling(): void {
    if (this.output === null) return;
    const { streams } = this.thread.node.links;
    this.output.takeAll();
    streams.splice(
      streams.findIndex(({ link }) => link === this.socket),
      1,
    );
  }

  /** Hands the queued stream to the socket, so that a direct write cannot overtake it. */
  private passQueueOn(): void {
    for (const bytes of this.output?.takeAll() ?? []) this.socket.write(bytes, 0, bytes.length);
  }

  private drained(): void {
    if (this.pending() === 0) this.thread.guarded(() => this.session!.onDrain());
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.passQueueOn();
    const number = ++this.lentLast;
    this.lent.set(number, done);
    this.socket.writeShared(chunk, () => {
      if (this.lent.delete(number)) this.thread.guarded(done);
    });
  }

  /**
   * Closes at once, and releases the memory held by pending zero-copy writes. The system reports
   * their failure only later, when the handle may already be closed.
   */
  cut(): void {
    this.socket.destroy();
    const lent = [...this.lent.values()];
    this.lent.clear();
    this.thread.guarded(() => {
      for (const done of lent) done();
    });
  }

  pending(): number {
    return this.socket.pending() + (this.output?.pending ?? 0);
  }

  unsent(): number {
    return this.socket.unsent() + (this.output?.pending ?? 0);
  }

  lend(recall: () => void): number {
    return this.pending() === 0 ? (this.socket.lend?.(recall) ?? -1) : -1;
  }

  inTransit(): number {
    return this.socket.inTransit?.() ?? 0;
  }

  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  end(): void {
    this.passQueueOn();
    this.socket.end();
  }

  destroy(): void {
    this.socket.destroy();
  }
}
