/** How statistics differ from Redis. `npm run docs` prints this in the reference. */

export const STATISTICS_DIFFERENCES: readonly string[] = [
  "`SLOWLOG` sees every call whose work can grow with the data or with a count, and every write during a snapshot. Calls that take constant or logarithmic time, such as `GET` or `ZADD`, are timed once in 64 if they have at most 64 words and 64 KiB. To time every call, set `slowlog-log-slower-than` below 1000, or turn on `latency-monitor-threshold`.",
  "For commands on keys, `commandstats`, `latencystats` and `LATENCY HISTOGRAM` extrapolate from every 64th call, except for timed calls of a millisecond or more. `calls` is exact.",
  "Hot keys come from the same samples, so a lone client that cycles through its keys in step with them can hide some.",
  "`rbs`, `rbp` and `obl` in `CLIENT LIST` are 0, since connections share their reply buffers. `tot-mem` and `mem_clients_normal` estimate 13 KiB per client, or 73 with TLS, plus its buffers.",
  "Redis's `INFO` fields on buffers, prefetching and pipelines are absent. They do not apply, or would cost a count on every read.",
  "Error codes that scripts invent count as `OTHER`, except for the first 128 in `INFO errorstats`.",
  "`LATENCY DOCTOR` has no advice on forks or on freeing large values, which is incremental.",
  "`radix-tree-nodes` in `XINFO STREAM` is an estimate above 1,024 blocks.",
];
