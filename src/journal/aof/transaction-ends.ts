/**
 * Reads ahead of a load to find where a transaction ends. Once the end is known to be in the file,
 * its commands can run one by one, and need no more memory than when they were logged.
 *
 * Opens the file at the first call of `find`, and reads each byte at most once.
 */
import type { Disk, InputFile } from "../../env/files/disk.ts";
import type { TransactionEnd } from "../replay/apply.ts";
import { LogSyntax } from "./log-syntax.ts";

const PIECE_BYTES = 1 << 18;

/** Receives the result of `find`. `error` is set if the file could not be read. */
type Found = (end: TransactionEnd, error: string | null) => void;

export class TransactionEnds {
  private readonly disk: Disk;
  private readonly path: string;
  private file: InputFile | null = null;
  private piece: Uint8Array = new Uint8Array(0);
  /** The file offset of `piece`, and the number of valid bytes in it. */
  private offset = 0;
  private length = 0;

  constructor(disk: Disk, path: string) {
    this.disk = disk;
    this.path = path;
  }

  /**
   * Finds the end of the transaction at file offset `from`. That offset must be the start of a
   * command, and lie past every end that was found earlier.
   */
  find(from: number, found: Found): void {
    if (this.file === null) {
      const opened = this.disk.openInput(this.path);
      if (!opened.ok) {
        found("missing", opened.error);
        return;
      }
      this.file = opened.file;
      this.piece = new Uint8Array(PIECE_BYTES);
    }
    this.search(new LogSyntax(), from, found);
  }

  close(): void {
    this.file?.close();
    this.file = null;
  }

  /** Loops rather than recurses, since the disk may call back before it returns. */
  private search(syntax: LogSyntax, from: number, found: Found): void {
    for (let goesOn = true; goesOn;) {
      const end = this.scanPiece(syntax, from);
      if (end !== null) {
        found(end, null);
        return;
      }
      let hasReturned = false;
      goesOn = false;
      this.file!.read(this.piece, (bytes, error) => {
        this.offset += this.length;
        this.length = bytes;
        if (error !== null || bytes === 0) found("missing", error);
        else if (hasReturned) this.search(syntax, from, found);
        else goesOn = true;
      });
      hasReturned = true;
    }
  }

  /** Searches the current piece for the transaction's end; null if the end lies beyond it. */
  private scanPiece(syntax: LogSyntax, from: number): TransactionEnd | null {
    for (let at = Math.max(0, from - this.offset); at < this.length;) {
      at = syntax.scan(this.piece, at, this.length);
      if (syntax.stop === "bad byte") return "missing";
      if (syntax.stop === "end of input" || syntax.bareName === "") continue;
      const name = syntax.bareName.toUpperCase();
      if (name === "EXEC") return this.offset + at;
      if (name === "DISCARD") return "discarded";
    }
    return null;
  }
}
