/** The role that ROLE, INFO and HELLO report. Proxies and Sentinel clients send writes by it. */
import { PRIMARY_GROUP } from "../../topology/group-map.ts";
import type { Server } from "../session.ts";
import type { ShownPrimary } from "./replication-host.ts";

/**
 * The primary that this server is a replica of, or null if it is a primary itself. A member of a
 * quorum that is not elected counts as a replica, even if it has no link to any primary.
 */
export function shownPrimary({ groups, replication }: Server): ShownPrimary | null {
  if (replication.primary !== null || groups === null || groups.isElected)
    return replication.primary;
  const { members, self } = groups.roster;
  const { owner } = groups.view.rows[PRIMARY_GROUP]!;
  const known = members.find((member) => member.id === owner && member !== self);
  if (known === undefined) return { host: "?", port: 0, state: "connect" };
  // With scopes there is no single link: a member follows each owner by a stream of its own.
  return { host: known.host, port: known.port, state: groups.isDivided ? "connected" : "connect" };
}
