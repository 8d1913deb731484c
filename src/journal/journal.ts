/**
 * The journal, on the thread that keeps it: brings what all threads have changed into one log, and
 * the log into the append-only file.
 *
 * It works in turns. While there was something to read a moment ago it looks once a millisecond;
 * after that it sleeps until a writer wakes it.
 */
import type { Disk, Done } from "../env/disk.ts";
import type { ThreadContext } from "../server/context.ts";
import { AppendFile, type SyncPolicy } from "./append-file.ts";
import { Merge } from "./merge.ts";
import { RingReader } from "./ring.ts";
import { StreamLog } from "./stream-log.ts";

const ENTRIES_PER_TURN = 20_000;
/** How long it looks by itself after the last entry. */
const AWAKE_MS = 100;
/** With this many bytes waiting for the disk, the ring is left to fill, and writers wait. */
const FILE_LAG_MAX: number = 64 << 20;

export type JournalHost = {
  readonly context: ThreadContext;
  /** Runs something on this thread once the current turn is over, or after so many milliseconds. */
  soon(run: () => void): void;
  after(ms: number, run: () => void): void;
  /** Threads of this mask (modulo 32) must look at the ring again. */
  ringAll(mask: number): void;
  /** The append-only file cannot be written, for this reason; null: it can again. */
  failed(error: string | null): void;
  /** More of the append-only file is on the disk. */
  synced(): void;
};

export class Journal {
  readonly ring: SharedArrayBuffer;
  readonly log: StreamLog;
  readonly merge: Merge;
  /** Null while there is only a log for replicas, or none is needed. */
  file: AppendFile | null = null;
  /** On a replica, the database that the primary's stream is in; else -1. */
  streamDatabase: () => number = () => -1;
  private stampedAt = 0;
  private readonly reader: RingReader;
  private readonly host: JournalHost;
  private isScheduled = false;
  private isStopped = false;
  private lastMs = 0;

  constructor(ring: SharedArrayBuffer, offset: number, host: JournalHost) {
    this.ring = ring;
    this.host = host;
    this.reader = new RingReader(ring);
    this.log = new StreamLog(offset);
    this.merge = new Merge(this.reader, this.log);
    this.schedule(0);
  }

  private get nowMs(): number {
    return this.host.context.store.clock.monotonicMs();
  }

  /** There may be something to read. */
  wake(): void {
    this.schedule(0);
  }

  private schedule(ms: number): void {
    if (this.isScheduled || this.isStopped) return;
    this.isScheduled = true;
    const turn = (): void => {
      this.isScheduled = false;
      this.turn();
    };
    if (ms === 0) this.host.soon(turn);
    else this.host.after(ms, turn);
  }

  private turn(): void {
    if (this.isStopped) return;
    const taken = this.read();
    const now = this.nowMs;
    if (taken > 0) this.lastMs = now;
    if (taken === ENTRIES_PER_TURN) this.schedule(0);
    else if (now - this.lastMs < AWAKE_MS) this.schedule(1);
    else if (!this.reader.sleep()) this.schedule(1);
  }

  /** Reads what is there, up to the end of a turn. Returns how many entries. */
  private read(): number {
    if (this.file !== null && this.file.lag > FILE_LAG_MAX) return 0;
    if (!this.reader.isEmpty) this.stamp();
    const taken = this.merge.take(ENTRIES_PER_TURN);
    const waiting = this.reader.release();
    if (waiting !== 0) this.host.ringAll(waiting);
    this.log.feedAll();
    return taken;
  }

  /** Begins to write what comes from now on behind the first `size` bytes of a file. */
  openFile(disk: Disk, path: string, size: number): void {
    const { context, failed } = this.host;
    this.file = new AppendFile(disk, this.log, path, size, {
      get policy() {
        return context.config.text("appendfsync") as SyncPolicy;
      },
      nowMs: () => this.nowMs,
      synced: this.host.synced,
      failed,
    });
    this.log.add(this.file);
    this.beginPart();
  }

  /** The file's next command must not depend on an earlier SELECT. */
  beginPart(): void {
    const database = String(this.streamDatabase());
    this.merge.forgetDatabase();
    this.stampedAt = 0;
    if (database !== "-1")
      this.file?.note(`*2\r\n$6\r\nSELECT\r\n$${database.length}\r\n${database}\r\n`);
  }

  /** `aof-timestamp-enabled`: commands are about to be logged. */
  stamp(): void {
    const { config, store } = this.host.context;
    if (this.file === null || this.merge.isWithin || !config.flag("aof-timestamp-enabled")) return;
    store.clock.refresh();
    const seconds = Math.floor(store.clock.unixMs / 1000);
    if (seconds !== this.stampedAt) this.file.note(`#TS:${seconds}\r\n`);
    this.stampedAt = seconds;
  }

  closeFile(): void {
    if (this.file === null) return;
    this.log.remove(this.file);
    this.file.close();
    this.file = null;
  }

  /** Calls `run` once all that was written before is in the log, and nothing that comes later. */
  mark(run: () => void): void {
    this.merge.whenAt(this.reader.tail, run);
    // The log of a replica has changes that never were in the ring.
    if (this.reader.isEmpty) this.merge.runMarks();
    else this.schedule(0);
  }

  tick(): void {
    this.file?.tick();
  }

  /** Calls back once all that was changed until now is on the disk, or cannot be. */
  flush(done: Done): void {
    this.mark(() => (this.file === null ? done(null) : this.file.whenSynced(done)));
    while (!this.reader.isEmpty && this.merge.hasMarks && this.read() > 0);
  }

  stop(): void {
    this.isStopped = true;
    this.closeFile();
  }
}
