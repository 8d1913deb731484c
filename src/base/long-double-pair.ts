/**
 * A long double as the exact sum of two doubles, which adds ordinary numbers without BigInt. An
 * operation returns false, and changes nothing, if it cannot be sure to round as `long-double.ts`.
 */
import { latin1, writeDecimal, writeDigits } from "./bytes.ts";
import { POWERS_OF_TEN, productError } from "./exact-product.ts";
import { addLongDouble, type LongDouble } from "./long-double.ts";

const [MINUS, POINT, ZERO] = [45, 46, 48];
const LEADING_DIGITS = 15;
/** Far enough from the ends of a double's range. */
const EXPONENT_MAX = 800;
/** Adding this many units rounds a small double to whole units. */
const ROUNDER: number = 1.5 * 2 ** 52;

const bits = new DataView(new ArrayBuffer(8));
const text = new Uint8Array(32);

/** What the rounding of `a + b` has lost. */
function sumError(a: number, b: number): number {
  const part = a + b - a;
  return a - (a + b - part) + (b - part);
}

/** The greatest power of two that is not above the size of `x`. */
function leadingBit(x: number): number {
  bits.setFloat64(0, x);
  bits.setInt32(0, bits.getInt32(0) & 0x7ff00000);
  bits.setInt32(4, 0);
  return bits.getFloat64(0);
}

/** The value of the 64th bit of `high + low`, where `high` is the nearest double. */
function lastBit(high: number, low: number): number {
  const leading = leadingBit(high);
  const isBelow = leading === Math.abs(high) && (high < 0 ? low > 0 : low < 0);
  return leading * (isBelow ? 2 ** -64 : 2 ** -63);
}

function fromDouble(x: number): LongDouble {
  if (x === 0) return { kind: "finite", significand: 0n, exponent: 0 };
  const leading = leadingBit(x);
  return {
    kind: "finite",
    significand: BigInt((x / leading) * 2 ** 52),
    exponent: Math.round(Math.log2(leading)) - 52,
  };
}

export class LongDoublePair {
  high = 0;
  low = 0;

  get value(): LongDouble {
    return addLongDouble(fromDouble(this.high), fromDouble(this.low));
  }

  set({ exponent, kind, significand }: LongDouble): boolean {
    if (kind !== "finite" || Math.abs(exponent) > EXPONENT_MAX) return false;
    const high = Number(significand);
    const power = Number(1n << BigInt(Math.abs(exponent)));
    const scale = exponent < 0 ? 1 / power : power;
    this.high = high * scale;
    this.low = Number(significand - BigInt(high)) * scale;
    return true;
  }

  /** Takes up to 22 digits, with a minus sign and a point at most. */
  parse(source: Uint8Array, start: number, end: number): boolean {
    const isNegative = source[start] === MINUS;
    let leading = 0;
    let trailing = 0;
    let digits = 0;
    let point = -1;
    for (let at = isNegative ? start + 1 : start; at < end; at++) {
      const digit = source[at]! - ZERO;
      if (digit === POINT - ZERO && point < 0) point = digits;
      else if (digit < 0 || digit > 9 || ++digits === POWERS_OF_TEN.length) return false;
      else if (digits <= LEADING_DIGITS) leading = 10 * leading + digit;
      else trailing = 10 * trailing + digit;
    }
    if (digits === 0) return false;
    const shift = POWERS_OF_TEN[Math.max(digits - LEADING_DIGITS, 0)]!;
    const divisor = (isNegative ? -1 : 1) * POWERS_OF_TEN[point < 0 ? 0 : digits - point]!;
    const rest = productError(leading, shift) + trailing;
    return this.setQuotient(leading * shift + rest, sumError(leading * shift, rest), divisor);
  }

  private setQuotient(whole: number, rest: number, divisor: number): boolean {
    const first = whole / divisor;
    const second = (whole - first * divisor - productError(first, divisor) + rest) / divisor;
    const low = sumError(first, second);
    const unit = lastBit(first + second, low);
    const rounded = low + ROUNDER * unit - ROUNDER * unit;
    // `second` is inexact, so it cannot decide a near tie.
    if (Math.abs(low - rounded) > 0.499999 * unit) return false;
    this.high = first + second;
    this.low = rounded;
    return true;
  }

  add(other: LongDoublePair): boolean {
    const highs = this.high + other.high;
    const lost = sumError(this.high, other.high);
    if (lost === 0 && this.low === 0 && other.low === 0) {
      this.high = highs;
      return true;
    }
    const lows = this.low + other.low;
    if (sumError(this.low, other.low) !== 0 || sumError(lost, lows) !== 0) return false;
    const low = sumError(highs, lost + lows);
    this.high = highs + (lost + lows);
    const rounder = ROUNDER * lastBit(this.high, low);
    this.low = low + rounder - rounder;
    return true;
  }

  /** As `formatLongDoubleHuman`, or null. */
  format(): string | null {
    const size = Math.abs(this.high);
    if (size < 1e-9 || size >= 1e9) return null;
    // The 17 places come in two parts, of eight and nine digits.
    const fraction = size - Math.floor(size);
    const first = Math.floor(fraction * 1e8);
    const lost = productError(fraction, 1e8) + Math.sign(this.high) * this.low * 1e8;
    const rest = (fraction * 1e8 - first + lost) * 1e9;
    const lower = Math.round(rest);
    if (Math.abs(rest - lower) > 0.499) return null;
    const upper = first + Math.floor(lower / 1e9);
    const whole = Math.floor(size) + Math.floor(upper / 1e8);
    text[0] = MINUS;
    const point = writeDecimal(text, this.high < 0 ? 1 : 0, whole);
    let end = point + 18;
    text[point] = POINT;
    writeDigits(text, point + 1, point + 9, upper - Math.floor(upper / 1e8) * 1e8);
    writeDigits(text, point + 9, end, lower - Math.floor(lower / 1e9) * 1e9);
    while (text[end - 1] === ZERO) end--;
    return latin1(text, 0, end === point + 1 ? point : end);
  }

  /** Keeps the greater of the two if `sign` is 1, and the lesser if it is -1. */
  keepExtreme(other: LongDoublePair, sign: number): boolean {
    if (sign * (other.high - this.high + (other.low - this.low)) > 0) {
      this.high = other.high;
      this.low = other.low;
    }
    return true;
  }
}
