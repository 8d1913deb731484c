/** Publishes the progress of a snapshot, for INFO. */
import { keptUnits } from "../../keyspace/snapshot/kept-limit.ts";
import type { Store } from "../../keyspace/store.ts";
import { UNIT_BYTES } from "../../limits.ts";
import type { FileStatus } from "../../observe/file-status.ts";

type Parts = { readonly files: FileStatus; readonly store: Store };

export function noteSnapshotBegun({ files, store }: Parts): void {
  let keys = 0;
  for (const { tables } of store.databases)
    if (tables.attach())
      for (let shard = 0; shard < store.shards; shard++) keys += tables.shardKeys(shard);
  files.set("snapshot_total", keys);
  files.set("snapshot_keys", 0);
  files.set("snapshot_peak", 0);
}

export function noteSnapshotProgress({ files, store }: Parts, keys: number): void {
  const peak = Math.max(files.get("snapshot_peak"), keptUnits(store.control) * UNIT_BYTES);
  files.set("snapshot_keys", keys);
  files.set("snapshot_peak", peak);
}

export function noteSnapshotDone({ files }: Parts): void {
  files.set(
    files.get("rewriting_since") === 0 ? "save_peak" : "rewrite_peak",
    files.get("snapshot_peak"),
  );
}
