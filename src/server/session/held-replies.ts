/**
 * Replies that wait for the journal. A write is acknowledged only once it is committed: once the
 * append-only file and the replicas' sockets have it (see `journal/log/commit.ts`).
 *
 * A thread collects such replies during a turn of its event loop, asks for one commit at the end of
 * the turn, and sends them in the order in which they came. The replies share one buffer and their
 * entries are reused, so holding a short reply allocates nothing.
 *
 * With `min-sync-replicas`, messages wait here too. A message may arrive while the command that
 * caused it still runs on another thread, so the message gets its journal position (`place`) only
 * once the commands in flight have ended.
 */

import { copyLong } from "../../base/bytes.ts";
import { statIndex } from "../../observe/counters.ts";
import type { CommitPoint } from "../commit-point.ts";
import type { ThreadContext } from "../context.ts";
import { LOG_FAILS } from "../dispatch/gate.ts";

/** Longer replies get a buffer of their own. */
export const SHORT_BYTES = 16384;
const FIRST_BYTES: number = 4 * SHORT_BYTES;
/** The entry pool is freed when idle if it has grown beyond this size. */
const KEPT_ENTRIES = 4096;
/** With at least this many replies, a commit that needs an fsync waits one more turn. */
const GROUP_MIN = 4;
/** How long replies wait for a failing file or missing replicas: long enough for one retry. */
const FAILING_MS = 2000;

const SYNC_WAITS = statIndex("sync_waits");
const SYNC_WAIT_USEC = statIndex("sync_wait_usec");
const SYNC_CLOSED = statIndex("sync_disconnections");

/** The event that held output waits for. It always waits for earlier output too. */
export type Awaited = "nothing" | "changes" | "commands in flight";

export type HeldHost = {
  soon(run: () => void): void;
  atEndOfTurn(run: () => void): void;
  afterInFlightWrites(next: () => void): void;
};

/** The output of a session. */
export type HeldTarget = {
  /** True if the buffer may be used again at once. */
  sendHeld(bytes: Uint8Array, start: number, end: number): boolean;
  /** Called after a held reply of `bytes` was sent. Returns true to request a call of `goOn`. */
  released(bytes: number): boolean;
  goOn(): void;
  /**
   * Closes the connection, since the client cannot be told whether its write will last. Returns
   * false if the connection was already closed.
   */
  abandon(): boolean;
};

class Entry {
  target: HeldTarget | null = null;
  /** Null if the entry waits only for the entries before it. */
  point: CommitPoint | null = null;
  place = 0;
  /**
   * For a message: the number of the barrier that waits for the commands in flight. `place` is set
   * once that barrier has passed. 0 if `place` is already set.
   */
  barrier = 0;
  /** When the entry began to wait for replicas; -1 if it does not wait for them. */
  sinceMs = -1;
  length = 0;
  /** Null if the entry's bytes are the next ones in the shared buffer. */
  send: (() => void) | null = null;
}

export class HeldReplies {
  private readonly context: ThreadContext;
  private readonly host: HeldHost;
  /** The first `count` are in use. */
  private readonly entries: Entry[] = [];
  private count = 0;
  private bytes: Uint8Array = new Uint8Array(0);
  private length = 0;
  /** `deferred`: the commit was put off in the last turn, and happens after this one. */
  private nextCommit: "none" | "due" | "deferred" = "none";
  /** When replies began waiting for a failing file or missing replicas; -1 if none are. */
  private failingSinceMs = -1;
  /**
   * Sequence numbers of barriers: the latest requested, the latest started and the latest passed.
   */
  private wantedBarrier = 0;
  private begunBarrier = 0;
  private passedBarrier = 0;
  /** When the first entry of this turn was held. */
  private turnMs = 0;

  constructor(context: ThreadContext, host: HeldHost) {
    this.context = context;
    this.host = host;
  }

  /** True if some changes may be uncommitted, so a reply that depends on them must be held. */
  get isBehind(): boolean {
    const point = this.context.commitPoint;
    if (point === null) return false;
    // If a commit is due anyway, holding the reply is cheaper than the atomic reads of a check.
    return this.isCommitDue || !point.isCommitted(point.tail) || point.hasAbandoned;
  }

  /** The journal position that the oldest held reply waits for, or null. */
  get awaitedPlace(): number | null {
    if (this.count === 0) return null;
    const { place, point } = this.entries[0]!;
    return point === null || point.isCommitted(place) ? null : place;
  }

