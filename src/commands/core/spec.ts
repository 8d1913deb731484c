/**
 * A command's spec: one literal, with its handler. Arity, key positions, ACL categories and COMMAND
 * DOCS are computed from it.
 *
 * The lock set is part of the type, so a handler gets only the data that its locks protect: a
 * command that locks nothing cannot reach a database.
 */

import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import type { ShardLocks } from "../../keyspace/flush.ts";
import type { LinkedKeys } from "../../keyspace/indexes/linked-keys.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { CommandDescription } from "./catalog.ts";
import type { Category, CommandFlag, Group } from "./flags.ts";
import type { KeySpec } from "./grammar.ts";
import type { ClusterOrder } from "./hosts/cluster.ts";
import type { KeyFinder } from "./key-specs.ts";
import type { Session } from "./session.ts";
import type { Traits } from "./traits.ts";

/** A call with more words than this may be slow, even if each word costs little. */
export const SHORT_CALL_WORDS = 64;

/** Everything about a command except its handler. */
export type CommandMeta = CommandDescription & {
  flags: readonly CommandFlag[];
  /** ACL categories beyond those that follow from group and flags. */
  categories?: readonly Category[];
  /** Only if the argument grammar does not determine it. */
  arity?: number;
  keys?: readonly KeySpec[];
  /** Only where the key specs depend on the other arguments ("variable_flags", "unknown"). */
  findKeys?: KeyFinder;
  /** A write that treats each key by itself, so it can be split; or one that changes all keys. */
  writes?: "each key" | "all keys";
  /** False if its handler allocates little, whatever the data: see `base/working-memory.ts`. */
  needsWorkingMemory?: false;
  /**
   * A call of up to this many words does little work, whatever the data, so it need not be timed
   * for the slow log. The default is SHORT_CALL_WORDS with the flag "fast", and otherwise 0.
   */
  boundedWords?: number;
  /** Whether a call with more words than that may be slow. The default is true. */
  mayBeSlow?(args: Args): boolean;
  /**
   * About what share of the large value `p`, the key in argument 1, a running snapshot must copy for
   * this call. It changes nothing, and `reply` is dropped. See `KeyWrite`.
   */
  copiedShare?(db: Database, args: Args, p: number, reply: Reply): number;
  /** It may need far more memory than its size suggests, or carry a type that a copy lacks. */
  mayFailOnCopy?: true;
  /** For a write: this call only asks the primaries of a cluster, so a replica may run it. */
  writesElsewhere?(session: Session, args: Args): boolean;
  /**
   * Adds the keys that the call uses without naming them. It runs under the locks of the named
   * keys, and changes nothing. See server/dispatch/linked-key-locks.ts.
   */
  links?(db: Database, args: Args, into: LinkedKeys, session: Session): void;
  traits?: Partial<Traits>;
  /** A cluster does not refuse keys of several slots, and the handler must use only the first. */
  routesByFirstKey?: true;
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
};

export type SessionCommand = CommandMeta & {
  locks: "none";
  run(session: Session, args: Args, reply: Reply): void;
  /** Its request to the cluster state on the main thread, or an error. */
  order?(args: Args): ClusterOrder | string;
};

export type DataCommand = CommandMeta & {
  locks: "keys" | "all" | ((args: Args) => "keys" | "all");
  run(db: Database, args: Args, reply: Reply, session: Session): void;
};

/**
 * Its arguments decide the lock set, and `runSession` runs a call that locks nothing. DEBUG is an
 * example, since its subcommands are not separate commands.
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
   * The slot. The dispatcher clamps it to the session's scope, so any number will do for invalid
   * arguments; the handler must refuse those.
   */
  slotOf(args: Args): number;
  run(db: Database, args: Args, reply: Reply, session: Session): void;
};

/** The step after a part: the next shard, the same shard again, or the end. */
export type AfterPart = "next" | "again" | "stop";

/**
 * Visits each shard, one lock at a time. `finish` runs without a lock, so the parts must copy the
 * data for the reply. A long part does some of its work and asks for the same shard again, which
 * lets other threads take the lock in between.
 */
export type EachCommand = CommandMeta & {
  locks: "each";
  /** Called once, before the first shard. Its result is passed to every part. */
  begin(db: Database, args: Args, session: Session): unknown;
  /**
   * If present, the command visits no shard, and begins once no script runs. If this returns true,
   * it finishes only once no command or MIGRATE is running; after a wait, `begin` is called again.
   */
  awaitsQuiet?(state: unknown): boolean;
  /**
   * If present, chooses the lock of each part, regardless of the session's scope, until a part
   * returns "stop". Returns a shard, or UNLOCKED or PAUSE of search/query/traversal.ts.
   */
  wantedShard?(state: unknown): number;
  /** Shards without keys of the database may be skipped. */
  skipsEmpty?: true;
  part(db: Database, shard: number, state: unknown): AfterPart;
  /** The shard to begin with, within the scope. The default is the scope's first. */
  firstShard?(db: Database, state: unknown): number;
  finish(db: Database, state: unknown, args: Args, reply: Reply): void;
};

/** EXEC: the dispatcher runs it, with the locks of the queued commands. */
export type QueuedCommand = CommandMeta & { locks: "queued" };

/** EVAL, FCALL: the dispatcher runs them, with the locks of their keys and of their calls. */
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

/** A command with its group. */
export type GroupedCommand = CommandSpec & { readonly group: Group };

/** The commands of one group on redis.io. They are in the folder of that name. */
export function group(name: Group, commands: readonly CommandSpec[]): readonly GroupedCommand[] {
  return commands.map((command) => ({ ...command, group: name }));
}
