/** HyperLogLog methods. A HyperLogLog estimates the number of distinct elements added to it. */
import { asText, type Codecs, isOne } from "./codec.ts";
import { keyAndList, listOf, type Many, type Text, type Value } from "./words.ts";

export interface HyperLogLogMethods {
  /** Adds elements. Returns true if the estimate may have changed. */
  pfadd(key: Text, ...elements: Many<Value>): boolean;

  /** Estimates the number of distinct elements in all keys, with a standard error of 0.81%. */
  pfcount(...keys: Many<Text>): number;

  /** Merges the sources into `destination`. */
  pfmerge(destination: Text, ...sources: Many<Text>): "OK";
}

export const HYPERLOGLOG_CODECS: Codecs<HyperLogLogMethods> = {
  pfadd: asText("PFADD", keyAndList, isOne),
  pfcount: asText("PFCOUNT", (...keys) => listOf(keys)),
  pfmerge: asText("PFMERGE", (destination, ...sources) => [destination, ...listOf(sources)]),
};
