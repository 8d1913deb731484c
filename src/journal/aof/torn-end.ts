/**
 * The end of an append-only file that the loader could not run. A crash leaves only a prefix of
 * what the server wrote, perhaps followed by zeros where the last blocks never reached the disk.
 * Anything else is damage. The request parser cannot tell the two apart: it is as lenient as
 * Redis's, and takes any line without a CR for an unfinished one.
 */
import { MULTIBULK_MAX } from "../../limits.ts";
import type { FileConsumer } from "../load/file-feed.ts";

const LF = 10;
const CR = 13;
const SPACE = 32;
const HASH = 35;
const DOLLAR = 36;
const STAR = 42;
const ZERO = 48;
/** No argument is longer, whatever `proto-max-bulk-len` was. */
const LENGTH_MAX = 2 ** 32;

/** What the next byte must be. */
type Expected =
  | "entry"
  | "annotation"
  | "count"
  | "dollar"
  | "length"
  | "argument"
  | "lf"
  | "zeros";

/** Checks that a file, from the offset of a command on, is a prefix of a well-formed log. */
export class TornEndCheck implements FileConsumer {
  readonly isDone = false;
  problem = "";
  private readonly from: number;
  /** Offset in the file of the next piece. */
  private offset = 0;
  private expected: Expected = "entry";
  private afterLf: Expected = "entry";
  /** The number being read, -1 before its first digit; then the bytes left of the argument. */
  private number = -1;
  private argumentCount = 0;
  private argumentIndex = 0;

  constructor(from: number) {
    this.from = from;
  }

  take(bytes: Uint8Array, _view: DataView, length: number, next: (taken: number) => void): void {
    for (let at = Math.max(0, this.from - this.offset); at < length; at++) {
      if (this.accepts(bytes[at]!)) continue;
      if (bytes[at] !== 0) {
        this.problem = `byte ${this.offset + at} cannot be part of a command`;
        break;
      }
      this.expected = "zeros";
    }
    this.offset += length;
    next(length);
  }

  ended(): string {
    return "";
  }

  private accepts(byte: number): boolean {
    switch (this.expected) {
      case "entry":
        this.expected = byte === HASH ? "annotation" : "count";
        this.number = -1;
        return byte === HASH || byte === STAR;
      case "annotation":
        return byte === CR ? this.endLine("entry") : byte >= SPACE;
      case "count":
        if (byte !== CR) return this.addDigit(byte, MULTIBULK_MAX);
        this.argumentCount = this.number;
        this.argumentIndex = 0;
        return this.number > 0 && this.endLine("dollar");
      case "dollar":
        this.expected = "length";
        this.number = -1;
        return byte === DOLLAR;
      case "length":
        if (byte !== CR) return this.addDigit(byte, LENGTH_MAX);
        return this.number >= 0 && this.endLine("argument");
      case "argument":
        return this.acceptsInArgument(byte);
      case "lf":
        this.expected = this.afterLf;
        return byte === LF;
      case "zeros":
        return byte === 0;
    }
  }

  private acceptsInArgument(byte: number): boolean {
    // The first argument is a command's name.
    if (this.number-- > 0) return this.argumentIndex > 0 || byte > SPACE;
    const isLast = ++this.argumentIndex === this.argumentCount;
    return byte === CR && this.endLine(isLast ? "entry" : "dollar");
  }

  private addDigit(byte: number, max: number): boolean {
    const digit = byte - ZERO;
    if (digit < 0 || digit > 9 || this.number === 0) return false;
    this.number = Math.max(this.number, 0) * 10 + digit;
    return this.number <= max;
  }

  private endLine(next: Expected): true {
    this.expected = "lf";
    this.afterLf = next;
    return true;
  }
}
