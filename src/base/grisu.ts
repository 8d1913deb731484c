/**
 * The decimal digits of a double as Redis 7.2 and later print them: Grisu2 (Loitsch, "Printing
 * Floating-Point Numbers Quickly and Accurately with Integers"). The digits always read back as the
 * same double, but about one double in two thousand gets other digits, or one more, than the
 * shortest text that JavaScript finds. `shortestDigits` takes JavaScript's wherever it can prove
 * that they are the same, which is five times faster.
 *
 * The double and the two ends of its rounding interval are taken as 64-bit fractions, multiplied by
 * a power of ten that brings them to the scale 2^-60 .. 2^-32, and digits of the upper end are cut
 * as soon as what is left fits within the interval. The product keeps the high 64 bits, rounded;
 * the ends move inwards by one to make up for the error.
 */

import { writeDigits } from "./bytes.ts";
import { POWERS_OF_TEN, productError } from "./exact-product.ts";

export interface Digits {
  /** Decimal digits without leading zeros: the value is `digits * 10^exponent`. */
  readonly digits: string;
  readonly exponent: number;
}

interface Power {
  readonly fraction: bigint;
  readonly exponent: number;
}

/** Products have a binary exponent from alpha = -60 to gamma = -32. */
const ALPHA = -60;
const POWER_FIRST = -348;
const POWER_STEP = 8;
const POWER_COUNT = 87;
const powers: (Power | undefined)[] = new Array<Power | undefined>(POWER_COUNT).fill(undefined);

const bits = new DataView(new ArrayBuffer(8));

const float = new Float64Array(1);
const words = new Uint32Array(float.buffer);

/** The digits of a finite double above 0. */
export function shortestDigits(x: number): Digits {
  const text = x.toExponential();
  const mark = text.indexOf("e");
  const digits = text[0]! + text.slice(2, mark);
  const exponent = Number(text.slice(mark + 1)) - digits.length + 1;
  return isInner(x, -exponent) ? { digits, exponent } : grisuDigits(x);
}

/**
 * Whether the shortest digits, which have so many places after the point, lie so far from the ends
 * of the rounding interval, and so much nearer to `x` than other digits of that length, that the
 * errors of 64-bit fractions cannot matter: Redis writes the same ones then.
 */
export function isInner(x: number, places: number): boolean {
  if (places <= 0 || places > 22) return false;
  const scale = POWERS_OF_TEN[places]!;
  return isWellWithin(restOf(x, scale), halfUnit(x) * scale);
}

/** The exact `x * scale`, minus the whole number nearest to its rounded value. */
function restOf(x: number, scale: number): number {
  return x * scale - Math.round(x * scale) + productError(x, scale);
}

function isWellWithin(rest: number, radius: number): boolean {
  const distance = Math.abs(rest - Math.round(rest));
  return distance < 0.49 && distance < 0.98 * radius;
}

/** The radius of the rounding interval. NaN at a power of two, and for the smallest doubles. */
function halfUnit(x: number): number {
  float[0] = x;
  const biased = words[1]! >>> 20;
  if (biased < 60 || ((words[1]! & 0xfffff) === 0 && words[0] === 0)) return Number.NaN;
  words[0] = 0;
  words[1] = (biased - 53) << 20;
  return float[0];
}

/** The length of the result of `writePaddedDigits`. */
export const PADDED_DIGITS = 20;

/**
 * For `x` from 0.001 to 10^14: writes its digits as ASCII, with leading and maybe trailing zeros.
 * Returns how many follow the point, or -1 if it cannot be sure to agree with Grisu2.
 */
export function writePaddedDigits(to: Uint8Array, x: number): number {
  const half = halfUnit(x);
  // With 15 significant digits, at most one number lies in the rounding interval.
  let places = 17;
  while (x * POWERS_OF_TEN[places]! >= 1e15) places--;
  for (const last = places + 2; places <= last; places++) {
    const scale = POWERS_OF_TEN[places]!;
    const rest = restOf(x, scale);
    if (Math.abs(rest - Math.round(rest)) > 1.02 * half * scale) continue;
    if (!isWellWithin(rest, half * scale)) break;
    const high = Math.floor((x * scale) / 1e9);
    const low = Math.round(x * scale) - high * 1e9 + Math.round(rest);
    const carry = Math.floor(low / 1e9);
    writeDigits(to, 0, PADDED_DIGITS - 9, high + carry);
    writeDigits(to, PADDED_DIGITS - 9, PADDED_DIGITS, low - carry * 1e9);
    return places;
  }
  return -1;
}

