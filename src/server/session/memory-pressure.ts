/**
 * Protects a thread whose clients outgrow the container. The clients that hold memory or ask for
 * much pay for a shortage. Once the budget has collected its garbage, the remedies are, in order:
 *
 *   1  Slow down. `tight`: a client whose replies have not drained runs nothing, and is not read
 *      until it appears to be blocked on sending a long pipeline.
 *   2  Wait. `full`: long requests and long replies wait in one queue, while short ones go on: see
 *      `reply-guard.ts`.
 *   3  Refuse connections, except for a few: see `reserved-connections.ts`.
 *   4  Close the largest of the clients that cannot be slowed down: listeners that lag, and clients
 *      that have stopped. If the process is about to be killed, close the largest of any kind.
 *
 * Replication streams and the embedding program are exempt, and the main thread is not involved.
 */
import { verify } from "../../base/assert.ts";
import {
  GARBAGE_BYTES,
  LARGE_BYTES,
  type MemoryBudget,
  UNLIMITED_MEMORY,
} from "../../base/memory-budget.ts";
import { SPAN_BYTES } from "../../limits.ts";
import { H_SPANS_LIMIT } from "../../memory/layout.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ThreadContext } from "../context.ts";
import { type ClientMemory, fixedBytes, type MemoryClient } from "./client-memory.ts";
import { PressureReport } from "./pressure-report.ts";
import { type LimitedClient, READ_BYTES, SocketLimits } from "./socket-limits.ts";
import { type StallingClient, Stalls } from "./stalls.ts";

/** A request or a reply up to this size is short, and never waits for the buffers of others. */
export const SMALL_BYTES: number = 16 << 10;
/** The most that one client counts for, so that a few large clients cannot stall the others. */
const SHARE_BYTES: number = 256 << 10;
/** Until it has run, an HTTP request exists as a body, as a command, and in the session's input. */
const BODY_COPIES = 3;
/** Clients that hold less than this together are not the cause of a shortage. */
const CAUSE_BYTES: number = 2 << 20;
/**
 * A client that reads no output for SENDING_MS may be blocked on sending its pipeline. After
 * STOPPED_MS it counts as stopped.
 */
const SENDING_MS = 1000;
const STOPPED_MS = 10_000;
/** After this long at `full`, slow clients are closed even if they still make progress. */
const FULL_MS_MAX = 30_000;
/** Below this remaining budget, there is no room for another read or connection. */
const NO_ROOM_AT: number = -5 << 20;
/** Below this remaining budget, the safety margin is nearly gone, and any client may be closed. */
const LAST_RESORT_AT: number = -14 << 20;
/** The manual's sizing rule: beside the keys, this much for the program and for each client. */
const SIZED_PROGRAM_BYTES: number = 100 << 20;
const SIZED_CLIENT_BYTES: number = 100 << 10;
/** Beyond that rule, where freed memory stays resident: what connections leave to future keys. */
const KEYS_RESERVE_BYTES: number = 32 << 20;
const SHRINK_EVERY_MS = 1000;
/** The minimum time between searches for clients to close, since a search visits all clients. */
const RELIEVE_EVERY_MS = 5;

const EVICTED = statIndex("evicted_clients");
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

export const LIMITS: Readonly<Record<MemoryPressure["level"], BufferLimits>> = {
  none: { outputBytes: 4 << 20, pieceBytes: 1 << 20, inputBytes: 128 << 10 },
  tight: { outputBytes: SMALL_BYTES, pieceBytes: 30_000, inputBytes: 4 << 10 },
  full: { outputBytes: 0, pieceBytes: 4 << 10, inputBytes: 4 << 10 },
};

export type PressedClient = LimitedClient &
  MemoryClient &
  StallingClient &
  Waiter & {
    readonly id: number;
    readonly ownerPort: number;
    readonly noEvict: boolean;
    readonly hasWork: boolean;
    /** The client gets output without asking: it subscribes, tracks or monitors. */
    readonly isListening: boolean;
    /** Most of its pending output is such messages. */
    readonly hasMessagesPending: boolean;
    readonly transitBytes: number;
    readonly input: { readonly receivedBytes: number };
    /** This client's parts of the sums in `MemoryPressure`. Maintained by this file. */
    awaitedBytes: number;
    promisedBytes: number;
    readonly shown: { describe(): string };
    destroy(): void;
  };

