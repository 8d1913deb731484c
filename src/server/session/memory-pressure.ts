/**
 * Protects a thread whose clients' buffers outgrow the container. The remedies, in order:
 *
 *   1  Reclaim. The budget collects garbage as buffers grow, and shrinks a process that is full.
 *   2  Slow down. `tight`: a client whose replies have not drained runs nothing, and is not read
 *      until it appears to be blocked on sending a long pipeline. `full`: no client begins a
 *      command on data until the output and the unfinished requests of the others have drained.
 *      If there is no room even for the waiting clients' input, idle clients are not read at all.
 *   3  Refuse connections, except for a few that can only replicate or administer.
 *   4  Close the largest of the clients that cannot be slowed down: listeners that lag, and clients
 *      that have stopped. If the process is about to be killed, close the largest of any kind.
 *
 * Replication streams and the embedding program are exempt, and the main thread is not involved.
 * Each step is taken only while clients hold enough memory for it to help.
 */
import { GARBAGE_BYTES, LARGE_BYTES, type MemoryBudget } from "../../base/memory-budget.ts";
import { SERVER_BYTES, SPAN_BYTES } from "../../limits.ts";
import { H_SPANS_LIMIT, H_SPANS_USED } from "../../memory/layout.ts";
import { statIndex } from "../../observe/counters.ts";
import { MAX_CLIENTS } from "../../protocol/errors.ts";
import { ADMITTED, LATER, type MemoryVerdict, REFUSED } from "../../protocol/parser.ts";
import type { ThreadContext } from "../context.ts";
import { usesData } from "../dispatch/sync-guard.ts";
import { type ClientMemory, fixedBytes, type MemoryClient } from "./client-memory.ts";
import { type StallingClient, Stalls } from "./stalls.ts";

/** Pending output or an unfinished request up to this size does not count in `awaitedBytes`. */
export const SMALL_BYTES: number = 16 << 10;
/** A request up to this size may be an operator's, so it is read even at `full`. */
export const SHORT_REQUEST_BYTES = 1024;
/**
 * The cap on one client's `awaitedBytes`, so that a few large clients cannot raise the level to
 * `full` and stall the others.
 */
const AWAITED_BYTES_MAX: number = 256 << 10;
/** Until it has run, an HTTP request exists as a body, as a command, and in the session's input. */
const BODY_COPIES = 3;
/** Clients that hold less than this together are not the cause of a shortage. */
const CAUSE_BYTES: number = 2 << 20;
/**
 * The input that a connection may deliver before it can be paused: normally, and with limited
 * reads.
 */
const USUAL_READ_BYTES: number = 256 << 10;
const READ_BYTES: number = 32 << 10;
/** The bytes that the kernel buffers for a new connection's input, without `limitSockets`. */
const SOCKET_INPUT_BYTES: number = 128 << 10;
/** The average memory of a waiting TLS client: one read, and a part of the next record. */
const WAITING_TLS_BYTES: number = 24 << 10;
/** The number of connections that are accepted even without room, for replicas and operators. */
const RESERVED_CONNECTIONS = 16;
/**
 * A client that reads no output for SENDING_MS may be blocked on sending its pipeline. After
 * STOPPED_MS it counts as stopped.
 */
const SENDING_MS = 1000;
const STOPPED_MS = 10_000;
/** After this long at `full`, slow clients are closed even if they still make progress. */
const FULL_MS_MAX = 30_000;
/**
 * The most paused clients that resume reading per tick under pressure. Reading only a few pipelines
 * at a time lets some of them finish before memory runs out.
 */
const RESUMED_PER_TICK = 8;
/** Below this remaining budget, there is no room for even one read from each client. */
const NO_READS_AT: number = -5 << 20;
/** Below this remaining budget, the safety margin is nearly gone, and any client may be closed. */
const LAST_RESORT_AT: number = -14 << 20;
const SHRINK_EVERY_MS = 1000;
/** The minimum time between searches for clients to close, since a search visits all clients. */
const RELIEVE_EVERY_MS = 5;

export const NO_ROOM_FOR_CLIENT: string = `${MAX_CLIENTS}: no memory for more connections`;

const EVICTED = statIndex("evicted_clients");
const REJECTED = statIndex("connections_rejected");
const WAITS = statIndex("buffer_waits");

/** The limits of each session. */
export type BufferLimits = {
  /** A session with more unsent output than this runs nothing until it has drained. */
  readonly outputBytes: number;
  /** Output of one turn is written in pieces of about this size. */
  readonly pieceBytes: number;
  /** Input that a waiting session buffers before reading stops. */
  readonly inputBytes: number;
};

