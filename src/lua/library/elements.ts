/** The table library, except `sort`. */

import { TextBuilder } from "../../base/text.ts";
import { setRaw } from "../access.ts";
import { spend } from "../budget.ts";
import { callBack, first, NONE } from "../call.ts";
import { fail, NATIVE } from "../errors.ts";
import { claim } from "../memory.ts";
import { typeOf } from "../metatable.ts";
import { toText } from "../operate.ts";
import { type LuaResult, type LuaTable, type LuaValue, NO_KEY } from "../table.ts";
import { functionArgument, intArgument, tableArgument, textArgument } from "./arguments.ts";

export function setElement(table: LuaTable, i: number, value: LuaValue): void {
  setRaw(table, i, value, NATIVE);
}

export function insert(...values: LuaValue[]): LuaResult {
  const table = tableArgument(values[0], 1);
  const end = table.length + 1;
  if (values.length === 2) {
    setElement(table, end, values[1]);
    return NONE;
  }
  if (values.length !== 3) fail("wrong number of arguments to 'insert'");
  const at = intArgument(values[1], 2);
  for (let i = Math.max(end, at); i > at; i--) {
    spend(1);
    setElement(table, i, table.get(i - 1));
  }
  setElement(table, at, values[2]);
  return NONE;
}

export function remove(value: LuaValue, position: LuaValue): LuaResult {
  const table = tableArgument(value, 1);
  const end = table.length;
  const at = intArgument(position, 2, end);
  if (at < 1 || at > end) return NONE;
  const removed = table.get(at);
  for (let i = at; i < end; i++) {
    spend(1);
    setElement(table, i, table.get(i + 1));
  }
  setElement(table, end, undefined);
  return removed;
}

export function concat(value: LuaValue, separator: LuaValue, from: LuaValue, to: LuaValue): string {
  const between = textArgument(separator, 2, "");
  const table = tableArgument(value, 1);
  const last = intArgument(to, 4, table.length);
  const result = new TextBuilder();
  let bytes = 0;
  for (let i = intArgument(from, 3, 1); i <= last; i++) {
    spend(1);
    const element = table.get(i);
    const text = toText(element);
    if (text === undefined) {
      fail(`invalid value (${typeOf(element)}) at index ${i} in table for 'concat'`);
    }
    claim(text.length + between.length);
    bytes += text.length + between.length;
    result.add(i < last ? text + between : text);
  }
  claim(bytes);
  return result.text();
}

/** Calls a function with each key and value until it returns something. */
export function foreach(value: LuaValue, visitor: LuaValue): LuaResult {
  const table = tableArgument(value, 1);
  const visit = functionArgument(visitor, 2);
  for (let place = table.nextPlace(-1); place >= 0;) {
    const key = table.keyAt(place);
    const answer = first(callBack(NATIVE, visit, key, table.valueAt(place)));
    if (answer !== undefined) return answer;
    place = table.placeAfter(key, place);
    if (place === NO_KEY) fail("invalid key to 'next'", NATIVE);
  }
  return NONE;
}

export function foreachi(value: LuaValue, visitor: LuaValue): LuaResult {
  const table = tableArgument(value, 1);
  const count = table.length;
  const visit = functionArgument(visitor, 2);
  for (let i = 1; i <= count; i++) {
    const answer = first(callBack(NATIVE, visit, i, table.get(i)));
    if (answer !== undefined) return answer;
  }
  return NONE;
}

/** The largest number among the keys. */
export function maxn(value: LuaValue): number {
  const table = tableArgument(value, 1);
  let most = 0;
  for (let place = table.nextPlace(-1); place >= 0; place = table.nextPlace(place)) {
    spend(1);
    const key = table.keyAt(place);
    if (typeof key === "number" && key > most) most = key;
  }
  return most;
}

export function getn(value: LuaValue): number {
  return tableArgument(value, 1).length;
}

export function setn(value: LuaValue): never {
  tableArgument(value, 1);
  return fail("'setn' is obsolete");
}
