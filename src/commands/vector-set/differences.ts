/** How vector sets differ from Redis 8.8. `npm run docs` prints this in the reference. */

export const VECTOR_SET_DIFFERENCES: readonly string[] = [
  "ZeroHop builds a different graph, so an approximate `VSIM` may return different elements. Results are exact for a set no larger than `EF`, or `FILTER-EF` with a filter, because it is scanned in full. Snapshots and replication carry the graph.",
  "A search runs on its client's thread and locks the key's shard. `CAS` and `NOTHREAD` have no effect.",
  "A vector has at most 65,536 dimensions, as in Redis, but the matrix of `REDUCE` has at most 2^24 entries.",
  "A `VADD` that changes an element reaches replicas and the AOF. Redis 8.8 leaves it out of both, so avoid such updates while you migrate from Redis.",
  "Attributes match a filter only if all of their text is valid JSON.",
  "The commands are in the ACL categories `@vectorset`, and `@read` or `@write`. In Redis they are in none.",
];
