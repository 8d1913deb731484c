/**
 * Locks the keys that a command reaches through links (keyspace/indexes/linked-keys.ts). They are
 * known only under the locks of the named keys, so:
 *
 * - A single command releases its locks, and takes them again together with the missing ones.
 * - A script takes the missing ones like those of any undeclared key.
 * - A transaction locks all shards, since its own commands may change the links.
 *
 * Until a store has had a link, scripts and transactions lock only the keys that they name.
 */
import type { Args } from "../../base/args.ts";
import type { Command } from "../../commands/core/command.ts";
import { FLAG_WRITE } from "../../commands/core/flags.ts";
import { areInOneScope } from "../../commands/core/links.ts";
import type { Session } from "../../commands/core/session.ts";
import type { Database } from "../../keyspace/database.ts";
import { LINKED, LinkedKeys } from "../../keyspace/indexes/linked-keys.ts";
import { isKeyHeld } from "../../keyspace/watch/migrating-keys.ts";
import { H_HAS_LINKS } from "../../memory/layout.ts";
import { TRYAGAIN } from "../../protocol/errors.ts";
import { ownersOf } from "../../topology/slot-owners.ts";
import type { ThreadContext } from "../context.ts";
import type { DispatchLocks } from "./shard-locks.ts";

/**
 * The error for a linked key that is not locked. This happens only if the same transaction or
 * script created the store's first link, with RESTORE.
 */
const NOT_LOCKED = "TRYAGAIN The key has just been linked to another one";
const OTHER_SLOT =
  "CROSSSLOT The key has a compaction rule with a key of another slot. Remove it with TS.DELETERULE";
const OTHER_SCOPE =
  "CROSSSCOPE The key has a compaction rule with a key of another scope. " +
  "DUMP and RESTORE it to drop its rules";

function writesLinks({ flagBits, followsLinks }: Command): boolean {
  return followsLinks && (flagBits & FLAG_WRITE) !== 0;
}

export class LinkedKeyLocks {
  private readonly context: ThreadContext;
  private readonly locks: DispatchLocks;
  /** The result of the last `find`. */
  private readonly keys: LinkedKeys;
  private policyGeneration = -1;
  private hasPolicy = false;

  constructor(context: ThreadContext, locks: DispatchLocks) {
    this.context = context;
    this.locks = locks;
    this.keys = new LinkedKeys(context.store);
  }

  /**
   * Whether any links may exist. Ask again under the locks, since another thread may have created
   * the first link.
   */
  mayExist(session: Session): boolean {
    const { config, store } = this.context;
    if (this.policyGeneration !== config.generation) {
      this.policyGeneration = config.generation;
      this.hasPolicy = config.text("ts-compaction-policy") !== "";
    }
    if (store.control[H_HAS_LINKS] !== 0 || this.hasPolicy) return true;
    // Assume links while applying a log, so that no logged write is refused for a missing lock.
    return session.isApplying;
  }

  private shardOf(n: number): number {
    return this.context.store.shardOf(this.keys.at(n).slot[LINKED]!);
  }

  /**
   * Finds the links of a call whose keys are locked. Returns true if the linked keys are locked
   * too.
   */
  find(session: Session, command: Command, db: Database, args: Args): boolean {
    const { keys, locks } = this;
    keys.clear();
    command.spec.links!(db, args, keys, session);
    for (let n = 0; n < keys.count; n++) if (!locks.holds(this.shardOf(n))) return false;
    return true;
  }

  /** Adds the shards of the found keys to the wanted locks. No lock is held. */
  want(): void {
    for (let n = 0; n < this.keys.count; n++) this.locks.want(this.shardOf(n));
  }

  /**
   * Locks the linked keys of a script's call, whose named keys are already locked. False if a lock
   * was unavailable.
   */
  takeMore(session: Session, command: Command, args: Args): boolean {
    const { context, keys, locks } = this;
    context.store.heap.pool.sync();
    if (this.find(session, command, context.store.databases[session.db]!, args)) return true;
    for (let n = 0; n < keys.count; n++) if (!locks.takeMore(this.shardOf(n))) return false;
    context.store.heap.pool.sync();
    return true;
  }

  /** Whether a write must wait because MIGRATE or a snapshot holds a key from the last `find`. */
  areHeld(command: Command, db: Database): boolean {
    if (!writesLinks(command)) return false;
    for (let n = 0; n < this.keys.count; n++)
      if (isKeyHeld(db, this.keys.at(n), LINKED)) return true;
    return false;
  }

  /**
   * The error for a write that cannot follow the links from the last `find`, or null.
   *
   * Slots and scopes are replicated and moved separately, so a write cannot follow a link out of
   * its own. Such links can exist in data that predates the cluster or the scopes.
   *
   * A linked key that is missing from a migrating slot gives -TRYAGAIN: it may be on the other
   * node, rather than deleted.
   */
  refusal(session: Session, command: Command, db: Database, args: Args): string | null {
    if (!writesLinks(command) || session.isApplying) return null;
    const { keys } = this;
    const { cluster } = this.context;
    for (let n = 0; n < keys.count; n++) {
      if (keys.isNew(n)) continue;
      const key = keys.at(n);
      const origin = keys.originOf(n);
      if (!areInOneScope(session, args, origin, key, LINKED)) return OTHER_SCOPE;
      if (cluster === null) continue;
      if (key.slot[LINKED] !== args.slot[origin] && !this.isGone(db, key)) return OTHER_SLOT;
      if (cluster.isOpen(key.slot[LINKED]!) && db.findStored(key, LINKED) === 0) return TRYAGAIN;
    }
    return null;
  }

  /** Whether a key is known not to exist. Only the owner of its slot can tell. */
  private isGone(db: Database, key: Args): boolean {
    const isOwn = ownersOf(this.context.cluster!).own[key.slot[LINKED]!] === 1;
    return isOwn && db.findStored(key, LINKED) === 0;
  }

  /** Why a call within a transaction or script cannot run, or null. */
  refusalWithin(session: Session, command: Command, db: Database, args: Args): string | null {
    return this.find(session, command, db, args)
      ? this.refusal(session, command, db, args)
      : NOT_LOCKED;
  }

  /** Whether any found key is in a slot other than `slot`. */
  leaveSlot(slot: number): boolean {
    for (let n = 0; n < this.keys.count; n++)
      if (this.keys.at(n).slot[LINKED] !== slot) return true;
    return false;
  }
}
