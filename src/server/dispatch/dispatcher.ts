/**
 * Runs one request: finds its command, chooses the fast or the slow path, and times it. The
 * checks come in Redis's order: name and arity here, then `admission.ts`, then `locked-calls.ts`.
 */

import type { Args } from "../../base/args.ts";
import { verify } from "../../base/assert.ts";
import {
  type Command,
  LOCKS_DYNAMIC,
  LOCKS_NONE,
  LOCKS_QUEUED,
  LOCKS_SCRIPT,
} from "../../commands/core/command.ts";
import {
  FLAG_ADMIN,
  FLAG_DENYOOM,
  FLAG_SKIP_MONITOR,
  FLAG_SLOW_CLOCK,
  FLAG_WRITE,
} from "../../commands/core/flags.ts";
import type { ShardsHost } from "../../commands/core/hosts/server.ts";
import type { Session } from "../../commands/core/session.ts";
import type { Config } from "../../config/config.ts";
import { H_SNAPSHOT } from "../../memory/layout.ts";
import type { LockCounters, Waiting } from "../../memory/lock.ts";
import { headsOfBigs, slowLogWords } from "../../observe/slow-log.ts";
import { OOM } from "../../protocol/errors.ts";
import { ADMITTED, LATER } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ClientEvents } from "../../pubsub/client-events.ts";
import type { ThreadContext } from "../context.ts";
import type { ScriptEngine } from "../scripts.ts";
import { Admission, breakTransaction, endAsking, PASSED } from "./admission.ts";
import { CallCounts } from "./call-counts.ts";
import { type CallTimes, SLOW_MS_MIN, type SlowCaller } from "./call-times.ts";
import { type EachProgress, EachShard } from "./each-shard.ts";
import { EarlyFlush } from "./early-flush.ts";
import { Exec } from "./exec.ts";
import { BUFFERS_SHORT } from "./gate.ts";
import { HotKeyCalls } from "./hot-key-calls.ts";
import { LinkedKeyLocks } from "./linked-key-locks.ts";
import { LockedCalls } from "./locked-calls.ts";
import type { MemoryGate } from "./memory-gate.ts";
import { lockSetOf, NestedCalls } from "./nested-calls.ts";
import { DONE, type Outcome, PARKED } from "./outcome.ts";
import { refusalInExec } from "./permissions.ts";
import { Naming } from "./resolve-command.ts";
import type { RunningScript } from "./running-script.ts";
import { ScriptCalls } from "./script-calls.ts";
import { Serving } from "./serve-blocked.ts";
import type { DispatchLocks } from "./shard-locks.ts";
import type { LibraryThread, MemoryGuard, MonitorTap, PauseGate, RequestTap } from "./slow-path.ts";
import { usesData } from "./sync-guard.ts";
import { TargetCheck } from "./target-check.ts";

/** Commands between clock reads within a batch. */
const CLOCK_EVERY = 64;
/** Weights of a call that is no sample: it is not timed, or its time counts only if it is slow. */
const UNTIMED = -1;
const IF_SLOW = 0;
const UNCOMMITTED = "a command begins while an earlier change is not committed to the journal";
const OOM_REPLY_BYTES: number = `-${OOM}\r\n`.length;

/** How MONITOR and the slow log show the caller of a nested command. */
type Caller = { readonly inMonitor: string; readonly inSlowLog: SlowCaller };
const SCRIPT: Caller = { inMonitor: "lua", inSlowLog: { remote: "", name: "" } };

/** The statistics of a blocked call, recorded once it is answered. */
type BlockedCall = { command: Command; ms: number; words: readonly string[] };

const FLAGS_NOT_SHOWN: number = FLAG_ADMIN | FLAG_SKIP_MONITOR;

export type DispatcherParts = {
  readonly context: ThreadContext;
  readonly events: ClientEvents;
  readonly locks: DispatchLocks;
  readonly memory: MemoryGate;
  readonly pause: PauseGate;
  readonly waiting: Waiting;
  readonly running: RunningScript;
  readonly times: CallTimes;
  readonly monitors: MonitorTap;
  readonly counters: LockCounters;
  readonly scripts: ScriptEngine;
  /** Sends the replies that wait for the end of the turn. */
  readonly flushClients: () => void;
};

