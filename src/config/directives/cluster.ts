/** Directives about Redis Cluster, and those of our own. */
import {
  CHUNK_BYTES_MAX,
  CHUNK_BYTES_MIN,
  PORT_MAX,
  SHARDS_MAX,
  SHARDS_MIN,
  SPAN_BYTES,
  THREADS_MAX,
} from "../../limits.ts";
import type { DirectiveSpec } from "../directive.ts";
import {
  bindAddresses,
  hostnameError,
  ipv4Error,
  ipv6Error,
  memberNameError,
  nodeNameError,
  ownerCount,
} from "../special-types.ts";
import {
  INT_MAX,
  INT64_MAX,
  integer,
  integerOrAuto,
  memory,
  memoryInSteps,
  oneOf,
  optionalText,
  powerOfTwoOrAuto,
  text,
  UINT64_MAX,
  yesNo,
} from "../value-types.ts";

export const CLUSTER: readonly DirectiveSpec[] = [
  {
    name: "cluster-enabled",
    type: yesNo,
    default: "no",
    set: "fixed",
    summary: "Makes the process a node of a Redis Cluster.",
  },
  {
    name: "cluster-config-file",
    type: text(),
    default: "nodes.conf",
    set: "fixed",
    summary: "File of the node's view of the cluster, in dir.",
  },
  {
    name: "cluster-port",
    type: integer(0, PORT_MAX),
    default: "0",
    set: "fixed",
    summary: "Port of the cluster bus; 0 is port + 10000, or any where port is auto.",
  },
  {
    name: "cluster-announce-ip",
    type: optionalText,
    default: "",
    summary: "Address shown to cluster clients.",
  },
  {
    name: "cluster-announce-hostname",
    type: text({ emptyIsUnset: true, check: hostnameError }),
    default: "",
    summary:
      "Host name shown to cluster clients; used in redirections if " +
      "cluster-preferred-endpoint-type is hostname.",
  },
  {
    name: "cluster-announce-human-nodename",
    type: text({ emptyIsUnset: true, check: nodeNameError }),
    default: "",
    summary: "Name of the node in logs.",
  },
  {
    name: "cluster-preferred-endpoint-type",
    type: oneOf(["ip", "hostname", "unknown-endpoint"]),
    default: "ip",
    summary: "Which of address and host name cluster clients are sent to.",
  },
  {
    name: "cluster-announce-port",
    type: integer(0, PORT_MAX),
    default: "0",
    summary: "Port shown to cluster clients; 0 is the real one.",
  },
  {
    name: "cluster-announce-tls-port",
    type: integer(0, PORT_MAX),
    default: "0",
    summary: "TLS port shown to cluster clients; 0 is the real one.",
  },
  {
    name: "cluster-announce-bus-port",
    type: integer(0, PORT_MAX),
    default: "0",
    summary: "Bus port shown to cluster nodes; 0 is the real one.",
  },
  {
    name: "cluster-announce-client-ipv4",
    type: text({ emptyIsUnset: true, check: ipv4Error }),
    default: "",
    summary: "Address shown only to cluster clients that connect by IPv4, as in Valkey.",
  },
  {
    name: "cluster-announce-client-ipv6",
    type: text({ emptyIsUnset: true, check: ipv6Error }),
    default: "",
    summary: "Address shown only to cluster clients that connect by IPv6, as in Valkey.",
  },
  {
    name: "cluster-announce-client-port",
    type: integer(0, PORT_MAX),
    default: "0",
    summary: "Port shown only to the clients of a cluster's nodes; 0 is the one that nodes use.",
  },
  {
    name: "cluster-announce-client-tls-port",
    type: integer(0, PORT_MAX),
    default: "0",
    summary: "As cluster-announce-client-port, for TLS.",
  },
  {
    name: "cluster-node-timeout",
    type: integer(0, INT64_MAX),
    default: "15000",
    summary: "Milliseconds of silence after which a node is considered to be failing.",
  },
  {
    name: "cluster-readiness-peers",
    type: text({ emptyIsUnset: true, check: hostnameError }),
    default: "",
    set: "fixed",
    summary:
      "Host name that resolves to all nodes, which must have the same bus port. " +
      "An empty node passes /readyz/copy only while they have no cluster.",
    differs: "ZeroHop only.",
  },
  {
    name: "failover-on-crash",
    type: yesNo,
    default: "yes",
    summary:
      "If a primary's process has ended, elect its successor without waiting for the timeout. In a quorum, the primary's own setting counts.",
    differs: "ZeroHop only.",
  },
  {
    name: "cluster-slot-migration-write-pause-timeout",
    type: integer(0, INT64_MAX),
    default: "10000",
    summary: "Milliseconds after which the hand-over of CLUSTER MIGRATION is aborted.",
    differs: "The destination's value counts.",
  },
  {
    name: "cluster-ping-interval",
    type: integer(0, INT64_MAX),
    default: "0",
    hidden: true,
    summary: "Milliseconds between pings of a node. For tests.",
  },
  {
    name: "cluster-replica-validity-factor",
    alias: "cluster-slave-validity-factor",
    type: integer(0, INT_MAX),
    default: "10",
    summary:
      "How stale a replica may be to take over from a primary that has failed; 0 for no limit. After a clean stop, it needs all writes.",
  },
  {
    name: "cluster-wait-for-last-writes",
    type: yesNo,
    default: "yes",
    summary:
      "After a primary's planned stop, elect only a replica that is known to have its last write. With no on all nodes, a stop counts as a crash, as in Redis.",
    differs: "ZeroHop only.",
  },
  {
    name: "cluster-migration-barrier",
    type: integer(0, INT_MAX),
    default: "1",
    summary: "Replicas that a primary keeps when others move away.",
  },
  {
    name: "cluster-allow-replica-migration",
    type: yesNo,
    default: "yes",
    summary: "Replicas move to primaries that have none.",
  },
  {
    name: "cluster-require-full-coverage",
    type: yesNo,
    default: "yes",
    summary: "Stops the cluster while a slot has no owner.",
  },
  {
    name: "cluster-replica-no-failover",
    alias: "cluster-slave-no-failover",
    type: yesNo,
    default: "no",
    summary: "This replica never takes over by itself.",
  },
  {
    name: "cluster-allow-reads-when-down",
    type: yesNo,
    default: "no",
    summary: "Answers reads while the cluster is down.",
  },
  {
    name: "cluster-allow-pubsubshard-when-down",
    type: yesNo,
    default: "yes",
    summary: "Serves sharded channels while the cluster is down.",
  },
  {
    name: "cluster-link-sendbuf-limit",
    type: memory(0, UINT64_MAX),
    default: "0",
    summary: "Bytes waiting on a link of the bus beyond which it is closed; 0 is no limit.",
  },
];

