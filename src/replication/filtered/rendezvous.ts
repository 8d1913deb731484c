/**
 * Each scope's stream applies a FLUSHDB, FLUSHALL or SWAPDB to its own keys, one key at a time. If
 * the streams that stop at the command cover all keys, one of them runs it on whole databases in
 * one step, and the others skip it. The result is the same either way, so no stream waits long.
 */
import { ALL_KEYS, type KeyChoice, NO_KEYS } from "../../keyspace/key-choice.ts";
import { choiceOf, coverAllKeys, type Filter, type Position } from "./filter.ts";

const WAIT_MS = 1000;

export type Stream = {
  readonly filter: Filter;
  /** The rendezvous of every stream on this server, including this one. */
  all(): readonly Rendezvous[];
  /** Null if the stream has no whole copy, or cannot advance. */
  position(): Position | null;
  nowMs(): number;
  /** Another stream has run the command that this one waits at. */
  wake(): void;
};

type Stop = { readonly offset: number; readonly sinceMs: number; hasRun: boolean };

/** One stream's side of the rendezvous. */
export class Rendezvous {
  /** The keys that the next command applies to, if it is a database-wide command. */
  choice: KeyChoice;
  private readonly own: KeyChoice;
  private readonly stream: Stream;
  private stop: Stop | null = null;
  /** The offset of the last database-wide command that this stream ran on just its own keys. */
  private aloneAt = -1;

  constructor(stream: Stream) {
    this.stream = stream;
    this.own = choiceOf(stream.filter);
    this.choice = this.own;
  }

  /** The next command is database-wide, and is at this offset of the source's log. */
  arrive(offset: number): void {
    this.stop = { offset, sinceMs: this.stream.nowMs(), hasRun: false };
  }

  /**
   * Whether the next command must wait for other streams to reach it. Call before each attempt to
   * run a command, since this also sets `choice`.
   */
  mustWait(): boolean {
    const { stop, stream } = this;
    if (stop === null) return false;
    this.choice = stop.hasRun ? NO_KEYS : this.own;
    if (stop.hasRun) return false;
    const expected = this.expectedAt(stop.offset);
    if (!expected.includes(this)) return false;
    if (!coverAllKeys(expected.map((one) => one.stream.filter))) return false;
    if (expected.some((one) => one.stop?.offset !== stop.offset))
      return stream.nowMs() - stop.sinceMs < WAIT_MS;
    this.choice = ALL_KEYS;
    return false;
  }

  /**
   * Returns the streams that are at this offset or likely to reach it soon. Excludes streams that
   * have not yet passed `aloneAt`.
   */
  private expectedAt(offset: number): Rendezvous[] {
    const id = this.stream.position()?.id;
    return this.stream.all().filter(({ aloneAt, stop, stream }) => {
      const position = stream.position();
      if (position === null || position.id !== id || aloneAt >= offset) return false;
      const reached = stop?.offset ?? position.offset;
      return reached > this.aloneAt && reached <= offset;
    });
  }

  /** A command has succeeded. */
  ran(): void {
    const { choice, stop } = this;
    if (stop === null) return;
    if (choice === this.own) this.aloneAt = stop.offset;
    for (const one of choice === ALL_KEYS ? this.expectedAt(stop.offset) : []) {
      one.stop!.hasRun = true;
      one.stream.wake();
    }
    this.stop = null;
    this.choice = this.own;
  }

  /**
   * Forgets all offsets. Call when the stream needs a new copy, which may come from another log.
   */
  reset(): void {
    this.stop = null;
    this.choice = this.own;
    this.aloneAt = -1;
  }
}
