/** Counts one thread's calls, refusals and errors. A turn's totals are published at its end. */
import { type Command, LOCKS_QUEUED } from "../../commands/core/command.ts";
import type { Work } from "../../memory/work.ts";
import { statIndex } from "../../observe/counters.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import type { DispatchLocks } from "./shard-locks.ts";

const COMMANDS = statIndex("commands_processed");
const KEYED_LOCAL = statIndex("keyed_commands_local");
const ACQUISITIONS = statIndex("lock_acquisitions");
const ERRORS = statIndex("error_replies");
const BYTES_COPIED_MAX = statIndex("work_bytes_copied_max");
const ENTRIES_MOVED_MAX = statIndex("work_entries_moved_max");
const ELEMENTS_VISITED_MAX = statIndex("work_elements_visited_max");

export class CallCounts {
  commandsRun = 0;
  keyedRun = 0;
  /**
   * The last EXEC has run its commands, so the errors in its reply belong to them and are already
   * counted.
   */
  hasRunQueue = false;
  /** The current request was refused before it ran. */
  private wasRefused = false;
  private readonly context: ThreadContext;
  private readonly locks: DispatchLocks;
  private readonly work: Work;
  /** See `CallTimes.estimates`. */
  private readonly estimates: Float64Array;

  constructor(context: ThreadContext, locks: DispatchLocks, estimates: Float64Array) {
    this.estimates = estimates;
    this.context = context;
    this.locks = locks;
    this.work = context.store.heap.work;
  }

  /** Counts a command as refused, and writes why. */
  refuse(command: Command | null, reply: Reply, text: string): void {
    reply.error(text);
    this.countErrors(1, reply);
    this.wasRefused = true;
    if (command !== null) this.context.commandStats.rejected(command.id);
  }

  /** Like `refuse`, but use this when `ran` will not be called for the command afterwards. */
  refuseNested(command: Command | null, reply: Reply, text: string): void {
    this.refuse(command, reply, text);
    this.wasRefused = false;
  }

  /** Counts a call; false if it was refused before it ran. */
  ran(command: Command, errors: number, reply: Reply = this.context.reply): boolean {
    if (errors !== 0 && !(this.hasRunQueue && command.locks === LOCKS_QUEUED)) {
      if (this.wasRefused) {
        // Already counted as rejected, so it does not count as a call.
        this.wasRefused = false;
        return false;
      }
      this.countErrors(errors, reply);
      this.context.commandStats.failed(command.id);
    }
    if (this.work.isUsed) this.work.settle(command.isBounded);
    this.commandsRun++;
    this.context.commandStats.called(command.id, this.estimates[command.id]!);
    return true;
  }

  /** Counts error replies under the code of the last one. */
  private countErrors(errors: number, reply: Reply): void {
    const { stats } = this.context;
    stats.add(ERRORS, errors);
    stats.addErrors(reply.lastErrorCode, errors);
  }

  /** Adds the turn's counts to its session's statistics rows. Returns the number of calls. */
  publish(): number {
    const { stats } = this.context;
    const { commandsRun } = this;
    stats.add(COMMANDS, this.commandsRun);
    stats.add(KEYED_LOCAL, this.keyedRun);
    stats.add(ACQUISITIONS, this.locks.taken);
    this.publishWork();
    this.commandsRun = 0;
    this.keyedRun = 0;
    this.locks.taken = 0;
    return commandsRun;
  }

  /** Publishes the most work done under one lock. */
  publishWork(): void {
    const { context, work } = this;
    const { stats } = context;
    stats.max(BYTES_COPIED_MAX, work.bytesCopiedMax);
    stats.max(ENTRIES_MOVED_MAX, work.entriesMovedMax);
    stats.max(ELEMENTS_VISITED_MAX, work.elementsVisitedMax);
    work.clear();
  }
}
