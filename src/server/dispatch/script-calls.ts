/**
 * EVAL, FCALL and their variants: takes the script lock and the shards of the declared keys, and
 * runs the script's calls under them. Other shards are locked on first use, and all locks are held
 * until the end. So a script is atomic even though its keys are not known in advance.
 *
 * A script does without the script lock if it is known to stay within its declared keys, or must
 * stay in their slot (`script-slot.ts`).
 */

import type { Args } from "../../base/args.ts";
import {
  type Command,
  LOCKS_CONTAINER,
  LOCKS_KEYS,
  LOCKS_NONE,
  LOCKS_SCRIPT,
} from "../../commands/core/command.ts";
import {
  FLAG_DENYOOM,
  FLAG_MAY_REPLICATE,
  FLAG_NOSCRIPT,
  FLAG_PROTECTED,
  FLAG_READONLY,
  FLAG_STALE,
  FLAG_WRITE,
} from "../../commands/core/flags.ts";
import type { Session } from "../../commands/core/session.ts";
import { H_HELD, H_LIBRARIES, H_SCRIPTS } from "../../memory/layout.ts";
import { OOM } from "../../protocol/errors.ts";
import { ADMITTED, LATER } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import type { Script, ScriptCaller, ScriptEngine } from "../scripts.ts";
import type { CallCounts } from "./call-counts.ts";
import { ForfeitedScript } from "./forfeited-script.ts";
import { STALE } from "./gate.ts";
import { groupRefusal, scriptRefusal } from "./group-check.ts";
import type { LockedCalls } from "./locked-calls.ts";
import type { MemoryGate } from "./memory-gate.ts";
import { lockSetOf, mayVisitShards, type NestedCalls } from "./nested-calls.ts";
import { AGAIN, DONE, type Outcome, PARKED } from "./outcome.ts";
import { refusalInScript } from "./permissions.ts";
import { beginsWrites } from "./routing.ts";
import type { RunningScript } from "./running-script.ts";
import { SCRIPT_CROSSSLOT, ScriptKeys } from "./script-keys.ts";
import { LEAVES_SLOT, leavesSlot, staysInSlot } from "./script-slot.ts";
import type { Serving } from "./serve-blocked.ts";
import type { DispatchLocks } from "./shard-locks.ts";
import type { LibraryThread } from "./slow-path.ts";
import type { TargetCheck } from "./target-check.ts";
import { WriteSize } from "./write-size.ts";

const MINUS = 45;
/**
 * The error for an undeclared key in a script that was expected to use only declared keys. Such a
 * script does not hold the script lock, so waiting for another shard could deadlock.
 */
const UNDECLARED = "ERR Script attempted to access an undeclared key";
const NO_CLUSTER = "ERR Can not run script on cluster, 'no-cluster' flag is set.";
const FLAGS_CHANGING: number = FLAG_WRITE | FLAG_MAY_REPLICATE;

/** The dispatcher's hooks around scripts and the commands that they call. */
export type ScriptCallsHost = {
  readonly targetCheck: TargetCheck | null;
  readonly libraryThread: LibraryThread | null;
  /** Runs a command of a script, whose keys were found and whose shards are locked. */
  runInScript(session: Session, command: Command, args: Args, reply: Reply): void;
  /** MONITOR shows a script before the commands that it calls. */
  show(session: Session, command: Command, args: Args): void;
};

export type ScriptCallsParts = {
  readonly context: ThreadContext;
  readonly locks: DispatchLocks;
  readonly memory: MemoryGate;
  readonly nested: NestedCalls;
  readonly serving: Serving;
  readonly running: RunningScript;
  readonly engine: ScriptEngine;
  readonly counts: CallCounts;
  readonly locked: Pick<LockedCalls, "wait">;
  readonly host: ScriptCallsHost;
};

