/**
 * Checks JSON text and brings it into normal form, which is what Redis prints: no whitespace, the
 * fewest escapes, integers of 64 bits as they are, other numbers as `floatText` has them, and each
 * name once per object. Text that is in this form already is not copied.
 *
 * `JSON.parse` would lose `1.0`, integers beyond 2^53 and the order of numeric names.
 */
import { type ByteRange, scratchRange } from "../base/byte-range.ts";
import { hexDigit, latin1, toBinary } from "../base/bytes.ts";
import { reasonOf, refuse } from "../base/refuse.ts";
import { claim } from "../base/working-memory.ts";
import { JSON_BYTES_MAX, JSON_DEPTH_MAX } from "../limits.ts";
import {
  BACKSLASH,
  CLOSE_ARRAY,
  CLOSE_OBJECT,
  COLON,
  COMMA,
  isDigit,
  LETTER_E,
  LETTER_F,
  LETTER_N,
  LETTER_T,
  LETTER_U,
  MINUS,
  OPEN_ARRAY,
  OPEN_OBJECT,
  opens,
  PLUS,
  POINT,
  QUOTE,
  ZERO,
} from "./characters.ts";
import { EXACT_DIGITS, firstChild, membersAt, NONE, nextChild, valueEnd } from "./read.ts";
import {
  ESCAPE_LETTERS,
  ESCAPED,
  escapeString,
  floatText,
  NOT_UTF8,
  sequenceLength,
} from "./scalars.ts";
import { TextBuffer, tooLong } from "./text-buffer.ts";

export const TOO_DEEP = "recursion limit exceeded";
const END = -1;
const NEWLINE = 10;
/** The names of a wider object are compared by sorting. */
const PAIRWISE_NAMES_MAX = 64;
const HASHES_KEPT = 1024;

class Normalizer {
  readonly #input: ByteRange = scratchRange();
  #at = 0;
  /** The normal form of the input before `#copied`; null while both are the same. */
  #output: TextBuffer | null = null;
  #copied = 0;
  /** A stack with the hashes of the names of all open objects. */
  #hashes = new Int32Array(HASHES_KEPT);
  #names = 0;
  #mayRepeatNames = false;

  run(source: Uint8Array, start: number, end: number): ByteRange {
    const input = this.#input;
    input.source = source;
    input.start = this.#at = this.#copied = start;
    input.end = end;
    this.#value(0);
    if (this.#peek() !== END) this.#fail("trailing characters");
    this.#output?.copy(source, this.#copied, end);
    const doc = this.#output ?? { source, start, end };
    if (doc.end - doc.start > JSON_BYTES_MAX) refuse(tooLong());
    if (!this.#mayRepeatNames) return doc;
    const unique = new TextBuffer(doc.end - doc.start);
    writeUnique(doc, doc.start, unique);
    return unique;
  }

  reset(): void {
    this.#output = null;
    this.#names = 0;
    this.#mayRepeatNames = false;
    if (this.#hashes.length > HASHES_KEPT) this.#hashes = new Int32Array(HASHES_KEPT);
  }

  #fail(problem: string, at: number = this.#at): never {
    const { source, start, end } = this.#input;
    let line = 1;
    let column = 0;
    for (let i = start; i <= at && i < end; i++) {
      if (source[i] === NEWLINE) line++;
      column = source[i] === NEWLINE ? 0 : column + 1;
    }
    refuse(`${problem} at line ${line} column ${column}`);
  }

  #replace(from: number, to: number, text: string): void {
    const { source, start, end } = this.#input;
    this.#output ??= new TextBuffer(end - start);
    this.#output.copy(source, this.#copied, from);
    if (text !== "") this.#output.add(text);
    this.#copied = to;
  }

  #byte(at: number): number {
    return at < this.#input.end ? this.#input.source[at]! : END;
  }

