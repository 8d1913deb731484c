/** The string library, which also provides string methods such as `("x"):upper()`. */

import { lowerText, upperText } from "../../base/bytes.ts";
import { reverseText } from "../../base/text.ts";
import { spend } from "../budget.ts";
import { NONE } from "../call.ts";
import { fail, failArgument } from "../errors.ts";
import { claim, inParts } from "../memory.ts";
import { STRING_METATABLE } from "../metatable.ts";
import type { LuaResult, LuaTable, LuaValue } from "../table.ts";
import { functionArgument, intArgument, integerArgument, textArgument } from "./arguments.ts";
import { format } from "./format.ts";
import { libraryTable } from "./library.ts";
import { find, gmatch, gsub, match } from "./search.ts";

/** Values that fit on Lua's stack. */
const RESULTS_MAX = 7997;
/** Characters produced per budget step. */
const STEP_CHARACTERS = 64;

function sub(text: LuaValue, from: LuaValue, to: LuaValue): string {
  const whole = textArgument(text, 1);
  const start = position(integerArgument(from, 2), whole.length);
  const end = position(integerArgument(to, 3, -1), whole.length);
  return start <= end ? whole.slice(Math.max(start, 1) - 1, end) : "";
}

/** Negative positions count from the end. */
function position(n: number, length: number): number {
  return n < 0 ? Math.max(n + length + 1, 0) : n;
}

function byte(text: LuaValue, from: LuaValue, to: LuaValue): LuaResult {
  const whole = textArgument(text, 1);
  const first = position(integerArgument(from, 2, 1), whole.length);
  const last = Math.min(position(integerArgument(to, 3, first), whole.length), whole.length);
  const start = Math.max(first, 1);
  if (start > last) return NONE;
  if (start === last) return whole.charCodeAt(start - 1);
  if (last - start >= RESULTS_MAX) fail("stack overflow (string slice too long)");
  return Array.from({ length: last - start + 1 }, (_, i) => whole.charCodeAt(start + i - 1));
}

function char(...values: LuaValue[]): string {
  const bytes = values.map((value, i) => {
    const byte = intArgument(value, i + 1);
    return byte >= 0 && byte <= 255 ? byte : failArgument(i + 1, "invalid value");
  });
  return String.fromCharCode(...bytes);
}

function rep(text: LuaValue, count: LuaValue): string {
  const part = textArgument(text, 1);
  const times = Math.max(intArgument(count, 2), 0);
  spend((part.length * times) / STEP_CHARACTERS);
  return part === "" ? "" : inParts(part.repeat(times));
}

function textToCopy(text: LuaValue): string {
  const whole = textArgument(text, 1);
  claim(2 * whole.length);
  return whole;
}

function reverse(text: LuaValue): string {
  const whole = textToCopy(text);
  spend(whole.length / STEP_CHARACTERS);
  return reverseText(whole);
}

/** There is no bytecode, so this returns a string that `loadstring` rejects. */
function dump(value: LuaValue): string {
  return functionArgument(value, 1).native === undefined
    ? "\x1bLua"
    : fail("unable to dump given function");
}

export const STRING: LuaTable = libraryTable({
  one: {
    char,
    dump,
    format,
    gmatch,
    gfind: gmatch,
    len: (text) => textArgument(text, 1).length,
    lower: (text) => lowerText(textToCopy(text)),
    rep,
    reverse,
    sub,
    upper: (text) => upperText(textToCopy(text)),
  },
  any: { byte, find, gsub, match },
});

STRING_METATABLE.set("__index", STRING);
STRING_METATABLE.isReadonly = true;
