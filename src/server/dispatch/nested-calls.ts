/**
 * Commands within EXEC or a script. They run under the enclosing command's locks, and never yield,
 * evict or defer work.
 */

import type { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import {
  type Command,
  LOCKS_ALL,
  LOCKS_DYNAMIC,
  LOCKS_EACH,
  LOCKS_KEYS,
  LOCKS_NONE,
  LOCKS_SCRIPT,
} from "../../commands/core/command.ts";
import { FLAG_FAST, FLAG_READONLY, FLAG_WRITE } from "../../commands/core/flags.ts";
import { KeyList } from "../../commands/core/key-specs.ts";
import type { Session } from "../../commands/core/session.ts";
import type { Database } from "../../keyspace/database.ts";
import type { ShardLocks } from "../../keyspace/flush.ts";
import { isAnyMigrating, isKeyHeld } from "../../keyspace/watch/migrating-keys.ts";
import { H_SNAPSHOT, H_SPANS_USED } from "../../memory/layout.ts";
import { ADMITTED } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import { runWithCopies } from "./block-copies.ts";
import { type EachShard, setScope } from "./each-shard.ts";
import type { LinkedKeyLocks } from "./linked-key-locks.ts";
import type { MemoryGate } from "./memory-gate.ts";
import { DONE } from "./outcome.ts";
import { Route, redirectOfKeys, routingOf } from "./routing.ts";

/**
 * True if a call concerns keys that its arguments name, though it may lock more than those keys.
 */
export function isForKeys(command: Command, lockSet: number): boolean {
  return lockSet === LOCKS_KEYS || (lockSet === LOCKS_ALL && command.hasKeys);
}

/**
 * Whether a call uses the function libraries, and so needs the script lock. Locking all shards is
 * not enough, since a running script may hold no shard yet.
 */
export function locksLibraries(command: Command, lockSet: number): boolean {
  return lockSet === LOCKS_ALL && command.traits.libraries !== null;
}

/** The lock set of this call. */
export function lockSetOf(command: Command, args: Args): number {
  return command.locks === LOCKS_DYNAMIC ? command.locksFor(args) : command.locks;
}

/** Whether the handler may lock shards by itself, as INFO and MEMORY STATS do. */
export function mayVisitShards(command: Command): boolean {
  return command.spec.group === "server" && (command.flagBits & FLAG_FAST) === 0;
}

export class NestedCalls {
  /** The result of the last `findKeys`. */
  readonly keys: KeyList = new KeyList();
  readonly links: LinkedKeyLocks;
  private readonly context: ThreadContext;
  private readonly each: EachShard;
  private readonly memory: MemoryGate;
  /** For compaction between two commands. */
  private readonly locks: ShardLocks;

  constructor(
    context: ThreadContext,
    each: EachShard,
    links: LinkedKeyLocks,
    memory: MemoryGate,
    locks: ShardLocks,
  ) {
    this.memory = memory;
    this.locks = locks;
    this.links = links;
    this.context = context;
    this.each = each;
  }

  /** Finds the keys of a request, and the slot and hash of each. */
  findKeys(command: Command, args: Args): void {
    this.findSlots(command, args);
    this.hashKeys(args);
  }

  /** Fills `keys` with the positions of the request's keys, and computes each key's slot. */
  findSlots(command: Command, args: Args): void {
    const { keys } = this;
    keys.clear();
    command.keyPositions(args, keys);
    for (let k = 0; k < keys.count; k++) {
      const i = keys.at[k]!;
      args.slot[i] = keySlot(args.source(i), args.start[i]!, args.end[i]!);
    }
  }

  /** Computes the hash of each key that `findSlots` found. */
  hashKeys(args: Args): void {
    const { keys } = this;
    const { table } = this.context.store;
    for (let k = 0; k < keys.count; k++) {
      const i = keys.at[k]!;
      args.hash[i] = table.hash(args.viewOf(i), args.start[i]!, args.end[i]!);
    }
  }

  /**
   * Like `findKeys`, for a command whose only key is argument 1. Computes the slot and hash only
   * once: `args.isPlaced` records that they are known.
   */
  findOnlyKey(command: Command, args: Args): void {
    if (args.isPlaced) {
      this.keys.clear();
      command.keyPositions(args, this.keys);
      return;
    }
    this.findKeys(command, args);
    args.isPlaced = true;
  }

  /** Before a write, preserves the keys that `findKeys` found for the running snapshot. */
  keepKeys(command: Command, db: Database, args: Args): void {
    const { keys } = this;
    const { control, kept } = this.context.store;
    if (control[H_SNAPSHOT] === 0 || (command.flagBits & FLAG_WRITE) === 0) return;
    for (let k = 0; k < keys.count; k++) kept.keep(db.index, args, keys.at[k]!);
  }

  /** Whether a call must wait for MIGRATE or a snapshot. Call `findKeys` first. */
  areHeld(db: Database, command: Command, args: Args, lockSet: number): boolean {
    const { keys } = this;
    if (command.each?.awaitsQuiet) return isAnyMigrating(db.store);
    const isWrite = (command.flagBits & FLAG_WRITE) !== 0 && isForKeys(command, lockSet);
    if (!isWrite && lockSet !== LOCKS_SCRIPT) return false;
    if (lockSet === LOCKS_SCRIPT) {
      if ((command.flagBits & FLAG_READONLY) !== 0) return false;
      if (isAnyMigrating(db.store) && this.mayReachMigratingKeys(args)) return true;
    }
    for (let k = 0; k < keys.count; k++) if (isKeyHeld(db, args, keys.at[k]!, command)) return true;
    return lockSet === LOCKS_SCRIPT && this.context.store.kept.mustScriptWait();
  }

  /**
   * Whether a script may touch a key that MIGRATE holds, declared or not. In a cluster, a script is
   * expected to stay in the slot of its first key, so only that slot is checked.
   */
  private mayReachMigratingKeys(args: Args): boolean {
    const { cluster } = this.context;
    const { keys } = this;
    return cluster === null || keys.count === 0 || cluster.isOpen(args.slot[keys.at[0]!]!);
  }

  /**
   * For CLIENT TRACKING, records the keys that a client has read. Their locks are still held.
   * A read can change its own key, as PFCOUNT does, and that would drop a record made before it.
   */
  remember(session: Session, command: Command, args: Args): void {
    if ((command.flagBits & FLAG_READONLY) === 0 || !command.hasKeys) return;
    // For a script, the commands that it calls are tracked instead.
    if (command.locks === LOCKS_SCRIPT || lockSetOf(command, args) === LOCKS_NONE) return;
    this.findKeys(command, args);
    this.context.services.tracking.remember(session, args, this.keys);
  }

  /**
   * The slot shared by all keys that `findKeys` found. -1 if there is no such slot, or the lock set
   * is not LOCKS_KEYS.
   */
  slotOf(lockSet: number, args: Args): number {
    const { keys } = this;
    const isOne = lockSet === LOCKS_KEYS && keys.count > 0 && keys.areInOneSlot(args);
    return isOne ? args.slot[keys.at[0]!]! : -1;
  }

  /** Like `slotOf`, for a call that has run. Also -1 if it followed a link to another slot. */
  slotUsed(command: Command, lockSet: number, args: Args): number {
    const isSpread = command.followsLinks && this.links.leaveSlot(args.slot[1]!);
    return isSpread ? -1 : this.slotOf(lockSet, args);
  }

  /** The error that sends the client elsewhere, or null; nothing is locked. */
  redirect(session: Session, command: Command, args: Args): string | null {
    return redirectOfKeys(this.context, session, args, this.keys, routingOf(session, command));
  }

  /** Repeats `redirect` under the locks. In a migrating slot, also checks which keys are here. */
  lockedRedirect(session: Session, command: Command, args: Args): string | null {
    const { context, keys } = this;
    const redirect = this.redirect(session, command, args);
    if (redirect !== null || keys.count === 0 || context.cluster === null) return redirect;
    const routing = routingOf(session, command);
    if (!context.cluster.dependsOnKeys(args.slot[keys.at[0]!]!, routing)) return null;
    const route = new Route(context, session);
    return route.add(args, keys, routing) ?? route.decide();
  }

  /**
   * Runs a command whose shards are locked. Does not check for redirects: EXEC has checked all its
   * keys before running its first command.
   */
  run(session: Session, command: Command, args: Args, reply: Reply): void {
    const locks = lockSetOf(command, args);
    if (isForKeys(command, locks)) this.findKeys(command, args);
    this.runPlaced(session, command, locks, args, reply);
  }

  /**
   * Like `run`, for a command whose only key is argument 1, with its slot and hash already known.
   */
  runDirect(session: Session, command: Command, args: Args, reply: Reply): void {
    const { store } = this.context;
    const db = store.databases[session.db]!;
    if (store.control[H_SNAPSHOT] !== 0 && (command.flagBits & FLAG_WRITE) !== 0)
      store.kept.keep(db.index, args, 1);
    this.runHandler(session, command, db, args, reply);
    store.effects?.commit(command.id, db.index, args.slot[1]!, args);
  }

  /** Like `run`, but the lock set is known and `findKeys` has been called. */
  runPlaced(session: Session, command: Command, locks: number, args: Args, reply: Reply): void {
    const { context } = this;
    if (locks === LOCKS_NONE) {
      command.runSession(session, args, reply);
      return;
    }
    const db = context.store.databases[session.db]!;
    setScope(context, session, db);
    if (locks === LOCKS_EACH) {
      this.each.run(session, command, db, args, reply);
      return;
    }
    if (command.followsLinks) {
      const refusal = this.links.refusalWithin(session, command, db, args);
      if (refusal !== null) {
        reply.error(refusal);
        return;
      }
    }
    if (command.hasKeys) this.keepKeys(command, db, args);
    this.runHandler(session, command, db, args, reply);
    context.store.effects?.commit(command.id, db.index, this.slotUsed(command, locks, args), args);
  }

  /** Runs the handler, and again if compaction has made room for a block that did not fit. */
  private runHandler(
    session: Session,
    command: Command,
    db: Database,
    args: Args,
    reply: Reply,
  ): void {
    const { store } = this.context;
    const { changes, control, heap } = store;
    const mark = reply.length;
    let spans = 0;
    do {
      spans = control[H_SPANS_USED]!;
      command.runData(db, args, reply, session);
      if (store.blockCopy.isDue) this.runWithCopy(session, command, db, args, reply);
    } while (
      heap.missedBytes !== 0 &&
      this.memory.afterMiss(reply, mark, changes, spans, this.locks) === ADMITTED
    );
  }

  /**
   * Copies a big string for the command, and reruns it. Kept out of `runHandler`, so that the
   * common path allocates no closure.
   */
  private runWithCopy(
    session: Session,
    command: Command,
    db: Database,
    args: Args,
    reply: Reply,
  ): void {
    runWithCopies(this.context.store, this.memory, this.locks, () => {
      command.runData(db, args, reply, session);
      return DONE;
    });
  }
}
