/**
 * Runs one request: look up, gate, lock, run. Only this file and `dispatch-locks` take shard locks,
 * in ascending order, and no lock outlives one command.
 *
 * Waiting for a lock can fail: then everything taken is given back and the caller parks the session
 * behind that shard. So a slow command stops its shards and nobody else.
 *
 * Order of the checks is Redis's: name, arity, protected, topology, memory; then, under the locks,
 * the topology again.
 */

import type { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import {
  type Command,
  LOCKS_ALL,
  LOCKS_CURSOR,
  LOCKS_DYNAMIC,
  LOCKS_EACH,
  LOCKS_KEYS,
  LOCKS_NONE,
  LOCKS_QUEUED,
  LOCKS_SCRIPT,
} from "../../commands/command.ts";
import {
  FLAG_ADMIN,
  FLAG_ALLOW_BUSY,
  FLAG_DENYOOM,
  FLAG_SKIP_MONITOR,
  FLAG_SLOW_CLOCK,
  FLAG_WRITE,
} from "../../commands/flags.ts";
import type { ShardsHost } from "../../commands/server/host.ts";
import type { Session } from "../../commands/session.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import type { Config } from "../../config/config.ts";
import type { BlockCopy } from "../../keyspace/big-string-copy.ts";
import type { Database } from "../../keyspace/database.ts";
import { isKeyHeld } from "../../keyspace/held.ts";
import { KEEPING } from "../../keyspace/kept-values.ts";
import { H_HELD, S_INTEREST, shardRow } from "../../memory/layout.ts";
import {
  acquireAlone,
  type LockCounters,
  releaseAlone,
  tryAcquire,
  type Waiting,
} from "../../memory/lock.ts";
import type { Work } from "../../memory/work.ts";
import { errorStatIndex, statIndex } from "../../observe/counters.ts";
import { headsOfBigs, slowLogWords } from "../../observe/slow-log.ts";
import { OOM } from "../../protocol/errors.ts";
import { ADMITTED, LATER } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import { redirectOf } from "../../topology/redirect.ts";
import type { ThreadContext } from "../context.ts";
import type { ScriptRoom } from "../scripts.ts";
import { ABORTED, Admission, breakTransaction, endAsking, PASSED } from "./admission.ts";
import type { CallTimes, SlowCaller } from "./call-times.ts";
import type { MonitorTap, PauseGate } from "./care.ts";
import { type EachProgress, EachShard, setScope } from "./each.ts";
import { Exec } from "./exec.ts";
import type { MemoryGate } from "./memory-gate.ts";
import { Naming } from "./naming.ts";
import { isForKeys, lockSetOf, NestedCalls } from "./nested-calls.ts";
import { AGAIN, DONE, PARKED } from "./outcome.ts";
import { refusalInExec } from "./permissions.ts";
import { lockedRedirectOfKey, routingOf } from "./routing.ts";
import type { RunningScript } from "./running-script.ts";
import { ScriptCalls } from "./script-calls.ts";
import { Serving } from "./serving.ts";
import type { DispatchLocks } from "./shard-locks.ts";

/** The clock is read again after so many commands of one batch. */
const CLOCK_EVERY = 64;

/** How those are shown who run commands inside of others. */
type Caller = { readonly inMonitor: string; readonly inSlowLog: SlowCaller };
const SCRIPT: Caller = { inMonitor: "lua", inSlowLog: { remote: "?:0", name: "" } };

/** What is to be counted of a call whose answer comes later. */
type BlockedCall = { command: Command; ms: number; words: readonly string[] };

const FLAGS_NOT_SHOWN: number = FLAG_ADMIN | FLAG_SKIP_MONITOR;

const COMMANDS = statIndex("commands_processed");
const KEYED_LOCAL = statIndex("keyed_commands_local");
const ACQUISITIONS = statIndex("lock_acquisitions");
const HOLD_MAX = statIndex("lock_hold_max_usec");
const ERRORS = statIndex("error_replies");
const BYTES_COPIED_MAX = statIndex("work_bytes_copied_max");
const ENTRIES_MOVED_MAX = statIndex("work_entries_moved_max");
const ELEMENTS_VISITED_MAX = statIndex("work_elements_visited_max");

export type DispatcherParts = {
  readonly context: ThreadContext;
  readonly locks: DispatchLocks;
  readonly times: CallTimes;
  readonly memory: MemoryGate;
  readonly pause: PauseGate;
  readonly monitors: MonitorTap;
  readonly waiting: Waiting;
  readonly counters: LockCounters;
  readonly running: RunningScript;
  readonly scripts: ScriptRoom;
};

export class Dispatcher implements ShardsHost {
  /** Last command that was run or refused; -1 for an unknown one. */
  lastCommand = -1;
  /** Commands take the longer path: for one of the next two reasons. */
  isCareful = false;
  /** Clients are paused, or somebody monitors. */
  private isWatching = false;
  /** There is something about the session that runs: see `Session.careChanged`. */
  private isSpecial = false;
  private readonly context: ThreadContext;
  private readonly pause: PauseGate;
  private readonly monitors: MonitorTap;
  private readonly control: Int32Array;
  private readonly waiting: Waiting;
  private readonly counters: LockCounters;
  private readonly work: Work;
  private readonly copy: BlockCopy;
  readonly locks: DispatchLocks;
  readonly times: CallTimes;
  readonly memory: MemoryGate;
  private readonly each: EachShard;
  private readonly nested: NestedCalls;
  private readonly exec: Exec;
  private readonly naming: Naming;
  private readonly admission: Admission;
  private readonly serving: Serving;
  private readonly scripts: ScriptCalls;
  private readonly running: RunningScript;
  private sinceClock = 0;
  /** Calls until the next timed one, by command. */
  private readonly samples: Int32Array;
  private commandsRun = 0;
  private keyedRun = 0;
  /** The request under way was refused before it ran. */
  private wasRefused = false;

  constructor(parts: DispatcherParts) {
    const { context } = parts;
    this.context = context;
    this.pause = parts.pause;
    this.monitors = parts.monitors;
    this.control = context.store.control;
    this.waiting = parts.waiting;
    this.work = context.store.heap.work;
    this.copy = context.store.blockCopy;
    this.counters = parts.counters;
    this.locks = parts.locks;
    this.times = parts.times;
    this.memory = parts.memory;
    this.each = new EachShard(context, parts.locks);
    this.nested = new NestedCalls(context, this.each);
    const { locks, memory } = parts;
    this.serving = new Serving(context, locks);
    const { nested, serving } = this;
    this.exec = new Exec({
      context,
      locks,
      memory,
      nested,
      serving,
      room: parts.scripts,
      host: this,
    });
    const { running, scripts: room } = parts;
    this.running = running;
    this.scripts = new ScriptCalls({
      ...{ context, locks, memory, nested, serving, running, room },
      host: this,
    });
    this.naming = new Naming(context, this);
    const { exec } = this;
    this.admission = new Admission({
      ...{ context, locks, memory, nested, exec },
      pause: parts.pause,
      host: this,
    });
    this.samples = new Int32Array(context.commands.list.length);
  }

  watch(isWatching: boolean): void {
    this.isWatching = isWatching;
    this.isCareful = isWatching || this.isSpecial;
  }

  careFor(isSpecial: boolean): void {
    this.isSpecial = isSpecial;
    this.isCareful = this.isWatching || isSpecial;
  }

  configure(config: Config): void {
    if (this.times.configure(config)) this.restartSamples();
  }

  /** The next call of every command is timed. */
  restartSamples(): void {
    this.samples.fill(0);
  }

  /** Runs the request in `args` and writes its reply. One that is long is timed in any case. */
  execute(session: Session, args: Args, reply: Reply, isLong = false): number {
    const { context } = this;
    const { controlLog } = context;
    if (controlLog.isBehind()) controlLog.take();
    if (++this.sinceClock >= CLOCK_EVERY) this.readClock();
    const named =
      args.named !== undefined
        ? (args.named as Command | null)
        : context.commands.lookup(args.source(0), args.start[0]!, args.end[0]!);
    const direct = named?.isDirect === true && named.takes(args.count);
    const command = direct ? named : this.naming.check(session, named, args, reply);
    if (command === null) {
      breakTransaction(session);
      if (session.isAsking) endAsking(session, null);
      return DONE;
    }
    this.lastCommand = command.id;
    if (this.isCareful) {
      const outcome = this.runCarefully(session, command, args, reply, isLong);
      if (session.isAsking && outcome === DONE) endAsking(session, command);
      return outcome;
    }
    if (isLong || this.isTimed(command)) {
      return this.runTimed(session, command, args, reply, this.weightOf(command, isLong));
    }
    const before = reply.errors;
    const outcome = direct
      ? this.runOneKey(session, command, args, reply)
      : this.run(session, command, args, reply);
    if (outcome === DONE) this.ran(command, reply.errors - before);
    return outcome;
  }

  /** True for what may be slow, and for one of every so many calls of any other command. */
  private isTimed(command: Command): boolean {
    const left = this.samples[command.id]! - 1;
    this.samples[command.id] = left;
    if (left >= 0) return command.isAlwaysTimed;
    this.samples[command.id] = this.times.sampleEvery - 1;
    return true;
  }

  /** How many calls one that is timed stands for. */
  private weightOf(command: Command, isLong: boolean): number {
    return isLong || command.isAlwaysTimed ? 1 : this.times.sampleEvery;
  }

  private runUntimed(session: Session, command: Command, args: Args, reply: Reply): number {
    const before = reply.errors;
    const outcome = this.run(session, command, args, reply);
    if (outcome === DONE) this.ran(command, reply.errors - before);
    return outcome;
  }

  /** The call stands for `weight` calls. */
  private runTimed(
    session: Session,
    command: Command,
    args: Args,
    reply: Reply,
    weight: number,
  ): number {
    const before = reply.errors;
    const bigHeads = headsOfBigs(args);
    const progress = session.progress as EachProgress | null;
    const spentMs = progress === null ? 0 : progress.spentMs;
    const waitedMs = this.counters.waitMs;
    const began = this.waiting.now();
    const outcome = this.run(session, command, args, reply);
    const ms = this.waiting.now() - began - (this.counters.waitMs - waitedMs);
    if (outcome !== DONE) {
      const stopped = session.progress as EachProgress | null;
      if (stopped !== null) stopped.spentMs = spentMs + ms;
      return outcome;
    }
    if (session.isBlocked) {
      const words = shownWords(command, args, bigHeads);
      session.progress = { command, ms, words } satisfies BlockedCall;
      return DONE;
    }
    if (this.ran(command, reply.errors - before)) {
      this.times.sampleKey(command, args, ms, weight);
      if (this.times.record(command, spentMs + ms, weight)) {
        this.times.log(session, spentMs + ms, shownWords(command, args, bigHeads));
      }
    }
    if ((command.flagBits & FLAG_SLOW_CLOCK) !== 0) this.readClock();
    return DONE;
  }

  /** A command that has waited has its answer, with so many errors in it. */
  unblocked(session: Session, errors: number): void {
    const { command, ms, words } = session.progress as BlockedCall;
    session.progress = null;
    if (this.ran(command, errors) && this.times.record(command, ms, 1)) {
      this.times.log(session, ms, words);
    }
    this.count();
  }

  /** As the rest of `execute`, while `isCareful`. */
  private runCarefully(
    session: Session,
    command: Command,
    args: Args,
    reply: Reply,
    isLong: boolean,
  ): number {
    const decided = this.admission.decide(session, command, args, reply);
    if (decided !== PASSED) return decided;
    const { context, monitors, pause } = this;
    const { flagBits } = command;
    // What reads hides keys past their time, during a pause and on a replica, and keeps them.
    const isKeeping = pause.isOn || context.keepsKeys;
    context.store.isHiding = isKeeping && (flagBits & FLAG_WRITE) === 0;
    const isShown = monitors.isOn && (flagBits & FLAGS_NOT_SHOWN) === 0;
    if (isShown) monitors.prepare(command, args);
    const before = this.commandsRun;
    const { tracking } = context.services;
    if (session.tracking !== null) {
      tracking.writer = session.id;
      this.nested.remember(session, command, args);
    }
    const outcome =
      isLong || this.isTimed(command)
        ? this.runTimed(session, command, args, reply, this.weightOf(command, isLong))
        : this.runUntimed(session, command, args, reply);
    tracking.writer = 0;
    if (outcome === DONE && !session.transaction.isOpen && command.name !== "client|caching")
      session.caching = null;
    const hasRun = this.commandsRun !== before || session.isBlocked;
    // The commands of a transaction have taken the place of what was prepared for EXEC.
    if (isShown && command.locks === LOCKS_QUEUED) monitors.prepare(command, args);
    if (isShown && hasRun) monitors.ran(session);
    return outcome;
  }

  /** A command of a transaction, below the locks of all. */
  runNested(session: Session, command: Command, args: Args, reply: Reply): void {
    const forbidden = refusalInExec(session, command, args);
    if (forbidden === null) this.runInside(session, command, args, reply, null);
    else this.refuseNested(command, reply, forbidden);
  }

  runInScript(session: Session, command: Command, args: Args, reply: Reply): void {
    this.runInside(session, command, args, reply, SCRIPT);
  }

  /** Runs a command of a transaction, or of a script, which is then shown as its caller. */
  private runInside(
    session: Session,
    command: Command,
    args: Args,
    reply: Reply,
    caller: Caller | null,
  ): void {
    const { monitors, nested } = this;
    if (session.tracking !== null) nested.remember(session, command, args);
    const isShown = monitors.isOn && (command.flagBits & FLAGS_NOT_SHOWN) === 0;
    if (isShown) monitors.prepare(command, args);
    const before = reply.errors;
    const bigHeads = headsOfBigs(args);
    const isTimed = bigHeads !== null || this.isTimed(command);
    const began = isTimed ? this.waiting.now() : 0;
    if (command.locks === LOCKS_SCRIPT) this.scripts.runInExec(session, command, args, reply);
    else if (caller === null) nested.run(session, command, args, reply);
    else nested.runPlaced(session, command, lockSetOf(command, args), args, reply);
    const ms = isTimed ? this.waiting.now() - began : 0;
    const weight = this.weightOf(command, bigHeads !== null);
    if (isTimed) this.times.sampleKey(command, args, ms, weight);
    const isCounted = this.ran(command, reply.errors - before, reply) && isTimed;
    if (isCounted && this.times.record(command, ms, weight)) {
      this.times.log(caller?.inSlowLog ?? session, ms, shownWords(command, args, bigHeads));
    }
    if (isShown) monitors.ran(session, caller?.inMonitor);
  }

  show(session: Session, command: Command, args: Args): void {
    const { monitors } = this;
    if (!monitors.isOn) return;
    monitors.prepare(command, args);
    monitors.ran(session);
  }

  /** Refuses what is not counted as a call after that. */
  refuseNested(command: Command | null, reply: Reply, text: string): void {
    this.refuse(command, reply, text);
    this.wasRefused = false;
  }

  /** Counts a call; false if it was refused before it ran. */
  private ran(command: Command, errors: number, reply: Reply = this.context.reply): boolean {
    if (errors !== 0) {
      if (this.wasRefused) {
        // It was counted as rejected and is no call.
        this.wasRefused = false;
        return false;
      }
      this.countErrors(errors, reply);
      this.context.commandStats.failed(command.id);
    }
    if (this.work.isUsed) this.work.settle(command.isBounded);
    this.commandsRun++;
    this.context.commandStats.called(command.id);
    return true;
  }

  /** Counts error replies under the code of the last one. */
  private countErrors(errors: number, reply: Reply): void {
    const { stats } = this.context;
    stats.add(ERRORS, errors);
    stats.add(errorStatIndex(reply.lastErrorCode), errors);
  }

  /** Adds what the turn did to the statistics of the session that it ran for. */
  count(): void {
    const { stats } = this.context;
    stats.add(COMMANDS, this.commandsRun);
    stats.add(KEYED_LOCAL, this.keyedRun);
    stats.add(ACQUISITIONS, this.locks.taken);
    this.countWork();
    this.commandsRun = 0;
    this.keyedRun = 0;
    this.locks.taken = 0;
    this.memory.release();
    this.context.services.tracking.flush();
  }

  /** Shows the most that was done under one lock. */
  countWork(): void {
    const { context, work } = this;
    const { stats } = context;
    stats.max(BYTES_COPIED_MAX, work.bytesCopiedMax);
    stats.max(ENTRIES_MOVED_MAX, work.entriesMovedMax);
    stats.max(ELEMENTS_VISITED_MAX, work.elementsVisitedMax);
    work.clear();
  }

  readClock(): void {
    this.sinceClock = 0;
    this.context.store.clock.refresh();
  }

  private refuse(command: Command | null, reply: Reply, text: string): void {
    reply.error(text);
    this.countErrors(1, reply);
    this.wasRefused = true;
    if (command !== null) this.context.commandStats.rejected(command.id);
  }

  private run(session: Session, command: Command, args: Args, reply: Reply): number {
    const locks = command.locks;
    if (locks === LOCKS_NONE) {
      command.runSession(session, args, reply);
      return DONE;
    }
    if (locks === LOCKS_QUEUED) return this.exec.run(session, command, reply);
    if (locks === LOCKS_SCRIPT) return this.scripts.run(session, command, args, reply);
    if (command.isDirect) return this.runOneKey(session, command, args, reply);
    const db = this.context.store.databases[session.db]!;
    const set = locks === LOCKS_DYNAMIC ? command.locksFor(args) : locks;
    return this.runOther(session, command, db, args, reply, set);
  }

  /**
   * A command with one key for which there is no memory to reserve. Where keys were deleted it may
   * use what these left in spans that others are in: it changes nothing if that is not enough.
   */
  private runInHoles(session: Session, command: Command, args: Args, reply: Reply): number {
    const { memory } = this;
    const { store } = this.context;
    const { pool } = store.heap;
    if (pool.isSealed || !memory.hasHoles(args.plainBytes())) {
      this.refuse(command, reply, OOM);
      return DONE;
    }
    pool.isSealed = true;
    const outcome = this.runOneKey(session, command, args, reply);
    pool.isSealed = false;
    return outcome;
  }

  private runOneKey(session: Session, command: Command, args: Args, reply: Reply): number {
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
        this.refuse(command, reply, redirect);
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
      if (!locks.acquireSlowly(shard)) return this.wait(session, command, reply, shard);
    }
    if (!alone && (command.flagBits & FLAG_WRITE) !== 0 && context.controlLog.isBehind()) {
      locks.releaseOne(shard);
      return AGAIN;
    }
    context.store.enterShard(shard);
    context.store.heap.pool.sync();
    if (router !== null) {
      const redirect = lockedRedirectOfKey(context, session, args, routing);
      if (redirect !== null) {
        this.refuse(command, reply, redirect);
        locks.releaseOne(shard);
        return DONE;
      }
    }
    const db = context.store.databases[session.db]!;
    if (control[H_HELD] !== 0 && (command.flagBits & FLAG_WRITE) !== 0 && isKeyHeld(db, args, 1)) {
      if (alone) releaseAlone(control, line);
      else locks.releaseOne(shard);
      return PARKED;
    }
    locks.record(line, command.id, slot);
    if ((control[line + S_INTEREST]! & KEEPING) !== 0 && (command.flagBits & FLAG_WRITE) !== 0) {
      context.store.kept.keep(db.index, args, 1);
    }
    command.runData(db, args, reply, session);
    const { effects, ready } = context.store;
    if (effects !== null) effects.commit(command.id, db.index, slot, args);
    if (ready.length > 0) this.serving.run(shard);
    if (alone) releaseAlone(control, line);
    else locks.releaseOne(shard);
    this.keyedRun++;
    locks.taken++;
    return this.copy.isDue ? this.runWithCopy(session, command, args, reply) : DONE;
  }

  /**
   * A command with keys was put off for a copy of a big string, which is made now that no lock is
   * held, or has used one. It was admitted, and it has counted its time; else it begins anew.
   */
  private runWithCopy(session: Session, command: Command, args: Args, reply: Reply): number {
    const { context, copy, locks } = this;
    const db = context.store.databases[session.db]!;
    let outcome = DONE;
    while (copy.isWanted) {
      this.keyedRun--;
      this.work.settle(command.isBounded);
      copy.make();
      setScope(this.context, session, db);
      this.nested.findKeys(command, args);
      locks.wantNone();
      locks.wantKeys(this.nested.keys, args);
      outcome = this.runLocked(session, command, db, args, reply, LOCKS_KEYS);
    }
    // What was made before a wait for a lock is used after it.
    if (outcome === DONE || copy.block === 0) copy.finish();
    return outcome;
  }

  /** Another command has the lock, maybe a script that goes on and on. */
  wait(session: Session, command: Command, reply: Reply, shard: number): number {
    const busy = (command.flagBits & FLAG_ALLOW_BUSY) === 0 ? this.running.refusal() : null;
    if (busy === null) {
      this.locks.park(shard);
      return PARKED;
    }
    session.progress = null;
    if (command.locks === LOCKS_QUEUED) endTransaction(session);
    const text = command.locks === LOCKS_QUEUED ? `${ABORTED}${busy}` : busy;
    this.refuse(command, reply, text);
    return DONE;
  }

  private runOther(
    session: Session,
    command: Command,
    db: Database,
    args: Args,
    reply: Reply,
    lockSet: number,
  ): number {
    const { context, locks } = this;
    if (lockSet === LOCKS_NONE) {
      command.runSession(session, args, reply);
      return DONE;
    }
    setScope(this.context, session, db);
    if (lockSet === LOCKS_EACH) {
      const failed = this.each.run(session, command, db, args, reply);
      return failed < 0 ? DONE : this.wait(session, command, reply, failed);
    }
    locks.wantNone();
    if (isForKeys(command, lockSet)) {
      this.nested.findKeys(command, args);
      const redirect = this.nested.redirect(session, command, args);
      if (redirect !== null) {
        this.refuse(command, reply, redirect);
        return DONE;
      }
    }
    if (lockSet === LOCKS_KEYS) {
      locks.wantKeys(this.nested.keys, args);
    } else if (lockSet === LOCKS_CURSOR) {
      const slot = Math.max(command.slotOf(args), db.scopeFirst);
      locks.want(context.store.shardOf(Math.min(slot, db.scopeLast)));
    } else if (lockSet === LOCKS_ALL) {
      locks.wantAll();
    }
    if ((command.flagBits & FLAG_DENYOOM) !== 0) {
      const verdict = this.memory.admit(args.plainBytes());
      if (verdict === LATER) return PARKED;
      if (verdict !== ADMITTED) {
        this.refuse(command, reply, OOM);
        return DONE;
      }
    }
    const outcome = this.runLocked(session, command, db, args, reply, lockSet);
    return this.copy.isDue ? this.runWithCopy(session, command, args, reply) : outcome;
  }

  /** Takes the locks that are wanted, and runs a command that was admitted. */
  private runLocked(
    session: Session,
    command: Command,
    db: Database,
    args: Args,
    reply: Reply,
    lockSet: number,
  ): number {
    const { context, locks } = this;
    const failed = locks.acquire();
    if (failed >= 0) return this.wait(session, command, reply, failed);
    if ((command.flagBits & FLAG_WRITE) !== 0 && context.controlLog.isBehind()) {
      locks.release();
      return AGAIN;
    }
    context.store.heap.pool.sync();
    if (context.store.control[H_HELD] !== 0 && this.nested.areHeld(db, command, args, lockSet)) {
      locks.release();
      return PARKED;
    }
    locks.recordAll(command.id);
    const redirect = isForKeys(command, lockSet)
      ? this.nested.lockedRedirect(session, command, args)
      : null;
    if (redirect === null) {
      const began = lockSet === LOCKS_ALL ? this.waiting.now() : 0;
      if (command.hasKeys) this.nested.keepKeys(command, db, args);
      command.runData(db, args, reply, session);
      context.store.effects?.commit(command.id, db.index, this.nested.slotOf(lockSet, args), args);
      if (context.store.ready.length > 0) this.serving.run(-1);
      if (began !== 0) context.stats.max(HOLD_MAX, (this.waiting.now() - began) * 1000);
      if (lockSet === LOCKS_KEYS) this.keyedRun++;
    } else {
      this.refuse(command, reply, redirect);
    }
    locks.release();
    return DONE;
  }

  resumeAll(): void {
    this.locks.resumeAll();
  }

  withShard(shard: number, run: () => void): boolean {
    return this.locks.withShard(shard, this.lastCommand, run);
  }
}

/** The words of a request as the slow log shows them. */
function shownWords(
  command: Command,
  args: Args,
  bigHeads: readonly string[] | null,
): readonly string[] {
  return slowLogWords(args, bigHeads, command.spec.hidden?.(args) ?? []);
}
