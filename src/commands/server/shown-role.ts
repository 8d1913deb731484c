/** The role that ROLE, INFO and HELLO report. Proxies and Sentinel clients send writes by it. */
import type { Roster } from "../../config/roster.ts";
import { REPLICAS_MAX, type ReplicationStatus } from "../../observe/replication-status.ts";
import { PRIMARY_GROUP } from "../../topology/group-map.ts";
import type { ReplicationView, ShownPrimary } from "../core/hosts/replication.ts";
import type { Server } from "../core/session.ts";

type ScopeFollower = Pick<
  ReplicationView["replicas"][number],
  "address" | "name" | "port" | "row" | "state"
>;

const UNKNOWN: ShownPrimary = { host: "?", port: 0, state: "connect" };

/**
 * The primary that this server is a replica of, or null if it is a primary itself. A member of a
 * quorum that is not elected counts as a replica, even if it has no link to any primary. So does
 * a primary that was replaced while one of its threads is stuck.
 */
export function shownPrimary(server: Server): ShownPrimary | null {
  const { groups, replication, replicationStatus } = server;
  if (replication.primary !== null) return replication.primary;
  if (groups === null || groups.isElected)
    return replicationStatus.loss === "role" ? UNKNOWN : null;
  const { members, self } = groups.roster;
  const { owner } = groups.view.rows[PRIMARY_GROUP]!;
  const known = members.find((member) => member.id === owner && member !== self);
  if (known === undefined) return UNKNOWN;
  // With scopes there is no single link: a member follows each owner by a stream of its own.
  return { host: known.host, port: known.port, state: groups.isDivided ? "connected" : "connect" };
}

/** The members that follow every scope that this one owns, in the form of its replicas. */
export function scopeFollowers(roster: Roster | null, status: ReplicationStatus): ScopeFollower[] {
  if (roster === null || roster.groups.length === 1) return [];
  return roster.members.flatMap(({ host, port }, index) => {
    const row = REPLICAS_MAX + index;
    const offset = status.appliedBy(row);
    // The offset is infinite while this member owns nothing.
    const follows = status.heardAt(row) > 0 && offset >= 0 && Number.isFinite(offset);
    return follows ? [{ address: host, port, row, name: "", state: "online" }] : [];
  });
}