export type Waiter = { resume(): void };

export type PressureHost = {
  readonly sessions: ReadonlyMap<number, PressedClient>;
  /** `level` has changed. May be called within a command. */
  levelChanged(): void;
  soon(run: () => void): void;
};

export class MemoryPressure {
  level: "none" | "tight" | "full" = "none";
  /** The last listener that had many messages in transit. */
  busyListener: PressedClient | null = null;
  /** The waiting session that `everySecond` is resuming, although it has no room yet. */
  retried: PressedClient | null = null;
  /** All the input that it has, and the replies that this second's retries have produced. */
  retriedInputBytes = 0;
  retriedReplyBytes = 0;
  readonly sockets: SocketLimits;
  readonly report: PressureReport;
  private readonly context: ThreadContext;
  private readonly budget: MemoryBudget;
  private readonly memory: ClientMemory;
  private readonly host: PressureHost;
  private readonly stalls: Stalls;
  /** The sessions that wait for room, in the order of their arrival. */
  private readonly waiting: Map<PressedClient, Waiter> = new Map();
  /** The pending output and unfinished requests that will go away if the others wait. */
  private awaitedBytes = 0;
  /** Room for the long requests that are arriving. It holds back only other long requests. */
  private promisedBytes = 0;
  /** The room for a request or reply that the budget has refused. No client is closed for it. */
  private wantedBytes = 0;
  /** The part of `keysBytesMax` that is not resident yet, as of the last tick. */
  private futureKeysBytes = 0;
  /** The buffer bytes freed since their peak, which `tick` reports to the budget as garbage. */
  private freedBytes = 0;
  private isScheduled = false;
  /** Since when the buffers alone, without `wantedBytes`, have made the level `full`. */
  private fullSinceMs: number | null = null;
  private exhaustedSinceMs = 0;
  private relievedMs = Number.NEGATIVE_INFINITY;
  private lastResortAt: number = LAST_RESORT_AT;
  private shrunkMs = Number.NEGATIVE_INFINITY;

  constructor(context: ThreadContext, memory: ClientMemory, host: PressureHost) {
    this.context = context;
    this.budget = context.store.budget;
    this.memory = memory;
    this.host = host;
    this.stalls = new Stalls(context.store.clock);
    this.sockets = new SocketLimits(context, memory, host.sessions);
    this.report = new PressureReport(context, memory);
    if (this.budget !== UNLIMITED_MEMORY) this.budget.whenShort = () => this.goOnSoon();
  }

  private get nowMs(): number {
    return this.context.store.clock.monotonicMs();
  }

  private get buffers(): number {
    return this.memory.buffers() + this.budget.socketBytes;
  }

  /** The connections themselves take enough to cause a shortage. */
  private get hasCrowd(): boolean {
    return this.memory.fixed() >= CAUSE_BYTES;
  }

  private get keysBytesMax(): number {
    const { config, store } = this.context;
    const heapBytes = store.control[H_SPANS_LIMIT]! * SPAN_BYTES;
    return Math.min(config.maxmemory || heapBytes, heapBytes);
  }

  /** The free bytes beyond what is kept for one more read from each client. */
  private get spareBytes(): number {
    const reads = Math.min(READ_BYTES * this.memory.clients(), 3 * this.buffers);
    return this.budget.estimatedLeft - reads - GARBAGE_BYTES;
  }

  /** `buffers` counts a message once for each receiver, so the free memory must be low too. */
  private get tightAt(): number {
    return Math.min(this.buffers, this.budget.usableBytes / 3) * (this.level === "none" ? 1 : 1.5);
  }

  /** Accounts for a session whose memory has changed by `growth`. Closes no client. */
  count(session: PressedClient, growth: number): void {
    if (!this.budget.isLimited) return;
    if (this.level !== "none") {
      if (session.hasWork) session.waitsForMemory();
      // A read leaves garbage and grows the link's buffers, even if the session keeps none of it.
      this.budget.mayHaveAllocated(READ_BYTES);
    }
    if (session.promisedBytes > 0 && session.input.unfinishedBytes <= SMALL_BYTES)
      this.promise(session, 0);
    const awaited = awaitedBytesOf(session, this.waiting.has(session));
    if (growth === 0 && awaited === session.awaitedBytes) return;
    this.awaitedBytes += awaited - session.awaitedBytes;
    session.awaitedBytes = awaited;
    if (awaited > 0 && session.hasMessagesPending) this.busyListener = session;
    if (growth > 0) this.budget.allocated(growth);
    // Skip listeners: they share their messages, so one listener's decrease may free nothing.
    if (!session.isListening) this.freedBytes = Math.max(0, this.freedBytes - growth);
    this.findLevel();
  }

