/** Writes a store's keys in RDB format. Their shards must be locked. */
import { saveKey } from "../../keyspace/save-key.ts";
import type { Store } from "../../keyspace/store.ts";
import { writeDatabase } from "../../rdb/file.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import { eachRecord } from "../../structures/table-walks.ts";

/** Writes all databases, calling `drain` after each key. All shards must be locked. */
export function saveAll(store: Store, to: RdbWriter, drain: () => void): void {
  for (const db of store.databases) {
    let keys = 0;
    let expires = 0;
    for (let shard = 0; shard < store.shards; shard++) {
      keys += db.tables.shardKeys(shard);
      expires += db.tables.shardExpires(shard);
    }
    if (keys === 0) continue;
    writeDatabase(to, db.index, keys, expires);
    for (let slot = 0; slot < 16384; slot++) {
      eachRecord(store.table, db.tables.rootOf(slot), (p) => {
        saveKey(db, p, to);
        drain();
      });
    }
  }
}