export class ScriptCalls implements ScriptCaller {
  /** Receives the duration of each script, with its `DispatchLocks.scriptLock`. */
  meter: { scriptRan(lock: number, ms: number): void } | null = null;
  private readonly forfeited: ForfeitedScript;
  private readonly parts: ScriptCallsParts;
  private readonly keys: ScriptKeys;
  private readonly written: WriteSize;
  // The running script's session.
  private session: Session | null = null;
  private isReadOnly = false;
  private hasWritten = false;
  /** Commands that need memory are refused. */
  private isOutOfMemory = false;
  private mayCrossSlots = true;
  private staysInSlot = false;
  /** The slot of the script's first key; -1 until it has a key. */
  private slot = -1;

  constructor(parts: ScriptCallsParts) {
    this.parts = parts;
    this.forfeited = new ForfeitedScript(parts.context, parts.running);
    this.keys = new ScriptKeys(parts.context);
    this.written = new WriteSize(parts.context);
  }

  run(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const { context, counts, engine, locked, locks, memory, nested, running, serving } = this.parts;
    nested.findSlots(command, args);
    const redirect = nested.redirect(session, command, args);
    if (redirect !== null) {
      counts.refuseNested(command, reply, redirect);
      return DONE;
    }
    const libraries = context.store.control[H_LIBRARIES]!;
    const scripts = context.store.control[H_SCRIPTS]!;
    let script = engine.find(command, args, session.isHttp === true);
    if (script === OOM) {
      // The script cache is out of memory. Let `admit` compact the heap, then try again.
      if (memory.admit(args.plainBytes()) === LATER) return PARKED;
      script = engine.find(command, args, session.isHttp === true);
    }
    if (typeof script === "string") return this.failLookup(session, command, args, reply, script);
    // No script starts during a runaway script, or runaway scripts could occupy every thread.
    if (!session.isApplying && running.refusal() !== null)
      return locked.wait(session, command, reply, 0);
    const { libraryThread } = this.parts.host;
    const away = script.keepsState ? libraryThread!.forward(session, command, args, reply) : null;
    if (away !== null) return away;
    const verdict = memory.admitScript(args);
    if (verdict === LATER) return PARKED;
    locks.wantNone();
    this.staysInSlot = this.mustStayInSlot(session, script, args);
    const isConfined = this.isConfined(session, script);
    if (isConfined || this.staysInSlot) locks.wantConfinedScript();
    else locks.wantScripts();
    locks.wantKeys(nested.keys, args);
    const failed = locks.acquire();
    if (failed >= 0) return locked.wait(session, command, reply, failed);
    const isBehind =
      context.controlLog.isBehind() || isConfined !== this.isConfined(session, script);
    const isFlushed =
      context.store.control[H_SCRIPTS] !== scripts &&
      typeof engine.find(command, args, session.isHttp === true) === "string";
    if (isBehind || isFlushed || context.store.control[H_LIBRARIES] !== libraries) {
      locks.release();
      return AGAIN;
    }
    context.store.heap.pool.sync();
    const mayBeHeld = context.store.control[H_HELD] !== 0;
    // Only the checks for held keys and for redirects below need the hashes of the declared keys.
    if (mayBeHeld || context.cluster !== null) nested.hashKeys(args);
    const db = context.store.databases[session.db]!;
    if (mayBeHeld && nested.areHeld(db, command, args, LOCKS_SCRIPT)) {
      locks.release();
      return PARKED;
    }
    locks.recordAll(command.id);
    const moved = nested.lockedRedirect(session, command, args);
    if (moved !== null) {
      locks.release();
      counts.refuseNested(command, reply, moved);
      return DONE;
    }
    session.writeEvents?.(reply);
    const { effects } = context.store;
    effects?.open();
    this.forfeited.begin(session, reply);
    this.runLocked(session, command, script, args, reply, verdict !== ADMITTED);
    context.mustFinish = false;
    effects?.close();
    this.forfeited.end(reply, running.wasLate);
    if (context.store.ready.length > 0) serving.run(-1);
    locks.release();
    return DONE;
  }

