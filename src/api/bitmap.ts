/** Bitmap methods. Bit 0 is the highest bit of the first byte. */
import { asText, type Codecs } from "./codec.ts";
import { listOf, type Many, type Text, type Word } from "./words.ts";

/** An inclusive range of bytes, or of bits with "BIT". Negative indexes count from the end. */
export type BitRange = [] | [start: number, end: number, unit?: "BYTE" | "BIT"];

/**
 * `type` is a sign and a width, such as "u8" or "i16". The offset "#2" means the third such field.
 */
export type BitfieldStep =
  | [verb: "GET", type: string, offset: number | string]
  | [verb: "SET" | "INCRBY", type: string, offset: number | string, value: number | bigint]
  | [verb: "OVERFLOW", rule: "WRAP" | "SAT" | "FAIL"];

export interface BitmapMethods {
  /** Sets a bit and returns its old value. */
  setbit(key: Text, offset: number, bit: 0 | 1): 0 | 1;

  /** Returns a bit, or 0 if `offset` is past the end of the string. */
  getbit(key: Text, offset: number): 0 | 1;

  /** Counts the bits that are set. */
  bitcount(key: Text, ...range: BitRange): number;

  /** Returns the offset of the first bit that equals `bit`, or -1 if there is none. */
  bitpos(key: Text, bit: 0 | 1, ...range: BitRange | [start: number]): number;

  /** Combines strings bitwise and stores the result. Returns its length in bytes. */
  bitop(
    operation: "AND" | "OR" | "XOR" | "NOT" | "DIFF" | "DIFF1" | "ANDOR" | "ONE",
    destination: Text,
    ...keys: Many<Text>
  ): number;

  /** Returns a result for each step except OVERFLOW: null if the step overflowed under FAIL. */
  bitfield(key: Text, ...steps: BitfieldStep[]): (number | bigint | null)[];
}

export const BITMAP_CODECS: Codecs<BitmapMethods> = {
  setbit: asText("SETBIT", (key, offset, bit) => [key, offset, bit]),
  getbit: asText("GETBIT", (key, offset) => [key, offset]),
  bitcount: asText("BITCOUNT", (key, ...range) => [key, ...(range as Word[])]),
  bitpos: asText("BITPOS", (key, bit, ...range) => [key, bit, ...(range as Word[])]),
  bitop: asText("BITOP", (operation, destination, ...keys) => [
    operation,
    destination,
    ...listOf(keys),
  ]),
  bitfield: asText("BITFIELD", (key, ...steps) => [key, ...steps.flat()]),
};
