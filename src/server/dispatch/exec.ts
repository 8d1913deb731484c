/**
 * EXEC: takes the locks of all queued commands and watched keys at once, and runs the commands
 * under them. If a lock is unavailable, nothing has run yet and the EXEC is retried.
 */

import type { Args } from "../../base/args.ts";
import { orderAll } from "../../commands/cluster/orders.ts";
import {
  type Command,
  LOCKS_KEYS,
  LOCKS_NONE,
  LOCKS_QUEUED,
  LOCKS_SCRIPT,
} from "../../commands/core/command.ts";
import {
  FLAG_DENYOOM,
  FLAG_LOADING,
  FLAG_MAY_REPLICATE,
  FLAG_STALE,
  FLAG_WRITE,
} from "../../commands/core/flags.ts";
import type { ClusterOrder } from "../../commands/core/hosts/cluster.ts";
import type { Session } from "../../commands/core/session.ts";
import type { Transaction } from "../../commands/core/transaction.ts";
import {
  dropWatch,
  endTransaction,
  hasChanged,
  shardOfWatch,
} from "../../commands/transactions/watch.ts";
import { PREFETCHED_MAX, Prefetch } from "../../keyspace/tables/prefetch.ts";
import { H_HELD, H_LIBRARIES } from "../../memory/layout.ts";
import { ADMITTED, LATER, type MemoryVerdict, REFUSED } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import type { ScriptEngine } from "../scripts.ts";
import type { CallCounts } from "./call-counts.ts";
import type { MemoryGate } from "./memory-gate.ts";
import {
  isForKeys,
  lockSetOf,
  locksLibraries,
  mayVisitShards,
  type NestedCalls,
} from "./nested-calls.ts";
import { AGAIN, DONE, type Outcome, PARKED } from "./outcome.ts";
import { elementOf } from "./request-batch.ts";
import { beginsWrites, Route, routingOf } from "./routing.ts";
import type { Serving } from "./serve-blocked.ts";
import type { DispatchLocks } from "./shard-locks.ts";
import type { LibraryThread } from "./slow-path.ts";
import { admitsTransaction } from "./write-size.ts";

/** A transaction has these flags only if all its commands do. */
const FLAGS_OF_ALL: number = FLAG_STALE | FLAG_LOADING;

/** The dispatcher's hooks around each command of a transaction. */
export type ExecHost = {
  readonly libraryThread: LibraryThread | null;
  afterLockedRun(session: Session): void;
  /** Runs one of the queued commands, with statistics, slow log and MONITOR. */
  runNested(session: Session, command: Command, args: Args, reply: Reply): void;
};

export type ExecParts = {
  readonly context: ThreadContext;
  readonly locks: DispatchLocks;
  readonly counts: CallCounts;
  readonly memory: MemoryGate;
  readonly nested: NestedCalls;
  readonly serving: Serving;
  readonly engine: ScriptEngine;
  readonly locked: {
    /** Handles an unavailable lock, and returns the outcome. */
    wait(session: Session, command: Command, reply: Reply, shard: number): Outcome;
  };
  readonly host: ExecHost;
};

export class Exec {
  private readonly parts: ExecParts;
  private readonly prefetch: Prefetch = new Prefetch();

  constructor(parts: ExecParts) {
    this.parts = parts;
  }

  /** As in Redis, a script that declares flags is treated as a command with those flags. */
  flagBitsOfCall(command: Command, args: Args): number {
    const { flagBits, locks } = command;
    const flags = locks === LOCKS_SCRIPT ? this.parts.engine.flagsOf(command, args) : undefined;
    if (flags === undefined) return flagBits;
    if (flags === null) return flagBits & ~FLAG_STALE;
    return (
      (flagBits & ~(FLAG_STALE | FLAG_MAY_REPLICATE)) |
      (flags.has("allow-stale") ? FLAG_STALE : 0) |
      (flags.has("no-writes") ? 0 : FLAG_WRITE)
    );
  }

  /** A command's flags, combined for EXEC with those of the queued commands. */
  flagBitsOf(
    { transaction }: Session,
    command: Command,
    ownBits: number = command.flagBits,
  ): number {
    let bits = ownBits;
    if (command.locks !== LOCKS_QUEUED) return bits;
    for (let index = 0; index < transaction.count; index++) {
      const each = this.commandOf(transaction, index);
      const queued =
        each.locks === LOCKS_SCRIPT
          ? this.flagBitsOfCall(each, transaction.request(index))
          : each.flagBits;
      bits = ((bits | queued) & ~FLAGS_OF_ALL) | (bits & queued);
    }
    return bits;
  }

