/** Directives about users and replication. */
import { PORT_MAX } from "../../limits.ts";
import type { DirectiveSpec, ValueType } from "../directive.ts";
import { masterAddress, userLines } from "../special-types.ts";
import {
  INT_MAX,
  INT64_MAX,
  integer,
  memoryRaisedTo,
  oneOf,
  optionalText,
  text,
  yesNo,
} from "../value-types.ts";

const milliseconds = integer(0, INT64_MAX);
/** A bound below two heartbeats of the primary would refuse reads on a sound replica. */
const staleness: ValueType = {
  ...milliseconds,
  label: "0, or an integer from 500",
  parse: (words, context) =>
    (words[0] === "0" ? milliseconds : integer(500, INT64_MAX)).parse(words, context),
};

export const SECURITY: readonly DirectiveSpec[] = [
  {
    name: "requirepass",
    type: { ...optionalText, byLength: true },
    default: "",
    sensitive: true,
    summary: "Password of the default user.",
  },
  {
    name: "user",
    type: userLines,
    default: "",
    set: "fixed",
    hidden: true,
    sensitive: true,
    summary: "A user with the rules of ACL SETUSER; one line for each.",
  },
  {
    name: "aclfile",
    type: text(),
    default: "",
    set: "fixed",
    summary: "File of the users.",
  },
  {
    name: "acllog-max-len",
    type: integer(0, INT64_MAX),
    default: "128",
    summary: "Entries of the log of refused commands.",
  },
  {
    name: "acl-pubsub-default",
    type: oneOf(["allchannels", "resetchannels"]),
    default: "resetchannels",
    summary: "Channels of a new user.",
  },
];

