/**
 * The output of a link whose thread may stay away from its event loop for a long time. Node's own
 * queue advances only in that loop, so this class keeps the queue itself, and any caller can `poll`
 * it.
 */
import { clearTimeout, setTimeout } from "node:timers";

const POLL_MS = 1;
/** The poll interval while the peer reads nothing. */
const STALLED_POLL_MS = 10;

export type PolledHost = {
  /** See `Link.writeNow`. */
  writeNow(source: Uint8Array, start: number, end: number): number;
  drained(): void;
};

export class PolledOutput {
  /** Bytes that the system has not taken yet. */
  pending = 0;
  private readonly host: PolledHost;
  private readonly queue: Uint8Array[] = [];
  private timer: NodeJS.Timeout | undefined;

  constructor(host: PolledHost) {
    this.host = host;
  }

  /** See `Link.write`. */
  write(source: Uint8Array, start: number, end: number): boolean {
    const at = this.pending > 0 ? start : start + this.host.writeNow(source, start, end);
    if (at === end) return true;
    if (this.pending === 0) this.pollAfter(POLL_MS);
    this.queue.push(source.subarray(at, end));
    this.pending += end - at;
    return false;
  }

  /** Sends as many queued bytes as the socket accepts. */
  poll(): void {
    const { host, queue } = this;
    if (this.pending === 0) return;
    let sent = 0;
    for (; sent < queue.length; sent++) {
      const bytes = queue[sent]!;
      const taken = host.writeNow(bytes, 0, bytes.length);
      this.pending -= taken;
      if (taken === bytes.length) continue;
      queue[sent] = bytes.subarray(taken);
      break;
    }
    if (sent > 0) queue.splice(0, sent);
    if (this.pending === 0) host.drained();
  }

  /** Empties the queue and returns its chunks. */
  takeAll(): Uint8Array[] {
    clearTimeout(this.timer);
    this.pending = 0;
    return this.queue.splice(0);
  }

  private pollAfter(ms: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => {
      const first = this.queue[0];
      const { pending } = this;
      this.poll();
      const isStalled = this.pending === pending && this.queue[0]?.buffer === first?.buffer;
      if (this.pending > 0) this.pollAfter(isStalled ? STALLED_POLL_MS : POLL_MS);
    }, ms);
  }
}
