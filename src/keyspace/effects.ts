/**
 * How a change is told to the journal and to replicas. Without a word from the handler that is the
 * request as it was sent. A handler whose request would do something else when it is run again
 * (chance, times relative to now, rounding) writes other commands instead, before it returns.
 */
import type { Args } from "../base/args.ts";

/** For `commit`: the change is told in words of its own, never as a request. */
export const NO_COMMAND = -1;

export type CommandWriter = {
  word(source: Uint8Array, start: number, end: number): void;
  /** One character per byte. */
  text(word: string): void;
  integer(value: number): void;
};

export type Effects = {
  /** What is committed now is told to nobody: a script wants it so. */
  isMuted: boolean;
  /** Begins a command of so many words, its name included; the others follow by the writer. */
  command(name: string, words: number): CommandWriter;
  /**
   * As `command`, for the removal of elements whose time had passed: an entry of its own in front
   * of that of the running command, which is told as if this had not been called.
   */
  expired(database: number, slot: number, name: string, words: number): CommandWriter;
  /** The key of a record goes because its time has passed, or to make room. */
  removed(database: number, slot: number, source: Uint8Array, start: number, end: number): void;
  /**
   * The command with this id has run, and its shards are still locked: what it has changed, if
   * anything, becomes an entry of the journal, or a part of the one that `open` has begun. `slot`
   * is that of its keys, -1 if they are in several.
   */
  commit(command: number, database: number, slot: number, args: Args): void;
  /** Tells replicas of a published message. No lock is needed. */
  published(name: string, database: number, args: Args): void;
  /** Around EXEC and scripts: all that is committed in between is one entry. */
  open(): void;
  close(): void;
};
