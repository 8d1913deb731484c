/**
 * Replies that wait for the journal. A write is acknowledged only once it is committed: once the
 * append-only file and the replicas' sockets have it (see `journal/journal.ts`).
 *
 * A thread collects such replies during a turn of its event loop, asks for one commit at the end of
 * the turn, and sends them in the order in which they came. Their bytes share one buffer and their
 * entries are used again, so holding a short reply allocates nothing.
 */

import type { CommitPoint } from "../commit-point.ts";
import type { ThreadContext } from "../context.ts";
import { LOG_FAILS } from "../dispatch/gate.ts";

/** Longer replies get a buffer of their own. */
const SHORT_BYTES = 16384;
const FIRST_BYTES: number = 4 * SHORT_BYTES;
/** Up to this length a loop copies faster than `set`, which needs a new view. */
const LOOPED_BYTES = 128;
/** More entries than this are not kept for later turns. */
const KEPT_ENTRIES = 4096;
/** How long replies wait for an append-only file that cannot be written: for one more try. */
const FAILING_LOG_MS = 2000;

/** The output of a session. */
export type HeldTarget = {
  /** True if the buffer may be used again at once. */
  sendHeld(bytes: Uint8Array, length: number): boolean;
  /** An entry of so many bytes was sent. True if the session was paused and needs `goOn`. */
  released(bytes: number): boolean;
  goOn(): void;
  /** Closes the connection: the client cannot be told whether its write will last. */
  abandon(): void;
};

class Entry {
  target: HeldTarget | null = null;
  /** Null if it only waits for the entries before it. */
  point: CommitPoint | null = null;
  place = 0;
  length = 0;
  /** Null if its bytes are the next in the shared buffer. */
  send: (() => void) | null = null;
}

export class HeldReplies {
  private readonly context: ThreadContext;
  private readonly soon: (run: () => void) => void;
  /** The first `count` are in use. */
  private readonly entries: Entry[] = [];
  private count = 0;
  private bytes: Uint8Array = new Uint8Array(0);
  private length = 0;
  /** A reply is written from here, where a link can keep it. */
  private outgoing: Uint8Array | null = null;
  private isCommitDue = false;
  /** Since when replies wait for a failing file; -1 while none do. */
  private failingSinceMs = -1;

  constructor(context: ThreadContext, soon: (run: () => void) => void) {
    this.context = context;
    this.soon = soon;
  }

  /** Copies bytes `start..end`, to be sent after all changes so far are committed if `isWrite`. */
  hold(target: HeldTarget, isWrite: boolean, source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length > SHORT_BYTES) {
      const own = new Uint8Array(source.subarray(start, end));
      this.add(target, isWrite, length, () => void target.sendHeld(own, length));
      return;
    }
    if (this.length + length > this.bytes.length) {
      const bigger = new Uint8Array(Math.max(2 * this.bytes.length, FIRST_BYTES));
      bigger.set(this.bytes);
      this.bytes = bigger;
    }
    copy(this.bytes, this.length, source, start, length);
    this.length += length;
    this.add(target, isWrite, length, null);
  }

  /** Like `hold`, for output of so many bytes that a function sends. */
  holdCall(target: HeldTarget, isWrite: boolean, length: number, send: () => void): void {
    this.add(target, isWrite, length, send);
  }

  private add(target: HeldTarget, isWrite: boolean, length: number, send: Entry["send"]): void {
    const { entries } = this;
    if (this.count === entries.length) entries.push(new Entry());
    const entry = entries[this.count++]!;
    entry.target = target;
    entry.point = isWrite ? this.context.commitPoint : null;
    entry.place = entry.point === null ? 0 : entry.point.tail;
    entry.length = length;
    entry.send = send;
    this.commitSoon();
  }

  private commitSoon(): void {
    if (this.isCommitDue) return;
    this.isCommitDue = true;
    this.soon(this.endOfTurn);
  }

  private readonly endOfTurn = (): void => {
    this.isCommitDue = false;
    this.commit();
  };

  /** Asks the journal to commit what the replies wait for, and sends those that may go. */
  commit(): void {
    let last = this.count - 1;
    while (last >= 0 && this.entries[last]!.point === null) last--;
    const entry = last < 0 ? null : this.entries[last]!;
    entry?.point?.request(entry.place, false);
    this.release();
  }

  /** The journal may have committed more. */
  rung(): void {
    if (this.count === 0) return;
    this.release();
    if (this.count > 0) this.commitSoon();
  }

  /** Sends the replies whose writes are committed. It runs no command, so a script may call it. */
  release(): void {
    const { entries } = this;
    let sent = 0;
    let at = 0;
    for (; sent < this.count; sent++) {
      const entry = entries[sent]!;
      if (entry.point !== null && !entry.point.isCommitted(entry.place)) break;
      at = this.send(entry, at);
    }
    if (sent > 0) this.dropFirst(sent, at);
  }

  /** `at` is where the next bytes in the shared buffer are, before and after. */
  private send(entry: Entry, at: number): number {
    const { length, send } = entry;
    const target = entry.target!;
    entry.target = null;
    entry.point = null;
    entry.send = null;
    if (send === null) {
      this.outgoing ??= new Uint8Array(SHORT_BYTES);
      copy(this.outgoing, 0, this.bytes, at, length);
      if (!target.sendHeld(this.outgoing, length)) this.outgoing = null;
    } else {
      send();
    }
    if (target.released(length)) this.soon(() => target.goOn());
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

  /** Many times a second. */
  tick(): void {
    if (this.count === 0) {
      if (this.entries.length > KEPT_ENTRIES) this.entries.length = 0;
      if (this.bytes.length > FIRST_BYTES) this.bytes = new Uint8Array(0);
      return;
    }
    this.commit();
    const { gate, store } = this.context;
    const nowMs = store.clock.monotonicMs();
    if (this.count === 0 || (gate.reasons & LOG_FAILS) === 0) this.failingSinceMs = -1;
    else if (this.failingSinceMs < 0) this.failingSinceMs = nowMs;
    else if (nowMs - this.failingSinceMs >= FAILING_LOG_MS) this.abandonAll();
  }

  /**
   * An error would say that the write did not happen, and waiting on would keep the client from its
   * reads. On a new connection it can read, and its writes get -MISCONF.
   */
  private abandonAll(): void {
    this.context.log("warning", "Closing the clients whose writes the AOF file cannot take.");
    for (const entry of this.entries.slice(0, this.count)) {
      entry.point = null;
      entry.target!.abandon();
    }
    this.release();
  }
}

function copy(to: Uint8Array, at: number, from: Uint8Array, start: number, length: number): void {
  if (length > LOOPED_BYTES) to.set(from.subarray(start, start + length), at);
  else for (let i = 0; i < length; i++) to[at + i] = from[start + i]!;
}
