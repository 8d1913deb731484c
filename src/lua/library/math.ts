/** The math library. */

import { fail, failArgument } from "../errors.ts";
import { power } from "../operate.ts";
import type { LuaFunction, LuaTable, LuaValue } from "../table.ts";
import { intArgument, numberArgument } from "./arguments.ts";
import { libraryTable } from "./library.ts";
import { nextRandom, seed } from "./random.ts";

const RANDOM_MAX = 0x7fffffff;

function unary(compute: (x: number) => number): LuaFunction {
  return (x) => compute(numberArgument(x, 1));
}

/** Wraps a function of two numbers. As in Redis, the second argument is checked first. */
function binary(compute: (x: number, y: number) => number): LuaFunction {
  return (first, second) => {
    const y = numberArgument(second, 2);
    return compute(numberArgument(first, 1), y);
  };
}

function max(...values: LuaValue[]): number {
  let most = numberArgument(values[0], 1);
  for (let i = 1; i < values.length; i++) {
    const value = numberArgument(values[i], i + 1);
    if (value > most) most = value;
  }
  return most;
}

function min(...values: LuaValue[]): number {
  let least = numberArgument(values[0], 1);
  for (let i = 1; i < values.length; i++) {
    const value = numberArgument(values[i], i + 1);
    if (value < least) least = value;
  }
  return least;
}

function random(...values: LuaValue[]): number {
  const fraction = (nextRandom() % RANDOM_MAX) / RANDOM_MAX;
  if (values.length === 0) return fraction;
  if (values.length > 2) fail("wrong number of arguments");
  const low = values.length === 1 ? 1 : intArgument(values[0], 1);
  const high = intArgument(values.at(-1), values.length);
  if (low > high) failArgument(values.length, "interval is empty");
  return Math.floor(fraction * ((high - low + 1) | 0)) + low;
}

function randomseed(value: LuaValue): readonly LuaValue[] {
  seed(intArgument(value, 1));
  return [];
}

/** `x = mantissa * 2^exponent`, the mantissa from 0.5 to below 1. */
function frexp(value: LuaValue): readonly LuaValue[] {
  const x = numberArgument(value, 1);
  if (x === 0 || !Number.isFinite(x)) return [x, 0];
  let exponent = Math.floor(Math.log2(Math.abs(x))) + 1;
  let mantissa = scaled(x, -exponent);
  // The logarithm may be rounded up to the next whole number.
  if (Math.abs(mantissa) < 0.5) mantissa = scaled(x, -(--exponent));
  else if (Math.abs(mantissa) >= 1) mantissa = scaled(x, -++exponent);
  return [mantissa, exponent];
}

/** Computes `x * 2^exponent` in steps, to avoid intermediate overflow and underflow. */
function scaled(x: number, exponent: number): number {
  const rest = Math.min(Math.max(exponent, -3000), 3000);
  const step = Math.trunc(rest / 3);
  return x * 2 ** step * 2 ** step * 2 ** (rest - 2 * step);
}

function modf(value: LuaValue): readonly LuaValue[] {
  const x = numberArgument(value, 1);
  const whole = Math.trunc(x);
  const rest = Number.isFinite(x) ? Math.abs(x - whole) : 0 * Math.abs(Math.sign(x));
  return [whole, x < 0 || Object.is(x, -0) ? -rest : rest];
}

const fmod = binary((x, y) => x % y);

export const MATH: LuaTable = libraryTable({
  one: {
    abs: unary(Math.abs),
    acos: unary(Math.acos),
    asin: unary(Math.asin),
    atan: unary(Math.atan),
    atan2: binary(Math.atan2),
    ceil: unary(Math.ceil),
    cos: unary(Math.cos),
    cosh: unary(Math.cosh),
    deg: unary((x) => x / (Math.PI / 180)),
    exp: unary(Math.exp),
    floor: unary(Math.floor),
    fmod,
    ldexp: (x, exponent) => {
      const shift = intArgument(exponent, 2);
      return scaled(numberArgument(x, 1), shift);
    },
    log: unary(Math.log),
    log10: unary(Math.log10),
    max,
    min,
    mod: fmod,
    pow: binary(power),
    rad: unary((x) => x * (Math.PI / 180)),
    random,
    sin: unary(Math.sin),
    sinh: unary(Math.sinh),
    sqrt: unary(Math.sqrt),
    tan: unary(Math.tan),
    tanh: unary(Math.tanh),
  },
  any: { frexp, modf, randomseed },
  constants: { huge: Number.POSITIVE_INFINITY, pi: Math.PI },
});
