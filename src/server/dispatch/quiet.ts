/**
 * Commands that are answered only once the writes under way are over, those of scripts and of
 * MIGRATE included, and count in the replication offset.
 */
import type { Args } from "../../base/args.ts";
import type { Session } from "../../commands/session.ts";
import type { EachCommand } from "../../commands/spec.ts";
import type { Database } from "../../keyspace/database.ts";
import { isAnyMigrating } from "../../keyspace/held.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import { LOG_FAILS } from "./gate.ts";
import type { DispatchLocks } from "./shard-locks.ts";

/** In place of a shard: the end of a MIGRATE, a commit or a tick resumes the session. */
export const NOT_QUIET = -2;

type Call = {
  readonly session: Session;
  readonly each: EachCommand;
  readonly db: Database;
  readonly args: Args;
  readonly reply: Reply;
};

/** `place` is where the journal ended when all was quiet; null before that. */
type Progress = { state: unknown; place: number | null; spentMs: number };

/** Returns -1 when the reply is written, else the lock that was not had, or NOT_QUIET. */
export function runWhenQuiet(context: ThreadContext, locks: DispatchLocks, call: Call): number {
  const { args, db, each, reply, session } = call;
  // A transaction has waited for the writes already, and holds all locks.
  if (session.isNested) {
    each.finish(db, each.begin(db, args, session), args, reply);
    return -1;
  }
  let progress = session.progress as Progress | null;
  const hasAsked = progress !== null && progress.place !== null;
  if (progress === null || !hasAsked) {
    locks.wantNone();
    locks.wantAllScripts();
    locks.wantAll();
    const failed = locks.acquire();
    // Who waits for a lock may be refused with -BUSY, so nothing must have begun by then.
    if (failed >= 0) return progress === null ? failed : NOT_QUIET;
    const isQuiet = !isAnyMigrating(db.store);
    if (progress === null || isQuiet) {
      const place = isQuiet ? (context.commitPoint?.tail ?? 0) : null;
      progress = { state: each.begin(db, args, session), place, spentMs: 0 };
    }
    locks.release();
  }
  const { place, state } = progress;
  // A direct call of the embedded store would keep its thread from doing what it waits for.
  const mayWait = session.mayBlock && each.awaitsQuiet!(state);
  const mustWait = mayWait && (place === null || !isInOffset(context, place, hasAsked));
  session.progress = mustWait ? progress : null;
  if (mustWait) return NOT_QUIET;
  each.finish(db, state, args, reply);
  return -1;
}

/** A commit is the surest sign, but a server whose disk or replicas stall must be pausable too. */
function isInOffset(context: ThreadContext, place: number, hasAsked: boolean): boolean {
  const { commitPoint, gate } = context;
  if (commitPoint === null || (gate.reasons & LOG_FAILS) !== 0) return true;
  return commitPoint.request(place, true) || (hasAsked && commitPoint.isRead(place));
}
