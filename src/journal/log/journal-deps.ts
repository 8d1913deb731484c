import type { Barrier, Locked } from "../../server/dispatch/barrier.ts";
import type { PersistenceParts } from "../../server/persistence.ts";
import { DiskWatch } from "../disk-watch.ts";
import { ParallelReplay } from "../replay/parallel-replay.ts";

export type JournalDeps = PersistenceParts &
  Barrier & {
    readonly replay: ParallelReplay;
    readonly diskWatch: DiskWatch;
    /** Absolute path of a file in `dir`. */
    pathOf(name: string): string;
    unixSeconds(): number;
  };

/** Call once for each thread. */
export function journalDeps(parts: PersistenceParts): JournalDeps {
  const { config, files, store, thread } = parts.context;
  const diskWatch = new DiskWatch(files, thread);
  return {
    ...parts,
    diskWatch,
    disk: diskWatch.disk(parts.disk),
    lockedDisk: diskWatch.disk(parts.lockedDisk),
    descriptors: parts.descriptors && diskWatch.descriptors(parts.descriptors),
    ...parts.hosting.barrier(store, parts.locks),
    replay: new ParallelReplay(parts),
    pathOf: (name) => config.host.resolvePath(config.dir, name),
    unixSeconds: () => Math.floor(store.clock.unixMs / 1000),
  };
}

/** A `Locked` that takes no locks and runs at once, for callers that already hold them all. */
export const atOnce: Locked = (run, after) => {
  run();
  after();
};
