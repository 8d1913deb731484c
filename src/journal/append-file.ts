/**
 * The append-only file as a reader of the log: writes what is new, syncs it as `appendfsync` says,
 * and goes on in another file when the log is rewritten.
 *
 * One write or sync is under way at a time; what comes meanwhile goes with the next one, so that
 * with `always` one sync serves all who wait. Where writing fails, the log keeps what is missing,
 * and a second later the file is cut back to what is known to be good and written on.
 */

import { assert } from "../base/assert.ts";
import { latin1Bytes } from "../base/bytes.ts";
import type { Disk, Done, OutputFile } from "../env/disk.ts";
import type { LogReader, StreamLog } from "./stream-log.ts";

const RETRY_MS = 1000;
const SYNC_EVERY_MS = 1000;

export type SyncPolicy = "always" | "everysec" | "no";

export type AppendHost = {
  readonly policy: SyncPolicy;
  nowMs(): number;
  /** Everything in front of this offset outlives the machine. */
  synced(offset: number): void;
  /** The file cannot be written, for this reason; null: it can again. */
  failed(error: string | null): void;
};

/** Another file takes the place of this one behind an offset of the log. */
export type Turnover = {
  readonly offset: number;
  readonly path: string;
  /** Called once this file has all that is in front of it, and before the next one is made. */
  prepare(done: Done): void;
  /** From now on the next file is written. */
  done(): void;
};

export class AppendFile implements LogReader {
  /** Up to here the log is in the file. */
  offset: number;
  readonly mustHaveAll = true;
  /** Bytes in the current file. */
  size: number;
  /** Up to here it is on the disk for good. */
  syncedOffset: number;
  private readonly disk: Disk;
  private readonly log: StreamLog;
  private readonly host: AppendHost;
  private path: string;
  /** Null while it cannot be written. */
  private file: OutputFile | null = null;
  private state: "idle" | "busy" | "closed" = "idle";
  private error: string | null = null;
  private triedMs = 0;
  private syncedMs: number;
  private readonly notes: { readonly offset: number; readonly bytes: Uint8Array }[] = [];
  /** The file has bytes that are not synced. */
  private isDirty = false;
  private turnover: Turnover | null = null;
  /** Each is called once the log is on the disk up to its offset; in ascending order. */
  private readonly waiters: { readonly offset: number; readonly done: Done }[] = [];

  /** Goes on behind the first `size` bytes of a file, with what the log gets from now on. */
  constructor(disk: Disk, log: StreamLog, path: string, size: number, host: AppendHost) {
    this.disk = disk;
    this.log = log;
    this.host = host;
    this.path = path;
    this.size = size;
    this.offset = log.end;
    this.syncedOffset = log.end;
    this.syncedMs = host.nowMs();
    this.open();
  }

  private open(): void {
    const opened = this.disk.openOutput(this.path, this.size);
    if (opened.ok) this.file = opened.file;
    else this.fail(opened.error);
  }

  private fail(error: string): void {
    this.triedMs = this.host.nowMs();
    this.file?.close();
    this.file = null;
    if (this.error !== error) this.host.failed(error);
    this.error = error;
    for (const { done } of this.waiters.splice(0)) done(error);
  }

  /** Begins what is to be done next. */
  private advance(): void {
    if (this.state !== "idle" || this.file === null) return;
    const isAtEnd = this.turnover?.offset === this.offset;
    const note = this.notes[0];
    if (!isAtEnd && note?.offset === this.offset) this.write(note.bytes, () => this.notes.shift());
    else if (this.isSyncDue()) this.sync(this.file);
    else if (isAtEnd) this.turnOver(this.file, this.turnover!);
    else if (this.offset < this.log.end) this.log.feed(this);
    // Writes are refused meanwhile, so after a failed sync or turnover no append would end that.
    else this.recover();
  }

  private recover(): void {
    if (this.error !== null) this.host.failed(null);
    this.error = null;
  }

  private isSyncDue(): boolean {
    if (!this.isDirty) return this.offset > this.syncedOffset;
    // What is in the next file would be worth nothing without the end of this one.
    if (this.turnover?.offset === this.offset) return true;
    if (this.waiters.length > 0 && this.offset >= this.waiters[0]!.offset) return true;
    const { policy } = this.host;
    if (policy !== "everysec") return policy === "always";
    return this.host.nowMs() - this.syncedMs >= SYNC_EVERY_MS;
  }

