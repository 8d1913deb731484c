/** `cjson.decode`: accepts JSON, plus any number that C's strtod accepts. */

import { latin1, writeLatin1 } from "../../base/bytes.ts";
import { spend } from "../budget.ts";
import { fail } from "../errors.ts";
import { parseNumber } from "../number-text.ts";
import { LuaTable, type LuaValue } from "../table.ts";
import { ARRAY_MARK, JSON_NULL, type JsonSettings } from "./json-settings.ts";

/** Token kinds, named as in error messages. Each punctuation character has its own. */
type Kind = "T_STRING" | "T_NUMBER" | "T_BOOLEAN" | "T_NULL" | "T_END" | "T_ERROR" | Symbol;
type Symbol = "T_OBJ_BEGIN" | "T_OBJ_END" | "T_ARR_BEGIN" | "T_ARR_END" | "T_COLON" | "T_COMMA";

/** Entries by the code of their character. */
function byCode<T>(entries: Readonly<Record<string, T>>): readonly (T | undefined)[] {
  return Array.from({ length: 256 }, (_, code) => entries[String.fromCharCode(code)]);
}

const SYMBOLS = byCode<Symbol>({
  "{": "T_OBJ_BEGIN",
  "}": "T_OBJ_END",
  "[": "T_ARR_BEGIN",
  "]": "T_ARR_END",
  ":": "T_COLON",
  ",": "T_COMMA",
});
const ESCAPES = byCode({ '"': 34, "\\": 92, "/": 47, b: 8, t: 9, n: 10, f: 12, r: 13 });
const WORDS: readonly (readonly [string, Kind, LuaValue])[] = [
  ["true", "T_BOOLEAN", true],
  ["false", "T_BOOLEAN", false],
  ["null", "T_NULL", JSON_NULL],
];

const QUOTE = 34;
const MINUS = 45;
const BACKSLASH = 92;
const LETTER_U = 117;
/** A string with escapes is decoded into this, a piece at a time. */
const piece = new Uint8Array(4096);
/** What one escape can add. */
const ESCAPED_BYTES_MAX = 4;