export class Dispatcher implements ShardsHost {
  /** Last command that was run or refused; -1 for an unknown one. */
  lastCommand = -1;
  /** Commands take the slow path, because of the state of the server or the current session. */
  isSlowPath = false;
  readonly counts: CallCounts;
  readonly locks: DispatchLocks;
  readonly memory: MemoryGate;
  readonly serving: Serving;
  /** Null without a `target`. */
  targetCheck: TargetCheck | null = null;
  /** Set by the registry of sessions. */
  guard: MemoryGuard | null = null;
  libraryThread: LibraryThread | null = null;
  private tap: RequestTap | null = null;
  /** The guard, while it watches the reply of the running command. */
  private watcher: MemoryGuard | null = null;
  private readonly context: ThreadContext;
  private readonly events: ClientEvents;
  private readonly waiting: Waiting;
  private readonly locked: LockedCalls;
  private readonly nested: NestedCalls;
  /** Clients are paused, MONITOR is active, hot keys are tracked, or there is a `target` or tap. */
  private isWatching = false;
  /** The current session needs the slow path: see `Session.updateSlowPath`. */
  private isSpecial = false;
  private readonly pause: PauseGate;
  private readonly monitors: MonitorTap;
  readonly counters: LockCounters;
  readonly times: CallTimes;
  readonly hotKeys: HotKeyCalls;
  private readonly earlyFlush: EarlyFlush;
  private readonly exec: Exec;
  private readonly naming: Naming;
  private readonly admission: Admission;
  readonly scripts: ScriptCalls;
  /** The current request, until it has been shown to monitors. */
  private unshown: { readonly command: Command; readonly args: Args } | null = null;
  private sinceClock = 0;
  /** Calls until the next timed one, by command. */
  private readonly samples: Int32Array;
  private readonly isJournalSettled = (): boolean => this.context.store.effects?.isSettled ?? true;

  constructor(parts: DispatcherParts) {
    const { context, events, locks } = parts;
    this.context = context;
    this.events = events;
    this.locks = locks;
    this.memory = parts.memory;
    this.waiting = parts.waiting;
    this.pause = parts.pause;
    this.monitors = parts.monitors;
    this.counters = parts.counters;
    this.times = parts.times;
    this.hotKeys = new HotKeyCalls(context);
    this.earlyFlush = new EarlyFlush(context, parts.flushClients);
    const each = new EachShard(context, locks);
    this.counts = new CallCounts(context, locks, parts.times.estimates);
    this.nested = new NestedCalls(
      context,
      each,
      new LinkedKeyLocks(context, locks),
      parts.memory,
      locks.withinCommand,
    );
    this.serving = new Serving(context, locks, parts.pause, events);
    this.takeTarget();
    const { counts, nested, serving } = this;
    const common = { ...parts, counts, each, nested, serving, engine: parts.scripts, host: this };
    this.locked = new LockedCalls(common);
    this.exec = new Exec({ ...common, locked: this.locked });
    this.scripts = new ScriptCalls({ ...common, locked: this.locked });
    this.naming = new Naming(context, this);
    this.admission = new Admission({
      ...common,
      exec: this.exec,
      targetCheck: () => this.targetCheck,
      guardOf: (session) => this.guardOf(session),
    });
    this.samples = new Int32Array(context.commands.list.length);
  }

  /** Applies the `target` directive. On a running server, only `run --redirect` changes it. */
  takeTarget(): void {
    const { commands, config } = this.context;
    this.targetCheck = config.target && new TargetCheck(config.target, commands);
    this.watch(this.isWatching);
  }

  setTap(tap: RequestTap): void {
    this.tap = tap;
    this.watch(true);
  }

  watch(isWatching: boolean): void {
    this.isWatching = isWatching || this.targetCheck !== null || this.tap !== null;
    this.isSlowPath = this.isWatching || this.isSpecial;
  }

  /** MONITOR or HOTKEYS must see every command. */
  get isObserved(): boolean {
    return this.monitors.isOn || this.hotKeys.active !== null;
  }

  setSlowPath(isSpecial: boolean): void {
    this.isSpecial = isSpecial;
    this.isSlowPath = this.isWatching || isSpecial;
  }

  configure(config: Config): void {
    if (this.times.configure(config)) this.restartSamples();
  }

  /** The next call of every command is timed. */
  restartSamples(): void {
    this.samples.fill(0);
  }

