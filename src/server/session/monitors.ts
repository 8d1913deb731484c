/**
 * MONITOR: every session that asked for it is sent each command that any thread runs, in the order
 * in which each connection ran its own.
 *
 * A thread collects the lines of a turn, sends them to its own sessions when the turn is over, and
 * posts them to the threads that have such sessions. How many each has, all are told by the control
 * log; so what is sent after MONITOR was answered is shown, on whatever connection it comes. A
 * session that is one itself sees its own commands after their replies.
 */
import type { Args } from "../../base/args.ts";
import type { Command } from "../../commands/command.ts";
import type { Session } from "../../commands/session.ts";
import { MAIL_MONITOR } from "../../memory/mail-kinds.ts";
import type { Mailboxes } from "../../memory/mailbox.ts";
import { statIndex } from "../../observe/counters.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import { MonitorLine } from "./monitor-line.ts";

/** What is collected is sent in the middle of a turn when it is this much. */
const SEND_BYTES = 65536;

const NONE: readonly number[] = [];
const MESSAGES = statIndex("mailbox_messages");

/** A session that monitors. */
export type MonitorClient = {
  readonly ownerPort: number;
  /** Sends lines that answer no request. True if the bytes may be used again at once. */
  push(bytes: Uint8Array, start: number, end: number): boolean;
  /** Closes it, because it has missed lines. */
  closeForLoss(): void;
};

export class Monitors {
  /** Somebody monitors, on whatever thread. */
  isOn = false;
  private readonly context: ThreadContext;
  private readonly mailboxes: Mailboxes;
  /** Sessions of this thread. */
  private readonly sessions: Set<MonitorClient> = new Set();
  /** Sessions of each thread. */
  private readonly counts: Int32Array;
  private readonly line: MonitorLine = new MonitorLine();
  private buffer: Uint8Array = new Uint8Array(SEND_BYTES);
  private length = 0;
  /** The line of the command that runs is too long. */
  private isTooLong = false;

  constructor(context: ThreadContext, mailboxes: Mailboxes) {
    this.context = context;
    this.mailboxes = mailboxes;
    this.counts = new Int32Array(context.threads);
    mailboxes.register(MAIL_MONITOR, {
      message: (_sender, bytes) => void this.show(null, bytes, bytes.length),
      lost: () => this.closeAll(),
    });
  }

  /** A command is about to run. */
  prepare(command: Command, args: Args): void {
    this.isTooLong = !this.line.words(args, command.spec.hidden?.(args) ?? NONE);
  }

  /** The command that was prepared has run; `caller` is shown where there would be an address. */
  ran(session: Session, caller?: string): void {
    const { line } = this;
    // RESET may have ended the last one.
    if (!this.isOn) return;
    if (this.isTooLong) {
      this.deliver(null, null);
      this.lose();
    } else {
      const client = session.isUnix ? `unix:${session.server.config.unixsocket}` : session.remote;
      line.prefix(this.context.store.clock.unixUsec(), session.db, caller ?? client);
      this.append(line.bytes.subarray(line.start, line.end));
      line.shrink();
      if (this.length >= SEND_BYTES && !session.isMonitoring) this.deliver(null, null);
    }
    this.context.countFor(session.ownerPort);
  }

  private append(bytes: Uint8Array): void {
    const needed = this.length + bytes.length;
    if (needed > this.buffer.length) {
      const bigger = new Uint8Array(Math.max(needed, SEND_BYTES));
      bigger.set(this.buffer.subarray(0, this.length));
      this.buffer = bigger;
    }
    this.buffer.set(bytes, this.length);
    this.length = needed;
  }

  /**
   * Sends what was collected. A session whose turn it is sees it after its reply, or not at all if
   * it is to see no replies.
   */
  deliver(runner: MonitorClient | null, reply: Reply | null): void {
    const { context, buffer, length } = this;
    if (length === 0) return;
    this.length = 0;
    for (let thread = 0; thread < this.counts.length; thread++) {
      if (thread === context.thread || this.counts[thread] === 0) continue;
      context.stats.add(MESSAGES, 1);
      this.mailboxes.post(thread, MAIL_MONITOR, buffer, length);
    }
    if (reply !== null) reply.raw(buffer.subarray(0, length));
    if (!this.show(runner, buffer, length)) this.buffer = new Uint8Array(SEND_BYTES);
    if (this.buffer.length > SEND_BYTES) this.buffer = new Uint8Array(SEND_BYTES);
    if (runner !== null) context.countFor(runner.ownerPort);
  }

  /** Shows lines to the sessions here. True if the buffer may be used again. */
  private show(runner: MonitorClient | null, bytes: Uint8Array, length: number): boolean {
    let isFree = true;
    for (const session of this.sessions) {
      if (session !== runner && !session.push(bytes, 0, length)) isFree = false;
    }
    return isFree;
  }

  /** Lines are missing: nobody here may go on as if they were not. */
  private closeAll(): void {
    for (const session of [...this.sessions]) session.closeForLoss();
  }

  private lose(): void {
    for (let thread = 0; thread < this.counts.length; thread++) {
      if (thread === this.context.thread || this.counts[thread] === 0) continue;
      this.mailboxes.postLoss(thread, MAIL_MONITOR);
    }
    this.closeAll();
  }

  join(session: MonitorClient): void {
    // What ran before is not for it.
    this.deliver(null, null);
    this.sessions.add(session);
    this.publish(this.context.thread, this.sessions.size);
    this.context.countFor(session.ownerPort);
  }

  leave(session: MonitorClient): void {
    if (!this.sessions.delete(session)) return;
    this.publish(this.context.thread, this.sessions.size);
  }

  private publish(thread: number, sessions: number): void {
    this.context.controlLog.publish({ kind: "monitors", thread, sessions });
  }

  /** Threads that are gone monitor nothing. */
  forget(isGone: (thread: number) => boolean): void {
    for (const { thread } of this.all()) if (isGone(thread)) this.publish(thread, 0);
  }

  /** The threads that have sessions that monitor. */
  all(): { thread: number; sessions: number }[] {
    const found: { thread: number; sessions: number }[] = [];
    for (const [thread, sessions] of this.counts.entries()) {
      if (sessions > 0) found.push({ thread, sessions });
    }
    return found;
  }

  /** The control log: so many sessions of a thread monitor. */
  count(thread: number, sessions: number): void {
    this.counts[thread] = sessions;
    this.isOn = this.counts.some((count) => count > 0);
    if (!this.isOn) this.length = 0;
  }
}
