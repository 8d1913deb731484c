/** Reads and writes `t[key]`, with metatables. `site` is the source location for errors. */

import { callBack, first } from "./call.ts";
import { fail, failType } from "./errors.ts";
import { handlerOf, typeOf } from "./metatable.ts";
import { LuaTable, type LuaValue } from "./table.ts";

/** Longest chain of `__index` or `__newindex` tables that is followed. */
const CHAIN_MAX = 100;

export function index(object: LuaValue, key: LuaValue, site: number): LuaValue {
  if (object instanceof LuaTable) {
    const value = object.get(key);
    if (value !== undefined || object.meta === undefined) return value;
  }
  return indexByHandler(object, key, site);
}

function indexByHandler(object: LuaValue, key: LuaValue, site: number): LuaValue {
  let from = object;
  for (let i = 0; i < CHAIN_MAX; i++) {
    const handler = handlerOf(from, "__index");
    if (from instanceof LuaTable) {
      const value = from.get(key);
      if (value !== undefined || handler === undefined) return value;
    } else if (handler === undefined) failType("index", typeOf(from), site);
    if (typeof handler === "function") return first(callBack(site, handler, from, key));
    from = handler;
  }
  return fail("loop in gettable", site);
}

export function setIndex(object: LuaValue, key: LuaValue, value: LuaValue, site: number): void {
  if (object instanceof LuaTable && object.meta === undefined) setRaw(object, key, value, site);
  else setByHandler(object, key, value, site);
}

function setByHandler(object: LuaValue, key: LuaValue, value: LuaValue, site: number): void {
  let to = object;
  for (let i = 0; i < CHAIN_MAX; i++) {
    const handler = handlerOf(to, "__newindex");
    if (to instanceof LuaTable) {
      // As in Lua, the key is given a node even if the metamethod handles the assignment.
      const isThere = handler !== undefined && to.get(key) !== undefined;
      setRaw(to, key, isThere || handler === undefined ? value : undefined, site);
      if (isThere || handler === undefined) return;
    } else if (handler === undefined) failType("index", typeOf(to), site);
    if (typeof handler === "function") {
      callBack(site, handler, to, key, value);
      return;
    }
    to = handler;
  }
  fail("loop in settable", site);
}

/** Sets a key without asking metatables. */
export function setRaw(table: LuaTable, key: LuaValue, value: LuaValue, site: number): void {
  if (table.isReadonly) fail("Attempt to modify a readonly table", site);
  if (key === undefined) fail("table index is nil", site);
  // Only NaN differs from itself.
  // biome-ignore lint/suspicious/noSelfCompare: faster than Number.isNaN, which takes any value
  if (key !== key) fail("table index is NaN", site);
  table.set(key, value);
}
