/** `string.format`: the conversions of C's printf that Lua 5.1 lets through. */

import { escapeText, TextBuilder } from "../../base/text.ts";
import { fail, failArgument } from "../errors.ts";
import { claim, inParts } from "../memory.ts";
import { exponentText, fixedText, generalText } from "../number-text.ts";
import type { LuaValue } from "../table.ts";
import { numberArgument, textArgument, toInt64 } from "./arguments.ts";

/** Flags, width, precision and conversion letter. Width and precision allow two digits each. */
const ITEM = /([-+ #0]*)(\d?\d?)(?:\.(\d?\d?))?(\d?)([\s\S]?)/y;
const FLAGS_MAX = 5;
/** Longer strings are copied without formatting. */
const FORMATTED_MAX = 99;

/** Escapes for `%q`. */
const QUOTED: Readonly<Record<string, string | undefined>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\\n",
  "\r": "\\r",
  "\0": "\\000",
};
const ESCAPES = Array.from({ length: 256 }, (_, byte) => QUOTED[String.fromCharCode(byte)]);

interface Item {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly letter: string;
}

export function format(...values: LuaValue[]): string {
  const template = textArgument(values[0], 1);
  for (const value of values) if (typeof value === "string") claim(value.length);
  const result = new TextBuilder();
  let n = 1;
  let at = 0;
  for (let mark = template.indexOf("%"); mark >= 0; mark = template.indexOf("%", at)) {
    result.add(template.slice(at, mark));
    at = mark + 2;
    if (template[mark + 1] === "%") {
      result.add("%");
      continue;
    }
    if (++n > values.length) failArgument(n, "no value");
    const item = itemAt(template, mark + 1);
    at = ITEM.lastIndex;
    result.add(formatted(item, values[n - 1], n));
  }
  return inParts(result.text() + template.slice(at));
}

function itemAt(template: string, at: number): Item {
  ITEM.lastIndex = at;
  const [, flags = "", width, precision, more, letter = ""] = ITEM.exec(template)!;
  if (flags.length > FLAGS_MAX) fail("invalid format (repeated flags)");
  if (more !== "") fail("invalid format (width or precision too long)");
  return {
    flags,
    width: Number(width),
    precision: precision === undefined ? undefined : Number(precision),
    letter,
  };
}

function formatted(item: Item, value: LuaValue, n: number): string {
  const { precision, letter } = item;
  switch (letter) {
    case "c": {
      const byte = Math.trunc(numberArgument(value, n)) & 255;
      // As in C, a zero byte ends the output, but leading padding stays.
      const text = padded(item, String.fromCharCode(byte), false);
      return text.split("\0", 1)[0]!;
    }
    case "d":
    case "i": {
      const integer = toInt64(numberArgument(value, n));
      return signed(item, integer < 0, digitsOf(BigInt(Math.abs(integer)), 10, precision));
    }
    case "o":
    case "u":
    case "x":
    case "X":
      return unsignedText(item, BigInt.asUintN(64, BigInt(toUint64(numberArgument(value, n)))));
    case "e":
    case "E":
    case "f":
    case "g":
    case "G":
      return floatText(item, numberArgument(value, n));
    case "q":
      return quoted(textArgument(value, n));
    case "s": {
      const text = textArgument(value, n);
      if (precision === undefined && text.length > FORMATTED_MAX) return text;
      return padded(item, text.split("\0", 1)[0]!.slice(0, precision), false);
    }
    default:
      return fail(`invalid option '%${letter === "\0" ? "" : letter}' to 'format'`);
  }
}

/** Truncates to an unsigned 64-bit integer. */
function toUint64(x: number): number {
  if (x >= 2 ** 64) return 0;
  return x >= 2 ** 63 ? x : toInt64(x);
}

function digitsOf(size: bigint, base: number, precision: number | undefined): string {
  return size === 0n && precision === 0 ? "" : size.toString(base).padStart(precision ?? 1, "0");
}

function unsignedText(item: Item, size: bigint): string {
  const { flags, precision, letter } = item;
  const isOctal = letter === "o";
  let digits = digitsOf(size, isOctal ? 8 : letter === "u" ? 10 : 16, precision);
  let prefix = "";
  if (flags.includes("#")) {
    if (isOctal && digits[0] !== "0") digits = `0${digits}`;
    if (letter.toLowerCase() === "x" && size !== 0n) prefix = "0x";
  }
  const text = padded(item, digits, precision === undefined, prefix);
  return letter === "X" ? text.toUpperCase() : text;
}

function floatText(item: Item, x: number): string {
  const { flags, precision = 6, letter } = item;
  const size = Math.abs(x);
  const isAlternate = flags.includes("#");
  let text: string;
  if (letter === "f") text = fixedText(size, precision);
  else if (letter.toLowerCase() === "e") text = exponentText(size, precision);
  else text = generalText(size, precision, isAlternate);
  if (isAlternate && precision === 0 && letter.toLowerCase() !== "g" && Number.isFinite(x)) {
    text = text.replace(/^\d+/, "$&.");
  }
  const isNegative = x < 0 || Object.is(x, -0) || Number.isNaN(x);
  text = signed(item, isNegative, text.replace(/^-/, ""), Number.isFinite(x));
  return letter === "E" || letter === "G" ? text.toUpperCase() : text;
}

function signed(item: Item, isNegative: boolean, digits: string, canHaveZeros?: boolean): string {
  const { flags, precision } = item;
  const plus = flags.includes("+") ? "+" : flags.includes(" ") ? " " : "";
  return padded(item, digits, canHaveZeros ?? precision === undefined, isNegative ? "-" : plus);
}

/** Pads to the width. With the `0` flag and `canHaveZeros`, it pads with zeros after the sign. */
function padded({ flags, width }: Item, text: string, canHaveZeros: boolean, sign = ""): string {
  if (flags.includes("-")) return (sign + text).padEnd(width);
  if (flags.includes("0") && canHaveZeros) return sign + text.padStart(width - sign.length, "0");
  return (sign + text).padStart(width);
}

function quoted(text: string): string {
  return `"${escapeText(text, ESCAPES)}"`;
}
