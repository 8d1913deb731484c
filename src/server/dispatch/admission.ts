/**
 * The checks before a command on the dispatcher's slow path, in Redis's order: the target,
 * permissions, MONITOR, subscriptions, the gate, pauses and transaction queueing.
 */

import type { Args } from "../../base/args.ts";
import {
  type Command,
  LOCKS_KEYS,
  LOCKS_QUEUED,
  LOCKS_SCRIPT,
} from "../../commands/core/command.ts";
import {
  FLAG_ALLOW_BUSY,
  FLAG_DENYOOM,
  FLAG_MAY_REPLICATE,
  FLAG_NO_MULTI,
  FLAG_READONLY,
  FLAG_WRITE,
} from "../../commands/core/flags.ts";
import type { Session } from "../../commands/core/session.ts";
import { isSentinelCommand } from "../../commands/quorum/sentinel-port.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import { CLUSTERDOWN, OOM, unknownCommand } from "../../protocol/errors.ts";
import { ADMITTED, LATER } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ROUTE_WRITES } from "../../topology/route-bits.ts";
import type { ThreadContext } from "../context.ts";
import type { CallCounts } from "./call-counts.ts";
import type { Exec } from "./exec.ts";
import { JOURNAL_FULL } from "./gate.ts";
import { areFollowed, groupRefusal, isScopeRedirect } from "./group-check.ts";
import type { MemoryGate } from "./memory-gate.ts";
import type { NestedCalls } from "./nested-calls.ts";
import { DONE, type Outcome, PARKED, POSTPONED } from "./outcome.ts";
import { refusalFor } from "./permissions.ts";
import { redirectOfKeys, routingOf } from "./routing.ts";
import type { DispatchLocks } from "./shard-locks.ts";
import type { MemoryGuard, PauseGate } from "./slow-path.ts";
import { FOLLOWED_KEYS, usesData } from "./sync-guard.ts";
import type { TargetCheck } from "./target-check.ts";

/** The command may run, and has no outcome yet. */
export const PASSED = -1;
type Decision = Outcome | typeof PASSED;

/** Commands of the keyspace, which a session that monitors or replicates may not use. */
const FLAGS_KEYSPACE: number = FLAG_WRITE | FLAG_READONLY | FLAG_MAY_REPLICATE;

export const ABORTED = "EXECABORT Transaction discarded because of: ";
const FAILING_OVER = "READONLY You can't write while a FAILOVER is in progress.";
const NOT_IN_MULTI = "ERR Command not allowed inside a transaction";

const HELLO_BYTES_MAX = 1024;

export type AdmissionParts = {
  readonly context: ThreadContext;
  readonly locks: DispatchLocks;
  readonly memory: MemoryGate;
  readonly nested: NestedCalls;
  readonly exec: Exec;
  readonly pause: PauseGate;
  readonly counts: CallCounts;
  targetCheck(): TargetCheck | null;
  guardOf(session: Session): MemoryGuard | null;
};

export class Admission {
  private readonly parts: AdmissionParts;

  constructor(parts: AdmissionParts) {
    this.parts = parts;
  }

  /** Returns `PASSED`, or the outcome of a command that does not run now. */
  decide(session: Session, command: Command, args: Args, reply: Reply): Decision {
    const { counts } = this.parts;
    const targetCheck = this.parts.targetCheck();
    if (targetCheck === null || session.progress !== null)
      return this.admit(session, command, args, reply);
    const rejection = targetCheck.beforeQueue(session, command, args);
    if (rejection !== null) return this.reject(session, command, reply, rejection);
    const outcome = this.admit(session, command, args, reply);
    const failure = outcome === PASSED ? targetCheck.beforeRun(session, command, args) : null;
    if (failure === null) return outcome;
    counts.refuseNested(command, reply, failure);
    return DONE;
  }

  /** Refuses a request in place of the server's own checks. Its transaction is aborted. */
  reject(session: Session, command: Command, reply: Reply, error: string): Outcome {
    this.parts.counts.refuseNested(command, reply, error);
    if (command.locks === LOCKS_QUEUED) endTransaction(session);
    else breakTransaction(session);
    return DONE;
  }

