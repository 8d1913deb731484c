/**
 * The end of an append-only file that the loader could not run. A crash leaves only a prefix of
 * what the server wrote, perhaps followed by zeros where the last blocks never reached the disk.
 * Anything else is damage.
 */
import type { FileConsumer } from "../load/file-feed.ts";
import { LogSyntax } from "./log-syntax.ts";

/** Checks that a file, from the offset of a command on, is a prefix of a well-formed log. */
export class TornEndCheck implements FileConsumer {
  readonly isDone = false;
  problem = "";
  private readonly from: number;
  /** Offset in the file of the next piece. */
  private offset = 0;
  private readonly syntax: LogSyntax = new LogSyntax();

  constructor(from: number) {
    this.from = from;
  }

  take(bytes: Uint8Array, _view: DataView, length: number, next: (taken: number) => void): void {
    const { syntax } = this;
    let at = Math.max(0, this.from - this.offset);
    while (at < length && syntax.stop !== "bad byte") at = syntax.scan(bytes, at, length);
    while (at < length && bytes[at] === 0) at++;
    if (at < length) this.problem = `byte ${this.offset + at} cannot be part of a command`;
    this.offset += length;
    next(length);
  }

  ended(): string {
    return "";
  }
}
