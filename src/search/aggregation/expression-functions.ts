/** The functions of APPLY and FILTER. Times are Unix seconds, in UTC. */
import { upperText } from "../../base/bytes.ts";
import { distance } from "../../base/haversine.ts";
import { strip } from "../../base/text.ts";
import { INDEXED_BYTES_MAX } from "../../limits.ts";
import { asNumber, asText, plain, type Value } from "../row-values.ts";
import { pointOf } from "../text/points.ts";
import { foldCase } from "../text/terms.ts";
import { refuse, unsupported } from "../word-reader.ts";
import { COMPOUNDS, DAY, dateOf, MONTHS, WEEKDAYS } from "./calendar.ts";
import { parseTime } from "./parse-time.ts";

export type Builtin = readonly [min: number, max: number, call: (values: Value[]) => Value];

/** The start of the year 1, and the end of the year 9999. */
const TIME_MIN = -62_135_596_800;
const TIME_MAX = 253_402_300_799;
const SPLIT_PARTS_MAX = 65_536;

export function isTrue(given: Value): boolean {
  const value = plain(given);
  return typeof value === "number" ? value !== 0 : value !== null && value.length > 0;
}

function ofNumber(call: (x: number) => number): Builtin {
  return [1, 1, ([x]) => call(asNumber(x!))];
}

function ofText(min: number, max: number, call: (...texts: string[]) => Value): Builtin {
  return [min, max, (values) => (values.includes(null) ? null : call(...values.map(asText)))];
}

/** Null for a number or a list. */
function ofString(call: (text: string) => string): Builtin {
  return [1, 1, ([x]) => (typeof x === "string" ? call(x) : null)];
}

function secondsOf(value: Value, min = 0): number | null {
  const seconds = Math.trunc(asNumber(value));
  return seconds >= min && seconds <= TIME_MAX ? seconds : null;
}

function ofTime(call: (seconds: number) => number): Builtin {
  return [1, 1, ([x]) => (secondsOf(x!) === null ? null : call(secondsOf(x!)!))];
}

function bounded(length: number): void {
  if (length > INDEXED_BYTES_MAX)
    refuse(`ERR a computed text is limited to ${INDEXED_BYTES_MAX} bytes`);
}

/** Replaces each "%x" of a template. */
function filled(template: string, textOf: (letter: string) => string): string {
  let { length } = template;
  bounded(length);
  return template.replace(/%(.?)/gs, (_, letter: string) => {
    const text = letter === "%" ? "%" : textOf(letter);
    bounded((length += text.length));
    return text;
  });
}

function formatTime(time: string, template = "%FT%TZ"): string | null {
  const seconds = secondsOf(time, TIME_MIN);
  if (seconds === null) return null;
  const { day, month, year, yearDay } = dateOf(seconds);
  const clock = (seconds - TIME_MIN) % DAY;
  const hour = Math.floor(clock / 3600);
  // The year 1 began on a Monday.
  const weekday = (Math.floor((seconds - TIME_MIN) / DAY) + 1) % 7;
  const sinceMonday = (weekday + 6) % 7;
  // An ISO week belongs to the year of its Thursday.
  const thursday = dateOf(seconds + (3 - sinceMonday) * DAY);
  const padded = (n: number, width = 2, fill = "0"): string =>
    String(Math.floor(n)).padStart(width, fill);
  const texts: Readonly<Record<string, string>> = {
    ...{ Y: `${year}`, y: padded(year % 100), C: padded(year / 100), j: padded(yearDay + 1, 3) },
    ...{ m: padded(month + 1), B: MONTHS[month]!, b: MONTHS[month]!.slice(0, 3) },
    ...{ d: padded(day + 1), e: padded(day + 1, 2, " "), u: `${weekday || 7}`, w: `${weekday}` },
    ...{ A: WEEKDAYS[weekday]!, a: WEEKDAYS[weekday]!.slice(0, 3), p: hour < 12 ? "AM" : "PM" },
    ...{ H: padded(hour), I: padded(hour % 12 || 12), M: padded((clock / 60) % 60) },
    ...{ S: padded(clock % 60), s: `${seconds}`, z: "+0000", Z: "GMT", n: "\n", t: "\t" },
    ...{ k: padded(hour, 2, " "), l: padded(hour % 12 || 12, 2, " "), P: hour < 12 ? "am" : "pm" },
    ...{ U: padded((yearDay + 7 - weekday) / 7), W: padded((yearDay + 7 - sinceMonday) / 7) },
    ...{
      V: padded(thursday.yearDay / 7 + 1),
      G: `${thursday.year}`,
      g: padded(thursday.year % 100),
    },
  };
  return filled(template, (letter) =>
    letter in COMPOUNDS
      ? formatTime(time, COMPOUNDS[letter])!
      : (texts[letter] ?? unsupported(`%${letter} of timefmt`)),
  );
}

