/**
 * How a change is propagated to the journal and the replicas. By default, that is the request as
 * sent. If a replay could have another result (randomness, relative times, rounding), the handler
 * writes other commands before it returns.
 */
import type { Args } from "../base/args.ts";

/** A `command` for `commit`, when the handler has written the commands to propagate itself. */
export const NO_COMMAND = -1;

export type CommandWriter = {
  word(source: Uint8Array, start: number, end: number): void;
  /** One character per byte. */
  text(word: string): void;
  integer(value: number): void;
};

export type Effects = {
  /** A script has turned propagation off. */
  isMuted: boolean;
  /**
   * Every change and every word so far has been committed. Otherwise the next `commit` would take
   * them for those of its own command.
   */
  readonly isSettled: boolean;
  /**
   * Begins a command of `words` words, including its name. Pass the remaining words to the returned
   * writer.
   */
  command(name: string, words: number): CommandWriter;
  /**
   * Like `command`, for removing expired elements. The removal is logged before the running
   * command, and does not affect how that command is propagated.
   */
  expired(database: number, slot: number, name: string, words: number): CommandWriter;
  /** Propagates the removal of an expired or evicted key. */
  removed(database: number, slot: number, source: Uint8Array, start: number, end: number): void;
  /**
   * The command has run, and its shards are still locked. Its changes, if any, become a journal
   * entry, or join the entry that `open` began. `slot` is the slot of its keys, or -1 for several
   * slots.
   */
  commit(command: number, database: number, slot: number, args: Args): void;
  /** Propagates a published message to replicas. Needs no lock. */
  published(name: string, database: number, args: Args): void;
  /** Around EXEC and scripts: everything committed in between is one entry. */
  open(): void;
  close(): void;
};
