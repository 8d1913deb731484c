/** How eviction differs from Redis. `npm run docs` prints this in the reference. */

export const EVICTION_DIFFERENCES: readonly string[] = [
  "Flushed databases and expired keys are freed first.",
  "`used_memory` stays within 1% of `maxmemory`, plus what one command allocates beyond its request. That applies to `COPY`, to `APPEND` and `SETRANGE` on a long string, and to `RESTORE` of a compressed value, which may take 88 times its payload.",
  "A command that has evicted for the time of `maxmemory-eviction-tenacity` and still has no room waits, while its thread serves other clients. `memory_waits` in `INFO threads` counts that.",
  "After `maxmemory` is lowered, keys are evicted in the background. Meanwhile a write waits only for the room that it needs itself.",
  "A read evicts nothing. A tracking client learns of evictions after its reply, not before.",
];