  /**
   * Handles a failed lookup. A lookup by name is repeated under the script lock: a transaction may
   * have removed the script or library, and be about to load it again.
   */
  private failLookup(
    session: Session,
    command: Command,
    args: Args,
    reply: Reply,
    error: string,
  ): Outcome {
    const { engine, host, locked, locks } = this.parts;
    if (command.traits.scriptAt === 0) {
      const failed = this.lockScripts();
      if (failed >= 0) return locked.wait(session, command, reply, failed);
      const found = engine.find(command, args, session.isHttp === true);
      locks.release();
      if (found !== error) return AGAIN;
    }
    reply.error(error);
    host.show(session, command, args);
    return DONE;
  }

  /** Runs a subcommand of SCRIPT under the script lock, so never within another's transaction. */
  useCache(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const { locked, locks } = this.parts;
    const failed = this.lockScripts();
    if (failed >= 0) return locked.wait(session, command, reply, failed);
    command.runSession(session, args, reply);
    locks.release();
    return DONE;
  }

  /** Takes only the script lock. Returns the same values as `acquire`. */
  private lockScripts(): number {
    const { locks } = this.parts;
    locks.wantNone();
    locks.wantScripts();
    return locks.acquire();
  }

  private isConfined(session: Session, { followsLinks, isConfined }: Script): boolean {
    return isConfined === true && !(followsLinks && this.parts.nested.links.mayExist(session));
  }

  /**
   * Whether `scripts-stay-in-slot` applies to this script. Find its declared keys first. A script
   * from a log is exempt, since it has already run under its primary's rules.
   */
  private mustStayInSlot(session: Session, script: Script, args: Args): boolean {
    const { context, nested } = this.parts;
    if (!context.config.scriptsStayInSlot || session.isApplying) return false;
    return staysInSlot(script, args, nested.keys);
  }

  /** Like `run`, for a script inside EXEC, which already holds the locks. */
  runInExec(session: Session, command: Command, args: Args, reply: Reply): void {
    const { engine, host, nested } = this.parts;
    nested.findKeys(command, args);
    const redirect = nested.redirect(session, command, args);
    const script = redirect ?? engine.find(command, args, session.isHttp === true);
    if (typeof script !== "string") {
      this.staysInSlot = this.mustStayInSlot(session, script, args);
      this.runLocked(session, command, script, args, reply, false);
      return;
    }
    reply.error(script);
    if (redirect === null) host.show(session, command, args);
  }

  private runLocked(
    session: Session,
    command: Command,
    script: Script,
    args: Args,
    reply: Reply,
    isOutOfMemory: boolean,
  ): void {
    const { context, engine, host, locks, nested, running } = this.parts;
    const { flags } = script;
    const isReadCommand = (command.flagBits & FLAG_READONLY) !== 0;
    // Upstash lets FCALL_RO call any function, and refuses only its writes.
    const needsFlag = isReadCommand && !(session.isHttp && script.isFunction);
    const isReadOnly = isReadCommand || flags?.has("no-writes") === true;
    const refusal =
      this.refusalOf(session, flags, needsFlag, isOutOfMemory) ??
      (isReadOnly ? null : scriptRefusal(context, session, nested.keys.count));
    host.show(session, command, args);
    if (refusal !== null) {
      reply.error(refusal);
      return;
    }
    this.session = session;
    this.isReadOnly = isReadOnly;
    this.hasWritten = false;
    this.written.begin();
    this.isOutOfMemory = isOutOfMemory && flags?.has("allow-oom") !== true;
    this.mayCrossSlots = flags === null || flags.has("allow-cross-slot-keys");
    this.slot = nested.keys.count > 0 ? args.slot[nested.keys.at[0]!]! : -1;
    this.keys.begin(args, nested.keys.count);
    const { db, isNested } = session;
    session.isNested = true;
    running.begin(script.name, script.isFunction, args, session.id);
    const { errors, length } = reply;
    engine.run(script, args, this, reply);
    // If a command's error ended the script, it is counted already. Count the script as failed too.
    if (reply.errors === errors && reply.buffer[length] === MINUS)
      context.commandStats.failed(command.id);
    this.meter?.scriptRan(locks.scriptLock, running.elapsedMs);
    running.end();
    session.isNested = isNested;
    this.session = null;
    this.setTelling(true);
    if (session.db === db) return;
    session.db = db;
    session.publish();
  }

