/**
 * Checks that bytes are a prefix of a well-formed log, without buffering them. The request parser
 * cannot do that: it is as lenient as Redis's, and treats any line without a CR as unfinished.
 */
import { MULTIBULK_MAX } from "../../limits.ts";

const LF = 10;
const CR = 13;
const SPACE = 32;
const HASH = 35;
const DOLLAR = 36;
const STAR = 42;
const ZERO = 48;
/** The maximum length of an argument, under any setting of `proto-max-bulk-len`. */
const LENGTH_MAX = 2 ** 32;
const NAME_BYTES_MAX = 8;

/** What the next byte must be. */
type Expected = "entry" | "annotation" | "count" | "dollar" | "length" | "argument" | "lf";

export class LogSyntax {
  /** Why the last `scan` returned. */
  stop: "end of input" | "end of entry" | "bad byte" = "end of input";
  /** If the last command had no arguments, the first bytes of its name; otherwise empty. */
  bareName = "";
  private expected: Expected = "entry";
  private afterLf: Expected = "entry";
  /**
   * The number being read, or -1 before its first digit. Within an argument, the bytes that remain.
   */
  private number = -1;
  private argumentCount = 0;
  private argumentIndex = 0;

  /** Returns the index after the next command or annotation, the index of a bad byte, or `end`. */
  scan(bytes: Uint8Array, start: number, end: number): number {
    for (let at = start; at < end;) {
      if (this.expected === "argument" && this.argumentIndex > 0 && this.number > 0) {
        const skipped = Math.min(this.number, end - at);
        this.number -= skipped;
        at += skipped;
        continue;
      }
      if (!this.accepts(bytes[at]!)) {
        this.stop = "bad byte";
        return at;
      }
      at++;
      if (this.expected === "entry") {
        this.stop = "end of entry";
        return at;
      }
    }
    this.stop = "end of input";
    return end;
  }

  private accepts(byte: number): boolean {
    switch (this.expected) {
      case "entry":
        this.expected = byte === HASH ? "annotation" : "count";
        this.number = -1;
        this.bareName = "";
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
        return this.number-- > 0 ? this.addToName(byte) : this.endArgument(byte);
      case "lf":
        this.expected = this.afterLf;
        return byte === LF;
    }
  }

  private addToName(byte: number): boolean {
    if (this.argumentCount === 1 && this.bareName.length < NAME_BYTES_MAX)
      this.bareName += String.fromCharCode(byte);
    return byte > SPACE;
  }

  private endArgument(byte: number): boolean {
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
