/**
 * Doubles as text, as Redis reads and writes them.
 *
 * Writing: the form of Redis 7.2 and later in every reply (RESP2 and RESP3).
 *
 * Reading: what C's strtod takes as a whole: decimal and hexadecimal numbers, "inf", "infinity" in
 * any case. Refused are "nan", leading space, anything left over, and numbers too big for a double
 * or so small that they would come to 0.
 */

import { copyShort, LOWER, latin1, writeDecimal, writeLatin1 } from "./bytes.ts";
import { POWERS_OF_TEN, productError } from "./exact-product.ts";
import { isInner, PADDED_DIGITS, shortestDigits, writePaddedDigits } from "./grisu.ts";
import { scanNumber } from "./number-scan.ts";

const ZERO = 48;
const PLUS = 43;
const MINUS = 45;
const POINT = 46;
const LOWER_X = 120;

/** Integers up to here are written out; Redis compares with LLONG_MAX / 2 as a double. */
const WRITTEN_OUT_MAX = 2 ** 62;

export function formatDouble(x: number): string {
  if (x === 0) return Object.is(x, -0) ? "-0" : "0";
  if (Number.isInteger(x) && Math.abs(x) <= WRITTEN_OUT_MAX) {
    return Number.isSafeInteger(x) ? String(x) : String(BigInt(x));
  }
  if (!Number.isFinite(x)) return formatNonFinite(x);
  const size = Math.abs(x);
  if (size >= 1e-6 && size < 1e21) {
    const text = String(size);
    const places = text.length - 1 - text.indexOf(".");
    if (isPlain(size, places) && isInner(size, places)) return x < 0 ? `-${text}` : text;
  }
  return formatShortest(x);
}

/** Like `formatDouble`, but a whole number with many zeros gets an exponent too. */
export function formatShortest(x: number): string {
  if (x === 0 || !Number.isFinite(x)) return formatDouble(x);
  const { digits, exponent } = shortestDigits(Math.abs(x));
  return (x < 0 ? "-" : "") + place(digits, exponent, x < 0 ? 17 : 18);
}

/** Longest text of `formatDouble`. */
export const DOUBLE_CHARS_MAX = 25;

const padded = new Uint8Array(PADDED_DIGITS);

/** Writes what `formatDouble` says, mostly without a string, and returns the offset after it. */
export function writeDouble(buf: Uint8Array, at: number, x: number): number {
  if (Number.isSafeInteger(x) && !Object.is(x, -0)) return writeDecimal(buf, at, x);
  const size = Math.abs(x);
  const places = size >= 1e-3 && size < 1e14 ? writePaddedDigits(padded, size) : -1;
  if (places < 0) return writeLatin1(buf, at, formatDouble(x));
  const point = PADDED_DIGITS - places;
  let first = 0;
  let end = PADDED_DIGITS;
  while (first < point - 1 && padded[first] === ZERO) first++;
  while (padded[end - 1] === ZERO) end--;
  if (!isPlain(size, end - point)) return writeLatin1(buf, at, formatShortest(x));
  buf[at] = MINUS;
  const pointAt = copyShort(buf, x < 0 ? at + 1 : at, padded, first, point);
  buf[pointAt] = POINT;
  return copyShort(buf, pointAt + 1, padded, point, end);
}

/** Whether a fraction is written without an exponent. */
function isPlain(size: number, places: number): boolean {
  return places < 7 || (size >= 1e-3 && size < 1e4);
}

/**
 * Sets the point: whole numbers get up to six zeros, small ones are written out down to a millionth
 * or so, all others with an exponent, which has no padding.
 */
function place(digits: string, exponent: number, digitsMax: number): string {
  const count = digits.length;
  const magnitude = exponent + count - 1;
  if (exponent >= 0 && magnitude < count + 7) return digits + "0".repeat(exponent);
  if (exponent < 0 && (exponent > -7 || Math.abs(magnitude) < 4)) {
    const whole = count + exponent;
    if (whole > 0) return `${digits.slice(0, whole)}.${digits.slice(whole)}`;
    return `0.${"0".repeat(-whole)}${digits}`;
  }
  const fraction = digits.slice(1, digitsMax);
  const sign = magnitude < 0 ? "-" : "+";
  return `${digits[0]}${fraction === "" ? "" : "."}${fraction}e${sign}${Math.abs(magnitude)}`;
}

