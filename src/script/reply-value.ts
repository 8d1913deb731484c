/**
 * The reply of a command as a value for the script that called it. RESP3 has kinds of values that
 * Lua has not: those become tables with one field, which `answer.ts` turns back.
 */

import { integerOf } from "../api/reply-decoder.ts";
import { latin1 } from "../base/bytes.ts";
import { ARRAY, BULK, ElementReader, INTEGER, NO_REPLY, STATUS } from "../base/element-reader.ts";
import { claim } from "../lua/memory.ts";
import { parseNumber } from "../lua/number-text.ts";
import { LuaTable, type LuaValue } from "../lua/table.ts";
import type { Reply } from "../protocol/reply.ts";

/** Shared by all calls, since reading never yields. */
const reader = new ElementReader();

/** Reads the one reply that was written, and forgets it. */
export function takeValue(reply: Reply): LuaValue {
  try {
    claim(reply.length + reply.sharedBytes);
    reader.open(reply.buffer);
    return new LuaReplyReader(reply).value();
  } finally {
    reader.open(NO_REPLY);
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
  /** Pieces beside the buffer that have been read. */
  #pieces = 0;

  constructor(reply: Reply) {
    this.#reply = reply;
  }

  value(): LuaValue {
    reader.readLine();
    const { bytes, count, end, mark, start } = reader;
    if (count < 0) return false;
    if (mark === BULK) return this.#bytes(count);
    if (mark === INTEGER) return Number(integerOf(bytes, start, end));
    if (mark === ARRAY) return LuaTable.of(this.#list(count));
    const line = latin1(bytes, start, end);
    if (mark === STATUS) return LuaTable.record(["ok", line]);
    return this.#other(String.fromCharCode(mark), line);
  }

  #other(mark: string, line: string): LuaValue {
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

  /** A string and its line end. What lies beside the buffer has its place between both. */
  #bytes(count: number): string {
    const { buffer, shared } = this.#reply;
    if (shared.length === 0) {
      const start = reader.at;
      reader.at += count + 2;
      return latin1(buffer, start, start + count);
    }
    let text = "";
    while (text.length < count) {
      const piece = shared[this.#pieces];
      if (piece !== undefined && piece.before === reader.at) {
        text += latin1(piece.source, piece.start, piece.end);
        this.#pieces++;
        continue;
      }
      const rest = reader.at + count - text.length;
      const end = piece === undefined ? rest : Math.min(rest, piece.before);
      text += latin1(buffer, reader.at, end);
      reader.at = end;
    }
    reader.at += 2;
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