  private admit(session: Session, command: Command, args: Args, reply: Reply): Decision {
    const { context, counts, exec, pause } = this.parts;
    if (session.isSentinel === true && !isSentinelCommand((command.container ?? command).name)) {
      counts.refuseNested(command, reply, unknownCommand(args));
      return DONE;
    }
    const flagBits = exec.flagBitsOfCall(command, args);
    const forbidden = session.progress === null ? refusalFor(session, command, args) : null;
    if (forbidden !== null) {
      this.refuseUser(session, command, reply, forbidden);
      return DONE;
    }
    if ((session.isMonitoring || session.isStream) && (flagBits & FLAGS_KEYSPACE) !== 0) {
      counts.refuseNested(command, reply, "ERR Replica can't interact with the keyspace");
      breakTransaction(session);
      return DONE;
    }
    if (session.proto === 2 && !session.subscriptions.isEmpty && !isForListeners(command)) {
      counts.refuseNested(command, reply, notForListeners(command));
      breakTransaction(session);
      return DONE;
    }
    // A Sentinel connection is answered regardless of the state of the data.
    if (session.isSentinel === true) return PASSED;
    // A shard-by-shard command that has already started is allowed to finish.
    const isNew = session.progress === null;
    const refusal =
      isNew && !session.isApplying ? this.refusalOfServer(session, command, args) : null;
    const mustWait =
      isNew &&
      !session.isApplying &&
      (this.awaitsReplicas(session, command, flagBits, refusal) ||
        this.awaitsRole(session, command, args, flagBits));
    if (mustWait) return this.refusesBeforePause(session, command, args, reply) ? DONE : PARKED;
    if (refusal !== null) {
      const isUndecided = session.isPausable && this.isUndecided(session, refusal);
      if (isUndecided && pause.holds(exec.flagBitsOf(session, command, flagBits))) return POSTPONED;
      // As in Redis, a replica redirects writes to its primary.
      if (!this.refusesBeforePause(session, command, args, reply)) {
        this.refuseUser(session, command, reply, refusal);
      }
      breakTransaction(session);
      return DONE;
    }
    const mayBeBusy = isNew && !session.isApplying && (flagBits & FLAG_ALLOW_BUSY) === 0;
    const busy = mayBeBusy ? context.services.running.refusalOfAll() : null;
    if (busy !== null) {
      this.refuseUser(session, command, reply, busy);
      return DONE;
    }
    const mayPause = isNew && !session.isMonitoring && session.isPausable;
    if (mayPause && pause.holds(exec.flagBitsOf(session, command, flagBits))) {
      return this.refusesBeforePause(session, command, args, reply) ? DONE : POSTPONED;
    }
    const forMemory = isNew ? this.admitForMemory(session, command, args, reply) : PASSED;
    if (forMemory !== PASSED) return forMemory;
    if (session.transaction.isOpen && !command.traits.isNeverQueued)
      return this.enqueue(session, command, args, reply);
    if (isNew && this.awaitsJournal(session, command)) return PARKED;
    return isNew && !session.isApplying
      ? this.afterHandOver(session, command, args, reply)
      : PASSED;
  }

  /** Whether a write should wait for the end of a pause, instead of getting this refusal. */
  private isUndecided(session: Session, refusal: string): boolean {
    const { config, groups, replication } = this.parts.context;
    // A scope's Sentinel clients follow no redirect: see `quorum/scope-clients.ts`.
    if (groups !== null) return config.flag("scope-sentinel-names") && isScopeRedirect(refusal);
    // Until a FAILOVER ends, a shard owner does not know where to redirect a write.
    return replication.failover === "failover-in-progress" && session.node >= 0;
  }

  /** Parks or refuses a command because memory for clients is short, or has been. */
  private admitForMemory(session: Session, command: Command, args: Args, reply: Reply): Decision {
    const guard = this.parts.guardOf(session);
    if (guard === null || isSentinelHello(command, args)) return PASSED;
    const refusal = guard.refusal(session, command);
    if (refusal === null) return guard.mustWait(session, command, args) ? PARKED : PASSED;
    this.refuseUser(session, command, reply, refusal);
    return DONE;
  }

  private awaitsJournal(session: Session, command: Command): boolean {
    const { context, exec } = this.parts;
    if ((context.gate.reasons & JOURNAL_FULL) === 0) return false;
    return (exec.flagBitsOf(session, command) & (FLAG_WRITE | FLAG_MAY_REPLICATE)) !== 0;
  }

  /**
   * Whether a command must wait for a role change to complete. A cluster node's slots and its role
   * do not change atomically. While the node owns a slot and also follows a primary, a write would
   * get -READONLY, and a read could miss writes.
   */
  private awaitsRole(session: Session, command: Command, args: Args, flagBits: number): boolean {
    const { context, nested } = this.parts;
    const { cluster, gate, replication } = context;
    if (cluster === null || replication.primary === null || gate.isLoading) return false;
    if (!session.isPausable || session.node < 0 || !command.hasKeys) return false;
    nested.findKeys(command, args);
    if (nested.keys.count === 0) return false;
    // Return true for every write, since the slot's owner may change after this check. The caller
    // then redirects the write, or parks it if the slot is ours.
    return (flagBits & FLAG_WRITE) !== 0 || cluster.isOwn(args.slot[nested.keys.at[0]!]!);
  }

