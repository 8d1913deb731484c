/**
 * A session's output: a turn's replies in one write, long replies in pieces, and push messages.
 * `client-output-buffer-limit` applies to all of it. A reply over the limit is not sent at all, as
 * in Redis, which counts everything beyond the client's static reply buffer.
 *
 * The reply to a write waits in `HeldReplies`, and later output queues behind it.
 */

import { LARGE_BYTES } from "../../base/memory-budget.ts";
import type { OutputLimit } from "../../config/config.ts";
import type { Link } from "../../env/env.ts";
import { REPLY_BYTES_MAX } from "../../limits.ts";
import { CLASS_PUBSUB, CLASS_REPLICA, type ClientTotals } from "../../observe/client-table.ts";
import { statIndex } from "../../observe/counters.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { GroupMap } from "../../topology/group-map.ts";
import type { ThreadContext } from "../context.ts";
import { type Awaited, type HeldReplies, type HeldTarget, SHORT_BYTES } from "./held-replies.ts";
import { type BufferLimits, SMALL_BYTES } from "./memory-pressure.ts";
import { OutputWatch } from "./output-limit.ts";
import type { Phase } from "./phase.ts";

/** Redis buffers this many reply bytes before it counts any. */
const UNCOUNTED_BYTES = 16384;

const NET_OUTPUT = statIndex("net_output_bytes");
const WRITES = statIndex("writes_processed");
const OUTPUT_LIMIT = statIndex("output_limit_disconnections");

/** The part of a session that its output needs. */
export type OutputOwner = {
  readonly server: ThreadContext;
  readonly kind: number;
  readonly totals: ClientTotals;
  /** The session's replies are discarded. */
  readonly isMuted: boolean;
  readonly phase: Phase;
  readonly bufferLimits: BufferLimits;
  readonly shown: { describe(unwritten: number): string };
  /** A long write has been made. */
  sent(bytes: number): void;
  onDrain(): void;
  destroy(): void;
};

export class SessionOutput implements HeldTarget {
  /** Too much output is pending for the session to continue. */
  isPaused = false;
  private readonly owner: OutputOwner;
  private readonly link: Link;
  private readonly watch: OutputWatch = new OutputWatch();
  private lastUnsent = 0;
  /** The bytes of push messages since the output was last empty. */
  private pushedBytes = 0;
  /** The link was ended within a turn, whose remaining replies are dropped. */
  private hasEndedEarly = false;
  private readonly held: HeldReplies;
  /** The number of this session's entries in `held`, and their bytes. */
  private heldCount = 0;
  private heldBytes = 0;
  /** Set once `heldBytes` exceeds SMALL_BYTES, and cleared when all held output is sent. */
  private holdsMuch = false;
  /**
   * The event that the next reply waits for: the journal's commit, if the session has written since
   * its last reply.
   */
  awaited: Awaited = "nothing";

  constructor(owner: OutputOwner, link: Link, held: HeldReplies) {
    this.owner = owner;
    this.link = link;
    this.held = held;
  }

  /** Bytes that the kernel does not have yet. */
  get pending(): number {
    return this.link.pending() + this.heldBytes;
  }

  /**
   * The output that counts as client memory: `pending`, except for short replies that will be sent
   * soon. Those wait for the journal (as for most writes) or are in transit (as always with TLS).
   */
  get countedBytes(): number {
    if (this.holdsMuch) return this.pending;
    const { link } = this;
    const bytes = link.pending();
    return bytes > 0 && bytes <= SMALL_BYTES && link.inTransit?.() === bytes ? 0 : bytes;
  }

  /** Much output is pending, and most of it is push messages. */
  get hasMessagesPending(): boolean {
    if (this.pushedBytes <= SMALL_BYTES) return false;
    const { pending } = this;
    return pending > SMALL_BYTES && 2 * this.pushedBytes > pending;
  }

  drained(): void {
    if (this.pushedBytes > 0 && this.pending === 0) this.pushedBytes = 0;
  }

  /** Some output waits for the journal. */
  get isHolding(): boolean {
    return this.heldCount > 0;
  }

  private get isGone(): boolean {
    return this.isClosed || this.owner.phase === "linkGone" || this.hasEndedEarly;
  }

  private get isClosed(): boolean {
    return this.owner.phase === "closed";
  }

  /** This client's output limit. As in Redis, the link to a primary counts as a normal client. */
  private get limit(): OutputLimit {
    const { kind, server } = this.owner;
    const { config } = server;
    if (kind === CLASS_PUBSUB) return config.pubsubLimit;
    return kind === CLASS_REPLICA ? config.replicaLimit : config.normalLimit;
  }