  /** Whether the transaction may call a library that keeps state. */
  private mayUseState(transaction: Transaction): boolean {
    const { context, engine } = this.parts;
    let changesLibraries = false;
    for (let index = 0; index < transaction.count; index++) {
      const command = this.commandOf(transaction, index);
      const { libraries } = command.traits;
      changesLibraries ||= libraries === "changes";
      if (libraries !== "calls") continue;
      // Only its load will tell whether a new library keeps state.
      if (changesLibraries && context.threads > 1) return true;
      const found = engine.find(command, transaction.request(index), false);
      if (typeof found !== "string" && found.keepsState) return true;
    }
    return false;
  }

  run(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const { transaction } = session;
    this.parts.counts.hasRunQueue = false;
    if (!transaction.isOpen) {
      reply.error("ERR EXEC without MULTI");
      return DONE;
    }
    if (transaction.isBroken) {
      endTransaction(session);
      reply.error("EXECABORT Transaction discarded because of previous errors.");
      return DONE;
    }
    const { context, host, locked, locks, nested, serving } = this.parts;
    const libraries = context.store.control[H_LIBRARIES];
    const usesState = this.mayUseState(transaction);
    const away = usesState ? host.libraryThread!.forward(session, command, args, reply) : null;
    if (away !== null) return away;
    const orders = this.ordersOf(transaction);
    if (orders !== null) {
      endTransaction(session);
      orderAll(session, orders);
      return DONE;
    }
    const hasLinks = nested.links.mayExist(session);
    if (!this.wantLocks(transaction, hasLinks)) locks.wantAll();
    const fits = session.isApplying || admitsTransaction(context, transaction);
    const refusal = fits ? this.admit(transaction) : REFUSED;
    if (refusal === LATER) return PARKED;
    if (refusal !== ADMITTED) {
      endTransaction(session);
      reply.error(
        "EXECABORT Transaction discarded because of: " +
          "OOM command not allowed when used memory > 'maxmemory'.",
      );
      return DONE;
    }
    const failed = locks.acquire();
    if (failed >= 0) return locked.wait(session, command, reply, failed);
    const isBehind =
      context.controlLog.isBehind() || context.store.control[H_LIBRARIES] !== libraries;
    if (isBehind || nested.links.mayExist(session) !== hasLinks) {
      locks.release();
      return AGAIN;
    }
    context.store.heap.pool.sync();
    if (context.store.control[H_HELD] !== 0 && this.mustWait(session, transaction)) {
      locks.release();
      return PARKED;
    }
    session.writeEvents?.(reply);
    const mark = reply.length;
    const redirect = this.redirect(session, transaction);
    if (redirect === null) this.runLocked(session, transaction, reply);
    else reply.error(redirect);
    host.afterLockedRun(session);
    if (context.store.ready.length > 0) {
      locks.renewTime();
      serving.run(-1);
    }
    locks.release();
    endTransaction(session);
    transaction.late?.putOff(reply, mark, session.hold());
    transaction.late = null;
    return DONE;
  }

  /** Marks the shards that the transaction needs; false if it needs all of them. */
  private wantLocks(transaction: Transaction, hasLinks: boolean): boolean {
    const { context, locks, nested } = this.parts;
    locks.wantNone();
    let areKnown = true;
    let excludesScripts = false;
    for (const watch of transaction.watches) locks.want(shardOfWatch(context.store, watch));
    for (let index = 0; index < transaction.count; index++) {
      const slot = transaction.slotOf(index);
      if (slot >= 0) {
        locks.want(context.store.shardOf(slot));
        continue;
      }
      const command = this.commandOf(transaction, index);
      const args = transaction.request(index);
      const set = lockSetOf(command, args);
      if (set === LOCKS_SCRIPT || locksLibraries(command, set)) locks.wantScripts();
      if (command.each?.awaitsQuiet || command.traits.usesScriptCache) excludesScripts = true;
      if (hasLinks && command.followsLinks) areKnown = false;
      if (set === LOCKS_KEYS || set === LOCKS_SCRIPT) {
        nested.findSlots(command, args);
        locks.wantKeys(nested.keys, args);
      } else if (set !== LOCKS_NONE || mayVisitShards(command)) {
        areKnown = false;
      }
    }
    if (!excludesScripts) return areKnown;
    // With every script lock, the transaction's own scripts cannot take further shards.
    locks.wantAllScripts();
    return false;
  }