  /** Counts a large write, if the container is charged for its bytes in the kernel. */
  sent(session: PressedClient, bytes: number): void {
    if (this.budget.isLimited && this.sockets.sent(session, bytes)) this.findLevel();
  }

  forget(session: PressedClient): void {
    this.awaitedBytes -= session.awaitedBytes;
    session.awaitedBytes = 0;
    this.promise(session, 0);
    this.waiting.delete(session);
    // A close leaves garbage too, and a whole crowd may leave in one turn.
    if (this.budget.isExhausted) this.budget.mayHaveAllocated(READ_BYTES);
    if (this.level !== "none") this.findLevel();
  }

  /** Updates `level`, with hysteresis so that it does not change with every reply. */
  private findLevel(): void {
    const { awaitedBytes, budget, buffers, level, spareBytes, wantedBytes } = this;
    const free = budget.estimatedLeft;
    const cause = this.fullSinceMs === null ? CAUSE_BYTES : CAUSE_BYTES / 2;
    const areBuffersFull = spareBytes < 0 && awaitedBytes >= cause;
    this.fullSinceMs = areBuffersFull ? (this.fullSinceMs ?? this.stalls.nowMs) : null;
    const isWanted = wantedBytes > 0 && spareBytes < wantedBytes && awaitedBytes > 0;
    const isFull = areBuffersFull || isWanted;
    // Without ffi, freed buffers stay resident, so they must not take the room of future keys.
    const room = free - this.futureKeysBytes;
    const isTight = buffers > CAUSE_BYTES && (room < this.tightAt || spareBytes < 0);
    this.level = isFull ? "full" : isTight ? "tight" : "none";
    if (this.level !== "none") this.sockets.tighten(free < NO_ROOM_AT);
    budget.holdCompiler(free < (this.level === "none" ? NO_ROOM_AT : GARBAGE_BYTES));
    if (this.level === level) return;
    if (!isFull) this.goOnSoon();
    this.report.reached(this.level);
    this.host.levelChanged();
  }

  limitsOf(session: PressedClient): BufferLimits {
    if (this.level !== "none") return LIMITS[session.isPausable ? this.level : "none"];
    // Without spare memory, the budget would refuse a usual piece of output.
    const isShort = this.budget.estimatedLeft < GARBAGE_BYTES && session.isPausable;
    return isShort || (this.waiting.size > 0 && this.waiting.has(session))
      ? LIMITS.tight
      : LIMITS.none;
  }

  /**
   * Whether a long request must wait before more of it is read. If so, `waiter` is queued.
   * `announced` is the length of a part that is about to get its memory.
   */
  holdsInput(session: PressedClient, announced: number, waiter: Waiter = session): boolean {
    if (!this.budget.isLimited || !session.isPausable || session.promisedBytes > 0) return false;
    if (this.waiting.size > 0 || !this.mayPromise) return this.queue(session, waiter);
    this.promise(session, Math.min(announced, SHARE_BYTES));
    return false;
  }

  private get mayPromise(): boolean {
    if (this.level === "full") return false;
    if (this.budget.estimatedLeft < 0) return this.promisedBytes === 0;
    return this.promisedBytes < CAUSE_BYTES || this.promisedBytes < this.spareBytes / 2;
  }

  /** A session with a promise finishes its request at any level, unless it stalls. */
  promise(session: PressedClient, requestBytes: number): void {
    const bytes = requestBytes * (session.link.isHttp ? BODY_COPIES : 1);
    if (bytes < session.promisedBytes && this.waiting.size > 0) this.goOnSoon();
    this.promisedBytes += bytes - session.promisedBytes;
    session.promisedBytes = bytes;
  }

