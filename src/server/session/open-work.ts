/**
 * A transaction, watches and tracking keep a session on its thread, unless it must move to call a
 * library. Then it takes them along. Watches count in shared memory, so they hold during the move.
 * Tracking pauses, and resumes with an invalidation of all keys.
 */
import { Args } from "../../base/args.ts";
import type { TrackingOptions } from "../../commands/core/hosts/connection.ts";
import type { Watch } from "../../commands/core/transaction.ts";
import type { ClientSession } from "./client-session.ts";

/** It travels as a message, so each `Args` arrives without its methods. */
export type OpenWork = {
  /** Null outside a transaction. */
  readonly queue: readonly (readonly [command: number, args: Args, isPlaced: boolean])[] | null;
  readonly isBroken: boolean;
  readonly watches: readonly Omit<Watch, "key">[];
  readonly watchedBytes: number;
  readonly watchedRows: Set<number> | null;
  readonly tracking: TrackingOptions | null;
  readonly caching: boolean | null;
};

function copyOf(args: Args): Args {
  return args.keepAll(0, args.count - 1);
}

function revived(args: Args): Args {
  return Object.assign(new Args(0), args);
}

/** Pauses the tracking. The transaction stays as it is, since the move may fail. */
export function packWork(session: ClientSession): OpenWork {
  const { caching, tracking, transaction } = session;
  const { commands, count, isBroken, isOpen, watchedBytes, watchedRows } = transaction;
  const queue = Array.from({ length: count }, (_, index) => {
    const args = transaction.request(index);
    return [commands[index]!, copyOf(args), transaction.slotOf(index) >= 0] as const;
  });
  const watches = transaction.watches.map(({ key, ...watch }) => ({
    ...watch,
    args: copyOf(watch.args),
  }));
  if (tracking !== null) session.track(null);
  const watching = { watches, watchedBytes, watchedRows };
  return { queue: isOpen ? queue : null, isBroken, ...watching, tracking, caching };
}

/** On the destination, or on the source after a failed move. */
export function resumeTracking(session: ClientSession, { caching, tracking }: OpenWork): void {
  if (tracking === null) return;
  session.track(tracking);
  session.caching = caching;
  session.server.services.tracking.invalidateAllFor(session);
}

export function unpackWork(session: ClientSession, work: OpenWork): void {
  const { transaction } = session;
  if (work.queue !== null) transaction.begin();
  for (const [command, args, isPlaced] of work.queue ?? [])
    transaction.queue(command, revived(args), isPlaced);
  transaction.isBroken = work.isBroken;
  transaction.watchedBytes = work.watchedBytes;
  transaction.watchedRows = work.watchedRows;
  transaction.watches = work.watches.map((watch) => {
    const args = revived(watch.args);
    return { ...watch, args, key: args.range(1) };
  });
  resumeTracking(session, work);
  session.updateSlowPath();
}
