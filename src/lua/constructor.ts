/** Tables as `{...}` makes them, with the sizes that Lua 5.1 gives them. */

import { fail } from "./errors.ts";
import { LuaTable, type LuaValue } from "./table.ts";

/** In place of a key: the value is the next element of the list. */
export const ELEMENT: LuaTable = new LuaTable();

/** Lua stores elements in groups of so many, each when the field after it begins. */
const GROUP = 50;

/** The sizes that Lua's code can name: all below 16, then those with four significant bits. */
export function roundedSize(count: number): number {
  let size = count;
  let shift = 0;
  for (; size >= 16; shift++) size = (size + 1) >> 1;
  return size << shift;
}

/** `{a, b, ...}`; `size` is that for the elements whose number is known beforehand. */
export function listTable(elements: LuaValue[], size: number): LuaTable {
  const table = new LuaTable();
  table.array = elements;
  table.size = Math.max(elements.length, size);
  return table;
}

/** Keys and values in turn, `count` of them elements, and at the end what a call returned. */
export function mixedTable(
  fields: readonly LuaValue[],
  count: number,
  rest: readonly LuaValue[] = [],
): LuaTable {
  const table = LuaTable.sized(roundedSize(count), roundedSize(fields.length / 2 - count));
  const elements: LuaValue[] = [];
  let stored = 0;
  const store = (): void => {
    table.reserve(elements.length);
    for (; stored < elements.length; stored++) table.set(stored + 1, elements[stored]);
  };
  for (let i = 0; i < fields.length; i += 2) {
    if (elements.length === stored + GROUP) store();
    if (fields[i] === ELEMENT) elements.push(fields[i + 1]);
    else table.set(fields[i], fields[i + 1]);
  }
  elements.push(...rest);
  store();
  return table;
}

/** Looks at a key when its value is there, as Lua does, and gives the value back. */
export function checkKey(key: LuaValue, value: LuaValue, site: number): LuaValue {
  if (key === undefined) fail("table index is nil", site);
  if (Number.isNaN(key)) fail("table index is NaN", site);
  return value;
}
