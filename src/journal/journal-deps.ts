import { type Barrier, barrier, type Locked } from "../server/dispatch/barrier.ts";
import type { PersistenceParts } from "../server/persistence.ts";

export type JournalDeps = PersistenceParts &
  Barrier & {
    /** Absolute path of a file in `dir`. */
    pathOf(name: string): string;
    unixSeconds(): number;
  };

export function journalDeps(parts: PersistenceParts): JournalDeps {
  const { config, store } = parts.context;
  return {
    ...parts,
    ...barrier({ ...parts, store }),
    pathOf: (name) => config.host.resolvePath(config.dir, name),
    unixSeconds: () => Math.floor(store.clock.unixMs / 1000),
  };
}

/** For callers that already hold all locks. */
export const atOnce: Locked = (run, after) => {
  run();
  after();
};
