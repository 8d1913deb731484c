/**
 * Stands in for a file that is read while it is written: an append ends when its bytes are read.
 */
import type { Done, InputFile, OutputFile } from "../env/files/disk.ts";

/**
 * The size of one read. The loader holds all locks while it loads a piece, which delays any clients
 * that are reading.
 */
const PIECE_BYTES = 1 << 14;

type Read = { readonly into: Uint8Array; done(bytes: number, error: null): void };

export class MemoryPipe {
  readonly input: InputFile;
  readonly output: OutputFile;
  private read: Read | null = null;
  private append: { bytes: Uint8Array; readonly done: Done } | null = null;
  private hasReader = true;
  private hasWriter = true;

  /** `size` is 0 if it is not known. */
  constructor(size: number, soon: (run: () => void) => void) {
    const changed = (): void => soon(() => this.pass());
    this.input = {
      size,
      read: (into, done) => {
        this.read = { into, done };
        changed();
      },
      close: () => {
        this.hasReader = false;
        changed();
      },
    };
    this.output = {
      size: 0,
      append: (bytes, done) => {
        this.append = { bytes, done };
        if (this.read !== null || !this.hasReader) changed();
      },
      sync: (done) => done(null),
      close: () => {
        this.hasWriter = false;
        changed();
      },
    };
  }

  private pass(): void {
    const { append, read } = this;
    if (append === null) {
      if (this.hasWriter) return;
      this.read = null;
      read?.done(0, null);
      return;
    }
    if (read === null && this.hasReader) return;
    // Without a reader the bytes are dropped.
    const most = read === null ? append.bytes.length : Math.min(read.into.length, PIECE_BYTES);
    const piece = append.bytes.subarray(0, most);
    append.bytes = append.bytes.subarray(most);
    this.read = null;
    read?.into.set(piece);
    if (append.bytes.length === 0) {
      this.append = null;
      append.done(null);
    }
    read?.done(piece.length, null);
  }
}
