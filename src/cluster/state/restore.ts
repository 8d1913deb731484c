/** A node's view at startup: restored from nodes.conf, or containing only itself. */
import { NODE_FAIL, NODE_MYSELF, NODE_PRIMARY } from "../bus/packet.ts";
import type { ClusterHost } from "./host.ts";
import { ClusterNode } from "./node.ts";
import type { SavedCluster, SavedNode } from "./nodes-conf.ts";
import { View } from "./view.ts";

export function newView(host: ClusterHost): View {
  const flags = NODE_MYSELF | NODE_PRIMARY;
  return new View(
    host,
    new ClusterNode(host.newId(), host.newId(), flags, host.clock.monotonicMs()),
  );
}

export function restoreView(host: ClusterHost, saved: SavedCluster): View {
  const nowMs = host.clock.monotonicMs();
  const nodes = saved.nodes.map((line) => {
    const shardId = line.shardId === "" ? host.newId() : line.shardId;
    const node = new ClusterNode(line.id, shardId, line.flags, nowMs);
    const { ip, tcpPort, tlsPort, busPort, hostname, nodename } = line;
    Object.assign(node, { ip, tcpPort, tlsPort, busPort, hostname, nodename });
    node.forClients = line.forClients;
    if (line.wasPinged) node.pingSentMs = nowMs;
    if (line.hasAnswered) node.pongMs = nowMs;
    if (node.is(NODE_FAIL)) node.failedMs = nowMs;
    // A replica's line has the epoch of its primary.
    if (line.primaryId === "") node.configEpoch = line.configEpoch;
    return node;
  });
  const myself = nodes.find((node) => node.is(NODE_MYSELF))!;
  const view = new View(host, myself);
  for (const node of nodes) if (node !== myself) view.nodes.add(node);
  for (const line of saved.nodes) restoreTies(view, line);
  view.currentEpoch = saved.currentEpoch;
  view.currentEpoch = view.greatestEpoch;
  view.lastVoteEpoch = saved.lastVoteEpoch;
  for (const [primaryId, candidateId, epoch] of saved.openVotes ?? []) {
    const [primary, candidate] = [view.nodes.find(primaryId), view.nodes.find(candidateId)];
    // Its age is unknown: the candidate may have won long ago, or may still win.
    if (candidate !== null)
      primary?.openVotes.set(candidate, { candidate, epoch, atMs: nowMs, isOverdue: true });
  }
  for (const node of nodes) {
    node.stop = saved.stops?.get(node.id) ?? null;
    node.isSavedAsStopped = node.stop?.isLatest === true;
    node.isForeign = saved.foreignIds?.includes(node.id) === true;
    node.isVolatile = saved.volatileIds?.includes(node.id) === true;
  }
  for (const entry of saved.shardEntries ?? []) view.shardEntries.set(entry.shard, entry);
  for (const slot of saved.unclaimed) view.setOwner(slot, view.slots.ownerOf(slot), "unclaimed");
  for (const [slot, id] of saved.imported) {
    const source = view.nodes.find(id);
    if (source !== null && myself.hasSlot(slot)) view.serveUnclaimed(slot, source);
  }
  if (myself.primary !== null) view.heardMoves = { ...saved.primaryMoves, from: myself.primary };
  view.hasStaleFiles = saved.hasStaleFiles === true;
  view.expendable = saved.expendable ?? [];
  view.noteOutdated(
    saved.outdated.filter((slot) => !myself.hasSlot(slot) && !view.slots.importing.has(slot)),
  );
  return view;
}

/** A node that is mentioned but has no line of its own is rediscovered through gossip. */
function restoreTies(view: View, line: SavedNode): void {
  const node = view.nodes.find(line.id)!;
  const primary = view.nodes.find(line.primaryId);
  if (primary !== null) {
    view.nodes.attach(node, primary);
    node.shardId = primary.shardId;
  }
  for (const slot of line.slots) view.setOwner(slot, node, "saved");
  for (const [slot, id] of line.migrating) view.slots.setMigrating(slot, view.nodes.find(id));
  for (const [slot, id] of line.importing) view.slots.setImporting(slot, view.nodes.find(id));
}
