/**
 * Commits on a thread other than the journal's owner. Under the journal's lock, it merges the
 * entries of all threads into the shared log, writes the log to the file and the sockets, and moves
 * the commit point. It leaves everything unusual to the owner: see `delegation.ts`.
 */

import type { Descriptors } from "../../env/files/descriptors.ts";
import type { ThreadContext } from "../../server/context.ts";
import { NO_REPLICAS } from "../../server/dispatch/gate.ts";
import { SharedCommitLease } from "../../topology/commit-lease.ts";
import { SYNC_EVERY_MS } from "../aof/append-file.ts";
import { JournalLock } from "./journal-lock.ts";
import { PieceMerge } from "./piece-merge.ts";
import { OWN, RingReader } from "./ring.ts";
import {
  ASIDES,
  asideRow,
  BACKLOG,
  BASE,
  CLIENT_ID,
  CLIENT_ROW,
  COMMITS,
  DATABASE,
  DESCRIPTOR,
  END,
  FILE,
  FILED,
  FILED_BYTES,
  IN_DOUBT,
  INODE,
  IS_WITHIN,
  LOSSES,
  MAY_SYNC,
  OPENED_AT_MS,
  SENT,
  SharedLog,
  SOCKETS,
  SYNC_FAILED,
  SYNC_TOOK_MS,
  SYNCED,
  SYNCED_AT_MS,
  socketRow,
} from "./shared-log.ts";
import { readAcks } from "./socket-input.ts";

/** If the shared log exceeds this size, the owner is asked to adopt its bytes. */
const ADOPTED_FROM: number = 1 << 20;
/** How long `min-replicas-to-write` may rely on the owner's last count of replicas. */
const COUNT_VALID_MS = 1000;
/**
 * The owner is assumed to be alive if it ran within this time. A thread that runs out of heap takes
 * longer to die, since V8 first attempts a full garbage collection.
 */
const OWNER_ALIVE_MS = 20;
/**
 * The minimum interval between this thread's reads of the replicas' sockets. It reads them only if
 * the owner has not run for OWNER_ALIVE_MS.
 */
const READ_EVERY_MS = 5;
/**
 * If the owner has not run for this long, `tick` reads the replicas' sockets, since there may be no
 * commit to read them. Even an idle owner runs more often than this.
 */
const OWNER_BUSY_MS = 250;

export type CommitterHost = {
  readonly context: ThreadContext;
  readonly descriptors: Descriptors;
  /** True if, by this thread's settings, the server is a primary that logs to this ring. */
  isAttached(): boolean;
  wakeOwner(): void;
  wakeAll(mask: number): void;
};

export class Committer {
  private readonly host: CommitterHost;
  private readonly reader: RingReader;
  private readonly log: SharedLog;
  private readonly merge: PieceMerge;
  private readonly lock: JournalLock;
  private readonly commitLease: SharedCommitLease;
  private seenForfeits: number;
  private lockedAtMs = 0;
  private readAtMs = 0;
  /** The threads to wake once the lock is released. */
  private waiting = 0;

  constructor(ring: SharedArrayBuffer, host: CommitterHost) {
    const { store, thread } = host.context;
    this.host = host;
    this.reader = new RingReader(ring);
    this.log = new SharedLog(ring, this.reader.byteLength);
    this.merge = new PieceMerge(this.reader, this.log);
    this.lock = new JournalLock(store.control, thread);
    this.commitLease = new SharedCommitLease(store.control);
    this.seenForfeits = this.commitLease.forfeits;
  }

  private get nowMs(): number {
    return this.host.context.store.clock.monotonicMs();
  }

  /**
   * Commits all changes so far, or ensures that another thread does. False if the caller must ask
   * the owner.
   */
  commit(mayTakeSettings: boolean): boolean {
    const { host, log } = this;
    const { config, controlLog, syncGuard } = host.context;
    // Read the tail before checking the settings. The settings are then at least as new as every
    // entry up to `until`.
    const until = this.reader.tail;
    if (controlLog.isBehind()) {
      if (!mayTakeSettings) return false;
      controlLog.take();
    }
    if (syncGuard.needed > 0 || !host.isAttached()) return false;
    if (!this.acquire()) {
      log.want(host.context.thread);
      if (!this.acquire()) return log.isOpen;
    }
    const needsSync = log.fields[FILE]! >= 0 && config.appendFsync === "always";
    const isForOwner = this.isForOwner(needsSync);
    const needsOwner =
      !isForOwner && (!this.commitTo(until, needsSync) || log.length > ADOPTED_FROM);
    this.release();
    if (needsOwner) host.wakeOwner();
    return !isForOwner;
  }

