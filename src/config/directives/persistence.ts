/** Directives about snapshots and the append-only log. */
import type { DirectiveSpec } from "../directive.ts";
import { fileNameError, savePoints } from "../special-types.ts";
import {
  INT_MAX,
  INT_MIN,
  INT64_MAX,
  integer,
  memory,
  oneOf,
  text,
  yesNo,
} from "../value-types.ts";

export const SAVE_POINTS = "3600 1 300 100 60 10000";

export const PERSISTENCE: readonly DirectiveSpec[] = [
  {
    name: "save",
    type: savePoints,
    default: SAVE_POINTS,
    summary:
      "Pairs of seconds and changes. An RDB snapshot is saved when both numbers of a pair are reached.",
    differs:
      "With save points, a server does not start if it cannot write dir, or if another one saves to the same file.",
  },
  {
    name: "snapshot-on-shutdown",
    type: yesNo,
    default: "no",
    summary:
      "With an append-only file and no save points, still saves a snapshot at a shutdown. A failure does not prevent the shutdown.",
  },
  {
    name: "refuse-conflicting-files",
    type: yesNo,
    default: "no",
    set: "fixed",
    summary:
      "Refuses a start that would load only one of the snapshot and the append-only file, although the other may have further writes. On in a store, in a folder's server, and where an image turns appendonly on.",
  },
  {
    name: "rdb-skip-unsupported",
    type: yesNo,
    default: "no",
    set: "fixed",
    summary:
      "At a start, skips the snapshot's keys of unsupported types, logs them, and keeps the original file in `discarded`. A replica never skips.",
  },
  {
    name: "dbfilename",
    type: text({ check: fileNameError("dbfilename", "filename", true) }),
    default: "dump.rdb",
    set: "protected",
    summary: "Name of the RDB file in dir.",
  },
  {
    name: "rdb-write-version",
    type: oneOf(["auto", "10", "11", "12"]),
    default: "auto",
    summary:
      "Version of the snapshots and DUMP payloads that are written. auto is 10, and higher for a " +
      "value that would lose something. Redis 7.0 needs 10, which drops the active-time of consumers.",
    differs: "ZeroHop only.",
  },
  {
    name: "rdb-format",
    type: oneOf(["redis7", "redis8", "valkey9"]),
    default: "redis8",
    set: "fixed",
    summary:
      "The server for which snapshots and DUMP payloads are written, where they disagree: on hash " +
      "fields with an expiry, and on stream values of 16,378 or 2,097,146 bytes. All forms are read.",
    differs: "ZeroHop only.",
  },
  {
    name: "rdb-save-redis-indexes",
    type: yesNo,
    default: "no",
    summary:
      "Snapshots also have the search indexes as Redis's search module reads them. A server without that module refuses such a snapshot.",
    differs: "ZeroHop only.",
  },
  {
    name: "rdbcompression",
    type: yesNo,
    default: "yes",
    summary: "Compresses strings in snapshots and DUMP payloads.",
  },
  {
    name: "rdbchecksum",
    type: yesNo,
    default: "yes",
    set: "fixed",
    support: "accepted",
    summary: "Ends snapshots with a checksum.",
  },
  {
    name: "rdb-del-sync-files",
    type: yesNo,
    default: "no",
    summary: "Deletes snapshots that were made for replication only.",
    differs:
      "Without save points, a cluster or quorum member keeps one only to replace its own snapshot.",
  },
  {
    name: "rdb-save-incremental-fsync",
    type: yesNo,
    default: "yes",
    summary: "Syncs a snapshot to disk every 4 MiB, so that it delays no other sync for long.",
  },
  {
    name: "snapshot-copy-limit",
    type: memory(0, INT64_MAX),
    default: "0",
    summary:
      "Limit on copy-on-write memory during a snapshot. " +
      "At the limit, a write waits until the snapshot has made room. 0 is a quarter of maxmemory, or no limit. " +
      "In a container, the free memory may lower it.",
    differs: "ZeroHop only.",
  },
  {
    name: "rdb-key-save-delay",
    type: integer(INT_MIN, INT_MAX),
    default: "0",
    hidden: true,
    summary: "Microseconds of delay for each key saved. For tests.",
  },
  {
    name: "key-load-delay",
    type: integer(INT_MIN, INT_MAX),
    default: "0",
    hidden: true,
    summary: "Microseconds of delay for each key loaded. For tests.",
  },
  {
    name: "loading-process-events-interval-bytes",
    type: memory(1024, INT_MAX),
    default: "2097152",
    support: "accepted",
    hidden: true,
    summary: "Bytes loaded between two looks at clients.",
  },
  {
    name: "stop-writes-on-bgsave-error",
    type: yesNo,
    default: "yes",
    summary: "Refuses writes while the last snapshot has failed.",
  },
  {
    name: "sanitize-dump-payload",
    type: oneOf(["no", "yes", "clients"]),
    default: "no",
    support: "accepted",
    summary: "Checks dumped values deeply before they are restored.",
  },
  {
    name: "appendonly",
    type: yesNo,
    default: "no",
    summary: "Logs every write to the append-only file (AOF).",
  },
  {
    name: "appendfilename",
    type: text({ check: fileNameError("appendfilename", "filename", false) }),
    default: "appendonly.aof",
    set: "fixed",
    summary: "Base name of the AOF files.",
  },
  {
    name: "appenddirname",
    type: text({ check: fileNameError("appenddirname", "dirname", false) }),
    default: "appendonlydir",
    set: "fixed",
    summary: "Directory of the AOF files, in dir.",
  },
  {
    name: "appendfsync",
    type: oneOf(["everysec", "always", "no"]),
    default: "everysec",
    summary: "When the AOF is synced to disk.",
  },
  {
    name: "no-appendfsync-on-rewrite",
    type: yesNo,
    default: "no",
    support: "accepted",
    summary: "Does not sync the AOF while it is rewritten.",
  },
  {
    name: "auto-aof-rewrite-percentage",
    type: integer(0, INT_MAX),
    default: "100",
    summary: "Growth of the AOF that starts a rewrite, in percent.",
  },
  {
    name: "auto-aof-rewrite-min-size",
    type: memory(0, INT64_MAX),
    default: "67108864",
    summary: "Size below which the AOF is not rewritten.",
  },
  {
    name: "aof-load-truncated",
    type: yesNo,
    default: "yes",
    summary: "Loads a truncated AOF.",
  },
  {
    name: "aof-use-rdb-preamble",
    type: yesNo,
    default: "yes",
    support: "accepted",
    summary: "Begins a rewritten AOF with an RDB snapshot.",
    differs: "It always does.",
  },
  {
    name: "aof-timestamp-enabled",
    type: yesNo,
    default: "no",
    summary: "Writes timestamps into the AOF.",
  },
  {
    name: "aof-rewrite-incremental-fsync",
    type: yesNo,
    default: "yes",
    summary: "Syncs the base of a rewritten AOF to disk every 4 MiB.",
  },
  {
    name: "aof-disable-auto-gc",
    type: yesNo,
    default: "no",
    support: "accepted",
    hidden: true,
    summary: "Keeps the log's files that are not needed any more.",
  },
];