const USUAL: BufferLimits = { outputBytes: 4 << 20, pieceBytes: 1 << 20, inputBytes: 128 << 10 };
const TIGHT: BufferLimits = { outputBytes: SMALL_BYTES, pieceBytes: 30_000, inputBytes: 4 << 10 };

export type PressedClient = MemoryClient &
  StallingClient &
  Waiter & {
    readonly ownerPort: number;
    /** False for replication streams and the embedding program. */
    readonly isPausable: boolean;
    readonly noEvict: boolean;
    /** The client gets output without asking: it subscribes, tracks or monitors. */
    readonly isListening: boolean;
    readonly input: {
      readonly isPaused: boolean;
      readonly unparsed: number;
      pause(): void;
      readOn(): boolean;
    };
    readonly transitBytes: number;
    /** This client's part of `MemoryPressure.awaitedBytes`. Maintained by this file. */
    awaitedBytes: number;
    /** The client has one of the reserved connections. Maintained by this file. */
    isReserved: boolean;
    readonly state: { readonly lastUseMs: number; readonly lastCommand: number };
    readonly shown: { describe(): string };
    updateSlowPath(): void;
    refuse(error: string): void;
    destroy(): void;
  };

export type Waiter = { resume(): void };

export type PressureHost = {
  readonly sessions: ReadonlyMap<number, PressedClient>;
  /** `level` has changed. May be called within a command. */
  levelChanged(): void;
};

export class MemoryPressure {
  level: "none" | "tight" | "full" = "none";
  private readonly context: ThreadContext;
  private readonly budget: MemoryBudget;
  private readonly memory: ClientMemory;
  private readonly host: PressureHost;
  private readonly stalls: Stalls;
  /** The sessions that `full` has held back, in the order of their arrival. */
  private readonly waiting: Set<Waiter> = new Set();
  private readonly reserved: Set<PressedClient> = new Set();
  /**
   * The bytes of pending output and unfinished requests on this thread. At level `full`, new
   * commands wait for these bytes to drain.
   */
  private awaitedBytes = 0;
  /**
   * The buffer bytes freed since their peak, which `tick` reports to the budget as garbage. The
   * budget measures all other garbage itself.
   */
  private freedBytes = 0;
  /** How much the heap may still grow within `maxmemory`, as of the last tick. */
  private heapGrowth = 0;
  private limitsReads = false;
  private limitsSockets = false;
  private hasStoppedReads = false;
  private fullSinceMs = 0;
  private relievedMs = Number.NEGATIVE_INFINITY;
  private lastResortAt: number = LAST_RESORT_AT;
  private shrunkMs = Number.NEGATIVE_INFINITY;

  constructor(context: ThreadContext, memory: ClientMemory, host: PressureHost) {
    this.context = context;
    this.budget = context.store.budget;
    this.memory = memory;
    this.host = host;
    this.stalls = new Stalls(context.store.clock);
  }

  private get nowMs(): number {
    return this.context.store.clock.monotonicMs();
  }

  /** The bytes that are free for clients. */
  private get room(): number {
    return this.budget.estimatedLeft - this.heapGrowth;
  }

  /**
   * The bytes reserved for keys: `maxmemory`, capped at the heap's limit. If `maxmemory` is 0, the
   * bytes of the spans in use.
   */
  private get keysBytes(): number {
    const { config, store } = this.context;
    const promised = Math.min(config.maxmemory, store.control[H_SPANS_LIMIT]! * SPAN_BYTES);
    return promised || store.control[H_SPANS_USED]! * SPAN_BYTES;
  }

  /** Accounts for a session whose memory has changed by `growth`. Closes no client. */
  count(session: PressedClient, growth: number): void {
    if (!this.budget.isLimited) return;
    const awaited = awaitedBytesOf(session);
    if (growth === 0 && awaited === session.awaitedBytes) return;
    this.awaitedBytes += awaited - session.awaitedBytes;
    session.awaitedBytes = awaited;
    if (growth > 0) this.budget.allocated(growth);
    // Skip listeners: they share their messages, so one listener's decrease may free nothing.
    if (!session.isListening) this.freedBytes = Math.max(0, this.freedBytes - growth);
    this.findLevel();
  }

  /**
   * Counts a large socket write against the budget, since the container may be charged for the
   * kernel's socket buffers.
   */
  sent(bytes: number): void {
    if (this.budget.sockets === undefined) return;
    this.budget.allocated(bytes);
    this.findLevel();
  }