  /** Runs the request in `args` and writes its reply. Long requests are always timed. */
  execute(session: Session, args: Args, reply: Reply, isLong = false): Outcome {
    const { context } = this;
    const { controlLog } = context;
    verify(this.isJournalSettled, UNCOMMITTED);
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
    if (session.transaction.isOpen && !command.traits.isNeverQueued && !this.isSlowPath)
      return this.admission.enqueue(session, command, args, reply);
    this.earlyFlush.before(command);
    if (this.isSlowPath) {
      const outcome = this.runSlowPath(session, command, args, reply, isLong);
      if (session.isAsking && outcome === DONE) endAsking(session, command);
      if (outcome === DONE) this.tap?.after(session);
      return outcome;
    }
    const weight = isLong ? 1 : this.weightOf(command, args);
    if (weight !== UNTIMED) return this.runTimed(session, command, args, reply, weight);
    const before = reply.errors;
    const outcome = direct
      ? this.locked.runOneKey(session, command, args, reply)
      : this.run(session, command, args, reply);
    if (outcome === DONE) this.counts.ran(command, reply.errors - before);
    return outcome;
  }

  /**
   * How many calls this one represents in the statistics, or UNTIMED or IF_SLOW. During a snapshot
   * every write is recorded, as it may copy old data.
   */
  private weightOf(command: Command, args: Args): number {
    if (command.isAlwaysTimed) return 1;
    const isWrite = (command.flagBits & FLAG_WRITE) !== 0;
    if (isWrite && this.context.store.control[H_SNAPSHOT] !== 0) return 1;
    if (--this.samples[command.id]! >= 0) return command.mayBeSlow(args) ? IF_SLOW : UNTIMED;
    this.samples[command.id] = this.times.sampleEvery - 1;
    return this.times.sampleEvery;
  }

  private runUntimed(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const before = reply.errors;
    const outcome = this.run(session, command, args, reply);
    if (outcome === DONE) this.counts.ran(command, reply.errors - before);
    return outcome;
  }

  /** Runs and times a call, as a sample that represents `weight` calls. */
  private runTimed(
    session: Session,
    command: Command,
    args: Args,
    reply: Reply,
    weight: number,
  ): Outcome {
    const before = reply.errors;
    const bigHeads = headsOfBigs(args);
    const sent = reply.length + reply.sharedBytes;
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
    if (this.counts.ran(command, reply.errors - before)) {
      this.hotKeys.record(command, args, ms, reply.length + reply.sharedBytes - sent, false);
      this.recordTime(session, command, args, bigHeads, spentMs + ms, weight);
    }
    if ((command.flagBits & FLAG_SLOW_CLOCK) !== 0) this.readClock();
    return DONE;
  }

  /** Records a timed call in the statistics and, if it was slow, in the slow log. */
  private recordTime(
    caller: SlowCaller,
    command: Command,
    args: Args,
    bigHeads: readonly string[] | null,
    ms: number,
    sampleWeight: number,
  ): void {
    const { times } = this;
    // No slow call goes untimed, so a slow one stands for no others.
    const weight = ms >= SLOW_MS_MIN ? 1 : sampleWeight;
    if (weight === IF_SLOW) return;
    times.sampleKey(command, args, ms, weight);
    if (times.record(command, ms, weight))
      times.log(caller, ms, shownWords(command, args, bigHeads));
  }

  /** Adds the last request to COMMANDLOG if it or its reply was large. */
  measured(
    session: Session,
    args: Args,
    bigHeads: readonly string[] | null,
    requestBytes: number,
    replyBytes: number,
  ): void {
    const { times } = this;
    if (requestBytes <= times.largeRequestBytes && replyBytes <= times.largeReplyBytes) return;
    const command = this.context.commands.resolve(args, 0);
    // The words of an unknown or malformed call may hold a secret anywhere.
    if (command === null || !command.takes(args.count)) return;
    times.logLarge(session, requestBytes, replyBytes, shownWords(command, args, bigHeads));
  }

  /** Counts a blocked command once it has its reply, which contains `errors` errors. */
  unblocked(session: Session, errors: number): void {
    const { command, ms, words } = session.progress as BlockedCall;
    session.progress = null;
    if (this.counts.ran(command, errors) && this.times.record(command, ms, 1)) {
      this.times.log(session, ms, words);
    }
    this.count();
  }

