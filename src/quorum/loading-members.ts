/**
 * The members that are loading their files or a full sync, or whose stream waits for a slow
 * command. Any of them may have the best copy, so an election waits for them, except for a member
 * that keeps crashing while it loads.
 */

import type { Clock } from "../env/env.ts";
import { wireOffset } from "../replication/rank.ts";
import { type GroupMessage, LOADING } from "./message.ts";

export const ATTEMPTS_MAX = 3;

type Load = { readonly heardMs: number; readonly beat: number; readonly attempts: number };

export class LoadingMembers {
  private readonly clock: Clock;
  private readonly downAfterMs: number;
  private readonly loads: Map<string, Load> = new Map();
  private beats = 0;

  constructor(clock: Clock, downAfterMs: number) {
    this.clock = clock;
    this.downAfterMs = downAfterMs;
  }

  /** What this member sends while it loads. */
  heartbeat(epoch: number): GroupMessage {
    const rank = { generation: 0, offset: this.beats++ };
    return { verb: "HB", epoch, answers: LOADING, rank, isEligible: false };
  }

  /** True if the message only says that its sender is loading. */
  heard(from: string, message: GroupMessage): boolean {
    if (message.verb !== "HB") return false;
    if (message.answers !== LOADING) {
      this.loads.delete(from);
      return false;
    }
    const last = this.loads.get(from);
    const beat = wireOffset(message.rank);
    const attempts = last === undefined ? 1 : last.attempts + Number(beat <= last.beat);
    this.loads.set(from, { heardMs: this.clock.monotonicMs(), beat, attempts });
    return true;
  }

  get awaited(): string[] {
    const sinceMs = this.clock.monotonicMs() - this.downAfterMs;
    return [...this.loads]
      .filter(([, { attempts, heardMs }]) => heardMs > sinceMs && attempts <= ATTEMPTS_MAX)
      .map(([id]) => id);
  }
}
