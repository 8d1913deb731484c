/**
 * The reply of a command as a value for the script that called it. RESP3 has kinds of values that
 * Lua has not: those become tables with one field, which `answer.ts` turns back.
 */

import { latin1 } from "../base/bytes.ts";
import { claim } from "../lua/memory.ts";
import { parseNumber } from "../lua/number-text.ts";
import { LuaTable, type LuaValue } from "../lua/table.ts";
import type { Reply } from "../protocol/reply.ts";

const CR = 13;
const DOLLAR = 36;
const STAR = 42;
const PLUS = 43;
const MINUS = 45;
const ZERO = 48;
const COLON = 58;
const EXACT_DIGITS_MAX = 15;

/** Reads the one reply that was written, and forgets it. */
export function takeValue(reply: Reply): LuaValue {
  try {
    claim(reply.length + reply.sharedBytes);
    return new LuaReplyReader(reply).value();
  } finally {
    reply.discard();
  }
}

/** The table that a failed command gives; its error has been counted already. */
export function errorTable(text: string): LuaTable {
  const table = new LuaTable();
  table.set("err", text.includes(" ") ? text : `ERR ${text}`);
  table.set("ignore_error_stats_update", true);
  return table;
}

class LuaReplyReader {
  readonly #reply: Reply;
  #at = 0;
  /** Pieces beside the buffer that have been read. */
  #pieces = 0;

  constructor(reply: Reply) {
    this.#reply = reply;
  }

  value(): LuaValue {
    const mark = this.#reply.buffer[this.#at++]!;
    if (mark === COLON) return this.#integer();
    if (mark === PLUS) return LuaTable.record(["ok", this.#line()]);
    if (mark !== DOLLAR && mark !== STAR) return this.#other(String.fromCharCode(mark));
    const count = this.#integer();
    if (count < 0) return false;
    return mark === DOLLAR ? this.#bytes(count) : LuaTable.of(this.#list(count));
  }

  #other(mark: string): LuaValue {
    const line = this.#line();
    switch (mark) {
      case "-":
        return errorTable(line);
      case "%":
        return LuaTable.record(["map", this.#map(Number(line))]);
      case "~":
        return LuaTable.record(["set", this.#set(Number(line))]);
      case "_":
        return undefined;
      case "#":
        return line === "t";
      case ",":
        return LuaTable.record(["double", parseNumber(line)]);
      case "(":
        return LuaTable.record(["big_number", line]);
      case "=":
        return LuaTable.record(["verbatim_string", this.#verbatim(Number(line))]);
      case "|":
        // Attributes are not for scripts: the reply is after them.
        this.#list(2 * Number(line));
        return this.value();
      default:
        throw new Error(`a reply cannot begin with ${JSON.stringify(mark)}`);
    }
  }

  /** The rest of a line as an integer, rounded beyond 2^53. */
  #integer(): number {
    const { buffer } = this.#reply;
    const isNegative = buffer[this.#at] === MINUS;
    const start = isNegative ? this.#at + 1 : this.#at;
    let value = 0;
    let at = start;
    for (; buffer[at] !== CR; at++) value = value * 10 + (buffer[at]! - ZERO);
    if (at - start > EXACT_DIGITS_MAX) return Number(this.#line());
    this.#at = at + 2;
    return isNegative ? -value : value;
  }

  #line(): string {
    const { buffer } = this.#reply;
    const start = this.#at;
    let end = start;
    while (buffer[end] !== CR) end++;
    this.#at = end + 2;
    return latin1(buffer, start, end);
  }

  /** A string and its line end. What lies beside the buffer has its place between both. */
  #bytes(count: number): string {
    const { buffer, shared } = this.#reply;
    if (shared.length === 0) {
      const start = this.#at;
      this.#at += count + 2;
      return latin1(buffer, start, start + count);
    }
    let text = "";
    while (text.length < count) {
      const piece = shared[this.#pieces];
      if (piece !== undefined && piece.before === this.#at) {
        text += latin1(piece.source, piece.start, piece.end);
        this.#pieces++;
        continue;
      }
      const rest = this.#at + count - text.length;
      const end = piece === undefined ? rest : Math.min(rest, piece.before);
      text += latin1(buffer, this.#at, end);
      this.#at = end;
    }
    this.#at += 2;
    return text;
  }

  #list(count: number): LuaValue[] {
    const values: LuaValue[] = [];
    while (values.length < count) values.push(this.value());
    return values;
  }

  #map(count: number): LuaTable {
    const table = new LuaTable();
    for (let i = 0; i < count; i++) {
      const key = this.value();
      table.set(key, this.value());
    }
    return table;
  }

  #set(count: number): LuaTable {
    const table = new LuaTable();
    for (let i = 0; i < count; i++) table.set(this.value(), true);
    return table;
  }

  #verbatim(count: number): LuaTable {
    const text = this.#bytes(count);
    const table = new LuaTable();
    table.set("string", text.slice(4));
    table.set("format", text.slice(0, 3));
    return table;
  }
}
