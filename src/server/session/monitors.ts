/**
 * MONITOR: sends every command from any thread to each monitoring session. A command emits its line
 * as an event to each thread that has monitors. The control log announces those threads, so any
 * command sent after MONITOR's reply is shown, on any connection.
 */
import type { Args } from "../../base/args.ts";
import type { Command } from "../../commands/core/command.ts";
import type { Session } from "../../commands/core/session.ts";
import { statIndex } from "../../observe/counters.ts";
import { type ClientEvents, EVENT_MONITOR } from "../../pubsub/client-events.ts";
import type { ThreadContext } from "../context.ts";
import { MonitorLine } from "./monitor-line.ts";

const NONE: readonly number[] = [];
const MESSAGES = statIndex("mailbox_messages");

/** A session that monitors. */
export type MonitorClient = {
  readonly ownerPort: number;
  readonly isMuted: boolean;
  queuePush(bytes: Uint8Array): void;
  /** Closes a monitor that has missed lines. */
  closeForLoss(): void;
};

export class Monitors {
  /** Some thread has a monitor. */
  isOn = false;
  private readonly context: ThreadContext;
  private readonly events: ClientEvents;
  /** Sessions of this thread. */
  private readonly sessions: Set<MonitorClient> = new Set();
  /** The number of monitors on each thread. */
  private readonly counts: Int32Array;
  private readonly line: MonitorLine = new MonitorLine();
  /** The line of the command that runs is too long. */
  private isTooLong = false;

  constructor(context: ThreadContext, events: ClientEvents) {
    this.context = context;
    this.events = events;
    this.counts = new Int32Array(context.threads);
    events.register(EVENT_MONITOR, {
      receive: (line) => {
        for (const session of this.sessions) if (!session.isMuted) session.queuePush(line);
      },
      lost: () => {
        for (const session of this.sessions) session.closeForLoss();
      },
    });
  }

  /** A command is about to run. */
  prepare(command: Command, args: Args): void {
    this.isTooLong = !this.line.words(args, command.spec.hidden?.(args) ?? NONE);
  }

  /** The prepared command has run. `caller` is shown in place of the address. */
  ran(session: Session, caller?: string): void {
    // RESET may have ended the last monitor.
    if (!this.isOn || session.isReplayingFile === true) return;
    const { context, counts, events } = this;
    const line = this.isTooLong ? null : this.finishLine(session, caller);
    for (let thread = 0; thread < counts.length; thread++) {
      if (counts[thread] === 0) continue;
      if (thread !== context.thread) context.stats.add(MESSAGES, 1);
      if (line === null) events.lose(thread, EVENT_MONITOR);
      else events.add(thread, EVENT_MONITOR, 0, line);
    }
  }

  private finishLine(session: Session, caller: string | undefined): Uint8Array {
    const { line } = this;
    const client = session.isUnix ? `unix:${session.server.config.unixsocket}` : session.remote;
    line.prefix(this.context.store.clock.unixUsec(), session.db, caller ?? client);
    const bytes = line.bytes.slice(line.start, line.end);
    line.shrink();
    return bytes;
  }

  join(session: MonitorClient): void {
    // The new monitor must not see earlier commands.
    this.events.take();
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

  /** Clears the monitor counts of threads that have ended. */
  forget(isGone: (thread: number) => boolean): void {
    for (const { thread } of this.all()) if (isGone(thread)) this.publish(thread, 0);
  }

  /** The threads that have monitors. */
  all(): { thread: number; sessions: number }[] {
    const found: { thread: number; sessions: number }[] = [];
    for (const [thread, sessions] of this.counts.entries()) {
      if (sessions > 0) found.push({ thread, sessions });
    }
    return found;
  }

  /** Applies a thread's monitor count from the control log. */
  count(thread: number, sessions: number): void {
    this.counts[thread] = sessions;
    this.isOn = this.counts.some((count) => count > 0);
  }
}