function formatNonFinite(x: number): string {
  if (Number.isNaN(x)) return "nan";
  return x > 0 ? "inf" : "-inf";
}

/** With 17 digits, whether they are needed or not: "%.17g". */
export function formatPrecise(x: number): string {
  if (Number.isSafeInteger(x) || !Number.isFinite(x)) return formatDouble(x);
  const [mantissa = "", power = ""] = Math.abs(x).toExponential(16).split("e");
  // Only a number whose 18th digit is a 5 can be a tie.
  const mayTie = Math.abs(x).toExponential(17)[18] === "5";
  const [exact = ""] = mayTie ? Math.abs(x).toExponential(100).split("e") : [];
  return placePoint(x < 0 ? "-" : "", toEven(mantissa, exact).replace(".", ""), Number(power));
}

/** "%.17g" of 17 digits, the first of which counts `10^exponent`. */
export function placePoint(sign: string, allDigits: string, exponent: number): string {
  const digits = allDigits.replace(/0+$/, "");
  if (exponent < -4 || exponent > 16) {
    const fraction = digits.length > 1 ? `.${digits.slice(1)}` : "";
    const size = String(Math.abs(exponent)).padStart(2, "0");
    return `${sign}${digits[0]}${fraction}e${exponent < 0 ? "-" : "+"}${size}`;
  }
  if (exponent < 0) return `${sign}0.${"0".repeat(-1 - exponent)}${digits}`;
  const whole = digits.slice(0, exponent + 1).padEnd(exponent + 1, "0");
  const fraction = digits.slice(exponent + 1);
  return `${sign}${whole}${fraction === "" ? "" : "."}${fraction}`;
}

/** With so many digits after the point: "%.6f" and its like. */
export function formatFixed(x: number, digits: number): string {
  if (!Number.isFinite(x)) return formatNonFinite(x);
  if (Math.abs(x) >= 1e21) return `${BigInt(x)}.${"0".repeat(digits)}`;
  if (Object.is(x, -0)) return `-${x.toFixed(digits)}`;
  return toEven(x.toFixed(digits), x.toFixed(100));
}

/** JavaScript rounds ties up, C to an even digit. `exact` is the same number with 100 digits. */
function toEven(text: string, exact: string): string {
  const last = Number(text.at(-1));
  if (last % 2 === 0 || !/^50*$/.test(exact.slice(text.length))) return text;
  return text.slice(0, -1) + String(last - 1);
}

/** The number that all of `buf[start, end)` spells, or undefined. */
export function parseDouble(buf: Uint8Array, start: number, end: number): number | undefined {
  const short = parseShort(buf, start, end);
  if (short >= 0) return buf[start] === MINUS ? -short : short;
  const value = parseAnyDouble(buf, start, end);
  const mayBeOut =
    value === 0 || value === Number.POSITIVE_INFINITY || value === Number.NEGATIVE_INFINITY;
  return mayBeOut && !ZERO_OR_INFINITY.test(latin1(buf, start, end)) ? undefined : value;
}

/** Texts that say 0 or infinity, and do not only come to it. */
const ZERO_OR_INFINITY = /^[-+]?(?:inf|(?:0x)?[0.]+(?:[ep]|$))/i;

/** Below this, another digit still gives a whole number that a double holds exactly. */
const EXACT_LIMIT = 1e14;
const LOW_DIGITS_MAX = 4;

/** The magnitude of a plain decimal of at most 19 significant digits, or -1 for anything else. */
function parseShort(buf: Uint8Array, start: number, end: number): number {
  const first = start < end && buf[start] === MINUS ? start + 1 : start;
  if (end - first > POWERS_OF_TEN.length) return -1;
  let high = 0;
  let low = 0;
  let lowDigits = 0;
  let places = -1;
  for (let at = first; at < end; at++) {
    const digit = buf[at]! - ZERO;
    if (digit < 0 || digit > 9) {
      if (buf[at] !== POINT || places >= 0) return -1;
      places = end - at - 1;
    } else if (high < EXACT_LIMIT) {
      high = high * 10 + digit;
    } else {
      low = low * 10 + digit;
      lowDigits++;
    }
  }
  if (end - first === (places < 0 ? 0 : 1) || lowDigits > LOW_DIGITS_MAX) return -1;
  const divisor = POWERS_OF_TEN[Math.max(places, 0)]!;
  // The quotient of two exact doubles is rounded correctly.
  return lowDigits === 0
    ? high / divisor
    : quotientOf(high, POWERS_OF_TEN[lowDigits]!, low, divisor);
}