  take(source: Uint8Array, start: number, end: number): number {
    if (this.state !== "idle" || this.file === null) return 0;
    let most = end - start;
    if (this.turnover !== null) most = Math.min(most, this.turnover.offset - this.offset);
    if (this.notes.length > 0) most = Math.min(most, this.notes[0]!.offset - this.offset);
    if (most > 0)
      this.write(
        this.withoutAsides(source.subarray(start, start + most)),
        () => (this.offset += most),
      );
    // It counts once it is written: until then the log must keep it.
    return 0;
  }

  /** The next bytes of the log, less the parts that are for replicas alone. */
  private withoutAsides(bytes: Uint8Array): Uint8Array {
    const { log, offset } = this;
    const end = offset + bytes.length;
    if ((log.asideAt(offset)?.start ?? end) >= end) return bytes;
    const kept = new Uint8Array(bytes.length);
    let length = 0;
    for (let at = offset; at < end; ) {
      const aside = log.asideAt(at) ?? { start: end, end };
      const part = bytes.subarray(at - offset, Math.max(aside.start, at) - offset);
      kept.set(part, length);
      length += part.length;
      at = aside.end;
    }
    return kept.subarray(0, length);
  }

  /** Puts text that is no part of the log into the file, behind what the log has now. */
  note(text: string): void {
    this.notes.push({ offset: this.log.end, bytes: latin1Bytes(text) });
    this.advance();
  }

  get isFailing(): boolean {
    return this.error !== null;
  }

  /** Bytes of the log that wait for a disk that works. */
  get lag(): number {
    return this.error === null ? this.log.end - this.offset : 0;
  }

  private write(bytes: Uint8Array, written: () => void): void {
    this.begin(
      (done) => (bytes.length === 0 ? done(null) : this.file?.append(bytes, done)),
      () => {
        written();
        this.isDirty ||= bytes.length > 0;
        this.size += bytes.length;
        this.recover();
      },
    );
  }

  private sync(file: OutputFile): void {
    const { offset } = this;
    this.syncedMs = this.host.nowMs();
    this.begin(
      (done) => (this.isDirty ? file.sync(done) : done(null)),
      () => {
        this.isDirty = false;
        this.syncedOffset = offset;
        this.host.synced(offset);
        const { waiters } = this;
        while (waiters.length > 0 && waiters[0]!.offset <= offset) waiters.shift()!.done(null);
      },
    );
  }

  /** Something that takes long; `after` is for when it went well. */
  private begin(run: (done: Done) => void, after: () => void): void {
    const { file } = this;
    this.state = "busy";
    run((error) => {
      if (this.state === "closed") {
        file?.close();
        this.turnover?.done();
        return;
      }
      this.state = "idle";
      if (error === null) after();
      else this.fail(error);
      this.advance();
    });
  }

  /** Goes on in a new file behind an offset of the log that it has not passed. */
  turnOverAt(turnover: Turnover): void {
    const isAhead = this.turnover === null && turnover.offset >= this.offset;
    assert(isAhead, "a file ends before what it has");
    this.turnover = turnover;
    this.advance();
  }

  private turnOver(file: OutputFile, { done, path, prepare }: Turnover): void {
    this.begin(prepare, () => {
      file.close();
      this.file = null;
      this.turnover = null;
      this.path = path;
      this.size = 0;
      this.open();
      done();
    });
  }

  /** Many times a second: what is due by the clock. */
  tick(): void {
    if (this.file === null && this.state === "idle") {
      if (this.host.nowMs() - this.triedMs < RETRY_MS) return;
      this.open();
    }
    this.advance();
  }

  lost(): void {
    assert(false, "the log has dropped what the append-only file lacks");
  }

  /** Calls back once everything that the log has is on the disk, or cannot be written. */
  whenSynced(done: Done): void {
    const hasFailed = this.file === null && this.state === "idle";
    if (
      hasFailed ||
      (this.syncedOffset === this.log.end && !this.isDirty && this.notes.length === 0)
    ) {
      done(this.error);
      return;
    }
    this.waiters.push({ offset: this.log.end, done });
    this.advance();
  }

  close(): void {
    // What is under way closes the file and ends the turnover itself: it may be writing a manifest.
    const isIdle = this.state === "idle";
    if (isIdle) this.file?.close();
    this.state = "closed";
    this.recover();
    this.file = null;
    for (const { done } of this.waiters.splice(0)) done(null);
    if (isIdle) this.turnover?.done();
  }
}
