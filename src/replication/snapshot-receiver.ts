/**
 * Takes the snapshot that a primary sends into a file. Either its length is known, or it ends with
 * a mark that was said before; the mark goes into the file too, where nobody reads that far.
 */
import { equalBytes, latin1Bytes } from "../base/bytes.ts";
import type { OutputFile } from "../env/disk.ts";

/** Bytes that wait for the disk, beyond which the primary has to. */
const WAITING_MOST: number = 8 << 20;

export type ReceiverHost = {
  /** The disk is behind: send no more; or it has caught up: go on. */
  pause(isOn: boolean): void;
  received(bytes: number): void;
  /** All is in the file, which is closed; or why it is not. */
  done(error: string | null): void;
};

export class SnapshotReceiver {
  private readonly file: OutputFile;
  private readonly host: ReceiverHost;
  private readonly mark: Uint8Array;
  /** The last bytes, as many as the mark has. */
  private last: Uint8Array = new Uint8Array(0);
  private left: number;
  private readonly waiting: Uint8Array[] = [];
  private waitingBytes = 0;
  private isWriting = false;
  private isPaused = false;
  private state: "open" | "complete" | "over" = "open";

  /** `head` is what stands after the "$". */
  constructor(head: string, file: OutputFile, host: ReceiverHost) {
    const mark = /^EOF:(.{40})$/.exec(head)?.[1];
    this.left = mark === undefined ? Number(head) : Number.POSITIVE_INFINITY;
    this.mark = latin1Bytes(mark ?? "");
    this.file = file;
    this.host = host;
  }

  get isComplete(): boolean {
    return this.state !== "open";
  }

  /**
   * Takes bytes `start..end`; returns the index after the last one that belongs to the snapshot.
   */
  take(bytes: Uint8Array, start: number, end: number): number {
    const piece = bytes.slice(start, Math.min(end, start + this.left));
    this.left -= piece.length;
    this.waiting.push(piece);
    this.waitingBytes += piece.length;
    this.host.received(piece.length);
    if (this.left === 0 || this.endsWithMark(piece)) this.state = "complete";
    this.write();
    return start + piece.length;
  }

  private endsWithMark(piece: Uint8Array): boolean {
    const { length } = this.mark;
    if (length === 0) return false;
    const all = new Uint8Array(this.last.length + Math.min(piece.length, length));
    all.set(this.last);
    all.set(piece.subarray(-length), this.last.length);
    this.last = all.subarray(-length);
    return equalBytes(this.last, 0, this.last.length, this.mark, 0, length);
  }

  private write(): void {
    if (this.state === "over") return;
    this.pause(this.waitingBytes > WAITING_MOST);
    if (this.isWriting) return;
    const piece = this.waiting.shift();
    if (piece === undefined) {
      if (this.state === "complete") this.end(null);
      return;
    }
    this.isWriting = true;
    this.file.append(piece, (error) => {
      this.isWriting = false;
      this.waitingBytes -= piece.length;
      if (this.state === "over") this.file.close();
      else if (error !== null) this.end(error);
      else this.write();
    });
  }

  private pause(isOn: boolean): void {
    if (isOn === this.isPaused) return;
    this.isPaused = isOn;
    this.host.pause(isOn);
  }

  private end(error: string | null): void {
    this.stop();
    this.host.done(error);
  }

  /** Takes no more. */
  stop(): void {
    if (this.state === "over") return;
    this.state = "over";
    // What is being written closes the file itself.
    if (!this.isWriting) this.file.close();
  }
}
