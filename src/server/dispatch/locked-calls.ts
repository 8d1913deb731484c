/**
 * Runs a command under its locks: checks topology and memory, takes the locks, checks the topology
 * again and calls the handler. No lock outlives one command.
 *
 * Waiting for a lock can fail. Then all locks are released and the caller parks the session behind
 * that shard, so a slow command blocks only its own shards.
 */

import type { Args } from "../../base/args.ts";
import { assert } from "../../base/assert.ts";
import { keySlot } from "../../base/crc16.ts";
import {
  type Command,
  LOCKS_ALL,
  LOCKS_CURSOR,
  LOCKS_EACH,
  LOCKS_KEYS,
  LOCKS_NONE,
  LOCKS_QUEUED,
} from "../../commands/core/command.ts";
import { FLAG_ALLOW_BUSY, FLAG_DENYOOM, FLAG_WRITE } from "../../commands/core/flags.ts";
import type { Session } from "../../commands/core/session.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEPING } from "../../keyspace/snapshot/kept-values.ts";
import { Prefetch } from "../../keyspace/tables/prefetch.ts";
import type { BlockCopy } from "../../keyspace/values/big-string-copy.ts";
import { isKeyHeld } from "../../keyspace/watch/migrating-keys.ts";
import { H_HELD, H_SPANS_USED, LOCK_OWNER, S_INTEREST, shardRow } from "../../memory/layout.ts";
import { acquireAlone, releaseAlone, tryAcquire, type Waiting } from "../../memory/lock.ts";
import { statIndex } from "../../observe/counters.ts";
import { OOM } from "../../protocol/errors.ts";
import { ADMITTED, LATER } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import { redirectOf } from "../../topology/redirect.ts";
import { ROUTE_MIGRATE } from "../../topology/route-bits.ts";
import type { ThreadContext } from "../context.ts";
import { ABORTED } from "./admission.ts";
import { NOT_QUIET } from "./await-writes.ts";
import { runWithCopies } from "./block-copies.ts";
import type { CallCounts } from "./call-counts.ts";
import { type EachShard, setScope } from "./each-shard.ts";
import type { MemoryGate } from "./memory-gate.ts";
import { isForKeys, locksLibraries, type NestedCalls } from "./nested-calls.ts";
import { AGAIN, DONE, type Outcome, PARKED } from "./outcome.ts";
import { lockedRedirectOfKey, routingOf } from "./routing.ts";
import type { RunningScript } from "./running-script.ts";
import type { Serving } from "./serve-blocked.ts";
import type { DispatchLocks } from "./shard-locks.ts";

const HOLD_MAX = statIndex("lock_hold_max_usec");

export type LockedHost = {
  /** The hooks are called only while this is set. */
  readonly isSlowPath: boolean;
  /** The command has its locks, and is about to run. */
  beforeLockedRun(session: Session, command: Command, reply: Reply): void;
  /** The handler has returned. False if its reply was withdrawn for lack of memory. */
  afterHandler(session: Session, command: Command, args: Args, reply: Reply): boolean;
  /** The command has run, and still has its locks. */
  afterLockedRun(session: Session): void;
};

export type LockedParts = {
  readonly context: ThreadContext;
  readonly counts: CallCounts;
  readonly each: EachShard;
  readonly host: LockedHost;
  readonly locks: DispatchLocks;
  readonly memory: MemoryGate;
  readonly nested: NestedCalls;
  readonly running: RunningScript;
  readonly serving: Serving;
  readonly waiting: Waiting;
};

export class LockedCalls {
  private readonly context: ThreadContext;
  private readonly counts: CallCounts;
  private readonly each: EachShard;
  private readonly host: LockedHost;
  private readonly locks: DispatchLocks;
  private readonly memory: MemoryGate;
  private readonly nested: NestedCalls;
  private readonly running: RunningScript;
  private readonly serving: Serving;
  private readonly waiting: Waiting;
  private readonly control: Int32Array;
  private readonly copy: BlockCopy;
  private readonly prefetch: Prefetch = new Prefetch();

