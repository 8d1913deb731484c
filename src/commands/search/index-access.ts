/**
 * Who may use an index, and on which node: only where all of its keys are. An index that spans the
 * primaries of a cluster takes the way of `spanning/` instead.
 */
import { latin1Bytes } from "../../base/bytes.ts";
import { attempt } from "../../base/refuse.ts";
import { SLOTS } from "../../limits.ts";
import { CLUSTERDOWN } from "../../protocol/errors.ts";
import { type Definition, taggedSlot } from "../../search/definitions/definition.ts";
import type { Index } from "../../search/definitions/index-catalog.ts";
import { refuse } from "../../search/word-reader.ts";
import type { ClusterMap } from "../../topology/cluster-map.ts";
import type { GroupMap } from "../../topology/group-map.ts";
import { redirectOf } from "../../topology/redirect.ts";
import { ROUTE_WRITES } from "../../topology/route-bits.ts";
import { rowState, SLOT_NOBODY } from "../../topology/slot-map.ts";
import type { Session } from "../core/session.ts";

/** "define" changes a definition, "delete" the keys too. */
export type Use = "read" | "define" | "delete";

const SPREAD = "ERR the keys of the index could lie on several primaries";
const MOVING = "TRYAGAIN The keys of the index are being migrated";

/** By name or alias. An unknown name with a hash tag leads to the node that owns the tag. */
export function findIndex(
  session: Session,
  name: string,
  use: Use,
  restartsIdleTime = true,
): Index | undefined {
  const { catalog, temporary } = session.server.services.indexes;
  const index = catalog.find(name);
  if (index !== undefined && restartsIdleTime) temporary.useLocally(index.definition);
  const isRouted = taggedSlot(name) >= 0 || Boolean(session.server.cluster?.former);
  if (index === undefined && isRouted) checkSlot(session, Math.max(taggedSlot(name), 0), use);
  return index;
}

/** `command` is in lower case. */
export function checkPermission(
  { isApplying, user }: Pick<Session, "user"> & { readonly isApplying?: boolean },
  command: string,
  { prefixes }: Pick<Definition, "prefixes">,
  use: Use,
): void {
  if (isApplying || user.isFree || user.mayUsePrefixes?.(command, prefixes, use === "delete"))
    return;
  refuse("NOPERM User does not have the required permissions to query the index");
}

export function checkPlacement(session: Session, definition: Definition, use: Use): void {
  const { cluster, groups, mustFinish, replication } = session.server;
  if (session.isApplying) return;
  if (definition.slot >= 0) checkSlot(session, definition.slot, use);
  else if (cluster !== null) {
    checkAllSlots(session, cluster);
    // A replica redirects as it does for a key. Any slot leads to its primary.
    if (cluster.isOfShard(0)) checkSlot(session, 0, use);
  }
  if (groups?.isDivided !== true) return;
  const group = groupOf(groups, definition);
  if (replication.tornGroups.includes(group))
    refuse("LOADING This member is copying the scope of the index");
  const { owner, writer } = groups.view.rows[group]!;
  const { followed, members } = groups.roster;
  const isCopied =
    members.every(({ id }) => followed.includes(id)) || followed.includes(writer || owner);
  if (use === "read" && !isCopied && !groups.isOwn(group))
    refuse(`MISDIRECTED writer is ${groups.addressOf(owner || writer)}`);
  const refusal = use === "delete" ? groups.admit(group, mustFinish) : null;
  if (refusal !== null) refuse(refusal);
}

export function checkSlot(session: Session, slot: number, use: Use): void {
  const { cluster } = session.server;
  if (cluster === null || session.isApplying) return;
  const redirect = redirectOf(cluster, session, slot, use === "read" ? 0 : ROUTE_WRITES);
  if (redirect !== null) refuse(redirect);
  if (!cluster.isOfShard(slot)) refuse("ERR the keys of the index are on another primary");
  if (cluster.isOpen(slot) || (use !== "read" && cluster.isHeld?.(slot))) refuse(MOVING);
}

/** The generation of the map in which this node last had all slots. */
const complete = new WeakMap<ClusterMap, number>();

function checkAllSlots(session: Session, cluster: ClusterMap): void {
  const { generation } = cluster;
  if (!cluster.isUp || cluster.former !== null) refuse(cluster.refuse(session, 0, CLUSTERDOWN));
  if (complete.get(cluster) === generation) return;
  for (let slot = 0; slot < SLOTS; slot++) {
    if (!cluster.isOfShard(slot) && rowState(cluster.slots[slot]!) !== SLOT_NOBODY) refuse(MOVING);
    if (cluster.isOpen(slot)) refuse(MOVING);
  }
  complete.set(cluster, generation);
}

/** False on a member of a quorum that does not own all keys of the index. */
export function ownsKeys(groups: GroupMap | null, definition: Definition): boolean {
  return !groups?.isDivided || attempt(() => groups.isOwn(groupOf(groups, definition))) === true;
}

function groupOf(groups: GroupMap, { prefixes }: Definition): number {
  const found = new Set<number>();
  for (const prefix of prefixes) {
    found.add(groups.groupOf(latin1Bytes(prefix), 0, prefix.length));
    for (const [group, scope] of groups.roster.groups.entries())
      if (scope.prefix.startsWith(prefix)) found.add(group);
  }
  return found.size === 1 ? [...found][0]! : refuse(`${SPREAD}: keep its prefixes in one scope`);
}