  forget(session: PressedClient): void {
    this.awaitedBytes -= session.awaitedBytes;
    session.awaitedBytes = 0;
    this.reserved.delete(session);
    this.waiting.delete(session);
    if (this.level !== "none") this.findLevel();
  }

  /**
   * The free memory below which the level is `full`: enough for one more read from each client,
   * plus `awaitedBytes`.
   */
  private fullRoom(buffers: number): number {
    const reads = READ_BYTES * this.host.sessions.size * this.context.loads.running;
    return Math.min(reads, 3 * buffers) + this.awaitedBytes;
  }

  /** Updates `level`, with hysteresis so that it does not change with every reply. */
  private findLevel(): void {
    const { level, room } = this;
    const { socketBytes } = this.budget;
    const buffers = this.memory.buffers() + socketBytes;
    const isTight = buffers * (level === "none" ? 1 : 2) > Math.max(room / 3, CAUSE_BYTES);
    const isAwaiting = this.awaitedBytes >= (level === "full" ? CAUSE_BYTES / 2 : CAUSE_BYTES);
    const isFull = isAwaiting && room < this.fullRoom(buffers);
    this.level = isFull ? "full" : isTight ? "tight" : "none";
    if (this.level !== "none" && this.isCrowded(USUAL_READ_BYTES)) this.limitReads(true);
    if (this.level !== "none" && socketBytes > CAUSE_BYTES) this.limitSockets(true);
    if (this.level !== "none" && !this.hasStoppedReads && this.lacksRoomForReads())
      this.stopReads();
    if (this.level === level) return;
    if (isFull) this.fullSinceMs = this.stalls.nowMs;
    this.host.levelChanged();
  }

  /**
   * True if the budget is below NO_READS_AT, and one more read from each client that is not already
   * waiting could exhaust the safety margin.
   */
  private lacksRoomForReads(): boolean {
    const { estimatedLeft } = this.budget;
    const reads = READ_BYTES * (this.budget.connections - this.waiting.size);
    return estimatedLeft < NO_READS_AT && estimatedLeft - reads < 2 * LAST_RESORT_AT;
  }

  /**
   * Pauses idle clients whose last command used data, so their next requests stay in the kernel.
   * Operators and health checks are still read.
   */
  private stopReads(): void {
    const { list } = this.context.commands;
    this.hasStoppedReads = true;
    for (const { input, isPausable, state, waitsFor } of this.host.sessions.values()) {
      const last = list[state.lastCommand];
      const isIdle = input.unparsed + input.unfinishedBytes === 0 && waitsFor === "nothing";
      if (isPausable && isIdle && last !== undefined && usesData(last)) input.pause();
    }
  }

  private isCrowded(bytesOfEach: number): boolean {
    return this.host.sessions.size * bytesOfEach > Math.max(this.room, 4 * CAUSE_BYTES);
  }

  private limitReads(isOn: boolean): void {
    if (isOn === this.limitsReads) return;
    this.limitsReads = isOn;
    for (const { isPausable, link } of this.host.sessions.values())
      if (isPausable) link.limitReads?.(isOn);
  }

  private limitSockets(isOn: boolean): void {
    const { sockets } = this.budget;
    if (isOn === this.limitsSockets || sockets === undefined) return;
    this.limitsSockets = isOn;
    for (const { isPausable, link } of this.host.sessions.values())
      if (isPausable) sockets.limit(link.descriptor, isOn);
  }

  /** Applies the current limits to a new connection, or lifts them from a replication stream. */
  limitLink({ isPausable, link }: PressedClient): void {
    if (this.limitsReads) link.limitReads?.(isPausable);
    if (this.limitsSockets) this.budget.sockets!.limit(link.descriptor, isPausable);
  }

  limitsOf(session: PressedClient): BufferLimits {
    return this.level === "none" || !session.isPausable ? USUAL : TIGHT;
  }

  /**
   * Whether a session must wait for memory before it begins a data command or a long request. If
   * so, `waiter` is queued for `resumeWaiting`.
   */
  holdsBack(session: PressedClient, waiter: Waiter = session): boolean {
    // A session with a large unfinished request must continue, since only finishing it frees the
    // memory.
    const isHeld =
      this.level === "full" && session.isPausable && session.input.unfinishedBytes <= SMALL_BYTES;
    if (!isHeld) return false;
    this.context.stats.add(WAITS, 1);
    this.waiting.add(waiter);
    return true;
  }

  isWaiting(waiter: Waiter): boolean {
    return this.waiting.has(waiter);
  }