  /** Why a script may not run at all. A script without flags is checked command by command. */
  private refusalOf(
    session: Session,
    flags: ReadonlySet<string> | null,
    needsNoWrites: boolean,
    isOutOfMemory: boolean,
  ): string | null {
    if (flags === null) return null;
    const { context } = this.parts;
    if (flags.has("no-cluster")) {
      if (context.config.flag("cluster-enabled")) return NO_CLUSTER;
      const refusal = this.parts.host.targetCheck?.asCluster(session, NO_CLUSTER);
      if (refusal) return refusal;
    }
    if (flags.has("no-writes")) return null;
    if (needsNoWrites) return "ERR Can not execute a script with write flag using *_ro command.";
    return isOutOfMemory && !flags.has("allow-oom") ? OOM : null;
  }

  call(args: Args, reply: Reply): boolean {
    const { context, counts, host, locks, nested, running } = this.parts;
    const command = this.commandOf(args);
    const refusal =
      command === null
        ? "ERR Unknown Redis command called from script"
        : this.refusalOfCall(command, args);
    if (command === null || refusal !== null) {
      counts.refuseNested(command, reply, refusal!);
      return true;
    }
    const lockSet = this.findKeys(command, args);
    if (this.staysInSlot && this.leavesOwnSlot(command, lockSet, args)) {
      counts.refuseNested(command, reply, LEAVES_SLOT);
      return true;
    }
    while (!this.takeLocks(command, lockSet, args)) {
      if (!locks.mayTakeMore) {
        counts.refuseNested(command, reply, UNDECLARED);
        return true;
      }
      // Poll between attempts, so that this thread still answers its clients even if an endless
      // script holds the shard.
      if (running.mustEnd()) return false;
      this.findKeys(command, args);
    }
    if ((command.flagBits & FLAG_WRITE) !== 0 && !this.hasWritten) {
      if (!running.write()) return false;
      this.hasWritten = true;
    }
    const problem =
      this.keys.refusal(this.session!, command, args, nested.keys) ?? this.crossesSlots(args);
    if (problem !== null) {
      counts.refuseNested(command, reply, problem);
      return true;
    }
    context.mustFinish ||= beginsWrites(context, command);
    host.runInScript(this.session!, command, args, reply);
    return true;
  }

  mayCall(args: Args): boolean | null {
    const command = this.commandOf(args);
    if (command === null) return null;
    const { user, server } = this.session!;
    return user.isFree || server.services.users.dryRun(user.name, command, args) === null;
  }

  private commandOf(args: Args): Command | null {
    const { commands } = this.parts.context;
    args.named ??= commands.lookup(args.source(0), args.start[0]!, args.end[0]!);
    const command = args.named as Command | null;
    if (command === null || command.isDirect) return command;
    if (command.subcommands.size === 0 || args.count === 1) return command;
    return commands.lookupSub(command, args.source(1), args.start[1]!, args.end[1]!);
  }

  private refusalOfCall(command: Command, args: Args): string | null {
    const { flagBits } = command;
    if (!command.takes(args.count) || command.locks === LOCKS_CONTAINER) {
      return "ERR Wrong number of args calling Redis command from script";
    }
    if ((flagBits & FLAG_NOSCRIPT) !== 0 && !this.isAllowedForTests(command, args)) {
      return "ERR This Redis command is not allowed from script";
    }
    const forbidden =
      this.parts.host.targetCheck?.inScript(this.session!, command, args) ??
      refusalInScript(this.session!, command, args);
    if (forbidden !== null) return forbidden;
    if (this.isReadOnly && (flagBits & FLAGS_CHANGING) !== 0) {
      return "ERR Write commands are not allowed from read-only scripts.";
    }
    const misplaced = groupRefusal(this.parts.context, this.session!, command, args);
    if (misplaced !== null) return misplaced;
    if ((this.parts.context.gate.reasons & STALE) !== 0 && (flagBits & FLAG_STALE) === 0) {
      return "ERR Can not execute the command on a stale replica";
    }
    const { isLimited } = this.parts.context.store.budget;
    if (isLimited && !this.session!.isApplying && (flagBits & FLAGS_CHANGING) !== 0) {
      this.written.add(command, args);
      if (!this.written.admits()) return OOM;
    }
    // Skip the remaining checks once writing has begun, or for a replayed script: both must finish.
    if (this.hasWritten || this.parts.context.mustFinish || this.session!.isApplying) return null;
    if (this.isOutOfMemory && (flagBits & FLAG_DENYOOM) !== 0) return OOM;
    return (flagBits & FLAG_WRITE) === 0 ? null : this.parts.context.gate.refusal(command);
  }