  /** The rest of `execute` when `isSlowPath` is set. */
  private runSlowPath(
    session: Session,
    command: Command,
    args: Args,
    reply: Reply,
    isLong: boolean,
  ): Outcome {
    const tapped = this.tap?.before(session, command, args) ?? null;
    if (typeof tapped === "string") return this.admission.reject(session, command, reply, tapped);
    const decided = tapped ?? this.admission.decide(session, command, args, reply);
    if (decided !== PASSED) return decided;
    const { context, monitors } = this;
    const { flagBits } = command;
    this.chooseHiding(command);
    const isShown = monitors.isOn && (flagBits & FLAGS_NOT_SHOWN) === 0;
    if (isShown) {
      monitors.prepare(command, args);
      this.unshown = { command, args };
    }
    const before = this.counts.commandsRun;
    const { tracking } = context.services;
    if (session.tracking !== null) tracking.writer = session.id;
    const mustTime = isLong || this.hotKeys.active !== null;
    const isGuarded = context.syncGuard.isOn && !session.isApplying && usesData(command);
    const slot =
      isGuarded && (flagBits & FLAG_WRITE) === 0 ? this.admission.slotRead(command, args) : -1;
    const guard = this.guardOf(session);
    const isShort = (context.gate.reasons & BUFFERS_SHORT) !== 0;
    this.watcher = isShort || guard?.hasWaited(session) ? guard : null;
    const weight = mustTime ? 1 : this.weightOf(command, args);
    const outcome =
      weight === UNTIMED
        ? this.runUntimed(session, command, args, reply)
        : this.runTimed(session, command, args, reply, weight);
    this.watcher = null;
    tracking.writer = 0;
    if (isGuarded) context.syncGuard.afterRead(slot);
    if (outcome === DONE && !session.transaction.isOpen && !command.traits.setsCaching)
      session.caching = null;
    if (this.counts.commandsRun !== before || session.isBlocked) this.afterLockedRun(session);
    this.unshown = null;
    this.events.commit();
    return outcome;
  }

  beforeLockedRun(session: Session, command: Command, reply: Reply): void {
    session.writeEvents?.(reply);
    reply.missedBytes = 0;
    this.watcher?.beforeHandler(session, command, reply);
  }

  afterHandler(session: Session, command: Command, args: Args, reply: Reply): boolean {
    if (session.tracking !== null) this.nested.remember(session, command, args);
    this.watcher?.afterHandler(reply);
    return reply.missedBytes === 0;
  }

  private guardOf(session: Session): MemoryGuard | null {
    return session.isConnection === true ? this.guard : null;
  }

  afterLockedRun(session: Session): void {
    const { monitors, unshown } = this;
    if (unshown === null) return;
    this.unshown = null;
    // The transaction's commands have overwritten the line prepared for EXEC.
    if (unshown.command.locks === LOCKS_QUEUED) monitors.prepare(unshown.command, unshown.args);
    monitors.ran(session);
  }

  /**
   * Runs a command that changes subscriptions. Earlier messages precede its reply, and no thread
   * publishes until the change is complete.
   */
  private changeSubscriptions(
    session: Session,
    command: Command,
    args: Args,
    reply: Reply,
  ): Outcome {
    if ((command.flagBits & FLAG_DENYOOM) !== 0 && session.isSentinel !== true) {
      const verdict = this.memory.admit(args.plainBytes());
      if (verdict === LATER) return PARKED;
      if (verdict !== ADMITTED) {
        this.counts.refuse(command, reply, OOM);
        return DONE;
      }
    }
    if (!this.events.tryLockSubscriptions()) return PARKED;
    session.writeEvents?.(reply);
    command.runSession(session, args, reply);
    this.events.unlockSubscriptions();
    return DONE;
  }

  /** During a pause and on a replica, a read hides expired keys and leaves them in place. */
  private chooseHiding(command: Command): void {
    const { context } = this;
    const isKeeping = this.pause.isOn || context.keepsKeys;
    context.store.isHiding = isKeeping && (command.flagBits & FLAG_WRITE) === 0;
  }

  /** Runs one command of a transaction, under the transaction's locks. */
  runNested(session: Session, command: Command, args: Args, reply: Reply): void {
    const forbidden =
      refusalInExec(session, command, args) ??
      this.targetCheck?.beforeRun(session, command, args) ??
      null;
    if (forbidden === null) this.runInside(session, command, args, reply, null);
    else this.counts.refuseNested(command, reply, forbidden);
  }

  runInScript(session: Session, command: Command, args: Args, reply: Reply): void {
    this.runInside(session, command, args, reply, SCRIPT);
  }