/** Ends at a quote, a backslash or a zero byte. */
const PLAIN = /[^"\\\0]*/y;
const NUMBER =
  /[-+]?(?:0x(?:[0-9a-f]+\.?[0-9a-f]*|\.[0-9a-f]+)(?:p[-+]?\d+)?|(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?|inf(?:inity)?|nan(?:\(\w*\))?)/iy;
/** Numbers that JSON does not have. */
const INVALID_NUMBER = /\+|-?(?:0[x\d]|inf|nan)/iy;

export class JsonReader {
  readonly #text: string;
  readonly #settings: JsonSettings;
  #at = 0;
  #depth = 0;
  /** The current token: what it is, where it begins, and its value. */
  #kind: Kind = "T_END";
  #start = 0;
  #value: LuaValue;
  #problem = "";

  constructor(text: string, settings: JsonSettings) {
    this.#text = text;
    this.#settings = settings;
  }

  read(): LuaValue {
    this.#next();
    const value = this.#readValue();
    this.#next();
    if (this.#kind !== "T_END") this.#expected("the end");
    return value;
  }

  #readValue(): LuaValue {
    switch (this.#kind) {
      case "T_STRING":
      case "T_NUMBER":
      case "T_BOOLEAN":
      case "T_NULL":
        return this.#value;
      case "T_OBJ_BEGIN":
        return this.#object();
      case "T_ARR_BEGIN":
        return this.#array();
      default:
        return this.#expected("value");
    }
  }

  #object(): LuaTable {
    this.#descend();
    const table = new LuaTable();
    this.#next();
    if (!this.#is("T_OBJ_END")) {
      for (;;) {
        if (!this.#is("T_STRING")) this.#expected("object key string");
        const key = this.#value;
        this.#next();
        if (!this.#is("T_COLON")) this.#expected("colon");
        this.#next();
        table.set(key, this.#readValue());
        this.#next();
        if (this.#is("T_OBJ_END")) break;
        if (!this.#is("T_COMMA")) this.#expected("comma or object end");
        this.#next();
      }
    }
    this.#depth--;
    return table;
  }

  #array(): LuaTable {
    this.#descend();
    const list: LuaValue[] = [];
    this.#next();
    if (!this.#is("T_ARR_END")) {
      for (;;) {
        list.push(this.#readValue());
        this.#next();
        if (this.#is("T_ARR_END")) break;
        if (!this.#is("T_COMMA")) this.#expected("comma or array end");
        this.#next();
      }
    }
    this.#depth--;
    const table = LuaTable.of(list);
    if (this.#settings.marksArrays) table.meta = LuaTable.record([ARRAY_MARK, true]);
    return table;
  }

  #is(kind: Kind): boolean {
    return this.#kind === kind;
  }

  #descend(): void {
    if (++this.#depth <= this.#settings.decodeDepth) return;
    fail(`Found too many nested data structures (${this.#depth}) at character ${this.#at}`);
  }

  #expected(what: string): never {
    const found = this.#kind === "T_ERROR" ? this.#problem : this.#kind;
    return fail(`Expected ${what} but found ${found} at character ${this.#start + 1}`);
  }

  /** Marks the token as an error at the current offset. */
  #refuse(problem: string): void {
    this.#kind = "T_ERROR";
    this.#start = this.#at;
    this.#problem = problem;
  }

  /** The code at an offset. The end of the text reads as a zero byte, as in C. */
  #codeAt(at: number): number {
    return at < this.#text.length ? this.#text.charCodeAt(at) : 0;
  }

  #next(): void {
    spend(1);
    let code = this.#codeAt(this.#at);
    while (code === 32 || code === 9 || code === 10 || code === 13) code = this.#codeAt(++this.#at);
    this.#start = this.#at;
    const symbol = SYMBOLS[code];
    if (code === 0) this.#kind = "T_END";
    else if (symbol !== undefined) {
      this.#kind = symbol;
      this.#at++;
    } else if (code === QUOTE) this.#string();
    else if (code === MINUS || (code >= 48 && code <= 57)) this.#number();
    else this.#word(String.fromCharCode(code));
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    return pattern.exec(this.#text)?.[0];
  }

  #word(character: string): void {
    const word = WORDS.find(([name]) => this.#text.startsWith(name, this.#at));
    if (word !== undefined) {
      this.#kind = word[1];
      this.#value = word[2];
      this.#at += word[0].length;
      return;
    }
    const mayBeNumber = this.#settings.decodeInvalidNumbers && /[iInN+]/.test(character);
    if (mayBeNumber && this.#match(INVALID_NUMBER) !== undefined) this.#number();
    else this.#refuse("invalid token");
  }

  #number(): void {
    const isAllowed =
      this.#settings.decodeInvalidNumbers || this.#match(INVALID_NUMBER) === undefined;
    const number = isAllowed ? this.#match(NUMBER) : undefined;
    if (number === undefined) {
      this.#refuse("invalid number");
      return;
    }
    this.#kind = "T_NUMBER";
    this.#value = parseNumber(number);
    this.#at += number.length;
  }

  #string(): void {
    const start = ++this.#at;
    PLAIN.lastIndex = start;
    PLAIN.test(this.#text);
    this.#at = PLAIN.lastIndex;
    const plain = this.#text.slice(start, this.#at);
    spend(plain.length >> 5);
    const rest = this.#codeAt(this.#at) === QUOTE ? "" : this.#unescape();
    if (rest === undefined) return;
    this.#at++;
    this.#kind = "T_STRING";
    this.#value = plain + rest;
  }

  /** Decodes up to the closing quote. Undefined if the string is refused. */
  #unescape(): string | undefined {
    let text = "";
    let length = 0;
    for (let code = this.#codeAt(this.#at); code !== QUOTE; code = this.#codeAt(this.#at)) {
      if (code === 0) return void this.#refuse("unexpected end of string");
      if (code === BACKSLASH) {
        length = this.#escape(length);
        if (length < 0) return undefined;
      } else {
        piece[length++] = code;
        this.#at++;
      }
      if (length + ESCAPED_BYTES_MAX <= piece.length) continue;
      text += latin1(piece, 0, length);
      spend(length >> 5);
      length = 0;
    }
    return text + latin1(piece, 0, length);
  }

  /** Adds an escape's bytes to `piece`. Returns its new length, or -1 if the escape is refused. */
  #escape(length: number): number {
    const letter = this.#codeAt(this.#at + 1);
    const byte = ESCAPES[letter];
    if (byte !== undefined) {
      piece[length] = byte;
      this.#at += 2;
      return length + 1;
    }
    const bytes = letter === LETTER_U ? this.#unicode() : undefined;
    if (bytes !== undefined) return writeLatin1(piece, length, bytes);
    this.#refuse(letter === LETTER_U ? "invalid unicode escape code" : "invalid escape code");
    return -1;
  }

  /** `\uXXXX`, or two of them for a character beyond 16 bits, as UTF-8. */
  #unicode(): string | undefined {
    const code = this.#hexadecimal(this.#at);
    if (code === undefined) return undefined;
    if ((code & 0xf800) !== 0xd800) {
      this.#at += 6;
      return utf8(code);
    }
    const low = this.#hexadecimal(this.#at + 6);
    if ((code & 0x400) !== 0 || low === undefined || (low & 0xfc00) !== 0xdc00) return undefined;
    this.#at += 12;
    return utf8(0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff));
  }

  #hexadecimal(at: number): number | undefined {
    const digits = /^\\u([0-9a-f]{4})$/i.exec(this.#text.slice(at, at + 6))?.[1];
    return digits === undefined ? undefined : Number.parseInt(digits, 16);
  }
}

/** Encodes a code point as UTF-8, even a lone surrogate. */
function utf8(code: number): string {
  const rest = (shift: number): number => ((code >> shift) & 0x3f) | 0x80;
  if (code < 0x80) return String.fromCharCode(code);
  if (code < 0x800) return String.fromCharCode(0xc0 | (code >> 6), rest(0));
  if (code < 0x10000) return String.fromCharCode(0xe0 | (code >> 12), rest(6), rest(0));
  return String.fromCharCode(0xf0 | (code >> 18), rest(12), rest(6), rest(0));
}
