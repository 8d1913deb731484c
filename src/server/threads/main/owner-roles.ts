/**
 * Gives the shard owners of a process the same role that the process has from replication and
 * elections.
 */

import { PRIMARY_GROUP } from "../../../topology/group-map.ts";
import { siteOf } from "../../../topology/owner-sites.ts";
import type { ThreadContext } from "../../context.ts";

export function updateOwnerRoles({ replication, groups, topology }: ThreadContext): void {
  if (topology === null) return;
  const { primary, primaryOwners, replicas } = replication;
  const owners = topology.nodes.length;
  const site = primary === null ? null : siteOf(primary.host, primaryOwners ?? "", owners);
  const following = replicas
    .filter(({ state }) => state === "online")
    .flatMap((replica) => siteOf(replica.address, replica.owners, owners) ?? []);
  const siblings = (groups?.view.election.siblings ?? []).flatMap(
    ([host, announced]) => siteOf(host, announced, owners) ?? [],
  );
  const isElected = groups === null || groups.isDivided || groups.view.rows[PRIMARY_GROUP]!.isOpen;
  const isVacant = !isElected && (primary === null || primaryOwners === null);
  const others = site === null ? following : [null, ...siblings];
  topology.setSites({ primary: site, replicas: others }, isVacant);
}
