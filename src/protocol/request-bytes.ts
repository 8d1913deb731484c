import type { Args } from "../base/args.ts";

/** The size of a request, as an array of bulk strings. */
export function requestBytes(args: Args): number {
  let bytes = 3 + digitsOf(args.count);
  for (let i = 0; i < args.count; i++) bytes += 5 + digitsOf(args.length(i)) + args.length(i);
  return bytes;
}

function digitsOf(n: number): number {
  return n < 10 ? 1 : Math.floor(Math.log10(n)) + 1;
}