  constructor(parts: LockedParts) {
    this.context = parts.context;
    this.counts = parts.counts;
    this.each = parts.each;
    this.host = parts.host;
    this.locks = parts.locks;
    this.memory = parts.memory;
    this.nested = parts.nested;
    this.running = parts.running;
    this.serving = parts.serving;
    this.waiting = parts.waiting;
    this.control = parts.context.store.control;
    this.copy = parts.context.store.blockCopy;
  }

  runOneKey(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const { context, control, locks } = this;
    if (!args.isPlaced) {
      const start = args.start[1]!;
      const end = args.end[1]!;
      args.slot[1] = keySlot(args.source(1), start, end);
      args.hash[1] = context.store.table.hash(args.viewOf(1), start, end);
    }
    const slot = args.slot[1]!;
    const router = session.node < 0 ? null : context.router;
    const routing = router === null ? 0 : routingOf(session, command);
    if (router !== null) {
      const redirect = redirectOf(router, session, slot, routing);
      if (redirect !== null) {
        this.counts.refuse(command, reply, redirect);
        return DONE;
      }
    }
    if ((command.flagBits & FLAG_DENYOOM) !== 0) {
      const verdict = this.memory.admit(args.plainBytes());
      if (verdict === LATER) return PARKED;
      if (verdict !== ADMITTED) return this.runInHoles(session, command, args, reply);
    }
    const shard = context.store.shardOf(slot);
    const line = shardRow(shard);
    const alone = locks.isAlone;
    if (alone) {
      acquireAlone(control, line);
    } else if (!tryAcquire(control, line, context.thread)) {
      if (!locks.acquireForCommand(shard)) return this.wait(session, command, reply, shard);
    }
    if (!alone && context.controlLog.isBehind()) {
      locks.releaseOne(shard);
      return AGAIN;
    }
    context.store.shardTimes.enter(shard);
    context.store.heap.pool.sync();
    if (router !== null) {
      const redirect = lockedRedirectOfKey(context, session, args, routing);
      if (redirect !== null) {
        this.counts.refuse(command, reply, redirect);
        locks.releaseOne(shard);
        return DONE;
      }
    }
    const db = context.store.databases[session.db]!;
    const isWrite = (command.flagBits & FLAG_WRITE) !== 0;
    if (isWrite && control[H_HELD] !== 0 && isKeyHeld(db, args, 1, command)) {
      if (alone) releaseAlone(control, line);
      else locks.releaseOne(shard);
      return PARKED;
    }
    locks.record(line, command.id, slot);
    const { changes, heap, kept } = context.store;
    if (isWrite && (control[line + S_INTEREST]! & KEEPING) !== 0) kept.keep(db.index, args, 1);
    const mark = reply.length;
    const spans = control[H_SPANS_USED]!;
    if (this.host.isSlowPath) this.runObserved(session, command, db, args, reply);
    else command.runData(db, args, reply, session);
    const { effects, ready } = context.store;
    if (effects !== null) effects.commit(command.id, db.index, slot, args);
    if (ready.length > 0) this.serving.run(shard);
    if (alone) releaseAlone(control, line);
    else locks.releaseOne(shard);
    this.counts.keyedRun++;
    locks.taken++;
    if (this.copy.isDue) return this.runWithCopy(session, command, args, reply);
    return heap.missedBytes === 0 ? DONE : this.afterMiss(reply, mark, changes, spans);
  }

  /** Handles a failed allocation of a large block: reruns the command if room can be made. */
  private afterMiss(reply: Reply, mark: number, changes: number, spans: number): Outcome {
    const verdict = this.memory.afterMiss(reply, mark, changes, spans);
    return verdict === ADMITTED ? AGAIN : verdict === LATER ? PARKED : DONE;
  }

