/**
 * Writes a primary's snapshot to a file. Either its length is known, or it ends with a mark
 * announced in advance. The mark is written to the file too, but the loader never reads that far.
 */
import { equalBytes, latin1Bytes } from "../base/bytes.ts";
import type { OutputFile } from "../env/files/disk.ts";

/** Reading from the primary pauses while more than this many bytes wait for the disk. */
const WAITING_MOST: number = 8 << 20;
/** The most bytes of one write. */
const BLOCK_BYTES: number = 1 << 18;

type Block = { readonly bytes: Uint8Array; length: number };

export type ReceiverHost = {
  /** Pauses reading while the disk is behind, and resumes once it has caught up. */
  pause(isOn: boolean): void;
  received(bytes: number): void;
  /** Called once the file is complete and closed, or with the error. */
  done(error: string | null): void;
};

export class SnapshotReceiver {
  private readonly file: OutputFile;
  private readonly host: ReceiverHost;
  private readonly mark: Uint8Array;
  /** The most recent bytes, up to the length of the mark. */
  private last: Uint8Array = new Uint8Array(0);
  private left: number;
  private readonly waiting: Block[] = [];
  /** Blocks that are written. New ones for a whole snapshot would keep V8 collecting. */
  private readonly spares: Uint8Array[] = [];
  private waitingBytes = 0;
  private isWriting = false;
  private isPaused = false;
  private state: "open" | "complete" | "over" = "open";

  /** `head` is the text after the "$". */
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
    const piece = bytes.subarray(start, Math.min(end, start + this.left));
    this.left -= piece.length;
    this.keep(piece);
    this.host.received(piece.length);
    if (this.left === 0 || this.endsWithMark(piece)) this.state = "complete";
    this.write();
    return start + piece.length;
  }

  private keep(piece: Uint8Array): void {
    const { spares, waiting } = this;
    this.waitingBytes += piece.length;
    for (let at = 0; at < piece.length;) {
      if ((waiting.at(-1)?.length ?? BLOCK_BYTES) === BLOCK_BYTES)
        waiting.push({ bytes: spares.pop() ?? new Uint8Array(BLOCK_BYTES), length: 0 });
      const block = waiting.at(-1)!;
      const part = piece.subarray(at, at + BLOCK_BYTES - block.length);
      block.bytes.set(part, block.length);
      block.length += part.length;
      at += part.length;
    }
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
    const block = this.waiting.shift();
    if (block === undefined) {
      if (this.state === "complete") this.end(null);
      return;
    }
    this.isWriting = true;
    this.file.append(block.bytes.subarray(0, block.length), (error) => {
      this.isWriting = false;
      this.waitingBytes -= block.length;
      this.spares.push(block.bytes);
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

  stop(): void {
    if (this.state === "over") return;
    this.state = "over";
    this.spares.length = 0;
    // During a write, the write's callback closes the file.
    if (!this.isWriting) this.file.close();
  }
}
