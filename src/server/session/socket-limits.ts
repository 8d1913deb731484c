/** Bounds what the sockets of a thread's clients deliver and hold while memory is short. */
import { LARGE_BYTES, type MemoryBudget } from "../../base/memory-budget.ts";
import type { Link } from "../../env/env.ts";
import { TINY_BYTES } from "../../limits.ts";
import type { ThreadContext } from "../context.ts";
import { usesData } from "../dispatch/sync-guard.ts";
import type { ClientMemory } from "./client-memory.ts";
import type { WaitsFor } from "./phase.ts";

/** The input that a connection delivers before it can be paused, with limited reads. */
export const READ_BYTES: number = 32 << 10;
/** The same without a limit, and about what a socket buffers in the kernel. */
const USUAL_BYTES: number = 256 << 10;
/** Fewer bytes than this in all sockets together are not worth a limit. */
const CROWD_BYTES: number = 8 << 20;

export type LimitedClient = {
  /** False for replication streams and the embedding program. */
  readonly isPausable: boolean;
  readonly isReserved: boolean;
  readonly isUnix: boolean;
  readonly link: Link;
  readonly memoryBytes: number;
  readonly waitsFor: WaitsFor;
  readonly state: { readonly lastCommand: number };
  readonly input: {
    readonly isPaused: boolean;
    readonly unparsed: number;
    readonly unfinishedBytes: number;
    pause(): void;
    readOn(): boolean;
  };
  /** Notes that the client's requests are delayed because memory is short. */
  waitsForMemory(): void;
};

export class SocketLimits {
  private readonly context: ThreadContext;
  private readonly budget: MemoryBudget;
  private readonly memory: ClientMemory;
  private readonly sessions: ReadonlyMap<number, LimitedClient>;
  private limitsReads = false;
  private limitsBuffers = false;
  private hasStoppedReads = false;
  /** The bytes written to Unix sockets since `measureUnix`. */
  private unmeasuredBytes = 0;

  constructor(
    context: ThreadContext,
    memory: ClientMemory,
    sessions: ReadonlyMap<number, LimitedClient>,
  ) {
    this.context = context;
    this.budget = context.store.budget;
    this.memory = memory;
    this.sessions = sessions;
  }

  /** Counts a large write. False if the container is not charged for it. */
  sent({ isUnix }: LimitedClient, bytes: number): boolean {
    const { budget } = this;
    if ((isUnix ? budget.socketCalls : budget.sockets) === undefined) return false;
    if (isUnix) this.unmeasuredBytes += bytes;
    if (this.unmeasuredBytes > Math.max(LARGE_BYTES, budget.estimatedLeft / 8)) this.measureUnix();
    budget.allocated(bytes);
    return true;
  }

  /** The kernel charges the sender for a Unix socket's bytes until the peer has read them. */
  measureUnix(): void {
    const { budget, memory } = this;
    if (budget.socketCalls === undefined) return;
    let bytes = 0;
    for (const { isUnix, link } of this.sessions.values())
      if (isUnix) bytes += budget.socketCalls.unixOutput(link.descriptor);
    memory.setUnixBytes(bytes);
    budget.unixBytes = memory.unixBytes();
    this.unmeasuredBytes = 0;
  }

  /** Call while memory is short. With `lacksRoom`, a crowd must not be read at all. */
  tighten(lacksRoom: boolean): void {
    const { budget, limitsBuffers, limitsReads } = this;
    this.limit(
      limitsReads || this.isCrowded(USUAL_BYTES),
      limitsBuffers || budget.socketBytes > CROWD_BYTES / 4,
    );
    if (lacksRoom && !this.hasStoppedReads && this.isCrowded(READ_BYTES / 2)) this.stopReads();
  }

  tick(isShort: boolean): void {
    // Input fills the kernel's buffers before the server sees it, so with many clients those
    // buffers are limited in advance.
    const keepsLimit = this.limitsBuffers && (isShort || this.isCrowded(USUAL_BYTES));
    this.limit(this.limitsReads && isShort, keepsLimit || this.isCrowded(USUAL_BYTES / 2));
    if (!isShort || this.budget.estimatedLeft >= 0) this.hasStoppedReads = false;
    this.resumeReads(isShort ? USUAL_BYTES : Number.POSITIVE_INFINITY);
  }