  /** Makes the session wait for room. Returns true. */
  queue(session: PressedClient, waiter: Waiter = session): true {
    if (this.retried === null) this.context.stats.add(WAITS, 1);
    this.waiting.set(session, waiter);
    session.waitsForMemory();
    this.promise(session, 0);
    this.count(session, 0);
    return true;
  }

  isWaiting(session: PressedClient): boolean {
    return this.waiting.has(session);
  }

  /** For a request or reply of `bytes` that did not fit: queues it if that is worth the wait. */
  waitsForRoom(session: PressedClient, bytes: number): boolean {
    return session.isPausable && this.expectsRoom(bytes, session) && this.queue(session);
  }

  /**
   * Whether `bytes` that did not fit are worth another try, because other clients are giving that
   * much back. Without it, a full cache of 100 MiB in 300 MiB refuses some of 8 clients that each
   * read 20 MB at 20 MB/s: they are too few to make it `full`. May be called within a command.
   */
  expectsRoom(bytes: number, asker?: PressedClient): boolean {
    if (this.level === "full") return true;
    const others = this.buffers - (asker === undefined ? 0 : buffersOf(asker));
    if (others < CAUSE_BYTES || this.budget.estimatedLeft + others < bytes) return false;
    if (!this.isAnyDraining(asker)) return false;
    this.wantedBytes = Math.max(this.wantedBytes, bytes + GARBAGE_BYTES);
    this.findLevel();
    return true;
  }

  /** A client that has stopped or takes too long does not count, so that the wait for it ends. */
  private isAnyDraining(except?: PressedClient): boolean {
    const { host, stalls } = this;
    for (const one of host.sessions.values()) {
      if (one === except || one.awaitedBytes === 0) continue;
      if (stalls.msOf(one) < STOPPED_MS && stalls.awaitedMsOf(one) < FULL_MS_MAX) return true;
    }
    return false;
  }

  /** Whether a write that finds no RAM for its keys should wait for buffers to give way. */
  get hasBuffersToDrop(): boolean {
    const ms = this.stalls.nowMs - this.exhaustedSinceMs;
    return this.buffers >= CAUSE_BYTES && ms < 2 * SENDING_MS;
  }

  private goOnSoon(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.host.soon(() => {
      this.isScheduled = false;
      this.relieve();
      this.resumeWaiting();
    });
  }

  /** Resumes only as many sessions as there is room for. */
  private resumeWaiting(): void {
    if (this.level === "full") return;
    if (this.wantedBytes > 0) this.budget.abandoned();
    this.wantedBytes = 0;
    if (!this.mayPromise) return;
    // Requests that have begun come first, or all would get their memory before any has finished.
    const isBegun = ([one]: [PressedClient, Waiter]): number =>
      Number(one.input.unfinishedBytes > 2 * READ_BYTES);
    for (const [session, waiter] of [...this.waiting].sort((a, b) => isBegun(b) - isBegun(a))) {
      if (!this.mayPromise && this.wantedBytes === 0) return;
      if (!this.waiting.delete(session)) continue;
      // One that still does not fit stays ahead of the rest, or they could starve it.
      if (this.wantedBytes > 0) {
        this.waiting.set(session, waiter);
        continue;
      }
      this.promise(session, SHARE_BYTES);
      waiter.resume();
      this.count(session, 0);
    }
  }

  /** Retries each waiting request: it may be short, or need an error or a redirect by now. */
  everySecond(): void {
    if (this.waiting.size === 0) return;
    this.retriedReplyBytes = 0;
    for (const [session, waiter] of [...this.waiting]) {
      if (!this.waiting.delete(session)) continue;
      this.retried = session;
      this.retriedInputBytes = session.input.unfinishedBytes + session.input.unparsed;
      waiter.resume();
    }
    this.retried = null;
  }

  /** Whether to keep reading from a session that is blocked, paused or has unread replies. */
  keepsReading(session: PressedClient): boolean {
    if (this.level === "none" || !session.isPausable) return true;
    if (this.level === "full") return false;
    const { budget, context, spareBytes } = this;
    // Input may borrow the room of future keys, unless it would keep what `maxmemory` promises them.
    const isKept = budget.keepsFreedMemory && context.config.maxmemory > 0;
    const kept = isKept ? this.futureKeysBytes : 0;
    if (spareBytes > 0 && budget.estimatedLeft >= Math.max(this.tightAt, kept)) return true;
    return this.stalls.msOf(session) >= (spareBytes > 0 ? SENDING_MS : STOPPED_MS);
  }

