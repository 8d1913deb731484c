/** HyperLogLog methods. A HyperLogLog estimates the number of distinct elements added to it. */
import { asText, type Codecs, isOne } from "./codec.ts";
import type { Text } from "./words.ts";

export interface HyperLogLogMethods {
  /** Adds elements. Returns true if the estimate may have changed. */
  pfadd(key: Text, ...elements: Text[]): boolean;

  /** Estimates the number of distinct elements in all keys, with a standard error of 0.81%. */
  pfcount(...keys: Text[]): number;

  /** Merges the sources into `destination`. */
  pfmerge(destination: Text, ...sources: Text[]): "OK";
}

export const HYPERLOGLOG_CODECS: Codecs<HyperLogLogMethods> = {
  pfadd: asText("PFADD", (key, ...elements) => [key, ...elements], isOne),
  pfcount: asText("PFCOUNT", (...keys) => keys),
  pfmerge: asText("PFMERGE", (destination, ...sources) => [destination, ...sources]),
};
