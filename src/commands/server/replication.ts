/**
 * The commands between servers: REPLCONF, PSYNC, SYNC; and REPLICAOF, which makes one follow
 * another.
 */

import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import { fence } from "../../env/memory-order.ts";
import { PORT_MAX } from "../../limits.ts";
import { NOT_AN_INTEGER, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { type GroupMap, PRIMARY_GROUP } from "../../topology/group-map.ts";
import { reportText } from "../../topology/member-report.ts";
import { block, int, oneOf, str, token } from "../core/grammar.ts";
import {
  newReplicaOptions,
  type ReplicaOptions,
  type WantedPart,
} from "../core/hosts/replication.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

export const REPLICAOF_IN_CLUSTER = "ERR REPLICAOF not allowed in cluster mode.";

/** Longest address that a replica may announce, as in Redis. */
const ADDRESS_BYTES_MAX = 254;
/** The command ends here, without a reply. */
const UNANSWERED = "";
const PENDING = "ERR SYNC and PSYNC are invalid with pending output";

/** Parses one REPLCONF option into `about`. Returns null, an error, or UNANSWERED. */
function takeOption(session: Session, args: Args, i: number, about: ReplicaOptions): string | null {
  const { replication } = session.server.services;
  const name = args.lower(i);
  const value = i + 1;
  switch (name) {
    case "listening-port":
      if (!args.int64(value)) return NOT_AN_INTEGER;
      about.port = int64ToNumber(int64.hi, int64.lo);
      return null;
    case "ip-address":
      if (args.length(value) > ADDRESS_BYTES_MAX) {
        return `ERR REPLCONF ip-address provided by replica instance is too long: ${args.length(value)} bytes`;
      }
      // It is shown in a line of INFO.
      about.address = args.text(value).replace(/[\r\n]/g, " ");
      return null;
    case "zerohop-owners":
      about.owners = args.text(value).slice(0, ADDRESS_BYTES_MAX);
      return null;
    case "capa":
      if (args.is(value, "EOF")) about.takesUnsized = true;
      if (args.is(value, "PSYNC2")) about.takesNewId = true;
      return null;
    case "ack": {
      const isSynced = args.count > i + 3 && args.is(i + 2, "FACK");
      const applied = args.integer(value);
      const synced = isSynced ? (args.integer(i + 3) ?? -1) : -1;
      if (args.is(args.count - 2, "ZEROHOP-HEARTBEAT")) replication.wantHeartbeats();
      if (applied !== null) replication.acknowledged(session.id, applied, synced);
      return UNANSWERED;
    }
    case "getack":
      replication.acknowledge();
      return UNANSWERED;
    case "rdb-only": {
      const number = args.integer(value);
      if (number === null) return NOT_AN_INTEGER;
      if (number < 0 || number > 1) return "ERR value is out of range, value must between 0 and 1";
      about.wantsSnapshotOnly = number === 1;
      return null;
    }
    case "zerohop-name":
      about.name = args.head(value, ADDRESS_BYTES_MAX).replace(/[^\w.:-]/g, "_");
      return null;
    case "zerohop-node":
      about.nodeId = args.head(value, ADDRESS_BYTES_MAX);
      return null;
    case "zerohop-primary":
      about.primaryId = args.head(value, ADDRESS_BYTES_MAX);
      return null;
    case "zerohop-sync":
      about.syncId = args.head(value, ADDRESS_BYTES_MAX);
      about.syncTerm = session.server.replicationStatus.get("sync_term");
      return null;
    case "zerohop-quorum":
      return null;
    case "zerohop-filter":
      about.subscription = args.text(value);
      return null;
    case "zerohop-scopes":
      replication.requestScopes(session.id, args.text(value));
      return UNANSWERED;
    case "rdb-filter-only":
      return takeFilter(args.text(value), about);
    default:
      return `ERR Unrecognized REPLCONF option: ${args.text(i)}`;
  }
}

/** Functions are the only supported filter for a snapshot without keys. */
function takeFilter(text: string, about: ReplicaOptions): string | null {
  const words = text.split(" ").filter((word) => word !== "");
  const unknown = words.find((word) => word.toLowerCase() !== "functions");
  if (unknown !== undefined) return `ERR Unsupported rdb-filter-only option: ${unknown}`;
  about.wantsKeys = false;
  about.wantsFunctions = words.length > 0;
  return null;
}

function reportOf({ server }: Session, groups: GroupMap): string {
  const { election, rows } = groups.view;
  const isPrimary = groups.isOwn(PRIMARY_GROUP) && groups.leaseLeftMs(PRIMARY_GROUP) > 0;
  // With scopes, a member has a link to each owner, and none for the whole log.
  const isLinked = groups.isDivided
    ? rows[PRIMARY_GROUP]!.owner !== "" && 2 * election.alive > groups.roster.members.length
    : server.replication.primary?.state === "connected";
  return reportText({
    lineage: election.lineage,
    role: isPrimary ? "primary" : isLinked ? "replica" : "none",
    downAfterMs: server.config.number("quorum-down-after-ms"),
    members: groups.roster.members,
    unfollowed: groups.roster.groups
      .filter((_, i) => rows[i]!.isUnfollowed)
      .map(({ prefix }) => `${prefix}*`),
  });
}

export const REPLCONF: CommandSpec = {
  name: "REPLCONF",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Exchanges settings and acknowledgements on a replication link.",
  flags: ["admin", "noscript", "loading", "stale", "allow_busy"],
  traits: { isBetweenNodes: true, tiesToThread: true },
  system: true,
  arity: -1,
  locks: "none",
  run(session, args, reply) {
    if (args.count % 2 === 0) {
      reply.error(SYNTAX_ERROR);
      return;
    }
    session.replica ??= newReplicaOptions();
    for (let i = 1; i < args.count; i += 2) {
      const problem = takeOption(session, args, i, session.replica);
      if (problem === null) continue;
      if (problem !== UNANSWERED) reply.error(problem);
      return;
    }
    const { groups, replicationStatus: status, topology } = session.server;
    if (args.count > 1 && args.is(1, "ZEROHOP-SYNC")) {
      const { syncTerm } = session.replica;
      // The start must be no older than the term.
      fence();
      reply.simple(`OK ${syncTerm} ${status.get("sync_term_start")} ${status.get("log_end")}`);
      return;
    }
    if (groups !== null && args.count > 1 && args.is(1, "ZEROHOP-QUORUM")) {
      reply.simple(reportOf(session, groups));
      return;
    }
    const tellsOwners = topology !== null && args.count > 1 && args.is(1, "ZEROHOP-OWNERS");
    reply.simple(tellsOwners ? `OK ${topology.announcement}` : "OK");
  },
};

function attach(session: Session, wanted: WantedPart | null, reply: Reply): void {
  if (reply.length > 0) {
    reply.error(PENDING);
    return;
  }
  const options = { ...(session.replica ?? newReplicaOptions()), user: session.user.name };
  const refusal = session.server.services.replication.attach(session.id, wanted, options);
  if (refusal !== null) reply.error(refusal);
}

/** Why this server cannot take over from the primary with replication ID `id`, or null. */
function promotionRefusal({ server }: Session, id: string): string | null {
  const { cluster, replication, groups } = server;
  if (replication.primary === null) return "ERR PSYNC FAILOVER can't be sent to a master.";
  if (id !== replication.id) return "ERR PSYNC FAILOVER replid must match my replid.";
  return cluster === null && groups === null
    ? null
    : "ERR PSYNC FAILOVER not allowed where elections decide.";
}

export const PSYNC: CommandSpec = {
  name: "PSYNC",
  since: "2.8.0",
  complexity: "",
  summary: "Asks for the replication stream from an offset. Replicas send it.",
  flags: ["admin", "noscript", "no_async_loading", "no_multi"],
  traits: { isBetweenNodes: true },
  args: [str("replicationid"), int("offset")],
  arity: -3,
  locks: "none",
  run(session, args, reply) {
    if (!int64OrReply(args, 2, reply)) return;
    // The replica sends the 1-based offset of the first byte that it wants.
    const offset = int64ToNumber(int64.hi, int64.lo) - 1;
    const isFailover = args.count > 3 && args.is(3, "FAILOVER");
    const refusal = isFailover ? promotionRefusal(session, args.lower(1)) : null;
    if (refusal !== null) reply.error(refusal);
    else attach(session, { id: args.text(1), offset, isFailover }, reply);
  },
};

export const SYNC: CommandSpec = {
  name: "SYNC",
  since: "1.0.0",
  complexity: "",
  summary: "Asks for a snapshot and the replication stream. PSYNC has replaced it.",
  flags: ["admin", "noscript", "no_async_loading", "no_multi"],
  traits: { isBetweenNodes: true },
  locks: "none",
  run(session, _args, reply) {
    attach(session, null, reply);
  },
};

function follow(session: Session, args: Args, reply: Reply): void {
  const { replication: view, services } = session.server;
  const { replication } = services;
  if (session.server.cluster !== null) {
    reply.error(REPLICAOF_IN_CLUSTER);
    return;
  }
  if (session.server.groups !== null) {
    reply.error("ERR REPLICAOF not allowed with quorum-peers. Use FAILOVER.");
    return;
  }
  if (view.failover !== "no-failover") {
    reply.error("ERR REPLICAOF not allowed while failing over.");
    return;
  }
  if (args.is(1, "NO") && args.is(2, "ONE")) {
    services.settings.publishConfig([{ name: "replicaof", text: "" }]);
    const answer = session.hold();
    replication.stopFollowing(() => answer((late) => late.ok()));
    return;
  }
  const host = args.text(1);
  const port = args.integer(2);
  if (port === null || port < 0 || port > PORT_MAX) {
    reply.error("ERR Invalid master port");
    return;
  }
  // Sentinel sends CONFIG REWRITE in the same transaction.
  services.settings.publishConfig([{ name: "replicaof", text: `${host} ${port}` }]);
  const answer = session.hold();
  replication.follow(host, port, (isNew) =>
    answer((late) => late.simple(isNew ? "OK" : "OK Already connected to specified master")),
  );
}

const FOLLOWED = [
  oneOf(
    "args",
    block("host-port", str("host"), int("port")),
    block("no-one", token("NO"), token("ONE")),
  ),
];

export const REPLICAOF: CommandSpec = {
  name: "REPLICAOF",
  since: "5.0.0",
  complexity: "O(1)",
  summary: "Makes this server follow a primary or, with NO ONE, become one.",
  flags: ["admin", "noscript", "stale", "no_async_loading"],
  args: FOLLOWED,
  locks: "none",
  run: follow,
};

export const SLAVEOF: CommandSpec = {
  ...REPLICAOF,
  name: "SLAVEOF",
  since: "1.0.0",
  deprecated: { since: "5.0.0", replacedBy: "`REPLICAOF`" },
  summary: "The old name of REPLICAOF.",
};
