/**
 * Publishes here what clients have published on the members whose scopes this one follows.
 *
 * Every stream from a member carries all of that member's messages, since any of them may end when
 * a scope moves. A message is known by its log's ID and its offset, so it is published once. It
 * waits until all those streams have passed it, so that a subscriber can read the earlier writes.
 */
import { latin1 } from "../../base/bytes.ts";
import { mark } from "../../base/mark.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { LogApplier } from "../../journal/replay/apply.ts";
import { ApplySession } from "../../journal/replay/apply-session.ts";

const LF = 10;
/** The longest that a stalled stream delays the messages that another has brought. */
const WAIT_MS = 1000;
/** Each start of a member begins a log. A stream that lags may still read an earlier one. */
const LOGS_MAX = 64;

/** A command that has yet to run, from `start` to `end` in its frame. */
type Message = {
  readonly id: string;
  readonly offset: number;
  readonly dueMs: number;
  readonly frame: Uint8Array;
  start: number;
  readonly end: number;
};

/** The messages of one member. */
export class ScopeMessages {
  private readonly parts: JournalDeps;
  private readonly leastOffsetIn: (id: string) => number;
  private applier: LogApplier;
  /** The offset of the last message taken from each of the member's logs, by its ID. */
  private readonly offsets: Map<string, number> = new Map();
  private readonly waiting: Message[] = [];

  /** `leastOffsetIn` gives the offset of the slowest stream from a log, or Infinity for none. */
  constructor(parts: JournalDeps, leastOffsetIn: (id: string) => number) {
    this.parts = parts;
    this.leastOffsetIn = leastOffsetIn;
    this.applier = this.newApplier();
  }

  private newApplier(): LogApplier {
    const { context, dispatcher } = this.parts;
    const session = new ApplySession(context, dispatcher);
    return new LogApplier({ dispatcher, session, mayDiffer: () => false, failed: () => {} });
  }

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  /** Takes the body of a +MESSAGES frame (filter.ts) from the log with this ID. */
  take(id: string, frame: Uint8Array): void {
    const { offsets } = this;
    const dueMs = this.nowMs + WAIT_MS;
    for (let at = 0; at < frame.length;) {
      const start = frame.indexOf(LF, at) + 1;
      const [offset = 0, bytes = 0] = latin1(frame, at, start).split(" ").map(Number);
      const end = start + bytes;
      if (!Number.isSafeInteger(end) || end <= start || end > frame.length) return;
      at = end;
      if (offset <= (offsets.get(id) ?? -1)) {
        mark("a second stream brings the same message");
        continue;
      }
      offsets.set(id, offset);
      if (offsets.size > LOGS_MAX) {
        mark("a follower forgets the messages of a member's oldest log");
        offsets.delete(offsets.keys().next().value!);
      }
      this.waiting.push({ id, offset, dueMs, frame, start, end });
    }
  }

  /** Publishes the messages that no stream holds back. Call when a stream advances, and on ticks. */
  publish(): void {
    const { waiting } = this;
    if (waiting.length === 0) return;
    const { nowMs } = this;
    let [id, reached, count] = ["", 0, 0];
    for (const message of waiting) {
      if (message.id !== id) [id, reached] = [message.id, this.leastOffsetIn(message.id)];
      if ((message.offset > reached && message.dueMs > nowMs) || !this.run(message)) break;
      count++;
    }
    waiting.splice(0, count);
  }

  /** False if the command must be tried again. One that fails, as for memory, is dropped. */
  private run(message: Message): boolean {
    const { applier } = this;
    const { end, frame } = message;
    message.start = applier.takeLive(frame, applier.viewOf(frame), message.start, end);
    if (applier.problem === "" && (applier.isStuck || message.start < end)) return false;
    if (applier.problem !== "" || !applier.isWhole) {
      applier.release();
      this.applier = this.newApplier();
    }
    return true;
  }
}
