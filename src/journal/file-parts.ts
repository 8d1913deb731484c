import type { PersistenceParts } from "../server/persistence.ts";

/** Runs something while all shards are locked, and then something when they are not. */
export type Locked = (run: () => void, after: () => void) => void;

export type FileParts = PersistenceParts & {
  readonly locked: Locked;
  /** Absolute path of a file in `dir`. */
  pathOf(name: string): string;
  unixSeconds(): number;
};

export function fileParts(parts: PersistenceParts): FileParts {
  const { context, isBlocking, locks, soon } = parts;
  const { config, store } = context;
  const locked: Locked = (run, after) => {
    locks.wantNone();
    locks.wantAll();
    while (locks.acquire() >= 0) {
      if (isBlocking) continue;
      soon(() => locked(run, after));
      return;
    }
    store.heap.pool.sync();
    run();
    locks.release();
    after();
  };
  return {
    ...parts,
    locked,
    pathOf: (name) => config.host.resolvePath(config.dir, name),
    unixSeconds: () => Math.floor(store.clock.unixMs / 1000),
  };
}

/** For one who has all locks already. */
export const atOnce: Locked = (run, after) => {
  run();
  after();
};
