/** Commands on HyperLogLogs, which estimate how many distinct elements they were given. */
import { commandName } from "../request.ts";
import type { Text } from "../types.ts";
import { BitmapMethods } from "./bitmap.ts";

const PFADD = commandName("PFADD");
const PFCOUNT = commandName("PFCOUNT");
const PFMERGE = commandName("PFMERGE");

export class HyperLogLogMethods extends BitmapMethods {
  /** True if the estimate may have changed. */
  pfadd(key: Text, ...elements: Text[]): boolean {
    return this.caller.integer(PFADD, key, ...elements) === 1;
  }

  /** Estimates the size of the union, with a standard error of 0.81%. */
  pfcount(...keys: Text[]): number {
    return this.caller.integer(PFCOUNT, ...keys) as number;
  }

  /** Adds everything that the sources have seen to the destination. */
  pfmerge(destination: Text, ...sources: Text[]): "OK" {
    return this.caller.reply(PFMERGE, false, [destination, ...sources]) as "OK";
  }
}