  private isForOwner(needsSync: boolean): boolean {
    const { config, gate } = this.host.context;
    const { fields } = this.log;
    if (needsSync && fields[MAY_SYNC] === 0) return true;
    if (fields[FILE]! >= 0 && config.aofTimestamps) return true;
    const countsReplicas = (gate.reasons & NO_REPLICAS) !== 0;
    return countsReplicas && this.lockedAtMs - fields[OPENED_AT_MS]! > COUNT_VALID_MS;
  }

  /** Does the periodic work of an owner that is busy or hung. */
  tick(): void {
    const { forfeits } = this.commitLease;
    if (forfeits !== this.seenForfeits) this.reader.abandon();
    this.seenForfeits = forfeits;
    this.syncIfOverdue();
    const { fields } = this.log;
    const isBusy = fields[SOCKETS]! > 0 && this.nowMs - fields[OPENED_AT_MS]! > OWNER_BUSY_MS;
    if (!isBusy || !this.acquire()) return;
    this.readSockets();
    this.release();
  }

  /** Syncs the last writes in time for `appendfsync everysec`. */
  private syncIfOverdue(): void {
    if (!this.isSyncOverdue(this.nowMs) || !this.acquire()) return;
    if (this.log.fields[IN_DOUBT]! < 0 && this.isSyncOverdue(this.lockedAtMs)) this.syncFile();
    this.release();
  }

  private acquire(): boolean {
    const { lock, log } = this;
    if (!log.isOpen || !lock.tryAcquire()) return false;
    // The owner closes the log, then checks the lock. This thread locks, then checks the log. So at
    // least one of them sees the other's change.
    if (!log.isOpen) {
      this.unlock();
      return false;
    }
    this.lockedAtMs = this.nowMs;
    return true;
  }

  private release(): void {
    this.host.context.replicationStatus.countLocked(this.nowMs - this.lockedAtMs);
    this.unlock();
  }

  private unlock(): void {
    const { lock, log, waiting } = this;
    lock.release();
    if (!log.isOpen) lock.wakeSleeper();
    this.waiting = 0;
    this.host.wakeAll(waiting | log.takeWanting());
  }

  /** False if the commit could not be completed. */
  private commitTo(until: number, needsSync: boolean): boolean {
    const { reader } = this;
    const { fields } = this.log;
    if (fields[IN_DOUBT]! >= 0) return false;
    reader.rejoin();
    // Write any leftover bytes first: the previous lock holder may have died before writing them.
    if (!this.writeFile()) return false;
    while (reader.isBefore(until) && this.take(until)) if (!this.writeFile()) return false;
    const isSent = this.writeSockets();
    this.readSockets();
    if ((needsSync || this.isSyncOverdue(this.lockedAtMs)) && !this.syncFile()) return false;
    // The lease is checked last, since the process may stall at any earlier point.
    if (!isSent || !this.holdsLease()) return false;
    fields[COMMITS]!++;
    this.waiting |= reader.commit(reader.next);
    return !reader.isBefore(until);
  }

  /** Moves entries from the ring to the log, which must be fully written. False if none moved. */
  private take(until: number): boolean {
    const { lock, log, merge, reader } = this;
    const { fields } = log;
    const from = reader.next;
    lock.setMerging(true);
    if (fields[BACKLOG]! < 0) fields[BASE] = fields[END]!;
    merge.database = fields[DATABASE]! | 0;
    merge.isWithin = fields[IS_WITHIN] !== 0;
    while (reader.next !== until && log.hasRoom && reader.read() && (reader.flags & OWN) !== OWN) {
      merge.append();
      merge.pass();
    }
    fields[DATABASE] = merge.database;
    fields[IS_WITHIN] = Number(merge.isWithin);
    if (reader.next !== from) this.showEnd();
    this.host.wakeAll(reader.release());
    lock.setMerging(false);
    return reader.next !== from;
  }

  private showEnd(): void {
    const { replicationStatus: status } = this.host.context;
    const end = this.log.fields[END]!;
    const backlog = this.log.fields[BACKLOG]!;
    status.set("log_changed", end);
    if (backlog < 0) return;
    status.set("log_start", Math.max(status.get("log_start"), end - backlog));
    status.set("log_end", end);
  }

  private writeFile(): boolean {
    const { fields } = this.log;
    const file = fields[FILE]!;
    if (file < 0 || fields[FILED] === fields[END]) return true;
    const kept = fields[ASIDES] === 0 ? null : this.withoutAsides();
    const start = kept === null ? fields[FILED]! - fields[BASE]! : 0;
    const end = kept === null ? this.log.length : kept.length;
    fields[IN_DOUBT] = file;
    const error = this.host.descriptors.append(file, kept ?? this.log.bytes, start, end);
    if (error === null) {
      // No call or loop lies between these assignments, so the thread cannot be terminated halfway.
      fields[FILED] = fields[END]!;
      fields[FILED_BYTES]! += end - start;
      fields[ASIDES] = 0;
    }
    return this.settle(error);
  }

