/**
 * Detects when a replica has emptied its socket. After a stall, mail and timers get their turn
 * before the socket does, and the primary may have died meanwhile. The primary's last writes are
 * then lost if the replica drops the link, and also if it sends anything: the primary's kernel
 * answers with a reset, and discards its unsent data.
 */
import type { JournalDeps } from "../journal/log/journal-deps.ts";

/** A poll that reads fewer bytes than this has emptied the socket. */
const BACKLOG_BYTES = 16384;
/**
 * Limits the wait, since a live primary may keep the socket full forever. This is long enough to
 * drain both kernels' buffers.
 */
const LIMIT_MS = 1000;

export class SocketDrain {
  private readonly parts: JournalDeps;
  private readonly beforePoll: () => void;
  private bytes = 0;
  private lastBytes = 0;

  /** `beforePoll` must read the socket, or ensure that the next poll does. */
  constructor(parts: JournalDeps, beforePoll: () => void = () => {}) {
    this.parts = parts;
    this.beforePoll = beforePoll;
  }

  received(bytes: number): void {
    this.bytes += bytes;
    this.lastBytes = bytes;
  }

  /** True if the last read emptied the socket. Valid only without TLS. */
  get wasLastShort(): boolean {
    return this.lastBytes < BACKLOG_BYTES;
  }

  /** Calls back once a poll of the event loop that begins after this call finds no backlog. */
  whenRead(done: () => void): void {
    const { context, soon } = this.parts;
    const endMs = context.store.clock.monotonicMs() + LIMIT_MS;
    const poll = (): void => {
      const { bytes } = this;
      this.beforePoll();
      soon(() => {
        const hasMore = this.bytes - bytes >= BACKLOG_BYTES;
        if (hasMore && context.store.clock.monotonicMs() < endMs) poll();
        else done();
      });
    };
    // The loop always polls between two `soon` callbacks, but not always before the first.
    soon(poll);
  }

  /**
   * Returns a function that schedules `run` through `whenRead`. Calls made meanwhile are merged.
   */
  deferring(run: () => void): () => void {
    let isDue = false;
    const end = (): void => {
      isDue = false;
      run();
    };
    return () => {
      if (!isDue) this.whenRead(end);
      isDue = true;
    };
  }
}