  /**
   * Beyond the sizing rule, a reserve must be free too, or idle connections take all memory. Where
   * freed buffers stay resident, crowds 209 and 228 need the reads, and crowd 217 the keys.
   */
  hasRoomForConnection(): boolean {
    const { budget, memory } = this;
    if (!budget.isLimited || !this.hasCrowd) return true;
    const sized = this.keysBytesMax + SIZED_PROGRAM_BYTES + memory.clients() * SIZED_CLIENT_BYTES;
    const keys = budget.keepsFreedMemory ? Math.min(this.futureKeysBytes, KEYS_RESERVE_BYTES) : 0;
    const reserve = sized > budget.limitBytes ? memory.secureClients() * READ_BYTES + keys : 0;
    const least = reserve + Math.max(-this.buffers, NO_ROOM_AT);
    if (budget.estimatedLeft < least) this.shrink();
    return budget.estimatedLeft >= least;
  }

  private shrink(): void {
    if (this.nowMs - this.shrunkMs < SHRINK_EVERY_MS) return;
    this.budget.shrink();
    this.shrunkMs = this.nowMs;
  }

  /** Called many times a second. */
  tick(): void {
    const { budget, context, host, sockets, stalls } = this;
    if (!budget.isLimited) return;
    verify(this.sumsHold, "the sums of memory pressure differ from those of its sessions");
    const touched = context.store.heap.pool.touchedSpans() * SPAN_BYTES;
    this.futureKeysBytes = Math.max(0, this.keysBytesMax - touched);
    if (this.freedBytes >= GARBAGE_BYTES) {
      budget.dropped(this.freedBytes);
      this.freedBytes = 0;
    }
    budget.connections = this.memory.clients();
    sockets.measureUnix();
    budget.tend();
    stalls.update(host.sessions.values());
    if (!budget.isExhausted) {
      this.lastResortAt = LAST_RESORT_AT;
      this.exhaustedSinceMs = stalls.nowMs;
    }
    if (this.wantedBytes > 0 && !this.isAnyDraining()) this.wantedBytes = 0;
    if (this.level !== "none" && budget.estimatedLeft < this.wantedBytes) this.shrink();
    for (const session of this.promisedBytes > 0 ? host.sessions.values() : []) {
      // An argument that got no block is not awaited, so its stall would never be seen.
      const isArriving = session.awaitedBytes > 0 && session.waitsFor === "nothing";
      if (!isArriving || stalls.msOf(session) > 0) this.promise(session, 0);
    }
    this.findLevel();
    this.relieve();
    if (this.fullSinceMs !== null) this.closeStopped(this.fullSinceMs);
    this.resumeWaiting();
    sockets.tick(this.level !== "none");
    this.report.tick(this.level);
  }

  private readonly sumsHold = (): boolean => {
    const { host, memory, waiting } = this;
    const sum = (of: (session: PressedClient) => number): number =>
      [...host.sessions.values()].reduce((total, session) => total + of(session), 0);
    return (
      this.awaitedBytes === sum((one) => one.awaitedBytes) &&
      this.promisedBytes === sum((one) => one.promisedBytes) &&
      memory.ownBuffers === sum((one) => one.memoryBytes && buffersOf(one)) &&
      waiting.size === sum((one) => Number(waiting.has(one) && one.promisedBytes === 0))
    );
  };

  /** Closes clients if memory is too short to wait for the next tick. Call between turns. */
  relieve(): void {
    const { budget, context, memory, stalls } = this;
    if (budget.estimatedLeft >= 0) return;
    if (this.nowMs - this.relievedMs < RELIEVE_EVERY_MS) return;
    const { hasCrowd } = this;
    // Threads whose clients hold at least an average share of the buffers act first.
    const isFirst = memory.ownBuffers * context.loads.running >= memory.buffers();
    const hasBuffers = memory.ownBuffers + budget.socketBytes >= LARGE_BYTES;
    if (hasBuffers && (isFirst || budget.socketBytes >= memory.buffers())) {
      const isStuck = (session: PressedClient): boolean =>
        isLagging(session) || (budget.isExhausted && stalls.msOf(session) >= SENDING_MS);
      this.close(
        (session) => buffersOf(session) > SMALL_BYTES && isStuck(session),
        () => -budget.estimatedLeft,
      );
      this.closeAnyIfDue(hasCrowd);
    } else if (hasCrowd && memory.buffers() < CAUSE_BYTES) {
      this.closeAnyIfDue(true);
    }
    // Keys that are loaded or replicated cannot be refused, so connections make room for them.
    // Otherwise a full sync of 95 MiB kills a replica in 300 MiB that has 2,500 TLS clients.
    if (hasCrowd && (context.gate.isLoading || context.replication.primary !== null)) {
      const missing = (): number => NO_ROOM_AT - budget.estimatedLeft - this.buffers;
      if (missing() > 0) this.close((session) => !session.isReserved, missing, true);
    }
    this.relievedMs = this.nowMs;
  }

