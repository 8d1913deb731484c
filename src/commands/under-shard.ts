/** What is to be tidied up in a shard, and can wait while the shard is locked. */
import type { Server } from "./session.ts";

/**
 * Runs something under a shard's lock: now, or with one of the next ticks if the lock is taken or
 * this thread's settings are stale.
 */
export function soonUnderShard(server: Server, shard: number, run: () => void): void {
  let hasRun = false;
  server.services.shards.withShard(shard, () => {
    hasRun = !server.store.hasStaleSettings;
    if (hasRun) run();
  });
  if (!hasRun) server.leftOvers.push({ shard, run });
}

export function runLeftOvers(server: Server): void {
  for (const { run, shard } of server.leftOvers.splice(0)) soonUnderShard(server, shard, run);
}