  /**
   * Runs a single-key write during parallel replay. The thread that leads the batch holds the
   * shard's lock, and has already made the checks of `runOneKey`.
   */
  runInBatch(session: Session, command: Command, args: Args, reply: Reply): void {
    const { store } = this.context;
    if (!args.isPlaced) this.nested.findKeys(command, args);
    const slot = args.slot[1]!;
    const line = shardRow(store.shardOf(slot));
    assert(this.control[line + LOCK_OWNER] !== 0, "a batch writes to a shard that is not locked");
    store.heap.pool.sync();
    this.locks.record(line, command.id, slot);
    command.runData(store.databases[session.db]!, args, reply, session);
    this.counts.keyedRun++;
  }

  private runObserved(
    session: Session,
    command: Command,
    db: Database,
    args: Args,
    reply: Reply,
  ): void {
    this.host.beforeLockedRun(session, command, reply);
    command.runData(db, args, reply, session);
    const isAnswered = this.host.afterHandler(session, command, args, reply);
    if (isAnswered && !this.copy.isWanted) this.host.afterLockedRun(session);
  }

  /**
   * Runs a single-key command when no memory can be reserved. It may use the holes that deleted
   * keys left in partly used spans, and changes nothing if those are not enough.
   */
  private runInHoles(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const { memory } = this;
    const { store } = this.context;
    const { pool } = store.heap;
    if (pool.isSealed || !memory.hasHoles(args.plainBytes())) {
      this.counts.refuse(command, reply, OOM);
      return DONE;
    }
    pool.isSealed = true;
    const outcome = this.runOneKey(session, command, args, reply);
    pool.isSealed = false;
    return outcome;
  }

  /**
   * Handles a command that needs, or has just used, a copy of a big string. The copy is made here,
   * with no lock held. The command then starts over, except that it is not admitted or timed again.
   */
  private runWithCopy(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const { context, copy, locks } = this;
    const db = context.store.databases[session.db]!;
    const forgetRunIfPutOff = (): void => {
      if (!copy.isWanted) return;
      this.counts.keyedRun--;
      context.store.heap.work.settle(command.isBounded);
    };
    forgetRunIfPutOff();
    return runWithCopies(context.store, this.memory, null, () => {
      setScope(context, session, db);
      this.nested.findKeys(command, args);
      locks.wantNone();
      locks.wantKeys(this.nested.keys, args);
      const outcome = this.runLocked(session, command, db, args, reply, LOCKS_KEYS);
      forgetRunIfPutOff();
      return outcome;
    });
  }

  /**
   * Handles a lock that another command holds. Parks the session, or replies -BUSY if a script is
   * overdue, since that script may be the holder.
   */
  wait(session: Session, command: Command, reply: Reply, shard: number): Outcome {
    // Never refuse a replicated write: the primary would not send it again.
    const mayBeBusy = !session.isApplying && (command.flagBits & FLAG_ALLOW_BUSY) === 0;
    const busy = mayBeBusy ? this.running.refusal() : null;
    if (busy === null) {
      this.locks.park(shard);
      return PARKED;
    }
    session.progress = null;
    if (command.locks === LOCKS_QUEUED) endTransaction(session);
    const text = command.locks === LOCKS_QUEUED ? `${ABORTED}${busy}` : busy;
    this.counts.refuse(command, reply, text);
    return DONE;
  }