  /** The event that a push message must wait for. */
  get awaitedByMessages(): Awaited {
    const { commitPoint: point, syncGuard, threads } = this.context;
    if (point === null || syncGuard.needed === 0) return "nothing";
    if (syncGuard.isOn && threads > 1) return "commands in flight";
    return point.isSlotCommitted(-1) && !point.hasAbandoned ? "nothing" : "changes";
  }

  /** Copies bytes `start..end`, and sends them once the `awaited` changes are committed. */
  hold(target: HeldTarget, awaited: Awaited, source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length > SHORT_BYTES) {
      const own = new Uint8Array(source.subarray(start, end));
      this.add(target, awaited, length, () => void target.sendHeld(own, 0, length));
      return;
    }
    if (this.length + length > this.bytes.length) {
      const bigger = new Uint8Array(Math.max(2 * this.bytes.length, FIRST_BYTES));
      bigger.set(this.bytes);
      this.bytes = bigger;
    }
    copyLong(this.bytes, this.length, source, start, length);
    this.length += length;
    this.add(target, awaited, length, null);
  }

  /** Like `hold`, for `length` bytes of output that `send` writes. */
  holdCall(target: HeldTarget, awaited: Awaited, length: number, send: () => void): void {
    this.add(target, awaited, length, send);
  }

  private add(target: HeldTarget, awaited: Awaited, length: number, send: Entry["send"]): void {
    const { context, entries } = this;
    if (this.count === entries.length) entries.push(new Entry());
    const entry = entries[this.count++]!;
    entry.target = target;
    entry.point = awaited === "nothing" ? null : context.commitPoint;
    entry.place = entry.point === null ? 0 : entry.point.tail;
    entry.barrier = 0;
    entry.sinceMs = -1;
    entry.length = length;
    entry.send = send;
    if (context.syncGuard.isOn) this.awaitReplicas(entry, awaited);
    this.commitSoon();
  }

  private awaitReplicas(entry: Entry, awaited: Awaited): void {
    if (!this.isCommitDue || this.turnMs === 0)
      this.turnMs = this.context.store.clock.monotonicMs();
    if (entry.point === null) return;
    if (awaited === "changes") {
      entry.sinceMs = this.turnMs;
      return;
    }
    this.wantedBarrier = this.begunBarrier + 1;
    entry.barrier = this.wantedBarrier;
  }

  private passBarrier(): void {
    const number = ++this.begunBarrier;
    this.host.afterInFlightWrites(() => {
      this.passedBarrier = number;
      for (let i = 0; i < this.count; i++) {
        const entry = this.entries[i]!;
        if (entry.barrier !== number) continue;
        entry.barrier = 0;
        entry.place = entry.point?.lastChange ?? 0;
      }
      this.commitSoon();
    });
  }

  private commitSoon(): void {
    if (this.isCommitDue) return;
    this.nextCommit = "due";
    // With an fsync, it pays to wait for the other sockets that are ready.
    if (this.needsSync) this.host.soon(this.endOfTurn);
    else this.host.atEndOfTurn(this.endOfTurn);
  }

  private get isCommitDue(): boolean {
    return this.nextCommit !== "none";
  }

  private get needsSync(): boolean {
    const { config } = this.context;
    return config.appendFsync === "always" && config.appendOnly;
  }

  private readonly endOfTurn = (): void => {
    // Requests that have arrived during this turn could share its fsync.
    if (this.nextCommit === "due" && this.count >= GROUP_MIN && this.needsSync) {
      this.nextCommit = "deferred";
      this.host.soon(this.endOfTurn);
      return;
    }
    this.nextCommit = "none";
    this.turnMs = 0;
    if (this.wantedBarrier > this.begunBarrier && this.passedBarrier === this.begunBarrier) {
      this.passBarrier();
    }
    this.commit();
  };

  /** Asks the journal to commit the awaited changes, and sends the replies that are ready. */
  commit(): void {
    let last = this.count - 1;
    while (last >= 0 && this.entries[last]!.point === null) last--;
    const entry = last < 0 ? null : this.entries[last]!;
    // With `min-sync-replicas`, messages make the positions unordered, so commit up to the tail.
    const isSync = this.context.syncGuard.isOn;
    entry?.point?.request(isSync ? entry.point.tail : entry.place, false);
    this.release();
  }

  /** The journal may have committed more. */
  woken(): void {
    if (this.count === 0) return;
    this.release();
    if (this.count > 0) this.commitSoon();
  }

  /** Sends the replies whose writes are committed. It runs no command, so a script may call it. */
  release(): void {
    const { entries } = this;
    const { commitPoint } = this.context;
    let sent = 0;
    let at = 0;
    let nowMs = -1;
    const settled = this.settledCount();
    for (; sent < this.count; sent++) {
      const entry = entries[sent]!;
      const { point } = entry;
      if (point !== null && (sent >= settled || point !== commitPoint)) {
        if (entry.barrier !== 0 || !point.isCommitted(entry.place)) break;
        if (point.hasAbandoned) this.closeUnconfirmed(entry);
      }
      if (entry.sinceMs >= 0) {
        const { stats, store } = this.context;
        if (nowMs < 0) nowMs = store.clock.monotonicMs();
        stats.add(SYNC_WAITS, 1);
        stats.add(SYNC_WAIT_USEC, Math.round((nowMs - entry.sinceMs) * 1000));
      }
      at = this.send(entry, at);
    }
    if (sent > 0) this.dropFirst(sent, at);
  }

  /** How many entries need no commit check: all if the journal is fully committed, else 0. */
  private settledCount(): number {
    const { commitPoint: point } = this.context;
    if (point === null || this.passedBarrier !== this.wantedBarrier) return 0;
    return point.isCommitted(point.tail) && !point.hasAbandoned ? this.count : 0;
  }

  private closeUnconfirmed(entry: Entry): void {
    const { stats, syncGuard } = this.context;
    entry.point = null;
    if (entry.target!.abandon() && syncGuard.needed > 0) stats.add(SYNC_CLOSED, 1);
  }

  /** `at` is the current offset in the shared buffer. Returns the next one. */
  private send(entry: Entry, at: number): number {
    const { length, send } = entry;
    const target = entry.target!;
    entry.target = null;
    entry.point = null;
    entry.send = null;
    if (send === null) {
      // If the link keeps our buffer, continue in a copy, so that its bytes are not overwritten.
      if (!target.sendHeld(this.bytes, at, at + length)) this.bytes = this.bytes.slice();
    } else {
      send();
    }
    if (target.released(length)) this.host.soon(() => target.goOn());
    return send === null ? at + length : at;
  }

  private dropFirst(sent: number, bytes: number): void {
    const { entries } = this;
    for (let from = sent; from < this.count; from++) {
      const free = entries[from - sent]!;
      entries[from - sent] = entries[from]!;
      entries[from] = free;
    }
    this.count -= sent;
    if (bytes < this.length) this.bytes.copyWithin(0, bytes, this.length);
    this.length -= bytes;
    this.failingSinceMs = -1;
  }

  /** Called many times a second. */
  tick(): void {
    const { commitPoint, gate, store, syncGuard } = this.context;
    if (commitPoint?.hasAbandoned && this.count > 0) this.abandonAll("a new primary may lack");
    commitPoint?.tick();
    if (this.count === 0) {
      if (this.entries.length > KEPT_ENTRIES) this.entries.length = 0;
      if (this.bytes.length > FIRST_BYTES) this.bytes = new Uint8Array(0);
      return;
    }
    this.commit();
    const nowMs = store.clock.monotonicMs();
    const logFails = (gate.reasons & LOG_FAILS) !== 0;
    if (this.count === 0 || !(logFails || syncGuard.lacksReplicas)) this.failingSinceMs = -1;
    else if (this.failingSinceMs < 0) this.failingSinceMs = nowMs;
    else if (nowMs - this.failingSinceMs >= FAILING_MS) {
      this.abandonAll(logFails ? "the AOF file cannot take" : "too few replicas have confirmed");
    }
  }

  /**
   * Disconnects all clients with held replies. An error reply would wrongly imply that the write
   * did not happen, and waiting longer would block their reads. After reconnecting they can read,
   * and their writes get -MISCONF or -NOREPLICAS.
   */
  abandonAll(why: string): void {
    this.context.log("warning", `Closing the clients whose writes ${why}.`);
    for (const entry of this.entries.slice(0, this.count)) this.closeUnconfirmed(entry);
    this.release();
  }
}
