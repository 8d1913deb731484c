/**
 * The slow paths of operators. Compiled code inlines the common cases for numbers and strings.
 * `site` is the source location for errors.
 */

import { callBack, first } from "./call.ts";
import { fail, failType } from "./errors.ts";
import { claim, claimText, inParts } from "./memory.ts";
import { handlerOf, typeOf } from "./metatable.ts";
import { numberText, parseNumber } from "./number-text.ts";
import { LuaObject, LuaTable, type LuaValue } from "./table.ts";

/** The number that a value stands for in arithmetic, or undefined. */
export function toNumber(value: LuaValue): number | undefined {
  if (typeof value === "number") return value;
  return typeof value === "string" ? parseNumber(claimText(value)) : undefined;
}

/** The text that a string or number stands for, or undefined. */
export function toText(value: LuaValue): string | undefined {
  if (typeof value === "string") return value;
  return typeof value === "number" ? numberText(value) : undefined;
}

export function isTrue(value: LuaValue): boolean {
  return value !== undefined && value !== false;
}

type Operation = (a: number, b: number) => number;

function arithmetic(
  event: string,
  operation: Operation,
  a: LuaValue,
  b: LuaValue,
  site: number,
): LuaValue {
  const left = toNumber(a);
  const right = toNumber(b);
  if (left !== undefined && right !== undefined) return operation(left, right);
  const handler = handlerOf(a, event) ?? handlerOf(b, event);
  if (handler !== undefined) return first(callBack(site, handler, a, b));
  const isSecond = left !== undefined;
  return failType("perform arithmetic on", typeOf(isSecond ? b : a), site, isSecond);
}

const plus: Operation = (a, b) => a + b;
const minus: Operation = (a, b) => a - b;
const times: Operation = (a, b) => a * b;
const by: Operation = (a, b) => a / b;

export function modulo(a: number, b: number): number {
  return a - Math.floor(a / b) * b;
}

/** Matches C's pow: 1 to any power is 1, and 10^-5 is correctly rounded. */
export function power(a: number, b: number): number {
  if (a === 1 || (a === -1 && Math.abs(b) === Number.POSITIVE_INFINITY)) return 1;
  if (b < 0 && Number.isInteger(b)) {
    const inverse = a ** -b;
    if (Number.isSafeInteger(inverse)) return 1 / inverse;
  }
  return a ** b;
}

export function add(a: LuaValue, b: LuaValue, site: number): LuaValue {
  if (typeof a === "number" && typeof b === "number") return a + b;
  return arithmetic("__add", plus, a, b, site);
}

export function subtract(a: LuaValue, b: LuaValue, site: number): LuaValue {
  if (typeof a === "number" && typeof b === "number") return a - b;
  return arithmetic("__sub", minus, a, b, site);
}

export function multiply(a: LuaValue, b: LuaValue, site: number): LuaValue {
  if (typeof a === "number" && typeof b === "number") return a * b;
  return arithmetic("__mul", times, a, b, site);
}

export function divide(a: LuaValue, b: LuaValue, site: number): LuaValue {
  if (typeof a === "number" && typeof b === "number") return a / b;
  return arithmetic("__div", by, a, b, site);
}

export function remainder(a: LuaValue, b: LuaValue, site: number): LuaValue {
  if (typeof a === "number" && typeof b === "number") return modulo(a, b);
  return arithmetic("__mod", modulo, a, b, site);
}

export function raise(a: LuaValue, b: LuaValue, site: number): LuaValue {
  if (typeof a === "number" && typeof b === "number") return power(a, b);
  return arithmetic("__pow", power, a, b, site);
}

export function negate(a: LuaValue, site: number): LuaValue {
  return typeof a === "number" ? -a : arithmetic("__unm", (x) => -x, a, a, site);
}

export function lengthOf(a: LuaValue, site: number): LuaValue {
  if (a instanceof LuaTable || typeof a === "string") return a.length;
  const handler = handlerOf(a, "__len");
  if (handler !== undefined) return first(callBack(site, handler, a, undefined));
  return failType("get length of", typeOf(a), site);
}

export function concatenate(a: LuaValue, b: LuaValue, site: number): LuaValue {
  const left = toText(a);
  const right = toText(b);
  if (left !== undefined && right !== undefined) return inParts(left + right);
  const handler = handlerOf(a, "__concat") ?? handlerOf(b, "__concat");
  if (handler !== undefined) return first(callBack(site, handler, a, b));
  const isSecond = left !== undefined;
  return failType("concatenate", typeOf(isSecond ? b : a), site, isSecond);
}

export function isEqual(a: LuaValue, b: LuaValue, site: number): boolean {
  if (typeof a === "string" && typeof b === "string" && a.length === b.length) claim(2 * a.length);
  if (a === b) return true;
  const areTables = a instanceof LuaTable && b instanceof LuaTable;
  const areObjects = a instanceof LuaObject && b instanceof LuaObject && a.type === b.type;
  if (!areTables && !areObjects) return false;
  const handler = handlerOf(a, "__eq");
  if (handler === undefined || handler !== handlerOf(b, "__eq")) return false;
  return isTrue(first(callBack(site, handler, a, b)));
}

export function isLess(a: LuaValue, b: LuaValue, site: number): boolean {
  if (typeof a === "number" && typeof b === "number") return a < b;
  if (typeof a === "string" && typeof b === "string") return isTextLess(a, b);
  return compareByHandler("__lt", a, b, site) ?? failOrder(a, b, site);
}

export function isAtMost(a: LuaValue, b: LuaValue, site: number): boolean {
  if (typeof a === "number" && typeof b === "number") return a <= b;
  if (typeof a === "string" && typeof b === "string") return !isTextLess(b, a);
  const answer = compareByHandler("__le", a, b, site);
  if (answer !== undefined) return answer;
  const opposite = compareByHandler("__lt", b, a, site);
  return opposite === undefined ? failOrder(a, b, site) : !opposite;
}

function isTextLess(a: string, b: string): boolean {
  claim(a.length + b.length);
  return a < b;
}

function compareByHandler(
  event: string,
  a: LuaValue,
  b: LuaValue,
  site: number,
): boolean | undefined {
  if (typeOf(a) !== typeOf(b)) return undefined;
  const handler = handlerOf(a, event);
  if (handler === undefined || handler !== handlerOf(b, event)) return undefined;
  return isTrue(first(callBack(site, handler, a, b)));
}

function failOrder(a: LuaValue, b: LuaValue, site: number): never {
  const left = typeOf(a);
  const right = typeOf(b);
  // Lua compares only the third letter of the type names, so it confuses string and thread.
  return left[2] === right[2]
    ? fail(`attempt to compare two ${left} values`, site)
    : fail(`attempt to compare ${left} with ${right}`, site);
}