export const REPLICATION: readonly DirectiveSpec[] = [
  {
    name: "replicaof",
    alias: "slaveof",
    type: masterAddress,
    default: "",
    set: "fixed",
    summary: "Primary to replicate.",
  },
  {
    name: "masterauth",
    alias: "primaryauth",
    type: { ...optionalText, byLength: true },
    default: "",
    sensitive: true,
    summary: "Password for the primary.",
  },
  {
    name: "masteruser",
    alias: "primaryuser",
    type: optionalText,
    default: "",
    sensitive: true,
    summary: "User for the primary.",
  },
  {
    name: "replica-serve-stale-data",
    alias: "slave-serve-stale-data",
    type: yesNo,
    default: "yes",
    summary: "Answers reads while the link to the primary is down.",
  },
  {
    name: "replica-read-only",
    alias: "slave-read-only",
    type: yesNo,
    default: "yes",
    summary: "Refuses writes on a replica.",
  },
  {
    name: "replica-ignore-maxmemory",
    alias: "slave-ignore-maxmemory",
    type: yesNo,
    default: "yes",
    summary: "Leaves eviction to the primary.",
  },
  {
    name: "replica-lazy-flush",
    alias: "slave-lazy-flush",
    type: yesNo,
    default: "no",
    support: "accepted",
    summary: "Frees the old data of a full sync later.",
  },
  {
    name: "replica-priority",
    alias: "slave-priority",
    type: integer(0, INT_MAX),
    default: "100",
    summary: "Order in which replicas are promoted; 0 is never.",
  },
  {
    name: "replica-announced",
    type: yesNo,
    default: "yes",
    summary: "Shows this replica to Sentinel.",
  },
  {
    name: "replica-announce-ip",
    alias: "slave-announce-ip",
    type: optionalText,
    default: "",
    summary: "Address shown to the primary.",
  },
  {
    name: "replica-announce-port",
    alias: "slave-announce-port",
    type: integer(0, PORT_MAX),
    default: "0",
    summary: "Port shown to the primary.",
  },
  {
    name: "replica-ignore-disk-write-errors",
    type: yesNo,
    default: "no",
    summary: "Keeps replicating when a replica cannot write its AOF.",
    differs: "With no, the replica waits for its disk; Redis exits.",
  },
  {
    name: "min-replicas-to-write",
    alias: "min-slaves-to-write",
    type: integer(0, INT_MAX),
    default: "0",
    summary: "Minimum number of replicas needed to accept writes.",
  },
  {
    name: "min-replicas-max-lag",
    alias: "min-slaves-max-lag",
    type: integer(0, INT_MAX),
    default: "10",
    summary: "Seconds of lag up to which a replica counts towards min-replicas-to-write.",
  },
  {
    name: "min-sync-replicas",
    type: integer(0, INT_MAX),
    default: "0",
    summary: "Replicas that must have a write before any client of the primary learns of it.",
    differs: "ZeroHop only.",
  },
  {
    name: "repl-timeout",
    type: integer(1, INT_MAX),
    default: "60",
    summary: "Seconds of silence after which a replication link is closed.",
  },
  {
    name: "repl-ping-replica-period",
    alias: "repl-ping-slave-period",
    type: integer(1, INT_MAX),
    default: "10",
    summary: "Seconds between pings to replicas.",
  },
  {
    name: "repl-backlog-size",
    type: memoryRaisedTo(16384n),
    default: "1048576",
    summary: "Size of the replication backlog, used for partial resynchronization.",
  },
  {
    name: "repl-backlog-ttl",
    type: integer(0, INT64_MAX),
    default: "3600",
    summary: "Seconds without replicas before the backlog is freed; 0 keeps it.",
  },
  {
    name: "repl-disable-tcp-nodelay",
    type: yesNo,
    default: "no",
    support: "accepted",
    summary: "Joins small packets to replicas.",
  },
  {
    name: "repl-diskless-sync",
    type: yesNo,
    default: "yes",
    summary: "Sends a snapshot without a file.",
  },
  {
    name: "repl-diskless-sync-delay",
    type: integer(0, INT_MAX),
    default: "5",
    summary: "Seconds of waiting for more replicas before a snapshot is sent.",
  },
  {
    name: "repl-diskless-sync-max-replicas",
    type: integer(0, INT_MAX),
    default: "0",
    summary: "Number of waiting replicas that ends repl-diskless-sync-delay early; 0 is no limit.",
  },
  {
    name: "repl-diskless-load",
    type: oneOf(["disabled", "on-empty-db", "swapdb", "flushdb"]),
    default: "disabled",
    summary:
      "How a replica loads its primary's snapshot. `disabled` writes a temporary file first, and " +
      "serves the old data until the load begins. `flushdb` drops the old data, and loads from the " +
      "socket. `on-empty-db` loads from the socket only if there is no data. `swapdb` loads beside " +
      "the old data, which takes memory for both. It keeps that data if the link breaks, and serves " +
      "it meanwhile if it is of the same history. In all other cases, clients get LOADING.",
  },
  {
    name: "propagation-error-behavior",
    type: oneOf(["ignore", "panic", "panic-on-replicas"]),
    default: "ignore",
    summary: "What happens when a replicated command fails.",
    differs: "With ignore, a read-only replica asks for a full sync rather than drift apart.",
  },
  {
    name: "replica-max-staleness-ms",
    type: staleness,
    default: "0",
    summary: "Milliseconds without contact beyond which a replica refuses reads; 0 is never.",
    differs: "ZeroHop only.",
  },
  {
    name: "replica-name",
    type: optionalText,
    default: "",
    set: "fixed",
    summary: "Name of this replica, shown on the primary.",
    differs: "ZeroHop only.",
  },
  {
    name: "repl-reconnect-min-ms",
    type: integer(1, INT_MAX),
    default: "100",
    summary: "Minimum milliseconds between two attempts to connect.",
    differs: "ZeroHop only.",
  },
  {
    name: "repl-reconnect-max-ms",
    type: integer(1, INT_MAX),
    default: "5000",
    summary: "Maximum milliseconds between two attempts to connect.",
    differs: "ZeroHop only.",
  },
];