  get hardLimitBytes(): number {
    return this.limit.hardBytes || REPLY_BYTES_MAX;
  }

  /** Bounds the replies of the turn. Output that is not sent yet counts toward the limit. */
  limitReply(): void {
    const { hardBytes } = this.limit;
    const isFree = hardBytes === 0 || this.owner.isMuted;
    const rest = isFree ? REPLY_BYTES_MAX : hardBytes - this.pending;
    this.owner.server.reply.limit = Math.min(Math.max(rest, UNCOUNTED_BYTES), REPLY_BYTES_MAX);
  }

  /** Writes the turn's replies. True if the session must stop until its output has drained. */
  flush(): boolean {
    const { link, owner } = this;
    const { server } = owner;
    const { reply, store } = server;
    if (store.needsCommit) {
      store.needsCommit = false;
      if (this.awaited !== "commands in flight")
        this.awaited = this.held.isBehind ? "changes" : "nothing";
    }
    if (server.groups !== null) this.checkLease(server.groups);
    if (this.isGone) {
      reply.discard();
      return this.isClosed;
    }
    if (reply.isOverflown || reply.length + reply.sharedBytes > reply.limit) {
      const bytes = reply.length + reply.sharedBytes;
      reply.discard();
      this.closeOverLimit(bytes);
      return true;
    }
    if (reply.length === 0) return this.isPaused;
    this.countWrite(reply.length + reply.sharedBytes);
    if (this.awaited !== "nothing" || this.heldCount > 0) {
      this.holdReply(reply);
    } else if (reply.shared.length > 0) {
      this.takePieces(reply)();
    } else if (link.write(reply.buffer, 0, reply.length)) {
      reply.length = 0;
    } else {
      // The link keeps the whole buffer, however little of it is filled.
      store.budget.allocated(reply.buffer.length - reply.length);
      reply.renew();
    }
    const { pending } = this;
    if (pending > 0) this.check(pending);
    if (!this.isClosed) this.limitReply();
    return this.isPaused || this.isClosed;
  }

  /**
   * In a quorum, the replies to all writes of this turn need the short lease, even if nothing has
   * changed: a successor may have other data. Without it they wait for a commit, which checks the
   * lease again. With `min-sync-replicas`, both leases are the same.
   */
  private checkLease(groups: GroupMap): void {
    const { commitPoint, syncGuard } = this.owner.server;
    const isAsync = syncGuard.needed === 0;
    if (isAsync && groups.awaitsRenewal) {
      commitPoint?.addEmptyEntry();
      this.awaited = "changes";
    }
    // This comes last: the journal closes the clients of a loss only if it sees their entries.
    if (groups.takeLapse(isAsync)) this.abandon();
  }

  protected countWrite(bytes: number): void {
    const { owner } = this;
    owner.server.stats.add(NET_OUTPUT, bytes);
    owner.server.stats.add(WRITES, 1);
    owner.totals[1] += bytes;
    if (bytes > SMALL_BYTES) owner.sent(bytes);
  }

  /** Empties the reply, and returns a function that sends its contents. */
  private takePieces(reply: Reply): () => void {
    const { link } = this;
    const isLong = reply.length > 2 * LARGE_BYTES;
    const buffer = isLong
      ? reply.buffer.subarray(0, reply.length)
      : reply.buffer.slice(0, reply.length);
    const shared = reply.shared.splice(0);
    if (isLong) reply.renew();
    reply.length = 0;
    reply.sharedBytes = 0;
    return () => {
      if (this.isGone) {
        for (const piece of shared) piece.done();
        return;
      }
      let from = 0;
      for (const piece of shared) {
        link.write(buffer, from, piece.before);
        link.writeShared(piece.source.subarray(piece.start, piece.end), piece.done);
        from = piece.before;
      }
      link.write(buffer, from, buffer.length);
    };
  }

  private holdReply(reply: Reply): void {
    const { awaited, held } = this;
    const bytes = reply.length + reply.sharedBytes;
    this.awaited = "nothing";
    this.countHeld(bytes);
    if (reply.shared.length > 0 || bytes > 2 * LARGE_BYTES) {
      held.holdCall(this, awaited, bytes, this.takePieces(reply));
      return;
    }
    held.hold(this, awaited, reply.buffer, 0, bytes);
    reply.length = 0;
  }