  /** Resumes only as many sessions as there is room for. Call it between turns. */
  resumeWaiting(): void {
    for (const waiter of this.waiting) {
      if (this.level === "full") return;
      this.waiting.delete(waiter);
      waiter.resume();
    }
  }

  /** Admits a command on data: ADMITTED, LATER, or REFUSED for a reserved connection. */
  admit(session: PressedClient): MemoryVerdict {
    if (session.isReserved && session.isPausable) {
      if (!this.hasRoomForConnection()) {
        this.context.stats.add(REJECTED, 1);
        return REFUSED;
      }
      this.setReserved(session, false);
    }
    return this.holdsBack(session) ? LATER : ADMITTED;
  }

  /** Whether to keep reading from a session that is blocked, paused or has unread replies. */
  keepsReading(session: PressedClient): boolean {
    if (this.level === "none" || !session.isPausable) return true;
    const hasRoom = this.room > this.memory.buffers();
    return this.stalls.msOf(session) >= (hasRoom ? SENDING_MS : STOPPED_MS);
  }

  /**
   * Registers a new connection. If memory is short, it becomes one of the RESERVED_CONNECTIONS. If
   * those are all taken, the one that has been idle longest is closed.
   */
  connected(session: PressedClient): void {
    this.limitLink(session);
    if (this.hasRoomForConnection() || session.link.isHttp) return;
    const others = [...this.reserved].filter(({ isPausable }) => isPausable);
    this.setReserved(session, true);
    if (others.length < RESERVED_CONNECTIONS) return;
    const idle = others.reduce((a, b) => (b.state.lastUseMs < a.state.lastUseMs ? b : a));
    this.reserved.delete(idle);
    this.context.stats.add(REJECTED, 1);
    // Sending the error over TLS would need memory for a handshake.
    if (this.budget.isExhausted && idle.isSecure) idle.destroy();
    else idle.refuse(NO_ROOM_FOR_CLIENT);
  }

  private setReserved(session: PressedClient, isReserved: boolean): void {
    session.isReserved = isReserved;
    if (isReserved) this.reserved.add(session);
    else this.reserved.delete(session);
    session.updateSlowPath();
  }

  /**
   * Checks the free memory, and also the projected memory of all connections, since new connections
   * have not allocated their buffers yet.
   */
  hasRoomForConnection(): boolean {
    if (!this.budget.isLimited) return true;
    this.budget.connections = this.memory.clients();
    const fixed = this.memory.fixed();
    if (fixed < CAUSE_BYTES) return true;
    const held = fixed + this.memory.secureClients() * WAITING_TLS_BYTES;
    if (held > this.budget.usableBytes - SERVER_BYTES - this.keysBytes) return false;
    if (this.room < 0) this.shrink();
    return this.room >= 0;
  }

  private shrink(): void {
    if (this.nowMs - this.shrunkMs < SHRINK_EVERY_MS) return;
    this.budget.shrink();
    this.shrunkMs = this.nowMs;
  }

  /** Called many times a second. */
  tick(): void {
    const { budget, context, host, stalls } = this;
    if (!budget.isLimited) return;
    const touched = context.store.heap.pool.touchedSpans() * SPAN_BYTES;
    this.heapGrowth = Math.max(0, this.keysBytes - touched);
    if (this.freedBytes >= GARBAGE_BYTES) {
      budget.dropped(this.freedBytes);
      this.freedBytes = 0;
    }
    budget.connections = this.memory.clients();
    budget.tend();
    if (!budget.isExhausted) this.lastResortAt = LAST_RESORT_AT;
    if ((this.level === "full" || this.hasStoppedReads) && budget.estimatedLeft < 0) this.shrink();
    this.findLevel();
    if (this.level === "none") this.limitReads(false);
    // Input fills the kernel's buffers before the server sees it, so with many clients those
    // buffers are limited in advance.
    if (this.isCrowded(SOCKET_INPUT_BYTES)) this.limitSockets(true);
    else if (this.level === "none" && !this.isCrowded(2 * SOCKET_INPUT_BYTES))
      this.limitSockets(false);
    stalls.update(host.sessions.values());
    this.relieve();
    if (this.level === "full") this.closeStopped();
    this.resumeReads();
  }

  private resumeReads(): void {
    if (this.level === "none" || this.budget.estimatedLeft >= 0) this.hasStoppedReads = false;
    const paused = this.matching(({ input }) => input.isPaused);
    paused.sort((a, b) => b.memoryBytes - a.memoryBytes);
    let left = this.level === "none" ? paused.length : RESUMED_PER_TICK;
    for (const { input } of paused) {
      if (input.unparsed === 0 && !this.hasStoppedReads) input.readOn();
      else if (left > 0 && input.readOn()) left--;
    }
  }

