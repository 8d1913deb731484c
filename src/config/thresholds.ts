import type { Thresholds } from "../keyspace/values/thresholds.ts";
import type { Config } from "./config.ts";

/** Puts what the directives of small encodings say into a thread's thresholds. */
export function readThresholds(config: Config, into: Thresholds): void {
  into.hashEntries = config.number("hash-max-listpack-entries");
  into.hashValue = config.number("hash-max-listpack-value");
  into.setIntsetEntries = config.number("set-max-intset-entries");
  into.setEntries = config.number("set-max-listpack-entries");
  into.setValue = config.number("set-max-listpack-value");
  into.zsetEntries = config.number("zset-max-listpack-entries");
  into.zsetValue = config.number("zset-max-listpack-value");
  into.listSize = config.number("list-max-listpack-size");
  into.streamBytes = config.number("stream-node-max-bytes");
  into.streamTokenSeconds = config.number("stream-idmp-duration");
  into.streamTokens = config.number("stream-idmp-maxsize");
  into.streamEntries = config.number("stream-node-max-entries");
  into.hllSparseBytes = config.number("hll-sparse-max-bytes");
}
