/** 64 bits that tell whether a write has changed what an index reads of a key. */
import type { Raw, Source } from "../text/analysis.ts";

export type Digest = readonly [number, number];

const double = new Float64Array(1);
const halves = new Int32Array(double.buffer);
let first = 0;
let second = 0;

function mix(word: number): void {
  first = Math.imul(first ^ word, 0x9e3779b1);
  first ^= first >>> 15;
  second = Math.imul(second + word, 0x85ebca77);
  second = ((second << 13) | (second >>> 19)) ^ first;
}

/** Each value begins with a word that gives its type and length. */
function mixValue(value: Raw): void {
  if (typeof value === "string") {
    mix(4 * value.length);
    let i = 0;
    for (; i + 1 < value.length; i += 2) mix(value.charCodeAt(i) | (value.charCodeAt(i + 1) << 16));
    if (i < value.length) mix(value.charCodeAt(i));
  } else if (typeof value === "number") {
    double[0] = value;
    mix(1);
    mix(halves[0]!);
    mix(halves[1]!);
  } else if (typeof value === "object" && value !== null) {
    mix(4 * value.length + 2);
    for (const one of value) mixValue(one);
  } else {
    mix(4 * [true, false, null, undefined].indexOf(value) + 3);
  }
}

export function digestOf({ language, score, values }: Source): Digest {
  first = 1;
  second = 2;
  mixValue([language.name, score, values]);
  return [first, second];
}
