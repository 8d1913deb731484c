/** Commands on HyperLogLogs, which estimate how many distinct elements they were given. */
import { asText, type Codecs, isOne } from "./codec.ts";
import type { Text } from "./words.ts";

export interface HyperLogLogMethods {
  /** True if the estimate may have changed. */
  pfadd(key: Text, ...elements: Text[]): boolean;

  /** Estimates the size of the union, with a standard error of 0.81%. */
  pfcount(...keys: Text[]): number;

  /** Adds everything that the sources have seen to the destination. */
  pfmerge(destination: Text, ...sources: Text[]): "OK";
}

export const HYPERLOGLOG_CODECS: Codecs<HyperLogLogMethods> = {
  pfadd: asText("PFADD", (key, ...elements) => [key, ...elements], isOne),
  pfcount: asText("PFCOUNT", (...keys) => keys),
  pfmerge: asText("PFMERGE", (destination, ...sources) => [destination, ...sources]),
};