  runOther(
    session: Session,
    command: Command,
    db: Database,
    args: Args,
    reply: Reply,
    lockSet: number,
  ): Outcome {
    const { context, locks } = this;
    if (lockSet === LOCKS_NONE) {
      command.runSession(session, args, reply);
      return DONE;
    }
    setScope(this.context, session, db);
    // A resumed command takes no shortcut, since that would leave `session.progress` set.
    const mayShortcut = command.spec.shortcut !== undefined && session.progress === null;
    if (mayShortcut && this.takeShortcut(command, db, reply)) return DONE;
    if (lockSet === LOCKS_EACH) {
      const failed = this.each.run(session, command, db, args, reply);
      if (failed === NOT_QUIET) return PARKED;
      return failed < 0 ? DONE : this.wait(session, command, reply, failed);
    }
    locks.wantNone();
    if (isForKeys(command, lockSet)) {
      this.nested.findKeys(command, args);
      const redirect = this.nested.redirect(session, command, args);
      if (redirect !== null) {
        this.counts.refuse(command, reply, redirect);
        return DONE;
      }
    }
    if (lockSet === LOCKS_KEYS) {
      const { keys } = this.nested;
      if (keys.count > 2) this.prefetch.keysOf(db, args, keys.at, keys.count);
      locks.wantKeys(keys, args);
      // MIGRATE takes the script lock too, since a running script cannot wait for the keys that
      // MIGRATE is about to hold.
      if ((command.routing & ROUTE_MIGRATE) !== 0) locks.wantScripts();
    } else if (lockSet === LOCKS_CURSOR) {
      const slot = Math.max(command.slotOf(args), db.firstVisibleSlot);
      locks.want(context.store.shardOf(Math.min(slot, db.lastVisibleSlot)));
    } else if (lockSet === LOCKS_ALL) {
      locks.wantAll();
      if (locksLibraries(command, lockSet)) locks.wantScripts();
    }
    if ((command.flagBits & FLAG_DENYOOM) !== 0) {
      const verdict = this.memory.admit(args.plainBytes());
      if (verdict === LATER) return PARKED;
      if (verdict !== ADMITTED) {
        this.counts.refuse(command, reply, OOM);
        return DONE;
      }
    }
    const mark = reply.length;
    const { changes, heap } = context.store;
    const spans = this.control[H_SPANS_USED]!;
    const outcome = this.runLocked(session, command, db, args, reply, lockSet);
    if (this.copy.isDue) return this.runWithCopy(session, command, args, reply);
    return heap.missedBytes === 0 || outcome !== DONE
      ? outcome
      : this.afterMiss(reply, mark, changes, spans);
  }

  private takeShortcut(command: Command, db: Database, reply: Reply): boolean {
    if (this.host.isSlowPath) return false;
    const mark = reply.length;
    if (command.spec.shortcut!(db, reply, this.locks)) return true;
    reply.truncate(mark);
    return false;
  }

  /** Takes the locks that are wanted, and runs a command that was admitted. */
  private runLocked(
    session: Session,
    command: Command,
    db: Database,
    args: Args,
    reply: Reply,
    lockSet: number,
  ): Outcome {
    const { context, locks } = this;
    const failed = locks.acquire();
    if (failed >= 0) return this.wait(session, command, reply, failed);
    if (context.controlLog.isBehind()) {
      locks.release();
      return AGAIN;
    }
    context.store.heap.pool.sync();
    const { links } = this.nested;
    if (command.followsLinks && !links.find(session, command, db, args)) {
      locks.release();
      links.want();
      return this.runLocked(session, command, db, args, reply, lockSet);
    }
    const mayBeHeld = context.store.control[H_HELD] !== 0;
    if (
      mayBeHeld &&
      (this.nested.areHeld(db, command, args, lockSet) || links.areHeld(command, db))
    ) {
      locks.release();
      return PARKED;
    }
    locks.recordAll(command.id);
    const redirect = isForKeys(command, lockSet)
      ? (this.nested.lockedRedirect(session, command, args) ??
        links.refusal(session, command, db, args))
      : null;
    if (redirect === null) {
      const began = lockSet === LOCKS_ALL ? this.waiting.now() : 0;
      if (command.hasKeys) this.nested.keepKeys(command, db, args);
      if (this.host.isSlowPath) this.runObserved(session, command, db, args, reply);
      else command.runData(db, args, reply, session);
      context.store.effects?.commit(
        command.id,
        db.index,
        this.nested.slotUsed(command, lockSet, args),
        args,
      );
      if (context.store.ready.length > 0) this.serving.run(-1);
      if (began !== 0) context.stats.max(HOLD_MAX, (this.waiting.now() - began) * 1000);
      if (lockSet === LOCKS_KEYS) this.counts.keyedRun++;
    } else {
      this.counts.refuse(command, reply, redirect);
    }
    locks.release();
    return DONE;
  }
}
