/** The arithmetic of INCRBYFLOAT and HINCRBYFLOAT for ordinary decimals, without BigInt. */
import type { Args } from "../../base/args.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { LongDoublePair } from "../../base/long-double-pair.ts";

const sum = new LongDoublePair();
const addend = new LongDoublePair();

export function isPlainDecimal(args: Args, i: number): boolean {
  return sum.parse(args.source(i), args.start[i]!, args.end[i]!);
}

/** Argument `i` plus `value`, if there is one. Null if that takes `long-double.ts`. */
export function quickSum(value: ByteRange | null, args: Args, i: number): string | null {
  if (!isPlainDecimal(args, i)) return null;
  const isAdded =
    value === null || (addend.parse(value.source, value.start, value.end) && sum.add(addend));
  return isAdded ? sum.format() : null;
}
