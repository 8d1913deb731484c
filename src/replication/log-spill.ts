/**
 * Decides when the log may keep a lagging replica's writes in a temporary file. The append-only
 * file and the next snapshot have priority for disk space, since a replica can fall back on a full
 * sync.
 */
import type { Disk } from "../env/files/disk.ts";
import type { SpillHost } from "../journal/log/spilled-log.ts";
import { usedBytes } from "../keyspace/tables/roots.ts";
import type { ThreadContext } from "../server/context.ts";

/**
 * Disk space reserved for the append-only file, which keeps growing while the space of a dropped
 * spill file is being freed.
 */
const APPEND_RESERVE_BYTES: number = 16 << 20;

function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}

export function logSpillHost(context: ThreadContext, { scratch }: Disk): SpillHost {
  const { config, log, replicationStatus: status, store } = context;
  return {
    files: scratch,
    folder: () => config.dir,
    hasRoom(bytes, more) {
      const free = scratch.freeBytes(config.dir);
      const snapshot = usedBytes(store.heap);
      // Without persistence, reserve room for a snapshot only if the disk could hold one.
      const maySave = config.appendOnly || config.text("save") !== "" || free + bytes >= snapshot;
      return free - more >= APPEND_RESERVE_BYTES + (maySave ? snapshot : 0);
    },
    resized(bytes) {
      const before = status.get("spilled_bytes");
      status.set("spilled_bytes", bytes);
      if (before === 0 && bytes > 0)
        log("notice", `Keeping the writes that replicas lack in a temporary file in ${config.dir}`);
      if (before > 0 && bytes === 0)
        log("notice", `Deleted the temporary file for replicas, of ${mebibytes(before)}`);
    },
    givingWay(bytes) {
      const file = `their temporary file of ${mebibytes(bytes)}`;
      log("warning", `The disk is nearly full: dropping the replicas that lag, and ${file}`);
    },
  };
}
