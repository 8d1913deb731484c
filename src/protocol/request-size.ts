import type { Args } from "../base/args.ts";
import { decimalDigits } from "../base/bytes.ts";

/** The size of a request, as an array of bulk strings. */
export function requestSize(args: Args): number {
  let bytes = 3 + decimalDigits(args.count);
  for (let i = 0; i < args.count; i++) bytes += 5 + decimalDigits(args.length(i)) + args.length(i);
  return bytes;
}
