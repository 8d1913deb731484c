/**
 * Reconciles the definitions whenever the cluster has other primaries than before, so that a new
 * one builds its indexes before a query needs them. A node without spanning indexes does nothing.
 */

import { Args } from "../../../base/args.ts";
import { Refusal } from "../../../base/refuse.ts";
import { type SlotRange, slotsIn } from "../../../base/slot-ranges.ts";
import { NO_COMMAND } from "../../../keyspace/effects.ts";
import type { Index, IndexCatalog } from "../../../search/definitions/index-catalog.ts";
import { isSpanning } from "../../../search/definitions/index-sets.ts";
import type { ClusterMap } from "../../../topology/cluster-map.ts";
import { ownersOf } from "../../../topology/slot-owners.ts";
import { runFlow } from "../../core/all-primaries.ts";
import { NODE_USER } from "../../core/hosts/cluster.ts";
import type { Server } from "../../core/session.ts";
import { newHistory, reconcile } from "./agreed-definitions.ts";

const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 30_000;

type Upkeep = {
  /** The primaries that were last found to agree. */
  agreed: string;
  /** Infinite during an attempt. */
  dueMs: number;
  retryMs: number;
};

const upkeeps = new WeakMap<ClusterMap, Upkeep>();

/**
 * The definitions that an atomic move carries. Spanning indexes would lose their revision on that
 * way, so they take it only if the source gives up its last slot and may have the only copy.
 */
export function movingIndexes(
  cluster: ClusterMap,
  { all, revision }: IndexCatalog["contents"],
  ranges: readonly SlotRange[],
): readonly Index[] {
  const moved = new Set(slotsIn(ranges));
  const isOnlyCopy = revision === null || !ownersOf(cluster).isShared;
  if (isOnlyCopy && cluster.ownSlots().every((slot) => moved.has(slot))) return all;
  return all.filter((index) => !isSpanning(index));
}

/**
 * After a reset, with all shards locked. The empty copy begins a history of its own, so that it
 * neither replaces the definitions of the next cluster nor passes for a flushed copy of them.
 */
export function dropClusterIndexes(server: Server): void {
  const { indexes } = server.services;
  const { catalog, db, store } = indexes;
  if (!indexes.define([], catalog.contents.revision && [newHistory(server), 0])) return;
  store.effects?.command("FT._RESTORE", 2).text(catalog.saved);
  db.changes.withoutKey();
  store.effects?.commit(NO_COMMAND, db.index, -1, new Args());
  indexes.settle();
}

/** For the housekeeping of one thread. */
export function tendDefinitions(server: Server): void {
  const { cluster, services, store } = server;
  if (cluster === null) return;
  const { all, revision } = services.indexes.catalog.contents;
  if (revision === null && !all.some(isSpanning)) return;
  const upkeep = upkeeps.getOrInsert(cluster, { agreed: "", dueMs: 0, retryMs: RETRY_MS_MIN });
  const { isShared, ownRanges, primaries } = ownersOf(cluster);
  const isReady = cluster.isUp && !primaries.some(({ hasFailed }) => hasFailed);
  if (!isShared || ownRanges === "" || !isReady) {
    upkeep.agreed = "";
    return;
  }
  const ids = primaries.map(({ id }) => id).join();
  if (ids === upkeep.agreed || store.clock.monotonicMs() < upkeep.dueMs) return;
  upkeep.dueMs = Infinity;
  runFlow(server.store.budget, reconcile({ server, cluster, user: NODE_USER }), (outcome) => {
    const hasFailed = outcome instanceof Refusal;
    if (hasFailed) server.log("verbose", `Comparing the search indexes: ${outcome.text}`);
    else upkeep.agreed = ids;
    upkeep.dueMs = hasFailed ? store.clock.monotonicMs() + upkeep.retryMs : 0;
    upkeep.retryMs = hasFailed ? Math.min(2 * upkeep.retryMs, RETRY_MS_MAX) : RETRY_MS_MIN;
  });
}
