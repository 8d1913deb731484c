/**
 * The scope of an INFO call: the whole process on the plain port, or one owner's share on that
 * owner's port.
 *
 * Connections, commands and errors are counted in rows, one per thread and then one per owner port.
 * Memory of an owner is that of the keys in its slots and an equal share of the shared overhead, so
 * that the sum over the owners is the process.
 *
 * Nothing here waits for a command that runs: most is read without a lock and may be a moment old.
 */

import type { Usage } from "../../../env/process/usage.ts";
import type { Database } from "../../../keyspace/database.ts";
import { averageTimeToLive } from "../../../keyspace/expiry/expiry.ts";
import { timedValuesOf } from "../../../keyspace/expiry/timed-values.ts";
import {
  firstSlotOf,
  hidesKeys,
  keysOfSlot,
  lastSlotOf,
  shownRoot,
  shownShare,
} from "../../../keyspace/tables/walk.ts";
import { SLOTS, UNIT_BYTES, USED_BYTES_SHOWN_MIN } from "../../../limits.ts";
import type { CommandUse } from "../../../observe/command-stats.ts";
import type { StatName } from "../../../observe/counters.ts";
import { ownerRow } from "../../../observe/rows.ts";
import type { CommandInfo } from "../../core/catalog.ts";
import type { Server, Session } from "../../core/session.ts";

export type Keyspace = {
  index: number;
  keys: number;
  expires: number;
  averageMs: number;
  timedHashes: number;
};

export type MemoryFigures = {
  /** Bytes in blocks, excluding roots, for the process or the owner's share. */
  used: number;
  /** The part of `used` taken by records. */
  dataset: number;
  /** Bytes in blocks of the process. */
  allocated: number;
};

export class InfoView {
  readonly server: Server;
  /** Owner whose port was asked, -1 for the plain port. */
  readonly owner: number;
  readonly firstSlot: number;
  readonly lastSlot: number;
  readonly isSentinel: boolean;
  #memory: MemoryFigures | null = null;
  #usedCommands: CommandInfo[] | null = null;
  #usage: Usage | null = null;

  constructor(session: Session) {
    const { server, ownerPort: owner } = session;
    const node = owner < 0 ? undefined : server.topology?.nodes[owner];
    this.server = server;
    this.owner = owner;
    this.isSentinel = session.isSentinel === true;
    this.firstSlot = node === undefined ? 0 : node.firstSlot;
    this.lastSlot = node === undefined ? SLOTS - 1 : node.lastSlot;
  }

  get isOwner(): boolean {
    return this.owner >= 0;
  }

  get isInCluster(): boolean {
    return this.isOwner || this.server.cluster !== null;
  }

  /** A counter of the connections that came by this port. */
  stat(name: StatName): number {
    const { stats, threads } = this.server;
    return this.isOwner ? stats.of(ownerRow(threads, this.owner), name) : stats.sum(name);
  }

  /** A counter of one thread: its own row and those of the owner ports that it serves. */
  threadStat(thread: number, name: StatName): number {
    const { stats, threads } = this.server;
    let sum = stats.of(thread, name);
    for (let row = ownerRow(threads, thread); row < stats.rows; row += threads)
      sum += stats.of(row, name);
    return sum;
  }

  /** The commands that have been counted on any port. */
  usedCommands(): readonly CommandInfo[] {
    const { commands, commandStats } = this.server;
    this.#usedCommands ??= commandStats.used().map((id) => commands.list[id]!);
    return this.#usedCommands;
  }

  commandUse(command: number): CommandUse {
    const { commandStats, threads } = this.server;
    if (!this.isOwner) return commandStats.use(command);
    const row = ownerRow(threads, this.owner);
    return commandStats.use(command, row, row + 1);
  }

  usage(): Usage {
    this.#usage ??= this.server.services.process.usage();
    return this.#usage;
  }

  memory(): MemoryFigures {
    this.#memory ??= this.#readMemory();
    return this.#memory;
  }

  #readMemory(): MemoryFigures {
    const { server } = this;
    const used = Math.max(server.services.memory.used(), USED_BYTES_SHOWN_MIN);
    const allocated = server.store.heap.usedUnits() * UNIT_BYTES;
    if (!this.isOwner) {
      return { used, dataset: Math.min(this.#dataset(0, SLOTS - 1), used), allocated };
    }
    const dataset = this.#dataset(this.firstSlot, this.lastSlot);
    const rest = Math.max(0, used - this.#dataset(0, SLOTS - 1));
    const owners = server.topology?.nodes.length ?? 1;
    // The first owner gets the remainder.
    const share = Math.floor(rest / owners) + (this.owner === 0 ? rest % owners : 0);
    return { used: dataset + share || 1, dataset, allocated };
  }

  /** Bytes of the records of a range of slots in all databases. */
  #dataset(first: number, last: number): number {
    let bytes = 0;
    for (const db of this.server.store.databases) {
      if (db.tables.hasKeys()) bytes += db.tables.slotRangeBytes(first, last);
    }
    return bytes;
  }

  /** The databases that have keys here. */
  keyspace(): Keyspace[] {
    const { databases } = this.server.store;
    return databases
      .filter((db) => db.tables.hasKeys())
      .map((db) => this.#keyspaceOf(db))
      .filter(({ keys }) => keys > 0);
  }

  /** Overwriting the database's slot range is safe: every command that uses it sets it first. */
  #keyspaceOf(db: Database): Keyspace {
    db.firstVisibleSlot = this.firstSlot;
    db.lastVisibleSlot = this.lastSlot;
    const found: Keyspace = { index: db.index, keys: 0, expires: 0, averageMs: 0, timedHashes: 0 };
    const last = db.store.shardOf(this.lastSlot);
    let shard = db.tables.nextShard(db.store.shardOf(this.firstSlot), last);
    for (; shard <= last; shard = db.tables.nextShard(shard + 1, last))
      this.#addShard(db, shard, found);
    const { shards } = this.server.services;
    found.timedHashes = timedValuesOf(db, found.keys, (one, run) => shards.withShard(one, run));
    if (found.expires > 0) found.averageMs = averageTimeToLive(db);
    return found;
  }

  #addShard(db: Database, shard: number, found: Keyspace): void {
    const { store } = db;
    const first = firstSlotOf(db, shard);
    const last = lastSlotOf(db, shard);
    const slots = store.firstSlot(shard + 1) - store.firstSlot(shard);
    const part = (last - first + 1) / slots;
    if (part === 1 && !hidesKeys(db, shard)) {
      found.keys += db.tables.shardKeys(shard);
      found.expires += db.tables.shardExpires(shard);
      return;
    }
    const counted = this.server.services.shards.withShard(shard, () => {
      for (let slot = first; slot <= last; slot++) {
        found.keys += keysOfSlot(db, slot);
        found.expires += store.table.expires(shownRoot(db, slot));
      }
    });
    if (counted) return;
    // The shard's lock is busy, so estimate.
    const share = part < 1 ? part : shownShare(db, shard);
    found.keys += Math.round(db.tables.shardKeys(shard) * share);
    found.expires += Math.round(db.tables.shardExpires(shard) * share);
  }
}