  /** The next byte that is not whitespace. */
  #peek(): number {
    const byte = this.#byte(this.#at);
    return byte > 32 ? byte : this.#dropWhitespace(byte);
  }

  #dropWhitespace(byte: number): number {
    const from = this.#at;
    while (byte === 32 || byte === NEWLINE || byte === 13 || byte === 9)
      byte = this.#byte(++this.#at);
    if (this.#at > from) this.#replace(from, this.#at, "");
    return byte;
  }

  #value(depth: number): void {
    const byte = this.#peek();
    if (byte === QUOTE) this.#string();
    else if (isDigit(byte) || byte === MINUS) this.#number();
    else if (opens(byte)) this.#container(byte === OPEN_OBJECT, depth + 1);
    else if (byte === LETTER_T) this.#word("true");
    else if (byte === LETTER_F) this.#word("false");
    else if (byte === LETTER_N) this.#word("null");
    else this.#failValue("expected value", this.#at);
  }

  #failValue(problem: string, at: number): never {
    this.#fail(at < this.#input.end ? problem : "EOF while parsing a value", at);
  }

  #word(word: string): void {
    for (let i = 0; i < word.length; i++, this.#at++)
      if (this.#byte(this.#at) !== word.charCodeAt(i)) this.#failValue("expected ident", this.#at);
  }

  #container(isObject: boolean, depth: number): void {
    if (depth > JSON_DEPTH_MAX) this.#fail(TOO_DEEP);
    const close = isObject ? CLOSE_OBJECT : CLOSE_ARRAY;
    const firstName = this.#names;
    this.#at++;
    for (let count = 0, byte = this.#peek(); byte !== close; count++, byte = this.#peek()) {
      if (byte === END) this.#fail(`EOF while parsing ${isObject ? "an object" : "a list"}`);
      if (count > 0) {
        if (byte !== COMMA) this.#fail(`expected \`,\` or \`${isObject ? "}" : "]"}\``);
        this.#at++;
        if (this.#peek() === close) this.#fail("trailing comma");
      }
      if (isObject) this.#name();
      this.#value(depth);
    }
    this.#at++;
    this.#mayRepeatNames ||= hasRepeats(this.#hashes, firstName, this.#names);
    this.#names = firstName;
  }

  #name(): void {
    const from = this.#at;
    if (this.#byte(from) !== QUOTE) this.#failValue("key must be a string", from);
    this.#string();
    // The hash is of the name as it was written, which an escape can disguise.
    if (this.#copied > from) this.#mayRepeatNames = true;
    const { source } = this.#input;
    let hash = 0;
    for (let i = from, end = this.#at - 1; i < end; i++)
      hash = Math.imul(hash ^ source[i]!, 0x01000193);
    if (this.#names === this.#hashes.length) {
      claim(8 * this.#names);
      const larger = new Int32Array(2 * this.#names);
      larger.set(this.#hashes);
      this.#hashes = larger;
    }
    this.#hashes[this.#names++] = hash;
    const byte = this.#peek();
    if (byte !== COLON) this.#fail(byte === END ? "EOF while parsing an object" : "expected `:`");
    this.#at++;
  }

  #string(): void {
    const { source, end } = this.#input;
    for (let i = this.#at + 1; i < end;) {
      const byte = source[i]!;
      if (byte === QUOTE) {
        this.#at = i + 1;
        return;
      }
      if (byte === BACKSLASH) i = this.#escape(i);
      else if (byte >= 32 && byte < 128) i++;
      else if (byte >= 128) i += sequenceLength(source, i, end) || refuse(NOT_UTF8);
      else this.#fail("control character (\\u0000-\\u001F) found while parsing a string", i);
    }
    this.#stringByte(end);
  }

  #stringByte(at: number): number {
    const byte = this.#byte(at);
    return byte === END ? this.#fail("EOF while parsing a string", at) : byte;
  }

  /** Returns the end of the escape. */
  #escape(at: number): number {
    const letter = this.#stringByte(at + 1);
    if (letter !== LETTER_U) {
      const meant = ESCAPED[ESCAPE_LETTERS.indexOf(String.fromCharCode(letter))];
      if (meant === undefined) this.#fail("invalid escape", at + 1);
      if (meant === "/") this.#replace(at, at + 1, "");
      return at + 2;
    }
    const lone = "lone leading surrogate in hex escape";
    const unit = this.#hex(at + 2);
    let text = String.fromCharCode(unit);
    let end = at + 6;
    if ((unit & 0xfc00) === 0xdc00) this.#fail(lone, end - 1);
    if ((unit & 0xfc00) === 0xd800) {
      if (this.#stringByte(end++) !== BACKSLASH || this.#stringByte(end++) !== LETTER_U)
        this.#fail("unexpected end of hex escape", end - 1);
      const low = this.#hex(end);
      end += 4;
      if ((low & 0xfc00) !== 0xdc00) this.#fail(lone, end - 1);
      text += String.fromCharCode(low);
    }
    this.#replace(at, end, unit < 128 ? escapeString(text) : toBinary(text));
    return end;
  }

  #hex(at: number): number {
    let unit = 0;
    for (let i = at; i < at + 4; i++) unit = (unit << 4) | hexDigit(this.#stringByte(i));
    return unit < 0 ? this.#fail("invalid escape", at + 3) : unit;
  }

  /** Returns the end of one or more digits. */
  #digits(from: number): number {
    const { source, end } = this.#input;
    let i = from;
    while (i < end && isDigit(source[i]!)) i++;
    return i > from ? i : this.#failValue("invalid number", i);
  }

  #number(): void {
    const { source } = this.#input;
    const from = this.#at;
    const first = source[from] === MINUS ? from + 1 : from;
    const point = this.#digits(first);
    if (source[first] === ZERO && point > first + 1) this.#fail("invalid number", first + 1);
    let end = this.#byte(point) === POINT ? this.#digits(point + 1) : point;
    const hasExponent = (this.#byte(end) | 32) === LETTER_E;
    if (hasExponent) {
      const sign = this.#byte(end + 1);
      end = this.#digits(sign === PLUS || sign === MINUS ? end + 2 : end + 1);
    }
    this.#at = end;
    if (
      end === point
        ? isInteger(source, from, end)
        : !hasExponent && isShortest(source, first, point, end)
    )
      return;
    const written = latin1(source, from, Math.min(end, from + JSON_BYTES_MAX));
    const x = Number(written);
    if (!Number.isFinite(x) || written.length < end - from)
      this.#fail("number out of range", end - 1);
    const normal = floatText(x);
    if (normal !== written) this.#replace(from, end, normal);
  }
}

/** True if the digits fit 64 bits, with or without a sign, and are not `-0`. */
function isInteger(source: Uint8Array, start: number, end: number): boolean {
  const isNegative = source[start] === MINUS;
  if (end - start !== 20) return end - start < 20 && !(isNegative && source[start + 1] === ZERO);
  return (
    latin1(source, start, end) <= (isNegative ? "-9223372036854775808" : "18446744073709551615")
  );
}

/** True if `floatText` is sure to print this decimal fraction as it is. */
function isShortest(source: Uint8Array, first: number, point: number, end: number): boolean {
  if (end - first - 1 > EXACT_DIGITS) return false;
  if (source[end - 1] === ZERO) return end === point + 2;
  if (source[first] !== ZERO) return true;
  let significant = point + 1;
  while (source[significant] === ZERO) significant++;
  return significant - point <= 5;
}

function hasRepeats(hashes: Int32Array, start: number, end: number): boolean {
  if (end - start > PAIRWISE_NAMES_MAX)
    return hashes
      .subarray(start, end)
      .sort()
      .some((hash, i, sorted) => hash === sorted[i + 1]);
  for (let i = start + 1; i < end; i++)
    for (let j = start; j < i; j++) if (hashes[i] === hashes[j]) return true;
  return false;
}

/** A repeated name keeps its first place and its last value. */
function writeUnique(doc: ByteRange, at: number, to: TextBuffer): void {
  const first = firstChild(doc, at);
  if (first === NONE) {
    to.copy(doc.source, at, valueEnd(doc, at));
  } else if (doc.source[at] === OPEN_ARRAY) {
    for (let child = first; child !== NONE; child = nextChild(doc, at, child)) {
      to.add(child === first ? "[" : ",");
      writeUnique(doc, child, to);
    }
    to.add("]");
  } else {
    let separator = "{";
    for (const [name, child] of membersAt(doc, at)) {
      to.add(`${separator}${name}:`);
      writeUnique(doc, child, to);
      separator = ",";
    }
    to.add("}");
  }
}

const normalizer = new Normalizer();

/** The document that the text spells, which may be the same bytes; or an error reply. */
export function normalize(source: Uint8Array, start: number, end: number): ByteRange | string {
  try {
    return normalizer.run(source, start, end);
  } catch (thrown) {
    return reasonOf(thrown);
  } finally {
    normalizer.reset();
  }
}
