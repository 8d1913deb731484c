/**
 * Decides which commands run while memory is short: those with short replies. The length of a
 * reply is known only afterwards, so at level `full` there are two ways:
 *
 *   - A read of keys, or a pop, runs. If its reply is long, it is withdrawn and waits.
 *   - Any other command runs, unless one of its kind has left a long reply that is still unread.
 *     Without this, a server in 300 MiB is killed by 400 clients that each pipeline ten scripts
 *     with replies of 500 KB, and read them three seconds later.
 */
import type { Args } from "../../base/args.ts";
import {
  type Command,
  LOCKS_CURSOR,
  LOCKS_KEYS,
  LOCKS_QUEUED,
  LOCKS_SCRIPT,
} from "../../commands/core/command.ts";
import {
  FLAG_ADMIN,
  FLAG_BLOCKING,
  FLAG_DENYOOM,
  FLAG_MAY_REPLICATE,
  FLAG_READONLY,
  FLAG_WRITE,
} from "../../commands/core/flags.ts";
import type { Session } from "../../commands/core/session.ts";
import { TINY_BYTES } from "../../limits.ts";
import { statIndex } from "../../observe/counters.ts";
import { OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import type { MemoryGuard } from "../dispatch/slow-path.ts";
import { usesData } from "../dispatch/sync-guard.ts";
import { type MemoryPressure, type PressedClient, SMALL_BYTES } from "./memory-pressure.ts";
import {
  NO_ROOM_FOR_CLIENT,
  type ReservedClient,
  type ReservedConnections,
} from "./reserved-connections.ts";

/** The replies that bystanders get in a second while the process is exhausted. */
const BYSTANDER_BYTES: number = 8 * SMALL_BYTES;
const POP_SKIPPED = "ERR Nothing was popped: the client left while it waited for memory";
const REJECTED = statIndex("connections_rejected");

export type GuardedClient = Session &
  PressedClient &
  ReservedClient & {
    readonly hasWaitedForMemory: boolean;
    readonly waits: { hasLeft(): boolean; awaitsNextRead(): boolean };
  };

export class ReplyGuard implements MemoryGuard<GuardedClient> {
  private readonly context: ThreadContext;
  private readonly pressure: MemoryPressure;
  private readonly reserved: ReservedConnections;
  /** By kind of command: the client that got its last long reply. */
  private readonly holders: Map<string, PressedClient> = new Map();
  /** The clients whose current command has had its reply withdrawn. */
  private readonly withdrawn: WeakSet<PressedClient> = new WeakSet();
  /** The kinds of the running command, if its reply may have to be entered there. */
  private kinds: readonly string[] = [];

  constructor(context: ThreadContext, pressure: MemoryPressure, reserved: ReservedConnections) {
    this.context = context;
    this.pressure = pressure;
    this.reserved = reserved;
  }

  refusal(session: GuardedClient, command: Command): string | null {
    if (this.isLatePop(session, command) && session.waits.hasLeft()) return POP_SKIPPED;
    if (!session.isReserved) return null;
    if (isForOperators(command)) this.reserved.prefer(session);
    // The commands of a transaction were checked as they were queued.
    else if (isOnData(command) && command.locks !== LOCKS_QUEUED) return this.enter(session);
    return null;
  }

  /** A transaction with a pop counts as one. */
  private isLatePop(session: GuardedClient, command: Command): boolean {
    return session.hasWaitedForMemory && this.runs(session, command, isPop);
  }

  /** Whether the command matches, or is the `EXEC` of one that does. */
  private runs(
    { transaction }: Session,
    command: Command,
    matches: (one: Command) => boolean,
  ): boolean {
    if (command.locks !== LOCKS_QUEUED) return matches(command);
    const queued = transaction.commands.subarray(0, transaction.count);
    return queued.some((id) => matches(this.context.commands.list[id]!));
  }

  /** Makes a reserved connection an ordinary one, or closes it. */
  private enter(session: GuardedClient): string | null {
    if (this.pressure.hasRoomForConnection()) {
      this.reserved.remove(session);
      session.updateSlowPath();
      return null;
    }
    this.context.stats.add(REJECTED, 1);
    this.pressure.report.reached("refusing");
    session.closeAfterReply();
    return NO_ROOM_FOR_CLIENT;
  }

  mustWait(session: GuardedClient, command: Command, args: Args): boolean {
    const { holders, pressure } = this;
    if (this.kinds.length > 0) this.kinds = [];
    if (pressure.level === "none" && holders.size > 0) holders.clear();
    if (session.transaction.isOpen && !command.traits.isNeverQueued) {
      const isLong = session.transaction.queuedBytes > SMALL_BYTES;
      return isLong && !isForOperators(command) && pressure.holdsInput(session, 0);
    }
    if (this.isLatePop(session, command) && session.waits.awaitsNextRead()) return true;
    if (pressure.level !== "full" || !session.isPausable) return false;
    if (!isOnData(command) && !command.traits.hasLongReply) return false;
    // Only running a long request frees its memory.
    if (session.input.unfinishedBytes > SMALL_BYTES && !isRepeatable(command)) return false;
    // A short command may still feed many listeners. Without this wait, the cache described at
    // `feedsBusyListener` is killed by messages of 1 KB, from scripts, or of keyspace events.
    const { budget } = this.context.store;
    if (budget.isExhausted && !isForOperators(command) && !this.isBystander(session, command))
      return pressure.queue(session);
    if (this.feedsBusyListener(session, command, args)) return pressure.queue(session);
    // Do not build a reply again that is known to be long.
    if (isRepeatable(command))
      return pressure.retried === session && this.withdrawn.has(session) && pressure.queue(session);
    // Scripts may all differ, so once no memory is free, only the command counts.
    const kinds = [command.name, kindOf(session, command, args)];
    const holder = holders.get(kinds[budget.estimatedLeft < 0 ? 0 : 1]!);
    if (holder !== undefined && holder.awaitedBytes > 0) return pressure.queue(session);
    this.kinds = kinds;
    return false;
  }

  /**
   * Keeps the wait of an exhausted process from stopping clients that ask for little. Only a retry
   * shows that no pipeline follows the request. A pop waits on, since there may be no room to read
   * whether its client has left.
   */
  private isBystander(session: GuardedClient, command: Command): boolean {
    const { retried, retriedInputBytes, retriedReplyBytes } = this.pressure;
    if (retried !== session || retriedInputBytes > TINY_BYTES) return false;
    return retriedReplyBytes < BYSTANDER_BYTES && !this.runs(session, command, isPop);
  }

  /**
   * Whether the command would add to messages that the server is slow to send. Without this wait,
   * on libuv, a full cache of 100 MiB in 300 MiB is killed by 70 clients that each pipeline 20
   * messages of 10 KB to 200 TLS subscribers.
   */
  private feedsBusyListener(session: Session, command: Command, args: Args): boolean {
    const listener = this.pressure.busyListener as GuardedClient | null;
    if (listener === null || listener.awaitedBytes === 0) return false;
    const isExec = command.locks === LOCKS_QUEUED;
    if ((isExec ? session.transaction.queuedBytes : args.plainBytes()) <= TINY_BYTES) return false;
    return listener.isMonitoring || this.runs(session, command, isPubSub);
  }

  hasWaited(session: GuardedClient): boolean {
    return session.hasWaitedForMemory;
  }

  beforeHandler(session: GuardedClient, command: Command, reply: Reply): void {
    if (!session.isPausable) return;
    if (this.pressure.level === "full") reply.draftBytesMax = SMALL_BYTES;
    if (isRepeatable(command)) reply.beginDraft();
  }

  afterHandler(reply: Reply): void {
    if (!reply.endDraft()) reply.error(OOM);
    reply.draftBytesMax = Number.POSITIVE_INFINITY;
  }

  waitsForRoom(session: GuardedClient, bytes: number): boolean {
    const waits = this.pressure.waitsForRoom(session, bytes);
    if (waits) this.withdrawn.add(session);
    return waits;
  }

  ran(session: GuardedClient, replyBytes: number): void {
    const { pressure } = this;
    if (pressure.retried === session) {
      pressure.retried = null;
      // A command with a short reply may still send a message to a thousand listeners.
      pressure.retriedReplyBytes += Math.max(replyBytes, TINY_BYTES);
    }
    this.withdrawn.delete(session);
    if (replyBytes > SMALL_BYTES) for (const kind of this.kinds) this.holders.set(kind, session);
  }
}

function isOnData(command: Command): boolean {
  return usesData(command) || (command.flagBits & FLAG_MAY_REPLICATE) !== 0;
}

function isPubSub({ spec }: Command): boolean {
  return spec.group === "pubsub";
}

function isPop({ flagBits, traits }: Command): boolean {
  return traits.pops || ((flagBits & FLAG_BLOCKING) !== 0 && (flagBits & FLAG_WRITE) !== 0);
}

/** It administers, finds keys, or is a write that Redis allows when it is out of memory. */
export function isForOperators(command: Command): boolean {
  const { flagBits, traits } = command;
  if (traits.findsKeys || (flagBits & FLAG_ADMIN) !== 0) return true;
  return (flagBits & (FLAG_WRITE | FLAG_DENYOOM)) === FLAG_WRITE && !isPop(command);
}

/** A read that leaves no trace, and so can run again. An operator's is never withdrawn. */
function isRepeatable({ flagBits, locks, traits }: Command): boolean {
  const isLocked = locks === LOCKS_KEYS || locks === LOCKS_CURSOR;
  return isLocked && (flagBits & FLAG_READONLY) !== 0 && !traits.findsKeys;
}

/** Calls of one kind probably have replies of a similar length. */
function kindOf({ transaction }: Session, command: Command, args: Args): string {
  const { locks, name } = command;
  if (locks === LOCKS_QUEUED)
    return `${name} ${[...new Set(transaction.commands.subarray(0, transaction.count))]}`;
  const isNamed = locks === LOCKS_SCRIPT && args.length(1) <= SMALL_BYTES;
  return `${name} ${isNamed ? args.text(1) : args.count}`;
}