  /** The last resort. */
  private closeAnyIfDue(includesIdle: boolean): void {
    const { budget } = this;
    if (budget.estimatedLeft >= this.lastResortAt) return;
    this.shrunkMs = Number.NEGATIVE_INFINITY;
    this.shrink();
    // With less to spare, the process would be shrunk after every turn.
    if (budget.estimatedLeft >= this.lastResortAt + LARGE_BYTES) return;
    this.close(
      (session) => !session.isReserved || buffersOf(session) > SMALL_BYTES,
      () => CAUSE_BYTES,
      includesIdle,
    );
    // Lower the threshold: if the process cannot shrink but has stopped growing, closing more
    // clients does not help.
    this.lastResortAt = Math.min(LAST_RESORT_AT, budget.left() - LARGE_BYTES);
  }

  private closeStopped(fullSinceMs: number): void {
    const { sockets, stalls } = this;
    const isOverdue = stalls.nowMs - fullSinceMs >= FULL_MS_MAX;
    const hasStopped = (session: PressedClient): boolean =>
      stalls.msOf(session) >= FULL_MS_MAX ||
      (stalls.silentMsOf(session) >= STOPPED_MS && !sockets.holdsBackInput(session));
    this.close(
      (session) => session.awaitedBytes > 0 && (isOverdue || hasStopped(session)),
      () => -this.spareBytes,
    );
  }

  private closable(matches: (session: PressedClient) => boolean): PressedClient[] {
    const found: PressedClient[] = [];
    for (const one of this.host.sessions.values())
      if (one.isPausable && !one.noEvict && matches(one)) found.push(one);
    return found;
  }

  /**
   * Closes matching sessions until `missing()` bytes are freed: the largest first, and then, with
   * `includesIdle`, the newest of those that hold little.
   */
  private close(
    matches: (session: PressedClient) => boolean,
    missing: () => number,
    includesIdle = false,
  ): void {
    const { budget, context } = this;
    const closable = this.closable(matches);
    if (closable.length === 0) return;
    this.shrink();
    let bytes = missing();
    if (bytes <= 0) return;
    const queued = budget.sockets?.queues() ?? (() => 0);
    const rank = (held: number): number => (held > LIMITS.full.inputBytes ? held : 0);
    const holders = closable
      .map((session) => ({ session, held: buffersOf(session) + queued(session.link.descriptor) }))
      .filter(({ held }) => held > 0 || includesIdle)
      .sort((a, b) => rank(b.held) - rank(a.held) || b.session.id - a.session.id);
    for (const { held, session } of holders) {
      if (bytes <= 0) break;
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
}

function buffersOf(session: PressedClient): number {
  return session.memoryBytes - fixedBytes(session);
}

/** A listener whose socket is full. */
function isLagging(session: PressedClient): boolean {
  return session.hasMessagesPending && session.transitBytes === 0;
}

/**
 * The session's part of `MemoryPressure.awaitedBytes`. Messages count only while the server is
 * slow to send them, and a request only while the server reads it.
 */
function awaitedBytesOf(session: PressedClient, isWaiting: boolean): number {
  if (!session.isPausable || buffersOf(session) <= SMALL_BYTES) return 0;
  const { input } = session;
  const output = session.hasMessagesPending ? session.transitBytes : session.outputBytes;
  const request = input.unfinishedBytes > SMALL_BYTES && !isWaiting ? input.receivedBytes : 0;
  return Math.min(request + (output > SMALL_BYTES ? output : 0), SHARE_BYTES);
}
