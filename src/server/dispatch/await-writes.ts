/**
 * Commands that reply only once all running writes, including scripts and MIGRATE, have finished
 * and count in the replication offset.
 */
import type { Args } from "../../base/args.ts";
import type { Session } from "../../commands/core/session.ts";
import type { EachCommand } from "../../commands/core/spec.ts";
import type { Database } from "../../keyspace/database.ts";
import { isAnyMigrating } from "../../keyspace/watch/migrating-keys.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import { LOG_FAILS } from "./gate.ts";
import type { DispatchLocks } from "./shard-locks.ts";

/**
 * Returned instead of a shard when the call must keep waiting for writes. The call is retried after
 * a lock release, the end of a MIGRATE, a commit or a tick.
 */
export const NOT_QUIET = -2;

type Call = {
  readonly session: Session;
  readonly each: EachCommand;
  readonly db: Database;
  readonly args: Args;
  readonly reply: Reply;
};

/** `place` is the journal's tail once all writes had finished; null until then. */
type Progress = { state: unknown; place: number | null; spentMs: number };

/** Returns -1 once the reply is written, else the lock that was busy, or NOT_QUIET. */
export function runWhenQuiet(context: ThreadContext, locks: DispatchLocks, call: Call): number {
  const { args, db, each, reply, session } = call;
  // A transaction has waited for the writes already, and holds all locks.
  if (session.isNested) {
    each.finish(db, each.begin(db, args, session), args, reply);
    return -1;
  }
  const isResumed = session.progress !== null;
  if (!isResumed) {
    // Wait for running scripts before starting. That wait may end in -BUSY, and a command cannot be
    // refused once it has started.
    locks.wantNone();
    locks.wantAllScripts();
    const failed = locks.acquire();
    if (failed >= 0) return failed;
    session.progress = { state: each.begin(db, args, session), place: null, spentMs: 0 };
    locks.release();
  }
  const progress = session.progress as Progress;
  if (each.awaitsQuiet!(progress.state) && !isQuiet(context, locks, call, isResumed))
    return NOT_QUIET;
  session.progress = null;
  each.finish(db, progress.state, args, reply);
  return -1;
}

function isQuiet(
  context: ThreadContext,
  locks: DispatchLocks,
  call: Call,
  isResumed: boolean,
): boolean {
  const { args, db, each, session } = call;
  const progress = session.progress as Progress;
  const hasAsked = progress.place !== null;
  if (!hasAsked) {
    locks.wantNone();
    locks.wantAllScripts();
    locks.wantAll();
    const failed = locks.acquire();
    if (failed >= 0) {
      // The command has started, so it cannot be refused now.
      locks.park(failed);
      return false;
    }
    if (!isAnyMigrating(db.store)) {
      if (isResumed) progress.state = each.begin(db, args, session);
      progress.place = context.commitPoint?.tail ?? 0;
    }
    locks.release();
  }
  const { place } = progress;
  // A direct call to the embedded store does not wait: it would block the thread it waits for.
  return !session.mayBlock || (place !== null && isInOffset(context, place, hasAsked));
}

/**
 * Whether the writes before `place` count in the replication offset. The first attempt requires
 * them to be committed. A retry only requires that the journal has read them, so that CLIENT PAUSE
 * works while the disk or the replicas are stalled.
 */
function isInOffset(context: ThreadContext, place: number, hasAsked: boolean): boolean {
  const { commitPoint, gate } = context;
  if (commitPoint === null || (gate.reasons & LOG_FAILS) !== 0) return true;
  return commitPoint.request(place, true) || (hasAsked && commitPoint.isRead(place));
}
