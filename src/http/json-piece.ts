/**
 * JSON text from bytes. Short strings are escaped or encoded byte by byte, and become text
 * together: a call into Node for each would cost several times as much.
 */
import { latin1Bytes, writeLatin1 } from "../base/bytes.ts";

const QUOTE = 34;
const BACKSLASH = 92;
const SPACE = 32;
const EQUALS = 61;
const SHORT_BYTES_MAX = 128;
/** The longest JSON of a short string: "\\u0000" for each byte, and the quotes. */
const SHORT_JSON_MAX: number = 6 * SHORT_BYTES_MAX + 2;
const BASE64 = latin1Bytes("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");
const ESCAPES: readonly string[] = Array.from({ length: SPACE }, (_, byte) =>
  JSON.stringify(String.fromCharCode(byte)).slice(1, -1),
);

/** Shared, so a piece must be taken before another is written. */
const scratch = Buffer.allocUnsafeSlow(16_384);

export class JsonPiece {
  private text = "";
  /** The bytes of `scratch` that follow `text`. */
  private at = 0;

  get length(): number {
    return this.text.length + this.at;
  }

  /** Returns the text so far, and begins anew. */
  take(): string {
    this.add("");
    const { text } = this;
    this.text = "";
    return text;
  }

  add(json: string): void {
    this.text += this.at === 0 ? json : scratch.toString("utf8", 0, this.at) + json;
    this.at = 0;
  }

  /** A few characters of ASCII. */
  mark(json: string): void {
    this.at = writeLatin1(scratch, this.room(), json);
  }

  integer(source: Buffer, start: number, end: number): void {
    let at = this.room();
    for (let i = start; i < end; i++) scratch[at++] = source[i]!;
    this.at = at;
  }

  string(source: Buffer, start: number, end: number, isBase64: boolean): void {
    if (end - start > SHORT_BYTES_MAX) {
      const text = source.toString(isBase64 ? "base64" : "utf8", start, end);
      this.add(isBase64 ? `"${text}"` : JSON.stringify(text));
      return;
    }
    const first = this.room();
    const last = (isBase64 ? writeBase64 : writeEscaped)(source, start, end, first + 1);
    scratch[first] = QUOTE;
    scratch[last] = QUOTE;
    this.at = last + 1;
  }

  private room(): number {
    if (this.at > scratch.length - SHORT_JSON_MAX) this.add("");
    return this.at;
  }
}

function writeEscaped(source: Buffer, start: number, end: number, from: number): number {
  let at = from;
  for (let i = start; i < end; i++) {
    const byte = source[i]!;
    if (byte < SPACE) at = writeLatin1(scratch, at, ESCAPES[byte]!);
    else {
      if (byte === QUOTE || byte === BACKSLASH) scratch[at++] = BACKSLASH;
      scratch[at++] = byte;
    }
  }
  return at;
}

function writeBase64(source: Buffer, start: number, end: number, from: number): number {
  let at = from;
  for (let i = start; i < end; i += 3) {
    const left = end - i;
    const bits =
      (source[i]! << 16) | (left > 1 ? source[i + 1]! << 8 : 0) | (left > 2 ? source[i + 2]! : 0);
    scratch[at++] = BASE64[bits >>> 18]!;
    scratch[at++] = BASE64[(bits >>> 12) & 63]!;
    scratch[at++] = left > 1 ? BASE64[(bits >>> 6) & 63]! : EQUALS;
    scratch[at++] = left > 2 ? BASE64[bits & 63]! : EQUALS;
  }
  return at;
}