function format([template, ...values]: Value[]): string {
  return filled(asText(template!), (letter) => {
    if (letter !== "s") refuse("Unknown format specifier passed");
    if (values.length === 0) refuse("Not enough arguments for format");
    return asText(values.shift() ?? "(null)");
  });
}

function substring(text: string, offset: string, count: string): string {
  const rest = text.slice(asNumber(offset));
  return rest.slice(0, asNumber(count));
}

function split(text: string, separators = ",", blanks = " "): string[] {
  const parts: string[] = [];
  const ends = new Set(separators);
  for (let start = 0, at = 0; at <= text.length; at++) {
    if (at < text.length && !ends.has(text[at]!)) continue;
    const part = strip(text.slice(start, at), blanks);
    if (part !== "" && parts.push(part) > SPLIT_PARTS_MAX)
      refuse(`ERR split is limited to ${SPLIT_PARTS_MAX} parts`);
    start = at + 1;
  }
  return parts;
}

function occurrences(text: string, part: string): number {
  if (part === "") return text.length + 1;
  let count = 0;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + 1)) count++;
  return count;
}

function geoDistance(values: Value[]): number {
  const n = values.flatMap((value) => pointOf(asText(value)) ?? asNumber(value));
  return n.length === 4 ? Math.round(100 * distance(n[0]!, n[1]!, n[2]!, n[3]!)) / 100 : Number.NaN;
}

let builtins: Readonly<Record<string, Builtin>> | undefined;

export function builtinNamed(name: string): Builtin {
  builtins ??= {
    abs: ofNumber(Math.abs),
    ceil: ofNumber(Math.ceil),
    exp: ofNumber(Math.exp),
    floor: ofNumber(Math.floor),
    log: ofNumber(Math.log),
    log2: ofNumber(Math.log2),
    sqrt: ofNumber(Math.sqrt),
    to_number: ofNumber((x) => x),
    to_str: ofText(1, 1, (text) => text),
    upper: ofString(upperText),
    lower: ofString(foldCase),
    strlen: ofText(1, 1, (text) => text.length),
    startswith: ofText(2, 2, (text, start) => Number(text.startsWith(start))),
    contains: ofText(2, 2, occurrences),
    substr: ofText(3, 3, substring),
    split: ofText(1, 3, split),
    format: [1, Infinity, format],
    exists: [1, 1, ([x]) => Number(x !== null)],
    geodistance: [2, 4, geoDistance],
    timefmt: ofText(1, 2, formatTime),
    parsetime: ofText(2, 2, parseTime),
    minute: ofTime((time) => time - (time % 60)),
    hour: ofTime((time) => time - (time % 3600)),
    day: ofTime((time) => time - (time % DAY)),
    month: ofTime((time) => time - (time % DAY) - dateOf(time).day * DAY),
    dayofweek: ofTime((time) => (Math.floor(time / DAY) + 4) % 7),
    dayofmonth: ofTime((time) => dateOf(time).day + 1),
    dayofyear: ofTime((time) => dateOf(time).yearDay),
    monthofyear: ofTime((time) => dateOf(time).month),
    year: ofTime((time) => dateOf(time).year),
  };
  if (name === "matched_terms") unsupported(`the function ${name}`);
  return Object.hasOwn(builtins, name)
    ? builtins[name]!
    : refuse(`Unknown function name '${name}'`);
}
