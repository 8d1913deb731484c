/** How filters and sketches differ from Redis 8. `npm run docs` prints this in the reference. */

export const PROBABILISTIC_LIMITS: readonly (readonly [string, string])[] = [
  ["a value", "512 MiB; from 64 KiB on, it must fit under `maxmemory` before it is allocated"],
  ["`k` of a Top-K; compression of a t-digest", "1,000,000; 100,000"],
  ["observations of a t-digest; total count of a Count-Min Sketch", "2^53 − 1"],
];

export const PROBABILISTIC_DIFFERENCES: readonly string[] = [
  "A Redis snapshot with a value above these limits is refused by name, and a replica waits longer before each retry. Valkey's Bloom filters have another format, and do not load.",
  "A replica of ZeroHop holds exactly its primary's data. Between Redis and ZeroHop, a Top-K or a t-digest can drift apart within its error, since each server draws its own random numbers and merges at its own times. Redis does not replicate the data of `CF.LOADCHUNK`.",
  "ZeroHop keeps a requested error rate above 0.25, whereas Redis lowers it.",
  "A t-digest merges on every addition, so that reads never modify it. A merge takes time in proportion to the compression, so add many values per command.",
  "Finding a frequent item in a Top-K scans all `k` entries, as in Redis. A value is copied whole when it grows.",
];