  private isCrowded(bytesOfEach: number): boolean {
    return this.sessions.size * bytesOfEach > Math.max(this.budget.estimatedLeft, CROWD_BYTES);
  }

  private limit(reads: boolean, buffers: boolean): void {
    const { limitsBuffers, limitsReads } = this;
    if (reads === limitsReads && buffers === limitsBuffers) return;
    this.limitsReads = reads;
    this.limitsBuffers = buffers;
    for (const session of this.sessions.values()) {
      if (!session.isPausable) continue;
      if (reads !== limitsReads) session.link.limitReads?.(reads);
      if (buffers !== limitsBuffers) this.limitBuffers(session, buffers);
    }
  }

  private limitBuffers({ isUnix, link }: LimitedClient, isOn: boolean): void {
    if (isUnix) this.budget.socketCalls?.limitUnix(link.descriptor, isOn);
    else this.budget.sockets?.limit(link.descriptor, isOn);
  }

  /** Applies the current limits to a new connection, or lifts them from a replication stream. */
  limitLink(session: LimitedClient): void {
    if (this.limitsReads) session.link.limitReads?.(session.isPausable);
    if (this.limitsBuffers) this.limitBuffers(session, session.isPausable);
  }

  /**
   * Pauses idle clients whose last command used data, so their next requests stay in the kernel.
   * Operators and health checks are still read. So are tiny requests that have arrived, as far as a
   * tick would resume them: otherwise, a client may be paused anew each time before it is read.
   * That excludes TLS, where even a tiny read takes buffers for a whole record.
   */
  private stopReads(): void {
    const { list } = this.context.commands;
    this.hasStoppedReads = true;
    let left = USUAL_BYTES;
    for (const session of this.sessions.values()) {
      const { input, isPausable, state, waitsFor } = session;
      const last = list[state.lastCommand];
      const isIdle = input.unparsed + input.unfinishedBytes === 0 && waitsFor === "nothing";
      if (!isPausable || !isIdle || last === undefined || !usesData(last)) continue;
      if (session.isReserved || last.traits.findsKeys) continue;
      const bytes = this.costOfRead(session);
      if (bytes <= Math.min(TINY_BYTES, left) && !session.link.isSecure) {
        left -= bytes;
        continue;
      }
      session.waitsForMemory();
      input.pause();
    }
  }

  /**
   * Reads about `bytes` more from paused clients. Those with the least input come first, so that
   * short requests are served. Then come the largest, so that some pipelines can finish.
   */
  private resumeReads(bytes: number): void {
    const paused: { session: LimitedClient; cost: number }[] = [];
    for (const session of this.sessions.values()) {
      const { input } = session;
      if (!input.isPaused) continue;
      if (input.unparsed > 0) paused.push({ session, cost: READ_BYTES });
      else if (!this.hasStoppedReads) input.readOn();
      else paused.push({ session, cost: this.costOfRead(session) });
    }
    paused.sort((a, b) => a.cost - b.cost || b.session.memoryBytes - a.session.memoryBytes);
    let left = bytes;
    for (const { cost, session } of paused) if (left > 0 && session.input.readOn()) left -= cost;
  }

  /** A client without input in the kernel may have some in a relay, in TLS or in HTTP. */
  private costOfRead(session: LimitedClient): number {
    return Math.min(this.unreadBytes(session) || READ_BYTES, READ_BYTES);
  }

  /** The client may be blocked on sending input that the server has paused. */
  holdsBackInput(session: LimitedClient): boolean {
    return session.input.isPaused && this.unreadBytes(session) > 0;
  }

  /** The end of the input counts as a byte. Where the system does not say, assumes a full read. */
  private unreadBytes({ link }: LimitedClient): number {
    const calls = this.budget.socketCalls;
    if (calls === undefined) return READ_BYTES;
    const bytes = calls.unread(link.descriptor) + (link.keptInput?.() ?? 0);
    return bytes || Number(calls.hasEnded(link.descriptor));
  }
}