/** `(high * scale + low) / divisor`, rounded correctly; -1 if it is too close to a tie to tell. */
function quotientOf(high: number, scale: number, low: number, divisor: number): number {
  const rough = high * scale;
  const estimate = rough / divisor;
  // Only the last subtraction rounds.
  const remainder =
    rough -
    estimate * divisor +
    (productError(high, scale) + low) -
    productError(estimate, divisor);
  const correction = remainder / divisor;
  const result = estimate + correction * (1 + 1e-12);
  return result === estimate + correction * (1 - 1e-12) ? result : -1;
}

/** As `parseDouble`, but numbers too big for a double are infinite, and those too small are 0. */
export function parseAnyDouble(buf: Uint8Array, start: number, end: number): number | undefined {
  const isSigned = start < end && (buf[start] === PLUS || buf[start] === MINUS);
  const at = isSigned ? start + 1 : start;
  const size = parseMagnitude(buf, at, end);
  return size === undefined || buf[start] !== MINUS ? size : -size;
}

function parseMagnitude(buf: Uint8Array, start: number, end: number): number | undefined {
  const length = end - start;
  const short = buf[start] !== MINUS ? parseShort(buf, start, end) : -1;
  if (short >= 0) return short;
  if ((length === 3 || length === 8) && beginsInfinity(buf, start, length)) {
    return Number.POSITIVE_INFINITY;
  }
  if (length > 2 && buf[start] === ZERO && LOWER[buf[start + 1]!] === LOWER_X) {
    return parseHexadecimal(buf, start + 2, end);
  }
  return parseDecimal(buf, start, end);
}

function beginsInfinity(buf: Uint8Array, start: number, length: number): boolean {
  for (let i = 0; i < length; i++) {
    if (LOWER[buf[start + i]!] !== "infinity".charCodeAt(i)) return false;
  }
  return true;
}

const DECIMAL = /^(?=\.?[0-9])[0-9]*\.?[0-9]*(?:e[-+]?[0-9]+)?$/i;

/** No double needs more digits to be rounded, if a digit after them says that there are more. */
const DIGITS_MAX = 800;

function parseDecimal(buf: Uint8Array, start: number, end: number): number | undefined {
  if (end - start <= 40) {
    const text = latin1(buf, start, end);
    const value = DECIMAL.test(text) ? Number(text) : Number.NaN;
    // What comes to no number at all is looked at more closely.
    if (value >= 0) return value;
  }
  const number = scanNumber(buf, start, end, 10, DIGITS_MAX);
  if (number === undefined) return undefined;
  const { digits, exponent } = number;
  return digits === "" ? 0 : Number(`${digits}e${exponent}`);
}

/** 61 significant bits and one more for all that follow round like the number itself. */
const HEX_DIGITS_MAX = 16;

function parseHexadecimal(buf: Uint8Array, start: number, end: number): number | undefined {
  const number = scanNumber(buf, start, end, 16, HEX_DIGITS_MAX);
  if (number === undefined) return undefined;
  if (number.digits === "") return 0;
  return roundToDouble(BigInt(`0x${number.digits}`), number.exponent);
}

/** `significand * 2^exponent` to the nearest double, ties to even; the significand is not 0. */
function roundToDouble(significand: bigint, exponent: number): number {
  const bitCount = significand.toString(2).length;
  const magnitude = bitCount + exponent;
  if (magnitude > 1024) return Number.POSITIVE_INFINITY;
  if (magnitude < -1074) return 0;
  // The unit of the last place, but for the smallest doubles 53 bits below the highest.
  const unit = Math.max(magnitude - 53, -1074);
  const drop = unit - exponent;
  if (drop <= 0) return Number(significand << BigInt(-drop)) * 2 ** unit;
  let kept = significand >> BigInt(drop);
  const rest = significand & ((1n << BigInt(drop)) - 1n);
  const half = 1n << BigInt(drop - 1);
  if (rest > half || (rest === half && (kept & 1n) === 1n)) kept++;
  return Number(kept) * 2 ** unit;
}