  /**
   * With `min-sync-replicas`, whether a command must wait for replicas. A script without flags
   * waits too, since it would otherwise be refused only at its first write.
   */
  private awaitsReplicas(
    session: Session,
    command: Command,
    flagBits: number,
    refusal: string | null,
  ): boolean {
    const { context, exec } = this.parts;
    const { syncGuard } = context;
    if (!syncGuard.isOn || !usesData(command)) return false;
    if (refusal !== null) return syncGuard.postpones(refusal);
    const mayWrite = (exec.flagBitsOf(session, command, flagBits) & FLAG_MAY_REPLICATE) !== 0;
    return mayWrite && syncGuard.expectsReplicas;
  }

  /** Postpones a command, as CLIENT PAUSE does, while its slot is being handed to another node. */
  private afterHandOver(session: Session, command: Command, args: Args, reply: Reply): Decision {
    const { cluster, commands } = this.parts.context;
    if (cluster === null || cluster.isHeld === null) return PASSED;
    const { transaction } = session;
    const queued = command.locks === LOCKS_QUEUED ? transaction.count : 0;
    let mustWait = this.mayTouch(cluster.isHeld, command, args);
    for (let n = 0; n < queued && !mustWait; n++) {
      mustWait = this.mayTouch(
        cluster.isHeld,
        commands.list[transaction.commands[n]!]!,
        transaction.request(n),
      );
    }
    if (!mustWait) return PASSED;
    if (cluster.isUp) return POSTPONED;
    this.refuseUser(session, command, reply, CLUSTERDOWN);
    return DONE;
  }

  private mayTouch(isHeld: (slot: number) => boolean, command: Command, args: Args): boolean {
    const { nested } = this.parts;
    nested.findKeys(command, args);
    if (nested.keys.count > 0) return isHeld(args.slot[nested.keys.at[0]!]!);
    return command.locks === LOCKS_SCRIPT || (command.flagBits & FLAG_WRITE) !== 0;
  }

  /**
   * The error if the server's state forbids the command, or null. EXEC counts as a write if a write
   * was queued, since the server may have changed its role after the queueing.
   */
  private refusalOfServer(session: Session, command: Command, args: Args): string | null {
    const { context, exec } = this.parts;
    const flagBits = exec.flagBitsOfCall(command, args);
    const isRelayed = !session.transaction.isOpen && command.spec.writesElsewhere?.(session, args);
    if (isRelayed) return context.gate.refusal(command, flagBits & ~FLAG_WRITE);
    // In a cluster, ignore the flags of queued commands: EXEC itself redirects to the new primary.
    const isRedirected = session.node >= 0 && context.topology?.isUp !== true;
    const bits = isRedirected ? flagBits : exec.flagBitsOf(session, command, flagBits);
    // Refuse an embedded store's direct write during a FAILOVER: the call cannot be paused, and the
    // failover would lose its write.
    const isUnheld = !session.isPausable && context.replication.failover !== "no-failover";
    if (isUnheld && (bits & (FLAG_WRITE | FLAG_MAY_REPLICATE)) !== 0) return FAILING_OVER;
    return (
      this.redirectToPrimary(session, command, bits) ??
      this.unelectedRefusal(session, command, args) ??
      context.gate.refusal(command, bits) ??
      groupRefusal(context, session, command, args) ??
      this.syncRefusal(command, args, bits)
    );
  }

  /**
   * With `min-sync-replicas`, the error if this quorum member may not run the command. Checked
   * before the gate, so that a member that is not the primary says so instead of -NOREPLICAS.
   */
  private unelectedRefusal(session: Session, command: Command, args: Args): string | null {
    const { context } = this.parts;
    const isAsked = context.syncGuard.isOn && !context.gate.isLoading;
    return isAsked ? groupRefusal(context, session, command, args) : null;
  }

  private syncRefusal(command: Command, args: Args, bits: number): string | null {
    const { syncGuard } = this.parts.context;
    if (!syncGuard.isOn || (bits & FLAG_WRITE) !== 0 || !usesData(command)) return null;
    return syncGuard.readRefusal(command, this.slotRead(command, args));
  }

  /**
   * The only slot that the command reads, or -1 if it may read others too. Returns FOLLOWED_KEYS if
   * this member is a follower for all the command's keys.
   */
  slotRead(command: Command, args: Args): number {
    const { context, nested } = this.parts;
    if (command.locks !== LOCKS_KEYS) return -1;
    nested.findKeys(command, args);
    if (context.syncGuard.hasScopes && areFollowed(context, nested.keys, args))
      return FOLLOWED_KEYS;
    return nested.slotOf(LOCKS_KEYS, args);
  }

  /** Outside a cluster, a replica sends a client with CLIENT CAPA redirect to its primary. */
  private redirectToPrimary(
    { node, readonlyMode, takesRedirects }: Session,
    command: Command,
    bits: number,
  ): string | null {
    const { primary } = this.parts.context.replication;
    if (!takesRedirects || primary === null || node >= 0) return null;
    const isRead = (command.flagBits & FLAG_READONLY) !== 0 && !readonlyMode;
    return isRead || (bits & FLAG_WRITE) !== 0 ? `REDIRECT ${primary.host}:${primary.port}` : null;
  }

