/** Deletes an index's documents, when it is dropped. */
import { keySlot } from "../../base/crc16.ts";
import { KeyArgs } from "../../keyspace/key-args.ts";
import type { Index } from "../../search/definitions/index-catalog.ts";
import type { Indexes } from "../../search/index/indexes.ts";
import { propagateDeletions } from "../server/propagate-databases.ts";

export const KEYS_MIGRATING = "TRYAGAIN Keys are being migrated";
/** An estimate of the garbage, and of the copy for a snapshot, that deleting a document leaves. */
const KEY_BYTES = 1024;

/**
 * Deletes the documents in all slots, or in those with 1 in `slots`. All shards are locked. The
 * journal gets the names of the keys, since a filtered replica has only some of them.
 */
export function deleteDocuments(indexes: Indexes, index: Index, slots: Uint8Array | null): void {
  const { db, store } = indexes;
  const { definition } = index;
  const args = new KeyArgs();
  const [first, last] = indexes.shardsOf(definition);
  for (let shard = first; shard <= last; shard++) {
    const cursor = indexes.firstKeys(shard, definition);
    for (
      let keys: string[] | null = [];
      keys !== null;
      keys = indexes.nextKeys(shard, definition, cursor)
    ) {
      store.budget.allocated(keys.length * KEY_BYTES);
      for (const key of keys) {
        const p = indexes.recordOf(key);
        if (!indexes.hasDocument(shard, index, key)) continue;
        const slot = keySlot(db.bytesOf(p), db.keyAt(p), db.keyAt(p) + key.length);
        if (slots?.[slot] === 0) continue;
        args.setKey(db, p, slot, store.table.hashOf(p));
        store.kept.keep(db.index, args, 1);
        if (db.find(args, 1) === 0) continue;
        propagateDeletions(db, [p]);
        db.remove(args, 1, p);
        db.changes.key("del", args, 1);
      }
    }
  }
}
