/** Directives about memory, databases, expiry, eviction, encodings and measuring. */
import {
  DATABASES_MAX,
  HZ_MAX,
  HZ_MIN,
  STREAM_TOKEN_SECONDS_MAX,
  STREAM_TOKENS_MAX,
} from "../../limits.ts";
import type { DirectiveSpec } from "../directive.ts";
import { keyspaceEvents, percentiles } from "../special-types.ts";
import {
  cappedInteger,
  INT_MAX,
  INT_MIN,
  INT64_MAX,
  integer,
  memory,
  oneOf,
  UINT64_MAX,
  yesNo,
} from "../value-types.ts";

export const MEMORY: readonly DirectiveSpec[] = [
  {
    name: "maxmemory",
    type: memory(0, UINT64_MAX),
    default: "0",
    summary:
      "Memory limit for data (used_memory in INFO). At the limit, keys are evicted by maxmemory-policy; if none " +
      "can be, writes are answered with -OOM. 0 is no limit.",
  },
  {
    name: "maxmemory-policy",
    type: oneOf([
      "volatile-lru",
      "volatile-lfu",
      "volatile-random",
      "volatile-ttl",
      "volatile-lrm",
      "allkeys-lru",
      "allkeys-lfu",
      "allkeys-random",
      "allkeys-lrm",
      "noeviction",
    ]),
    default: "noeviction",
    summary:
      "Which keys are evicted at maxmemory. Among all keys (allkeys) or keys with a TTL (volatile): " +
      "the least recently (lru) or least frequently (lfu) used, the least recently modified " +
      "(lrm), the next to expire (ttl), or a random one.",
  },
  {
    name: "maxmemory-samples",
    type: integer(1, 64),
    default: "5",
    summary: "Keys sampled for each eviction.",
  },
  {
    name: "maxmemory-eviction-tenacity",
    type: integer(0, 100),
    default: "10",
    summary:
      "How long one command may evict: 50 microseconds a step up to 10, 15% more for each step " +
      "beyond, unlimited at 100.",
  },
  {
    name: "databases",
    type: integer(1, DATABASES_MAX),
    default: "16",
    set: "fixed",
    summary: "Databases that SELECT can reach.",
  },
  {
    name: "active-expire-effort",
    type: integer(1, 10),
    default: "1",
    summary:
      "How eagerly expired keys are looked for: milliseconds of each round of background work.",
  },
  {
    name: "hz",
    type: cappedInteger(BigInt(HZ_MIN), BigInt(HZ_MAX)),
    default: "10",
    summary: "Rounds of background work in a second.",
  },
  {
    name: "dynamic-hz",
    type: yesNo,
    default: "yes",
    support: "accepted",
    summary: "Raises hz with the number of clients.",
  },
  {
    name: "activerehashing",
    type: yesNo,
    default: "yes",
    support: "accepted",
    summary: "Grows tables in the background; tables here grow a segment at a time.",
  },
  {
    name: "lfu-log-factor",
    type: integer(0, INT_MAX),
    default: "10",
    summary: "How slowly the counter of uses saturates, with an lfu policy.",
  },
  {
    name: "lfu-decay-time",
    type: integer(0, INT_MAX),
    default: "1",
    summary: "Minutes without use after which the counter falls by one; 0 is never.",
  },
  {
    name: "lazyfree-lazy-eviction",
    type: yesNo,
    default: "no",
    support: "accepted",
    summary: "Frees evicted values later. Here they are freed at once, which takes no time.",
  },
  {
    name: "lazyfree-lazy-expire",
    type: yesNo,
    default: "no",
    support: "accepted",
    summary: "Frees expired values later, which is always so here.",
  },
  {
    name: "lazyfree-lazy-server-del",
    type: yesNo,
    default: "no",
    support: "accepted",
    summary: "Frees overwritten values later, which is always so here.",
  },
  {
    name: "lazyfree-lazy-user-del",
    type: yesNo,
    default: "no",
    support: "accepted",
    summary: "DEL frees later as UNLINK, which is always so here.",
  },
  {
    name: "lazyfree-lazy-user-flush",
    type: yesNo,
    default: "no",
    support: "accepted",
    summary: "FLUSHALL, FLUSHDB and FUNCTION FLUSH free later, which is always so here.",
  },
  {
    name: "tracking-table-max-keys",
    type: integer(0, INT64_MAX),
    default: "1000000",
    summary: "Keys remembered for client-side caches. They count towards `maxmemory`.",
  },
  {
    name: "notify-keyspace-events",
    type: keyspaceEvents,
    default: "",
    summary: "Events published about keys.",
  },
  {
    name: "activedefrag",
    type: yesNo,
    default: "no",
    support: "accepted",
    summary: "Closes gaps in the heap, which is always done here.",
  },
  {
    name: "active-defrag-cycle-min",
    type: integer(1, 99),
    default: "1",
    support: "accepted",
    summary: "Least effort of active defragmentation, in percent.",
  },
  {
    name: "active-defrag-cycle-max",
    type: integer(1, 99),
    default: "25",
    support: "accepted",
    summary: "Most effort of active defragmentation, in percent.",
  },
  {
    name: "active-defrag-threshold-lower",
    type: integer(0, 1000),
    default: "10",
    support: "accepted",
    summary: "Fragmentation that starts defragmentation, in percent.",
  },
  {
    name: "active-defrag-threshold-upper",
    type: integer(0, 1000),
    default: "100",
    support: "accepted",
    summary: "Fragmentation that needs the most effort, in percent.",
  },
  {
    name: "active-defrag-ignore-bytes",
    type: memory(1, INT64_MAX),
    default: "104857600",
    support: "accepted",
    summary: "Waste below which nothing is defragmented.",
  },
  {
    name: "active-defrag-max-scan-fields",
    type: integer(1, INT64_MAX),
    default: "1000",
    support: "accepted",
    summary: "Elements beyond which a value is defragmented separately.",
  },
  {
    name: "jemalloc-bg-thread",
    type: yesNo,
    default: "yes",
    support: "accepted",
    summary: "Lets Redis's allocator work in a thread of its own.",
  },
  {
    name: "io-threads",
    type: integer(1, 128),
    default: "1",
    set: "fixed",
    support: "accepted",
    summary: "Redis's helper threads for sockets; see threads.",
  },
  {
    name: "io-threads-do-reads",
    type: yesNo,
    default: "no",
    set: "fixed",
    support: "accepted",
    summary: "Redis's helper threads read as well; see threads.",
  },
];

