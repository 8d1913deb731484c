/**
 * A primary forgets an index with a hash tag once another shard has its slot, and deletes no keys
 * for it. Otherwise the index would return with the slot, even after a drop on the other shard.
 */
import { Args } from "../../base/args.ts";
import { NO_COMMAND } from "../../keyspace/effects.ts";
import { NO_INDEXES } from "../../rdb/indexes-aux.ts";
import type { NamedIndex } from "../../search/definitions/index-catalog.ts";
import type { ThreadContext } from "../context.ts";
import type { Barrier } from "../dispatch/barrier.ts";

/**
 * The index stays as long as the slot's keys do: after a failover in the middle of a hand-over,
 * they may be an import that this shard will yet claim. A key-by-key import brings no index.
 */
function isLost({ cluster, store }: ThreadContext, { definition: { slot } }: NamedIndex): boolean {
  if (slot < 0 || !cluster!.isOfOtherShard(slot) || store.isArriving?.(slot)) return false;
  return cluster!.isOpen(slot) || store.databases[0]!.tables.slotRangeBytes(slot, slot) === 0;
}

function lostIndexes(context: ThreadContext): NamedIndex[] {
  const { cluster, gate, isFrozen, replication, services } = context;
  if (cluster === null || replication.primary !== null || gate.isLoading || isFrozen) return [];
  return services.indexes.catalog.all.filter((index) => isLost(context, index));
}

/** With all shards locked. */
function forget(context: ThreadContext): void {
  // An import may have begun that this thread has not heard of.
  const lost = context.controlLog.isBehind() ? [] : lostIndexes(context);
  if (lost.length === 0) return;
  const { indexes } = context.services;
  const { catalog, db, store } = indexes;
  const kept = catalog.all.filter((index) => !lost.includes(index));
  if (!indexes.define(kept, catalog.contents.revision)) return;
  // Any other search command in the log would restart a move that is leaving this node.
  const slots = lost.flatMap(({ definition: { slot } }) => [slot, slot]);
  const logged = store.effects?.command("FT._RESTORE", 2 + slots.length);
  for (const word of [NO_INDEXES, ...slots]) logged?.text(String(word));
  db.changes.withoutKey();
  store.effects?.commit(NO_COMMAND, db.index, -1, new Args());
  indexes.settle();
}

export function forgetLostIndexes(context: ThreadContext, barrier: Barrier): void {
  if (lostIndexes(context).length === 0) return;
  barrier.locked(
    () => forget(context),
    () => {},
  );
}
