/**
 * Commands that visit the shards one lock at a time, and so may see half of a change that spans
 * shards. If a lock is busy, the command stops there and continues when its session resumes.
 */

import type { Args } from "../../base/args.ts";
import { Refusal } from "../../base/refuse.ts";
import type { Command } from "../../commands/core/command.ts";
import { replaceReply } from "../../commands/core/counted-handler.ts";
import { FLAG_READONLY } from "../../commands/core/flags.ts";
import type { Session } from "../../commands/core/session.ts";
import type { AfterPart, EachCommand } from "../../commands/core/spec.ts";
import type { Database } from "../../keyspace/database.ts";
import { SLOTS } from "../../limits.ts";
import { shardRow } from "../../memory/layout.ts";
import type { Reply } from "../../protocol/reply.ts";
import { PAUSE } from "../../search/steps.ts";
import type { ThreadContext } from "../context.ts";
import { NOT_QUIET, runWhenQuiet } from "./await-writes.ts";
import type { DispatchLocks } from "./shard-locks.ts";

const LAST_SLOT = SLOTS - 1;
const FEW_KEYS = 128;

/** A command's progress, and its run time so far. */
export type EachProgress = { state: unknown; shard: number; spentMs: number };

export class EachShard {
  private readonly context: ThreadContext;
  private readonly locks: DispatchLocks;

  constructor(context: ThreadContext, locks: DispatchLocks) {
    this.context = context;
    this.locks = locks;
  }

  /** Returns -1 once the reply is written, else the shard whose lock was busy, or NOT_QUIET. */
  run(session: Session, command: Command, db: Database, args: Args, reply: Reply): number {
    const mark = reply.length;
    try {
      return this.visit(session, command, db, args, reply);
    } catch (thrown) {
      replaceReply(reply, mark, thrown);
      session.progress = null;
      return -1;
    }
  }

  private visit(
    session: Session,
    command: Command,
    db: Database,
    args: Args,
    reply: Reply,
  ): number {
    const { each } = command;
    const { context, locks } = this;
    if (each === null) return -1;
    if (each.awaitsQuiet) return runWhenQuiet(context, locks, { session, each, db, args, reply });
    const progress =
      (session.progress as EachProgress | null) ?? this.begin(session, each, db, args);
    if (each.wantedShard !== undefined) {
      const failed = this.follow(session, command, db, progress.state);
      session.progress = failed === -1 ? null : progress;
      if (failed === -1) each.finish(db, progress.state, args, reply);
      return failed;
    }
    const last = context.store.shardOf(db.lastVisibleSlot);
    const { state } = progress;
    let after = "stop" as AfterPart | Refusal;
    const part = (): void => {
      after = runPart(each, db, progress.shard, state);
      if (each.skipsEmpty && !session.isNested) db.tables.unmarkIfEmpty(progress.shard);
    };
    const recorded = (): void => {
      locks.record(shardRow(progress.shard), command.id, -1);
      part();
    };
    const isRead = (command.flagBits & FLAG_READONLY) !== 0;
    setScope(context, session, db);
    for (;;) {
      if (each.skipsEmpty) progress.shard = db.tables.nextShard(progress.shard, last);
      if (progress.shard > last) break;
      const { shard } = progress;
      // Do not measure the lock's hold time for a short visit: that would cost more than the visit.
      const isBrief = !session.isNested && isRead && db.tables.shardKeys(shard) <= FEW_KEYS;
      if (isBrief && !locks.holds(shard) && locks.brief.tryShard(shard, recorded)) {
        locks.taken++;
      } else if (!locks.withShard(shard, command.id, part)) {
        session.progress = progress;
        return shard;
      }
      if (after instanceof Refusal) throw after;
      if (after !== "again") progress.shard = after === "stop" ? last + 1 : shard + 1;
    }
    session.progress = null;
    each.finish(db, state, args, reply);
    return -1;
  }

  /** Runs the parts of a command that chooses its own shards. Returns the same values as `run`. */
  private follow(session: Session, { each, id }: Command, db: Database, state: unknown): number {
    const { locks } = this;
    let shard = each!.wantedShard!(state);
    let after = "again" as AfterPart | Refusal;
    const part = (): void => {
      after = runPart(each!, db, shard, state);
    };
    const recorded = (): void => {
      locks.record(shardRow(shard), id, -1);
      part();
    };
    for (;;) {
      if (shard < 0) part();
      else if (!session.isNested && locks.brief.tryShard(shard, recorded)) locks.taken++;
      else if (!locks.withShard(shard, id, part)) return shard;
      if (after instanceof Refusal) throw after;
      if (after === "stop") return -1;
      shard = each!.wantedShard!(state);
      if (shard === PAUSE && session.mayBlock) {
        locks.resumeOwn();
        return NOT_QUIET;
      }
    }
  }

  private begin(session: Session, each: EachCommand, db: Database, args: Args): EachProgress {
    const state = each.begin(db, args, session);
    const first = this.context.store.shardOf(db.firstVisibleSlot);
    return { state, shard: each.firstShard?.(db, state) ?? first, spentMs: 0 };
  }
}

/**
 * Runs the command on one shard. Returns a `Refusal` instead of throwing it, since a throw would
 * leave the shard locked.
 */
function runPart(
  each: EachCommand,
  db: Database,
  shard: number,
  state: unknown,
): AfterPart | Refusal {
  try {
    return each.part(db, shard, state);
  } catch (thrown) {
    if (thrown instanceof Refusal) return thrown;
    throw thrown;
  }
}

/** Sets the slots visible to the session, and the slots that its node owns. */
export function setScope(context: ThreadContext, session: Session, db: Database): void {
  const { topology, config } = context;
  const node = session.node < 0 ? undefined : topology?.nodes[session.node];
  const isScoped = node !== undefined && !config.ownersSeeAll;
  db.ownFirst = node === undefined ? 0 : node.firstSlot;
  db.ownLast = node === undefined ? (context.router === null ? -1 : LAST_SLOT) : node.lastSlot;
  db.firstVisibleSlot = isScoped ? node.firstSlot : 0;
  db.lastVisibleSlot = isScoped ? node.lastSlot : LAST_SLOT;
}