/** The same by Grisu2 itself. */
export function grisuDigits(x: number): Digits {
  bits.setFloat64(0, x);
  const biased = bits.getUint32(0) >>> 20;
  const stored = bits.getBigUint64(0) & 0xfffffffffffffn;
  const significand = biased === 0 ? stored : stored | 0x10000000000000n;
  const shift = 64 - significand.toString(2).length;
  const exponent = Math.max(biased, 1) - 1075 - shift;
  const middle = significand << BigInt(shift);
  const half = 1n << BigInt(shift - 1);
  // Just above a power of two the doubles below lie twice as close. (So the smallest normal double
  // is taken too; it is what the real thing does.)
  const isBoundary = significand === 0x10000000000000n;
  const index = powerIndex(exponent);
  const power = powerAt(index);
  const upper = product(middle + half, power.fraction) - 1n;
  const lower = product(middle - (isBoundary ? half >> 1n : half), power.fraction) + 1n;
  const toMiddle = upper - product(middle, power.fraction);
  const point = -(exponent + power.exponent + 64);
  return cut(upper, upper - lower, toMiddle, point, -(POWER_FIRST + index * POWER_STEP));
}

/**
 * Digits of `upper`, a fixed-point number with `point` bits after its point, until the rest is
 * within `width`; then the last digit goes down while that comes nearer to `upper - toMiddle`.
 */
function cut(
  upper: bigint,
  width: bigint,
  toMiddle: bigint,
  point: number,
  exponent: number,
): Digits {
  const shift = BigInt(point);
  const mask = (1n << shift) - 1n;
  let whole = Number(upper >> shift);
  let fraction = upper & mask;
  const widthWhole = Number(width >> shift);
  const isFractionWithin = fraction <= (width & mask);
  let digits = 0;
  for (let place = 9; place >= 0; place--) {
    const unit = 10 ** place;
    const digit = Math.floor(whole / unit);
    digits = digits * 10 + digit;
    whole -= digit * unit;
    if (whole < widthWhole || (whole === widthWhole && isFractionWithin)) {
      const rest = (BigInt(whole) << shift) + fraction;
      const steps = stepsDown(rest, width, BigInt(unit) << shift, toMiddle);
      return { digits: String(digits - steps), exponent: exponent + place };
    }
  }
  let text = digits === 0 ? "" : String(digits);
  for (let place = -1, scale = 10n; ; place--, scale *= 10n) {
    fraction *= 10n;
    const digit = Number(fraction >> shift);
    fraction &= mask;
    if (fraction < width * scale) {
      const steps = stepsDown(fraction, width * scale, mask + 1n, toMiddle * scale);
      return { digits: text + String(digit - steps), exponent: exponent + place };
    }
    if (digit !== 0 || text !== "") text += digit;
  }
}

/**
 * By how much to lower the last digit, whose weight is `unit`. The digits lie `rest` below the upper
 * end and the double `target` below it: take the nearest candidate (the upper one in a tie) that is
 * still within `width` of the upper end.
 */
function stepsDown(rest: bigint, width: bigint, unit: bigint, target: bigint): number {
  if (target <= rest) return 0;
  const nearest = (2n * (target - rest) + unit - 1n) / (2n * unit);
  const inside = (width - rest) / unit;
  return Number(nearest < inside ? nearest : inside);
}

/** The high 64 bits of the product of two 64-bit fractions, rounded half up. */
function product(a: bigint, b: bigint): bigint {
  return (a * b + 0x8000000000000000n) >> 64n;
}

/**
 * The paper's k = ceil((alpha - e - 1) * log10(2)) is the least power of ten that brings a 64-bit
 * fraction with the binary exponent e to the scale 2^alpha. The table has every eighth power, and
 * eight of them span less than gamma - alpha bits, so the next one in the table is in range.
 */
function powerIndex(exponent: number): number {
  const k = Math.ceil((ALPHA - exponent - 1) * Math.log10(2));
  return Math.ceil((k - POWER_FIRST) / POWER_STEP);
}

/** 10^(POWER_FIRST + index * POWER_STEP) as a 64-bit fraction, rounded to nearest. */
function powerAt(index: number): Power {
  const known = powers[index];
  if (known !== undefined) return known;
  const decimal = POWER_FIRST + index * POWER_STEP;
  // With 2^1300 on top, even 10^-348 has more than 65 bits, the last one being enough to round.
  const scaled =
    decimal >= 0 ? (10n ** BigInt(decimal)) << 1300n : (1n << 1300n) / 10n ** BigInt(-decimal);
  const cutBits = scaled.toString(2).length - 65;
  const fraction = ((scaled >> BigInt(cutBits)) + 1n) >> 1n;
  const power = { fraction, exponent: cutBits + 1 - 1300 };
  powers[index] = power;
  return power;
}
