/** How time series differ from Redis 8.8. `npm run docs` prints this in the reference. */

export const TIME_SERIES_DIFFERENCES: readonly string[] = [
  "A timestamp is at most 2^53 − 1, which is enough for microseconds, but not for nanoseconds. A larger one is refused. If a Redis primary sends one, replication stops, and `INFO` names the limit in `master_unsupported_feature`.",
  "`TS.INCRBY` and `TS.DECRBY` reach replicas with their timestamp. Redis 8.8 lets each replica use its own clock, so pass a numeric `TIMESTAMP` while you migrate from Redis.",
  "A reversed range has the rows of the forward one, as in Redis 8.10. Redis 8.8 swaps `first` and `last` there.",
  "A series has at most 1 MiB of labels, and a query collects at most 2^25 timestamps and values.",
  "When an earlier sample changes, rules still skip NaN. A variance is never negative.",
  "A rule writes its destination whatever the writer's permissions are. Only a write that changes something sends an event.",
  "While a slot moves key by key, a write gets `TRYAGAIN` if its rule's destination is on the other node.",
];