export const CORES: readonly DirectiveSpec[] = [
  {
    name: "threads",
    // Earlier releases took one more, so that value still starts.
    type: integerOrAuto(1, THREADS_MAX + 1),
    default: "auto",
    set: "fixed",
    summary:
      "Threads that serve clients, of which at most 127 run; auto starts them as the load grows, up to one for each usable processor and as far as a memory limit allows.",
  },
  {
    name: "shards",
    type: powerOfTwoOrAuto(SHARDS_MIN, SHARDS_MAX),
    default: "auto",
    set: "fixed",
    summary:
      "Parts of the keyspace with a lock each; auto is 16 a thread, " +
      "and at least 64 except in a container under 1 GiB.",
  },
  {
    name: "memory-chunk",
    type: memoryInSteps(CHUNK_BYTES_MIN, CHUNK_BYTES_MAX, SPAN_BYTES),
    default: "1073741824",
    set: "fixed",
    summary: "Size of the pieces in which memory is taken from the system; there are at most 32.",
  },
  {
    name: "http-port",
    type: integerOrAuto(0, PORT_MAX),
    default: "0",
    set: "fixed",
    summary: "Port for Upstash's REST protocol, on the addresses of bind; 0 listens on none.",
  },
  {
    name: "admin-port",
    type: integerOrAuto(0, PORT_MAX),
    default: "0",
    set: "fixed",
    summary: "HTTP port for metrics, health and the console; 0 listens on none.",
  },
  {
    name: "admin-bind",
    type: bindAddresses,
    default: "127.0.0.1 -::1",
    set: "fixed",
    summary: "Addresses of the admin port, as for bind. Only loopback addresses serve the console.",
  },
  {
    name: "admin-console",
    type: oneOf(["no", "read", "write"]),
    default: "read",
    summary: "Whether the admin port serves the console, and whether that may change anything.",
  },
];