  /**
   * If every queued command is a cluster command for the main thread, returns their orders.
   * Otherwise, or if keys are watched, returns null.
   */
  private ordersOf(transaction: Transaction): (ClusterOrder | string)[] | null {
    const { count, watches } = transaction;
    if (this.parts.context.cluster === null || count === 0 || watches.length > 0) return null;
    const orders: (ClusterOrder | string)[] = [];
    for (let index = 0; index < count; index++) {
      const { spec } = this.commandOf(transaction, index);
      const order = spec.locks === "none" ? spec.order : undefined;
      if (order === undefined) return null;
      orders.push(order(transaction.request(index)));
    }
    return orders;
  }

  /**
   * True if a queued command must wait for MIGRATE or a snapshot: for example, it would change a
   * key that MIGRATE holds, or start a pause before MIGRATE has finished.
   */
  private mustWait(session: Session, transaction: Transaction): boolean {
    const { context, nested } = this.parts;
    const db = context.store.databases[session.db]!;
    for (let index = 0; index < transaction.count; index++) {
      const command = this.commandOf(transaction, index);
      const args = transaction.request(index);
      nested.findKeys(command, args);
      const set = lockSetOf(command, args);
      if (nested.areHeld(db, command, args, set)) return true;
    }
    return false;
  }

  /** The redirect or other routing error if this node cannot serve all queued keys; else null. */
  private redirect(session: Session, transaction: Transaction): string | null {
    const { context, nested } = this.parts;
    if (context.router === null || session.node < 0) return null;
    const route = new Route(context, session);
    for (let index = 0; index < transaction.count; index++) {
      const command = this.commandOf(transaction, index);
      const args = transaction.request(index);
      const set = lockSetOf(command, args);
      let refusal: string | null = null;
      if (isForKeys(command, set) || set === LOCKS_SCRIPT) {
        nested.findKeys(command, args);
        refusal = route.add(args, nested.keys, routingOf(session, command));
      } else if (command.spec.group === "pubsub" && command.spec.keys && args.count > 1) {
        refusal = route.addChannel(args);
      }
      if (refusal !== null) return refusal;
    }
    return route.decide();
  }

  private commandOf(transaction: Transaction, index: number): Command {
    return this.parts.context.commands.list[transaction.commands[index]!]!;
  }

  private admit(transaction: Transaction): MemoryVerdict {
    let bytes = 0;
    let needs = false;
    for (let index = 0; index < transaction.count; index++) {
      if ((this.commandOf(transaction, index).flagBits & FLAG_DENYOOM) === 0) continue;
      bytes += transaction.request(index).plainBytes();
      needs = true;
    }
    return needs ? this.parts.memory.admit(bytes) : ADMITTED;
  }

  private runLocked(session: Session, transaction: Transaction, reply: Reply): void {
    const { context, host } = this.parts;
    const { store } = context;
    let isChanged = false;
    while (transaction.watches.length > 0) {
      const watch = transaction.watches.pop()!;
      isChanged ||= hasChanged(store, watch);
      dropWatch(store, watch);
    }
    if (isChanged) {
      reply.nilArray();
      return;
    }
    this.parts.counts.hasRunQueue = true;
    reply.array(transaction.count);
    session.isNested = true;
    store.effects?.open();
    let changesLibraries = false;
    for (let index = 0; index < transaction.count; index++) {
      const command = this.commandOf(transaction, index);
      const ahead = index % PREFETCHED_MAX;
      if (ahead === 0) this.prefetchFrom(index, session);
      store.table.hint = this.prefetch.places[ahead]!;
      context.mustFinish ||= beginsWrites(context, command);
      if (command.traits.libraries === "changes" && !changesLibraries) {
        changesLibraries = true;
        context.services.functions.beginChanges();
      }
      host.runNested(session, command, transaction.request(index), reply);
    }
    if (changesLibraries) context.services.functions.endChanges();
    context.mustFinish = false;
    store.effects?.close();
    session.isNested = false;
  }

  /** Prefetches the keys and elements of the next few commands. */
  private prefetchFrom(first: number, { db: index, transaction }: Session): void {
    const { prefetch } = this;
    const { databases, table } = this.parts.context.store;
    const db = databases[index]!;
    const count = Math.min(transaction.count - first, PREFETCHED_MAX);
    for (let n = 0; n < count; n++) {
      prefetch.slots[n] = transaction.slotOf(first + n);
      prefetch.hashes[n] = transaction.hashOf(first + n);
    }
    prefetch.keys(db, count);
    for (let n = 0; n < count; n++) {
      const kind = prefetch.collectionKind(db, n);
      if (kind === 0) continue;
      const args = transaction.request(first + n);
      const i = elementOf(this.commandOf(transaction, first + n), kind, args.count);
      if (i > 0)
        prefetch.addElement(db, n, table.hash(args.viewOf(i), args.start[i]!, args.end[i]!));
    }
    prefetch.elements(db);
  }
}