  /** Closes clients if memory is too short to wait for the next tick. Call between turns. */
  relieve(): void {
    const { budget, memory, stalls } = this;
    if (budget.estimatedLeft >= 0 || memory.ownBuffers + budget.socketBytes < LARGE_BYTES) return;
    // Threads whose clients hold at least an average share of the buffers act first.
    const isFirst = memory.ownBuffers * this.context.loads.running >= memory.buffers();
    if (!isFirst && budget.socketBytes < memory.buffers()) return;
    if (this.nowMs - this.relievedMs < RELIEVE_EVERY_MS) return;
    const isStuck = (session: PressedClient): boolean =>
      isLagging(session) || (budget.isExhausted && stalls.msOf(session) >= SENDING_MS);
    this.close(
      (session) => buffersOf(session) > SMALL_BYTES && isStuck(session),
      () => -budget.estimatedLeft,
    );
    if (budget.estimatedLeft < this.lastResortAt) {
      this.shrunkMs = Number.NEGATIVE_INFINITY;
      this.close(
        () => true,
        () => (budget.estimatedLeft < this.lastResortAt ? CAUSE_BYTES : 0),
      );
      // Lower the threshold: if the process cannot shrink but has stopped growing, closing more
      // clients does not help.
      this.lastResortAt = Math.min(LAST_RESORT_AT, budget.left() - LARGE_BYTES);
    }
    this.relievedMs = this.nowMs;
  }

  private closeStopped(): void {
    const isOverdue = this.stalls.nowMs - this.fullSinceMs >= FULL_MS_MAX;
    this.close(
      (session) =>
        session.awaitedBytes > 0 && (isOverdue || this.stalls.msOf(session) >= STOPPED_MS),
      () => this.fullRoom(this.memory.buffers()) - this.room,
    );
  }

  /** Closes matching sessions, largest first, until `missing()` bytes are freed. */
  private close(matches: (session: PressedClient) => boolean, missing: () => number): void {
    const { budget, context } = this;
    const closable = this.matching((one) => one.isPausable && !one.noEvict && matches(one));
    if (closable.length === 0) return;
    this.shrink();
    let bytes = missing();
    if (bytes <= 0) return;
    const queued = budget.sockets?.queues() ?? (() => 0);
    const holders = closable
      .map((session) => ({ session, held: buffersOf(session) + queued(session.link.descriptor) }))
      .sort((a, b) => b.held - a.held);
    for (const { held, session } of holders) {
      if (bytes <= 0 || held <= 0) break;
      const freed = held + fixedBytes(session);
      bytes -= freed;
      budget.dropped(session.memoryBytes);
      // Credit the memory in advance: it is freed only when the link closes, after this turn.
      budget.estimatedLeft += freed;
      context.log("warning", `Memory is running out: closing client ${session.shown.describe()}`);
      context.countFor(session.ownerPort);
      context.stats.add(EVICTED, 1);
      session.destroy();
    }
    this.shrunkMs = Number.NEGATIVE_INFINITY;
  }

  private matching(matches: (session: PressedClient) => boolean): PressedClient[] {
    const found: PressedClient[] = [];
    for (const session of this.host.sessions.values()) if (matches(session)) found.push(session);
    return found;
  }
}

function buffersOf(session: PressedClient): number {
  return session.memoryBytes - fixedBytes(session);
}

/** A listener whose socket is full. */
function isLagging({ isListening, outputBytes, transitBytes }: PressedClient): boolean {
  return isListening && outputBytes > SMALL_BYTES && transitBytes === 0;
}

/**
 * The session's part of `MemoryPressure.awaitedBytes`. A listener's output counts only while the
 * server is slow to send it, and not while the client is slow to read it.
 */
function awaitedBytesOf(session: PressedClient): number {
  if (!session.isPausable || buffersOf(session) <= SMALL_BYTES) return 0;
  // A large request cannot be paused once it has begun, so count the maximum from the start.
  if (session.input.unfinishedBytes > SMALL_BYTES)
    return AWAITED_BYTES_MAX * (session.link.isHttp ? BODY_COPIES : 1);
  const output = session.isListening ? session.transitBytes : session.outputBytes;
  return output > SMALL_BYTES ? Math.min(output, AWAITED_BYTES_MAX) : 0;
}
