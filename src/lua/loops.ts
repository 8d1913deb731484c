/** What the loops of compiled code need. */

import { callable } from "./call.ts";
import { fail, failArgumentType, NATIVE } from "./errors.ts";
import { handlerOf, typeOf } from "./metatable.ts";
import { toNumber } from "./operate.ts";
import { type LuaFunction, LuaTable, type LuaValue, NO_KEY } from "./table.ts";

/** The limit of `for i = from, limit`, when both are known to be numbers. */
export function limitOf(from: LuaValue, limit: LuaValue, site: number): number {
  if (toNumber(from) === undefined) fail("'for' initial value must be a number", site);
  return toNumber(limit) ?? fail("'for' limit must be a number", site);
}

export function stepOf(from: LuaValue, limit: LuaValue, step: LuaValue, site: number): number {
  limitOf(from, limit, site);
  return toNumber(step) ?? fail("'for' step must be a number", site);
}

/** Lua begins one step early and adds that again, which may not be the same. */
export function startOf(from: LuaValue, step: number): number {
  return toNumber(from)! - step + step;
}

/** The argument of `pairs` or `ipairs`. */
export function tableToLoop(value: LuaValue): LuaTable {
  return value instanceof LuaTable ? value : failArgumentType(1, "table", typeOf(value));
}

/** Where a traversal goes on after `key`, which was at `place`. */
export function placeAfter(table: LuaTable, key: LuaValue, place: number): number {
  const next = table.placeAfter(key, place);
  return next === NO_KEY ? fail("invalid key to 'next'", NATIVE) : next;
}

/** What a `for` calls for its values; Lua has no name for it if it cannot be called. */
export function iterator(value: LuaValue): LuaFunction {
  if (typeof value === "function") return value;
  if (handlerOf(value, "__call") !== undefined) return callable(value);
  return fail(`attempt to call a ${typeOf(value)} value`);
}