  private refuseUser(session: Session, command: Command, reply: Reply, text: string): void {
    const isExec = command.locks === LOCKS_QUEUED;
    this.parts.counts.refuseNested(command, reply, isExec ? ABORTED + text : text);
    if (isExec) endTransaction(session);
    else breakTransaction(session);
  }

  /** Queues a command after MULTI. If it is refused instead, EXEC will abort. */
  enqueue(session: Session, command: Command, args: Args, reply: Reply): Outcome {
    const { context, counts, memory, nested } = this.parts;
    const { transaction } = session;
    const isRouted = command.hasKeys && context.router !== null;
    if (isRouted || (command.isDirect && !args.isPlaced)) nested.findKeys(command, args);
    let refusal = (command.flagBits & FLAG_NO_MULTI) === 0 ? null : NOT_IN_MULTI;
    if (refusal === null && isRouted) refusal = this.redirectQueued(session, command, args);
    if (refusal === null && (command.flagBits & FLAG_DENYOOM) !== 0) {
      const verdict = memory.admit(args.plainBytes());
      if (verdict === LATER) return PARKED;
      if (verdict !== ADMITTED) refusal = OOM;
    }
    if (
      refusal === null &&
      !session.isApplying &&
      !transaction.mayQueue(args, context.store.budget)
    ) {
      refusal = OOM;
      // EXEC will abort, so the queue need not keep its memory until then.
      transaction.end(session.server.store.heap);
      transaction.begin();
    }
    if (refusal === null) {
      transaction.queue(command.id, args, command.isDirect);
      reply.queued();
      return DONE;
    }
    counts.refuseNested(command, reply, refusal);
    transaction.isBroken = true;
    return DONE;
  }

  /**
   * The redirect that a command being queued would get if it ran now, or null. If its slot is
   * migrating, locks the shard to see which keys are here.
   */
  private redirectQueued(session: Session, command: Command, args: Args): string | null {
    const { context, locks, nested } = this.parts;
    const { keys } = nested;
    const refusal = nested.redirect(session, command, args);
    if (refusal !== null || keys.count === 0) return refusal;
    const slot = args.slot[keys.at[0]!]!;
    if (context.cluster?.isOpen(slot) !== true) return null;
    let found: string | null = null;
    // If the lock is unavailable now, EXEC repeats the check anyway.
    locks.withShard(context.store.shardOf(slot), command.id, () => {
      found = nested.lockedRedirect(session, command, args);
    });
    return found;
  }

  /**
   * Writes the command's redirect or other routing error, if any, and returns true if it did. As in
   * Redis, such errors do not wait for a pause to end. Memory is not checked, since nothing is
   * refused with -OOM during a pause.
   */
  private refusesBeforePause(
    session: Session,
    command: Command,
    args: Args,
    reply: Reply,
  ): boolean {
    if (session.node < 0 || !command.hasKeys) return false;
    const { context, counts, exec, nested } = this.parts;
    // A script may declare that it writes.
    const writes = (exec.flagBitsOfCall(command, args) & FLAG_WRITE) === 0 ? 0 : ROUTE_WRITES;
    nested.findKeys(command, args);
    const redirect = redirectOfKeys(
      context,
      session,
      args,
      nested.keys,
      routingOf(session, command) | writes,
    );
    if (redirect === null) return false;
    counts.refuseNested(command, reply, redirect);
    breakTransaction(session);
    return true;
  }
}

/** Makes EXEC abort, because the client sent a request that cannot be queued. */
export function breakTransaction({ transaction }: Session): void {
  if (transaction.isOpen) transaction.isBroken = true;
}

/** Clears ASKING after a command, unless that command sets it or a transaction is open. */
export function endAsking(session: Session, command: Command | null): void {
  if (session.transaction.isOpen || command?.traits.setsAsking) return;
  session.isAsking = false;
  session.updateSlowPath();
}

function notForListeners({ name }: Command): string {
  return (
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET ` +
    "are allowed in this context"
  );
}

function isForListeners({ changesSubscriptions, traits }: Command): boolean {
  return changesSubscriptions || traits.isForSubscribers;
}

/**
 * Detects Redis Sentinel's hello message, which must not wait for memory: Sentinel sends PING on
 * the same connection, and starts a failover if the PING is delayed.
 */
function isSentinelHello({ spec }: Command, args: Args): boolean {
  if (spec.group !== "pubsub" || !args.is(1, "__SENTINEL__:HELLO")) return false;
  return args.length(args.count - 1) <= HELLO_BYTES_MAX;
}