export const ENCODING: readonly DirectiveSpec[] = [
  {
    name: "hash-max-listpack-entries",
    alias: "hash-max-ziplist-entries",
    type: integer(0, INT64_MAX),
    default: "512",
    summary: "Fields up to which a hash is a listpack.",
  },
  {
    name: "hash-max-listpack-value",
    alias: "hash-max-ziplist-value",
    type: memory(0, INT64_MAX),
    default: "64",
    summary: "Bytes of a field or value up to which a hash is a listpack.",
  },
  {
    name: "list-max-listpack-size",
    alias: "list-max-ziplist-size",
    type: integer(INT_MIN, INT_MAX),
    default: "-2",
    summary: "Elements up to which a list is a listpack; -1 to -5 are 4, 8, 16, 32 and 64 KiB.",
  },
  {
    name: "list-compress-depth",
    type: integer(0, INT_MAX),
    default: "0",
    support: "accepted",
    summary: "Nodes at each end of a list that are not compressed; 0 compresses none.",
  },
  {
    name: "set-max-intset-entries",
    type: integer(0, INT64_MAX),
    default: "512",
    summary: "Members up to which a set of integers is an intset.",
  },
  {
    name: "set-max-listpack-entries",
    type: integer(0, INT64_MAX),
    default: "128",
    summary: "Members up to which a set is a listpack.",
  },
  {
    name: "set-max-listpack-value",
    type: integer(0, INT64_MAX),
    default: "64",
    summary: "Bytes of a member up to which a set is a listpack.",
  },
  {
    name: "zset-max-listpack-entries",
    alias: "zset-max-ziplist-entries",
    type: integer(0, INT64_MAX),
    default: "128",
    summary: "Members up to which a sorted set is a listpack.",
  },
  {
    name: "zset-max-listpack-value",
    alias: "zset-max-ziplist-value",
    type: memory(0, INT64_MAX),
    default: "64",
    summary: "Bytes of a member up to which a sorted set is a listpack.",
  },
  {
    name: "hll-sparse-max-bytes",
    type: memory(0, INT64_MAX),
    default: "3000",
    summary: "Bytes up to which a HyperLogLog is sparse.",
  },
  {
    name: "stream-node-max-bytes",
    type: memory(0, INT64_MAX),
    default: "4096",
    summary: "Bytes of a stream's node; 0 is no limit.",
  },
  {
    name: "stream-node-max-entries",
    type: integer(0, INT64_MAX),
    default: "100",
    summary: "Entries of a stream's node; 0 is no limit.",
  },
  {
    name: "stream-idmp-duration",
    type: integer(1, STREAM_TOKEN_SECONDS_MAX),
    default: "100",
    summary: "Seconds for which a stream keeps an idempotent ID of XADD, unless XCFGSET sets them.",
    differs: "A stream takes the value when it first uses idempotent IDs, not when it is created.",
  },
  {
    name: "stream-idmp-maxsize",
    type: integer(1, STREAM_TOKENS_MAX),
    default: "100",
    summary: "Idempotent IDs that a stream keeps of each producer, unless XCFGSET sets the number.",
    differs: "A stream takes the value when it first uses idempotent IDs, not when it is created.",
  },
];

export const LATENCY: readonly DirectiveSpec[] = [
  {
    name: "commandlog-request-larger-than",
    type: integer(-1, INT64_MAX),
    default: "1048576",
    summary: "Bytes above which a request goes into COMMANDLOG; -1 turns that off.",
  },
  {
    name: "commandlog-large-request-max-len",
    type: integer(0, INT64_MAX),
    default: "128",
    summary: "Maximum entries in the log of large requests, within 256 KiB.",
  },
  {
    name: "commandlog-reply-larger-than",
    type: integer(-1, INT64_MAX),
    default: "1048576",
    summary: "Bytes above which a reply goes into COMMANDLOG; -1 turns that off.",
  },
  {
    name: "commandlog-large-reply-max-len",
    type: integer(0, INT64_MAX),
    default: "128",
    summary: "Maximum entries in the log of large replies, within 256 KiB.",
  },
  {
    name: "latency-monitor-threshold",
    type: integer(0, INT64_MAX),
    default: "0",
    summary: "Milliseconds above which an event is remembered for LATENCY; 0 is never.",
  },
  {
    name: "latency-tracking",
    type: yesNo,
    default: "yes",
    summary: "Keeps a distribution of latencies for each command.",
  },
  {
    name: "latency-tracking-info-percentiles",
    type: percentiles,
    default: "50 99 99.9",
    summary: "Percentiles of latency in INFO.",
  },
];
