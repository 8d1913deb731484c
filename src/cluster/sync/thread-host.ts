/** Carries the orders of `min-sync-replicas` from the main thread to the others. */
import type { Config } from "../../config/config.ts";
import { SYNC_BEGIN, SYNC_NEXT_SET, SYNC_PROMISE } from "../../replication/sync/topics.ts";
import type { ClusterThreads } from "../../server/threads/control/cluster-rpc.ts";
import { SYNC_LEASE, storeLease } from "../../topology/lease.ts";
import type { SyncHost } from "./host.ts";

export type ThreadHostParts = Pick<SyncHost, "settleMoves" | "tidyMoves"> & {
  readonly config: Config;
  readonly threads: ClusterThreads;
  /** Runs an answer as a step of the node. */
  enter(run: () => void): void;
};

export function threadHost(parts: ThreadHostParts): SyncHost {
  const { config, enter, settleMoves, threads, tidyMoves } = parts;
  const asStep =
    <Answer>(done: (answer: Answer) => void) =>
    (answer: Answer): void =>
      enter(() => done(answer));
  return {
    get needed() {
      return config.number("min-sync-replicas");
    },
    promise: (promise, done) => threads.ask(SYNC_PROMISE, promise, asStep(done)),
    begin: (term, done) => threads.ask(SYNC_BEGIN, term, asStep(done)),
    nextSet: (question, done) => threads.ask(SYNC_NEXT_SET, question, asStep(done)),
    leaseUntil: (end) => storeLease(threads.leases, SYNC_LEASE, end),
    settleMoves,
    tidyMoves,
  };
}