export const OWNERS: readonly DirectiveSpec[] = [
  {
    name: "shard-owners",
    type: ownerCount,
    default: "no",
    set: "fixed",
    summary:
      "Primaries that the process shows as a cluster, each on its own port; yes is one a thread, or with threads auto one a processor.",
  },
  {
    name: "shard-owners-port",
    type: integerOrAuto(0, PORT_MAX),
    default: "0",
    set: "fixed",
    summary:
      "Port of the first owner, the others follow; 0 is port + 1, or a free block of its own " +
      "where port is auto.",
  },
  {
    name: "shard-owners-announce-port",
    type: integer(0, PORT_MAX),
    default: "0",
    summary: "Port of the first owner as shown to clients; 0 is the real one.",
  },
  {
    name: "shard-owners-cross-slot",
    type: yesNo,
    default: "no",
    summary:
      "Serves commands whose keys are in several slots atomically, instead of CROSSSLOT, if the first key is the owner's.",
  },
  {
    name: "shard-owners-keyspace",
    type: oneOf(["own", "all"]),
    default: "own",
    summary: "What DBSIZE, SCAN, FLUSHALL and the like see on an owner's port.",
  },
  {
    name: "shard-owners-tls-port",
    type: integer(0, PORT_MAX),
    default: "0",
    set: "fixed",
    summary: "TLS port of the first owner, the others follow; 0 listens on none.",
  },
  {
    name: "shard-owners-announce-tls-port",
    type: integer(0, PORT_MAX),
    default: "0",
    summary: "TLS port of the first owner as shown to clients; 0 is the real one.",
  },
];

export const QUORUM: readonly DirectiveSpec[] = [
  {
    name: "quorum-node-id",
    type: text({ emptyIsUnset: true, check: memberNameError }),
    default: "",
    set: "fixed",
    summary: "Name of this member: 1 to 32 letters, digits, dots, hyphens and underscores.",
  },
  {
    name: "quorum-peers",
    type: optionalText,
    default: "",
    set: "fixed",
    summary: "All members, as id@host:port or id@host:port@quorum-port, with commas between.",
  },
  {
    name: "quorum-port",
    type: integer(0, PORT_MAX),
    default: "0",
    set: "fixed",
    summary: "Port for the other members; 0 is 200 above port, or else above tls-port.",
  },
  {
    name: "sentinel-port",
    type: integer(0, PORT_MAX),
    default: "0",
    set: "fixed",
    summary:
      "Port on which a member presents itself as a Sentinel; 0 for none. It has only a Sentinel's commands and events, and uses TLS with tls-replication. Give all members the same offset from port, such as 26379 for 6379.",
  },
  {
    name: "quorum-bind",
    type: bindAddresses,
    default: "",
    set: "fixed",
    summary: "Addresses of quorum-port; by default those of bind.",
  },
  {
    name: "quorum-secret",
    type: optionalText,
    default: "",
    set: "fixed",
    sensitive: true,
    summary: "Shared secret with which members authenticate each other.",
  },
  {
    name: "quorum-name",
    type: text(),
    default: "mymaster",
    set: "fixed",
    summary: "Name under which Sentinel clients ask the members for the primary.",
  },
  {
    name: "quorum-heartbeat-ms",
    type: integer(20, 10000),
    default: "200",
    set: "fixed",
    summary: "Milliseconds between heartbeats; at most a fifth of quorum-down-after-ms.",
  },
  {
    name: "quorum-down-after-ms",
    type: integer(200, 600000),
    default: "5000",
    set: "fixed",
    summary: "Milliseconds of silence after which a member is down.",
  },
  {
    name: "quorum-election-timeout-ms",
    type: integer(50, 60000),
    default: "3000",
    set: "fixed",
    summary:
      "Milliseconds after which an election is tried again. The delay doubles up to three times, so slow disks or split votes can add seven times this value.",
  },
  {
    name: "tls-quorum",
    type: yesNo,
    default: "no",
    set: "fixed",
    summary: "TLS between members.",
  },
];

export const SCOPES: readonly DirectiveSpec[] = [
  {
    name: "scopes",
    type: optionalText,
    default: "",
    set: "fixed",
    summary: "Key prefixes with their writers, as prefix=writer|fallback, with commas between.",
  },
  {
    name: "scope-quiesce-ms",
    type: integer(1, INT_MAX),
    default: "5000",
    summary: "Longest silence at the end of a move, in milliseconds.",
  },
  {
    name: "scope-follow",
    type: text(),
    default: "all",
    set: "fixed",
    summary: "Whose scopes this member replicates: all, none, or names with commas between.",
  },
  {
    name: "scope-sentinel-names",
    type: yesNo,
    default: "no",
    set: "fixed",
    summary: "Whether Sentinel clients can follow a scope, with its prefix as the name.",
  },
];
