/**
 * What a script returned, or its error, as a reply. Tables say what they are by a field: `err`,
 * `ok`, `double`, `big_number`, `verbatim_string`, `map`, `set`; all others are arrays up to the
 * first nil.
 */

import { singleLine } from "../base/text.ts";
import { TEXT_BYTES_MAX } from "../limits.ts";
import type { LuaError } from "../lua/errors.ts";
import { plainText } from "../lua/library/base.ts";
import { claimText } from "../lua/memory.ts";
import { toText } from "../lua/operate.ts";
import { LuaTable, type LuaValue } from "../lua/table.ts";
import type { Reply } from "../protocol/reply.ts";

/** Redis keeps a table on Lua's stack for each level, and has room for so many. */
const DEPTH_MAX = 7995;
const RECURSION_MAX = 16;
const TOO_DEEP = "ERR reached lua stack limit";
const QUORUM_REFUSAL =
  /^(?:MISDIRECTED writer is|QUIESCED migrating to|NOREPLICAS [a-z ]+ lost quorum;) /;
const INT64 = 2 ** 63;

/**
 * Writes a value. `proto` is the protocol that the script chose by `redis.setresp`, which decides
 * what its booleans are; the client's own decides the rest. Tables may be nested deeper than the
 * stack allows for calls, so that what is still to be written stands in a list.
 */
export function writeValue(reply: Reply, value: LuaValue, proto: number): void {
  writeAtDepth(reply, value, proto, 0);
}

function writeAtDepth(reply: Reply, value: LuaValue, proto: number, depth: number): void {
  if (!(value instanceof LuaTable)) {
    writeScalar(reply, value, proto);
  } else if (value.isList && depth < RECURSION_MAX) {
    const { array } = value;
    reply.array(array.length);
    for (let i = 0; i < array.length && !reply.isOverflown; i++)
      writeAtDepth(reply, array[i], proto, depth + 1);
  } else {
    writeNested(reply, value, proto, depth);
  }
}

function writeNested(reply: Reply, value: LuaTable, proto: number, firstDepth: number): void {
  const values: LuaValue[] = [value];
  const depths: number[] = [firstDepth];
  while (values.length > 0 && !reply.isOverflown) {
    const next = values.pop();
    const depth = depths.pop()!;
    if (depth >= DEPTH_MAX) reply.error(TOO_DEEP);
    else if (next instanceof LuaTable) {
      const parts = writeHead(reply, next);
      for (let i = parts.length - 1; i >= 0; i--) {
        values.push(parts[i]);
        depths.push(depth + 1);
      }
    } else writeScalar(reply, next, proto);
  }
}

function writeScalar(reply: Reply, value: LuaValue, proto: number): void {
  if (typeof value === "string") reply.text(claimText(value));
  else if (typeof value === "number") writeInteger(reply, value);
  else if (typeof value !== "boolean") reply.nil();
  else if (proto === 3) reply.boolean(value);
  else if (value) reply.integer(1);
  else reply.nil();
}

/** Cuts a number to 64 bits; what has no place there is the smallest one. */
function writeInteger(reply: Reply, value: number): void {
  if (Number.isSafeInteger(Math.trunc(value))) {
    reply.integer(Math.trunc(value) + 0);
    return;
  }
  const integer = value >= -INT64 && value < INT64 ? BigInt(Math.trunc(value)) : -(2n ** 63n);
  reply.int64(Number(integer >> 32n), Number(BigInt.asIntN(32, integer)));
}

/** Writes a table that is a whole reply, or the head of one, whose parts it returns. */
function writeHead(reply: Reply, table: LuaTable): LuaValue[] {
  const error = table.get("err");
  if (typeof error === "string") {
    writeError(reply, claimText(error), isCounted(table));
    return [];
  }
  const status = table.get("ok");
  const double = table.get("double");
  const bigNumber = table.get("big_number");
  const verbatim = table.get("verbatim_string");
  if (typeof status === "string") reply.simple(oneLine(claimText(status)));
  else if (typeof double === "number") reply.double(double);
  else if (typeof bigNumber === "string") reply.bigNumber(singleLine(claimText(bigNumber)));
  else if (verbatim instanceof LuaTable && writeVerbatim(reply, verbatim)) return [];
  else return writeAggregate(reply, table);
  return [];
}

function writeVerbatim(reply: Reply, verbatim: LuaTable): boolean {
  const format = verbatim.get("format");
  const text = verbatim.get("string");
  if (typeof format !== "string" || typeof text !== "string") return false;
  reply.verbatim(claimText(text), claimText(format).slice(0, 3).padEnd(3, "\0"));
  return true;
}

function writeAggregate(reply: Reply, table: LuaTable): LuaValue[] {
  const map = table.get("map");
  const set = table.get("set");
  const parts: LuaValue[] = [];
  if (map instanceof LuaTable) {
    for (let place = map.nextPlace(-1); place >= 0; place = map.nextPlace(place)) {
      parts.push(map.keyAt(place), map.valueAt(place));
    }
    reply.map(parts.length / 2);
  } else if (set instanceof LuaTable) {
    for (let place = set.nextPlace(-1); place >= 0; place = set.nextPlace(place)) {
      parts.push(set.keyAt(place));
    }
    reply.set(parts.length);
  } else {
    for (let element = table.get(1); element !== undefined; element = table.get(parts.length + 1)) {
      parts.push(element);
    }
    reply.array(parts.length);
  }
  return parts;
}

/**
 * Like `writeValue`, for a script's result. A client may repeat a write that a quorum has refused.
 * So an error that reads like such a refusal gets the script's name, as a raised one does.
 */
export function writeResult(reply: Reply, value: LuaValue, proto: number, name: string): void {
  const error = value instanceof LuaTable && !value.isList ? value.get("err") : undefined;
  if (typeof error !== "string" || !QUORUM_REFUSAL.test(error)) writeValue(reply, value, proto);
  else
    writeError(reply, `${oneLine(claimText(error))} script: ${name}`, isCounted(value as LuaTable));
}

function isCounted(error: LuaTable): boolean {
  return error.get("ignore_error_stats_update") === true;
}

/** An error that ended a script; `name` is its SHA-1 or the function's name. */
export function writeScriptError(reply: Reply, error: LuaError, name: string, note = ""): void {
  const { value, source, line } = error;
  const at = ` script: ${name}, on ${source}:${line}.${note}`;
  if (!(value instanceof LuaTable)) {
    writeError(reply, `ERR ${plainText(value).slice(0, TEXT_BYTES_MAX)}${at}`, false);
    return;
  }
  // Redis 7.0 and 7.4 crash for a table without a text.
  const text = toText(value.get("err")) ?? "ERR execution failure";
  writeError(reply, text.slice(0, TEXT_BYTES_MAX) + at, isCounted(value));
}

/** The errors of a failed command were counted when it failed. */
function writeError(reply: Reply, text: string, wasCounted: boolean): void {
  const { errors, lastErrorCode } = reply;
  reply.error(text.split("\0", 1)[0]!);
  if (!wasCounted) return;
  reply.errors = errors;
  reply.lastErrorCode = lastErrorCode;
}

function oneLine(text: string): string {
  if (text === "OK") return text;
  return singleLine(text.split("\0", 1)[0]!);
}
