/**
 * Sends the finished replies before a command that may be slow. Otherwise they would wait for that
 * command, since a turn's replies are written together.
 *
 * The flush is skipped if the same command last began within RECENT_MS: that call was quick, so
 * this one probably is too. This also keeps flushes rare. If the call is slow after all, the flush
 * happens when its reply grows long, or at a script's next time check.
 */
import type { Command } from "../../commands/core/command.ts";
import { FLAG_FAST, FLAG_SLOW_CLOCK } from "../../commands/core/flags.ts";
import type { Clock } from "../../env/env.ts";
import type { ThreadContext } from "../context.ts";

const RECENT_MS = 5;

export class EarlyFlush {
  private readonly clock: Clock;
  private readonly flush: () => void;
  /** When each command last began. */
  private readonly beganMs: Float64Array;

  constructor({ commands, reply, store }: ThreadContext, flush: () => void) {
    this.clock = store.clock;
    this.flush = flush;
    this.beganMs = new Float64Array(commands.list.length);
    reply.onLong = flush;
  }

  before({ flagBits, id }: Command): void {
    if ((flagBits & FLAG_FAST) !== 0) return;
    const { unixMs } = this.clock;
    if (unixMs - this.beganMs[id]! > RECENT_MS || (flagBits & FLAG_SLOW_CLOCK) !== 0) this.flush();
    this.beganMs[id] = unixMs;
  }
}