  /** Runs a command of a transaction or a script. A script is shown as the command's caller. */
  private runInside(
    session: Session,
    command: Command,
    args: Args,
    reply: Reply,
    caller: Caller | null,
  ): void {
    const { monitors, nested } = this;
    verify(this.isJournalSettled, UNCOMMITTED);
    this.earlyFlush.before(command);
    if (this.isWatching) this.chooseHiding(command);
    const isShown = monitors.isOn && (command.flagBits & FLAGS_NOT_SHOWN) === 0;
    if (isShown) monitors.prepare(command, args);
    const before = reply.errors;
    const bigHeads = headsOfBigs(args);
    const sent = reply.length + reply.sharedBytes;
    const isTracked = caller === null && this.hotKeys.active !== null;
    const weight = bigHeads !== null || isTracked ? 1 : this.weightOf(command, args);
    const isTimed = weight !== UNTIMED;
    const began = isTimed ? this.waiting.now() : 0;
    if (command.locks === LOCKS_SCRIPT) this.scripts.runInExec(session, command, args, reply);
    else if (command.isDirect) nested.runDirect(session, command, args, reply);
    else if (caller === null) nested.run(session, command, args, reply);
    else nested.runPlaced(session, command, lockSetOf(command, args), args, reply);
    if (session.tracking !== null) nested.remember(session, command, args);
    const ms = isTimed ? this.waiting.now() - began : 0;
    if (isTracked)
      this.hotKeys.record(command, args, ms, reply.length + reply.sharedBytes - sent, true);
    if (this.counts.ran(command, reply.errors - before, reply) && isTimed)
      this.recordTime(caller?.inSlowLog ?? session, command, args, bigHeads, ms, weight);
    if (isShown) monitors.ran(session, caller?.inMonitor);
  }

  /**
   * Runs a single-key write during parallel replay. The thread that leads the batch holds the
   * shard's lock.
   */
  runInBatch(session: Session, command: Command, args: Args, reply: Reply): void {
    const before = reply.errors;
    const weight = this.weightOf(command, args);
    const isTimed = weight !== UNTIMED;
    const began = isTimed ? this.waiting.now() : 0;
    this.locked.runInBatch(session, command, args, reply);
    this.counts.ran(command, reply.errors - before);
    if (!isTimed) return;
    const ms = this.waiting.now() - began;
    this.recordTime(session, command, args, null, ms, weight);
  }

  show(session: Session, command: Command, args: Args): void {
    const { monitors } = this;
    if (!monitors.isOn) return;
    monitors.prepare(command, args);
    monitors.ran(session);
  }

  /** Ends a turn: publishes its counts and events. Returns the number of calls. */
  count(): number {
    const calls = this.counts.publish();
    this.memory.release();
    this.context.services.tracking.flush();
    this.events.commit();
    return calls;
  }

  resumeAll(): void {
    this.locks.resumeAll();
  }

  withShard(shard: number, run: () => void): boolean {
    return this.locks.withShard(shard, this.lastCommand, run);
  }

  serveSlot(slot: number, run: () => void): void {
    const { cluster, store } = this.context;
    const shard = store.shardOf(slot);
    if (this.serving.isPaused(slot)) return;
    this.withShard(shard, () => {
      if (cluster !== null && !cluster.takesWrites(slot)) return;
      run();
      this.serving.run(shard);
    });
  }

  readClock(): void {
    this.sinceClock = 0;
    this.context.store.clock.refresh();
  }

  private run(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const { watcher } = this;
    if (watcher === null) return this.runByLocks(session, command, args, reply);
    const sent = reply.length + reply.sharedBytes;
    reply.missedBytes = 0;
    const outcome = this.runByLocks(session, command, args, reply);
    if (outcome !== DONE) return outcome;
    // Within a script or a transaction, the error of a withdrawn reply stands.
    const isGroup = command.locks === LOCKS_QUEUED || command.locks === LOCKS_SCRIPT;
    if (reply.missedBytes > 0 && !isGroup && watcher.waitsForRoom(session, reply.missedBytes)) {
      reply.retractError(reply.length - OOM_REPLY_BYTES);
      return PARKED;
    }
    watcher.ran(session, reply.length + reply.sharedBytes - sent);
    return DONE;
  }

  private runByLocks(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const locks = command.locks;
    if (locks === LOCKS_NONE) {
      if (command.changesSubscriptions)
        return this.changeSubscriptions(session, command, args, reply);
      if (command.traits.usesScriptCache)
        return this.scripts.useCache(session, command, args, reply);
      command.runSession(session, args, reply);
      return DONE;
    }
    if (locks === LOCKS_QUEUED) return this.exec.run(session, command, args, reply);
    if (locks === LOCKS_SCRIPT) return this.scripts.run(session, command, args, reply);
    if (command.isDirect) return this.locked.runOneKey(session, command, args, reply);
    const db = this.context.store.databases[session.db]!;
    const set = locks === LOCKS_DYNAMIC ? command.locksFor(args) : locks;
    return this.locked.runOther(session, command, db, args, reply, set);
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
