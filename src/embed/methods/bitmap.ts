/** Commands on the bits of strings, as methods. Bit 0 is the highest bit of the first byte. */
import { commandName } from "../request.ts";
import type { Text, Word } from "../types.ts";
import { StringMethods } from "./string.ts";

const BITCOUNT = commandName("BITCOUNT");
const BITFIELD = commandName("BITFIELD");
const BITOP = commandName("BITOP");
const BITPOS = commandName("BITPOS");
const GETBIT = commandName("GETBIT");
const SETBIT = commandName("SETBIT");

/**
 * Both ends are included. They count bytes unless the unit is "BIT", negative ones from the end.
 */
export type BitRange = [] | [start: number, end: number, unit?: "BYTE" | "BIT"];

/**
 * `type` is a sign and a width, such as "u8" or "i16". The offset "#2" means the third such field.
 */
export type BitfieldStep =
  | [verb: "GET", type: string, offset: number | string]
  | [verb: "SET" | "INCRBY", type: string, offset: number | string, value: number | bigint]
  | [verb: "OVERFLOW", rule: "WRAP" | "SAT" | "FAIL"];

export class BitmapMethods extends StringMethods {
  /** Sets a bit and returns what it was. */
  setbit(key: Text, offset: number, bit: 0 | 1): 0 | 1 {
    return this.caller.integer(SETBIT, key, offset, bit) as 0 | 1;
  }

  /** 0 beyond the end of the string. */
  getbit(key: Text, offset: number): 0 | 1 {
    return this.caller.integer(GETBIT, key, offset) as 0 | 1;
  }

  /** Counts the bits that are set. */
  bitcount(key: Text, ...range: BitRange): number {
    return this.caller.integer(BITCOUNT, key, ...(range as Word[])) as number;
  }

  /** Offset of the first bit with this value, -1 if there is none. */
  bitpos(key: Text, bit: 0 | 1, ...range: BitRange | [start: number]): number {
    return this.caller.integer(BITPOS, key, bit, ...(range as Word[])) as number;
  }

  /** Stores the combination of strings and returns its length. */
  bitop(
    operation: "AND" | "OR" | "XOR" | "NOT" | "DIFF" | "DIFF1" | "ANDOR" | "ONE",
    destination: Text,
    ...keys: Text[]
  ): number {
    return this.caller.integer(BITOP, operation, destination, ...keys) as number;
  }

  /** One result for each step except OVERFLOW; null where the rule FAIL stopped a step. */
  bitfield(key: Text, ...steps: BitfieldStep[]): (number | bigint | null)[] {
    return this.caller.reply(BITFIELD, false, [key, ...steps.flat()]) as (number | bigint | null)[];
  }
}
