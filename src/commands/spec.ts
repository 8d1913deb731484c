/**
 * What is written about a command: one literal, handler inside. Everything else about it (arity,
 * key positions, ACL categories, COMMAND DOCS) is computed from this.
 *
 * The lock set is part of the type, so that a handler is only given what its lock set protects: a
 * command that locks nothing cannot reach a database.
 */

import type { Args } from "../base/args.ts";
import type { Database } from "../keyspace/database.ts";
import type { ShardLocks } from "../keyspace/flush.ts";
import type { Reply } from "../protocol/reply.ts";
import type { CommandDescription } from "./catalog.ts";
import type { ClusterOrder } from "./cluster/host.ts";
import type { Category, CommandFlag, Group } from "./flags.ts";
import type { KeySpec } from "./grammar.ts";
import type { KeyFinder } from "./key-specs.ts";
import type { Session } from "./session.ts";

/** Everything about a command but what it does. */
export type CommandMeta = CommandDescription & {
  flags: readonly CommandFlag[];
  /** ACL categories beyond those that follow from group and flags. */
  categories?: readonly Category[];
  /** Only where the argument grammar does not say it. */
  arity?: number;
  keys?: readonly KeySpec[];
  /** Only where the key specs depend on the other arguments ("variable_flags", "unknown"). */
  findKeys?: KeyFinder;
  /** A write that treats each key by itself, so it can be split; or one that changes all keys. */
  writes?: "each key" | "all keys";
  /** It may need far more memory than its size suggests, or carry a type that a copy lacks. */
  mayFailOnCopy?: true;
  /** Arguments that are secrets: the slow log and MONITOR show "(redacted)" in their places. */
  hidden?(args: Args): readonly number[];
  /**
   * For a read of all shards: tries to answer without their locks, and changes nothing. After
   * false, its reply is dropped and the command runs as usual.
   */
  shortcut?(db: Database, reply: Reply, host: ShortcutHost): boolean;
};

export type ShortcutHost = {
  /** No other thread has changed a key during this call. */
  readonly isOnlyWriter: boolean;
  readonly brief: ShardLocks;
  /** Reads a count under the shard's lock; -1 if that is busy. */
  peek(shard: number, read: (shard: number) => number): number;
};

export type SessionCommand = CommandMeta & {
  locks: "none";
  run(session: Session, args: Args, reply: Reply): void;
  /** What the node of a Redis Cluster on the main thread is asked for it; or the error. */
  order?(args: Args): ClusterOrder | string;
};

export type DataCommand = CommandMeta & {
  locks: "keys" | "all" | ((args: Args) => "keys" | "all");
  run(db: Database, args: Args, reply: Reply, session: Session): void;
};

/**
 * Locks what its arguments ask for, down to nothing; a call that locks nothing is run by
 * `runSession`. DEBUG is one: its subcommands are no commands of their own.
 */
export type MixedCommand = CommandMeta & {
  locks: (args: Args) => "none" | "keys" | "all";
  /** Keys that are locked and routed by, though the command has no key specs. */
  findLockKeys: KeyFinder;
  runSession(session: Session, args: Args, reply: Reply): void;
  run(db: Database, args: Args, reply: Reply, session: Session): void;
};

/** Looks at one slot, which an argument names or a cursor points into, and locks its shard. */
export type CursorCommand = CommandMeta & {
  locks: "cursor";
  /**
   * The slot. The dispatcher takes the nearest one within the session's scope, so that any number
   * will do for arguments that name none; the handler is to refuse those.
   */
  slotOf(args: Args): number;
  run(db: Database, args: Args, reply: Reply, session: Session): void;
};

/** What comes after a part: the next shard, the same shard once more, or nothing. */
export type AfterPart = "next" | "again" | "stop";

/**
 * Visits shard by shard, one lock at a time; `finish` runs with no lock held, so whatever it
 * answers with was copied out before. A part with much to look at does some of it and asks for the
 * same shard again, so that others get its lock in between.
 */
export type EachCommand = CommandMeta & {
  locks: "each";
  /** Called once, before the first shard. What it returns is passed to every part. */
  begin(db: Database, args: Args, session: Session): unknown;
  /**
   * With this it visits no shard, and begins once no script runs. True: it finishes once no
   * command or MIGRATE is under way, and if it has had to wait, `begin` is called again then.
   */
  awaitsQuiet?(state: unknown): boolean;
  /**
   * With this it chooses the lock of each part itself, whatever the session's scope, until a part
   * says "stop": a shard, or UNLOCKED or PAUSE of search/traversal.ts.
   */
  wantedShard?(state: unknown): number;
  /** It has nothing to do in a shard without keys of the database, and may get no part there. */
  skipsEmpty?: true;
  /** Called before every part with no lock held: the place to allocate what it will fill. */
  prepare?(state: unknown): void;
  part(db: Database, shard: number, state: unknown): AfterPart;
  /** Where to begin; the first shard of the scope if not said. Its result is within the scope. */
  firstShard?(db: Database, state: unknown): number;
  finish(db: Database, state: unknown, args: Args, reply: Reply): void;
};

/** EXEC: the dispatcher runs it, with the locks of what was queued. */
export type QueuedCommand = CommandMeta & { locks: "queued" };

/**
 * EVAL, FCALL: the dispatcher runs them, with the locks of their keys and of all that they call.
 */
export type ScriptCommand = CommandMeta & { locks: "script" };

/** A container such as CLIENT: it only has subcommands. */
export type ContainerCommand = CommandMeta & { locks: "container" };

export type CommandSpec =
  | SessionCommand
  | DataCommand
  | MixedCommand
  | CursorCommand
  | EachCommand
  | QueuedCommand
  | ScriptCommand
  | ContainerCommand;

/** A command of a list, with the group that the list is for. */
export type GroupedCommand = CommandSpec & { readonly group: Group };

/** The commands of one group on redis.io, each of which is written in the folder of that name. */
export function group(name: Group, commands: readonly CommandSpec[]): readonly GroupedCommand[] {
  return commands.map((command) => ({ ...command, group: name }));
}
