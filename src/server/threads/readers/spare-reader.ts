/**
 * Keeps a snapshot's thread for the next snapshot. A new thread would have to load and compile the
 * snapshot code, and V8's compiler threads would compete with clients for the cores.
 */
import type { SideThread } from "../../../env/side-thread.ts";

/**
 * How long an idle thread is kept: a little longer than the 5 minutes between the default save
 * points of a server in use.
 */
export const KEPT_MS = 360_000;
export const CHECK_EVERY_MS = 1000;
/**
 * The free memory that a container needs for the idle thread to be kept. It leaves room for the
 * data to grow until the next check.
 */
const ROOM_BYTES: number = 512 << 20;

type Thread = SideThread<unknown, unknown>;

export type SpareReaderHost = {
  start(): Thread | null;
  /**
   * Changes when the heap adds or drops a chunk. The idle thread is then ended, since it would keep
   * a dropped chunk in memory.
   */
  chunkVersion(): number;
  /** The container's free memory. */
  freeBytes(): number;
  after(ms: number, run: () => void): () => void;
};

export class SpareReader {
  private readonly host: SpareReaderHost;
  private spare: { readonly thread: Thread; cancelCheck(): void } | null = null;

  constructor(host: SpareReaderHost) {
    this.host = host;
  }

  /** Returns the kept thread, or else a new one; null if none can start. */
  take(): Thread | null {
    const { spare } = this;
    this.spare = null;
    spare?.cancelCheck();
    return spare?.thread ?? this.start();
  }

  private start(): Thread | null {
    const version = this.host.chunkVersion();
    const thread = this.host.start();
    if (thread !== null) thread.release = () => this.keep(thread, version, KEPT_MS);
    return thread;
  }

  private keep(thread: Thread, version: number, leftMs: number): void {
    const hasRoom = this.host.freeBytes() >= ROOM_BYTES;
    if (this.spare !== null || leftMs <= 0 || !hasRoom || version !== this.host.chunkVersion()) {
      thread.end();
      return;
    }
    const cancelCheck = this.host.after(CHECK_EVERY_MS, () => {
      this.spare = null;
      this.keep(thread, version, leftMs - CHECK_EVERY_MS);
    });
    this.spare = { thread, cancelCheck };
  }
}