  /**
   * Tests may enable DEBUG PROTOCOL and DEBUG SLEEP in scripts. Other `noscript` commands would
   * take locks or wait, so they stay refused.
   */
  private isAllowedForTests(command: Command, args: Args): boolean {
    const isDebug = (command.flagBits & FLAG_PROTECTED) !== 0 && command.container === null;
    if (!this.parts.context.allowsDebugInScripts || !isDebug) return false;
    return args.is(1, "PROTOCOL") || args.is(1, "SLEEP");
  }

  /** Finds a call's keys, and returns its lock set. */
  private findKeys(command: Command, args: Args): number {
    const { nested } = this.parts;
    if (command.isDirect) {
      nested.findOnlyKey(command, args);
      return LOCKS_KEYS;
    }
    const set = lockSetOf(command, args);
    if (set === LOCKS_KEYS || command.hasKeys) nested.findKeys(command, args);
    else nested.keys.clear();
    return set;
  }

  /** Whether a call whose keys were found reaches another slot, directly or through a link. */
  private leavesOwnSlot(command: Command, set: number, args: Args): boolean {
    const { context, nested } = this.parts;
    if (leavesSlot(this.slot, command, set, args, nested.keys)) return true;
    if (!command.followsLinks) return false;
    nested.links.find(this.session!, command, context.store.databases[this.session!.db]!, args);
    return nested.links.leaveSlot(this.slot);
  }

  /** Locks the shards of a call whose keys were found. False if a lock was unavailable. */
  private takeLocks(command: Command, set: number, args: Args): boolean {
    const { context, locks, nested } = this.parts;
    const { keys } = nested;
    if (set !== LOCKS_KEYS && (set !== LOCKS_NONE || mayVisitShards(command))) {
      for (let shard = 0; shard < context.shards; shard++) if (!locks.takeMore(shard)) return false;
    } else if (set === LOCKS_KEYS) {
      for (let k = 0; k < keys.count; k++) {
        if (!locks.takeMore(context.store.shardOf(args.slot[keys.at[k]!]!))) return false;
      }
    }
    return !command.followsLinks || nested.links.takeMore(this.session!, command, args);
  }

  /** The error for a script that must stay in one slot and leaves it, or null. */
  private crossesSlots(args: Args): string | null {
    const { context, nested } = this.parts;
    const { targetCheck } = this.parts.host;
    if ((this.mayCrossSlots && targetCheck === null) || nested.keys.count === 0) return null;
    const slot = args.slot[nested.keys.at[0]!]!;
    if (this.slot === -1) this.slot = slot;
    if (slot === this.slot) return null;
    if (this.mayCrossSlots) return targetCheck!.ofLeavingSlot(this.session!);
    if (this.session!.node >= 0 && !context.config.ownersCrossSlot) return SCRIPT_CROSSSLOT;
    return targetCheck?.asCluster(this.session!, SCRIPT_CROSSSLOT) ?? null;
  }

  mustEnd(): boolean {
    if (this.hasWritten) this.forfeited.poll();
    return this.parts.running.mustEnd();
  }

  setTelling(isTelling: boolean): void {
    const { effects } = this.parts.context.store;
    if (effects !== null) effects.isMuted = !isTelling;
  }
}