  private countHeld(bytes: number): void {
    this.heldCount++;
    this.heldBytes += bytes;
    this.holdsMuch ||= this.heldBytes > SMALL_BYTES;
  }

  sendHeld(bytes: Uint8Array, start: number, end: number): boolean {
    return this.isGone || this.link.write(bytes, start, end);
  }

  released(bytes: number): boolean {
    this.heldBytes -= bytes;
    if (--this.heldCount > 0) return false;
    const wasCounted = this.holdsMuch;
    this.holdsMuch = false;
    return wasCounted || this.isPaused;
  }

  goOn(): void {
    if (this.pending === 0) this.owner.onDrain();
  }

  abandon(): boolean {
    const wasOpen = !this.isClosed;
    if (wasOpen) this.link.unconfirmed?.();
    this.owner.destroy();
    return wasOpen;
  }

  /** Call when push messages are written into the reply, so that it is held as they would be. */
  carriesMessages(): void {
    const awaited = this.held.awaitedByMessages;
    if (awaited !== "nothing") this.awaited = awaited;
  }

  /** Sends bytes that never change, after all output so far. */
  sendLast(bytes: Uint8Array): void {
    if (this.heldCount > 0) this.holdPush("nothing", bytes, 0, bytes.length);
    else this.sendHeld(bytes, 0, bytes.length);
  }

  /** Closes the link after all output. */
  end(): void {
    if (this.heldCount === 0) {
      this.link.end();
      return;
    }
    this.countHeld(0);
    this.held.holdCall(this, "nothing", 0, () => this.isClosed || this.link.end());
  }

  /**
   * Sends the turn's first `mark` bytes and then `last`, and closes the link. False if earlier
   * output must go first.
   */
  endEarly(mark: number, last: Uint8Array): boolean {
    const { link } = this;
    const { reply } = this.owner.server;
    const isBehind = link.pending() > (link.inTransit?.() ?? 0);
    if (isBehind || this.isHolding || this.awaited !== "nothing" || reply.shared.length > 0)
      return false;
    const bytes = new Uint8Array(mark + last.length);
    bytes.set(reply.buffer.subarray(0, mark));
    bytes.set(last, mark);
    link.write(bytes, 0, bytes.length);
    link.end();
    this.hasEndedEarly = true;
    return true;
  }

  /** Sends a push message. True if `bytes` may be reused at once; otherwise the link owns them. */
  push(bytes: Uint8Array, start: number, end: number): boolean {
    const { link } = this;
    this.countWrite(end - start);
    const awaited = this.held.awaitedByMessages;
    const isHeld = this.heldCount > 0 || awaited !== "nothing";
    const isFree = isHeld
      ? this.holdPush(awaited, bytes, start, end)
      : link.write(bytes, start, end);
    const { pending } = this;
    this.pushedBytes = pending === 0 ? 0 : this.pushedBytes + end - start;
    if (pending > REPLY_BYTES_MAX) this.closeOverLimit();
    else if (pending > 0) this.check(pending);
    return isFree;
  }

  /**
   * Holds a push message, and returns true if it was copied. A long message that fills its array is
   * not copied, since all its receivers share that array.
   */
  private holdPush(awaited: Awaited, bytes: Uint8Array, start: number, end: number): boolean {
    const length = end - start;
    const isCopied = length <= SHORT_BYTES || length < bytes.length;
    this.countHeld(length);
    if (isCopied) this.held.hold(this, awaited, bytes, start, end);
    else this.held.holdCall(this, awaited, length, this.sendHeld.bind(this, bytes, start, end));
    return isCopied;
  }

  private check(pending: number): void {
    const now = this.owner.server.store.clock.unixMs;
    if (this.watch.isOver(this.limit, pending, now)) this.closeOverLimit();
    else if (pending > this.owner.bufferLimits.outputBytes) this.isPaused = true;
  }

  closeOverLimit(unwritten = 0): void {
    const { owner } = this;
    owner.server.stats.add(OUTPUT_LIMIT, 1);
    owner.server.log(
      "warning",
      `Client ${owner.shown.describe(unwritten)} scheduled to be closed ASAP ` +
        "for overcoming of output buffer limits.",
    );
    owner.destroy();
  }

  /**
   * Applies the limits to inactive clients too. True if the client has read since the last call.
   */
  everySecond(): boolean {
    const pending = this.link.pending();
    if (pending === 0) return false;
    const unsent = this.link.unsent();
    const isTaking = unsent < this.lastUnsent;
    this.lastUnsent = unsent;
    this.check(pending);
    return isTaking;
  }
}