  /** The bytes that the file lacks, without the parts that are only for replicas. */
  private withoutAsides(): Uint8Array {
    const { bytes, fields, length } = this.log;
    const base = fields[BASE]!;
    const parts: Uint8Array[] = [];
    let from = fields[FILED]!;
    for (let aside = 0; aside < fields[ASIDES]!; aside++) {
      parts.push(bytes.subarray(from - base, fields[asideRow(aside)]! - base));
      from = fields[asideRow(aside) + 1]!;
    }
    parts.push(bytes.subarray(from - base, length));
    return Buffer.concat(parts);
  }

  private isSyncOverdue(nowMs: number): boolean {
    const { fields } = this.log;
    if (fields[FILE]! < 0 || nowMs - fields[SYNCED_AT_MS]! < SYNC_EVERY_MS) return false;
    return fields[SYNCED] !== fields[FILED] && this.host.context.config.appendFsync !== "no";
  }

  private syncFile(): boolean {
    const { context, descriptors } = this.host;
    const { fields } = this.log;
    if (fields[SYNCED] === fields[FILED]) return true;
    const beganMs = this.nowMs;
    fields[IN_DOUBT] = fields[FILE]!;
    const error = descriptors.sync(fields[FILE]!);
    fields[SYNC_FAILED] = Number(error !== null);
    if (!this.settle(error)) return false;
    fields[SYNCED] = fields[FILED]!;
    fields[SYNCED_AT_MS] = this.nowMs;
    fields[SYNC_TOOK_MS] = fields[SYNCED_AT_MS] - beganMs;
    context.replicationStatus.set("log_synced_ahead", fields[SYNCED]);
    return true;
  }

  /** Records the result of a call on the file. True if it has succeeded. */
  private settle(error: string | null): boolean {
    if (error === null) this.log.fields[IN_DOUBT] = -1;
    else this.log.fail(error);
    return error === null;
  }

  /** True if the kernel has the whole log for every socket. */
  private writeSockets(): boolean {
    const { context, descriptors } = this.host;
    const { bytes, fields, length } = this.log;
    let isSent = true;
    for (let socket = 0; socket < fields[SOCKETS]!; socket++) {
      const row = socketRow(socket);
      const descriptor = fields[row + DESCRIPTOR]!;
      const sent = fields[row + SENT]!;
      if (sent === fields[END]) continue;
      // Send nothing to a killed replica. CLIENT KILL must take effect by the time it replies, even
      // if the owner has yet to close the socket.
      const isKilled = context.clients.isKilled(
        fields[row + CLIENT_ROW]!,
        fields[row + CLIENT_ID]!,
      );
      if (!isKilled && this.isStillLent(row)) {
        fields[IN_DOUBT] = descriptor;
        fields[row + SENT]! += descriptors.send(descriptor, bytes, sent - fields[BASE]!, length);
        fields[IN_DOUBT] = -1;
      }
      isSent &&= fields[row + SENT] === fields[END];
    }
    return isSent;
  }

  private readSockets(): void {
    const { host, lockedAtMs } = this;
    const { fields } = this.log;
    if (lockedAtMs - fields[OPENED_AT_MS]! < OWNER_ALIVE_MS) return;
    if (lockedAtMs - this.readAtMs < READ_EVERY_MS) return;
    this.readAtMs = lockedAtMs;
    for (let socket = 0; socket < fields[SOCKETS]!; socket++) {
      const row = socketRow(socket);
      if (this.isStillLent(row) && readAcks(host.descriptors, fields, row)) host.wakeOwner();
    }
  }

  /**
   * Checks that a descriptor still names the lent socket. The process briefly outlives a dead
   * owner, and meanwhile a new client may get the same descriptor.
   */
  private isStillLent(row: number): boolean {
    const { fields } = this.log;
    if (this.nowMs - fields[OPENED_AT_MS]! < OWNER_ALIVE_MS) return true;
    return this.host.descriptors.inode(fields[row + DESCRIPTOR]!) === fields[row + INODE];
  }

  private holdsLease(): boolean {
    const { host, log, commitLease } = this;
    const { replicationStatus, store } = host.context;
    replicationStatus.set("log_committed", log.fields[END]!);
    if (commitLease.isSuspended || commitLease.hasLapsed(store.clock)) return false;
    return commitLease.losses === log.fields[LOSSES];
  }
}
