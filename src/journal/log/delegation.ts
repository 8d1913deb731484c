/**
 * The owner's side of commits on other threads. Between its own turns, the owner delegates the end
 * of the log: it lends the descriptors of the file and the replicas, and opens the shared log. Any
 * thread then commits (`committer.ts`). Before the owner touches the log again, it closes the shared
 * log, waits for the journal's lock to be free, and adopts the bytes that the others have written.
 *
 *   1. One thread at a time reads the ring and writes to the sinks: the lock's holder while the
 *      shared log is open, and otherwise the owner.
 *   2. The owner delegates only when every entry that it has read is committed, and only the sinks
 *      and the lease can delay a later write (see `commit.ts`).
 *   3. Meanwhile the owner's log does not change, and is a prefix of the whole log.
 *   4. A descriptor is recalled before it is closed, so no write goes to a reused descriptor.
 *      The exception: Node closes the sockets of an owner that runs out of heap. See `isStillLent`.
 *   5. A call without a recorded success stops all commits until the owner has repaired that sink.
 */
import { assert } from "../../base/assert.ts";
import type { Descriptors } from "../../env/files/descriptors.ts";
import type { Waiting } from "../../memory/lock.ts";
import type { ThreadContext } from "../../server/context.ts";
import type { CommitOptions } from "../../server/hosting.ts";
import type { AppendFile } from "../aof/append-file.ts";
import { JournalLock } from "./journal-lock.ts";
import type { Merge } from "./merge.ts";
import type { RingReader } from "./ring.ts";
import {
  ACK_APPLIED,
  ACK_SYNCED,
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
  SKIPS_ASIDES,
  SOCKETS,
  SOCKETS_MAX,
  SYNC_FAILED,
  SYNC_TOOK_MS,
  SYNCED,
  SYNCED_AT_MS,
  socketRow,
} from "./shared-log.ts";
import { NO_ACK, UNREADABLE } from "./socket-input.ts";
import type { LogReader, StreamLog } from "./stream-log.ts";

export const FOREVER: number = Number.POSITIVE_INFINITY;
/** How long to wait for the lock if the store is broken: the holder may never release it. */
const BROKEN_MS = 1000;
const SLEEP_MS = 10;
/**
 * Once other threads have committed this many times, the owner waits for the lock rather than
 * skipping its turn.
 */
const OVERDUE_COMMITS = 64;

export type DelegationHost = CommitOptions & {
  readonly context: ThreadContext;
  readonly waiting: Waiting;
  readonly descriptors: Descriptors | undefined;
  /** True if replication needs the log. */
  hasBacklog(): boolean;
  /** Wakes the threads in this mask (modulo 32), so that they check the ring again. */
  wakeAll(mask: number): void;
  /** Runs a callback on this thread after the current turn. */
  soon(run: () => void): void;
};

type Parts = {
  readonly reader: RingReader;
  readonly log: StreamLog;
  readonly merge: Merge;
  /** The journal needs a turn. */
  wake(): void;
};

export class Delegation {
  /** `recalled`: the other threads cannot commit any more, but their bytes are not adopted yet. */
  private state: "owned" | "open" | "recalled" = "owned";
  private readonly host: DelegationHost;
  private readonly parts: Parts;
  private readonly shared: SharedLog;
  private readonly lock: JournalLock;
  /** The log reader for each socket row. */
  private readonly followers: LogReader[] = [];
  private openedAt = 0;

  constructor(host: DelegationHost, parts: Parts) {
    this.host = host;
    this.parts = parts;
    this.shared = new SharedLog(parts.reader.buffer, parts.reader.byteLength);
    this.lock = new JournalLock(host.context.store.control, host.context.thread);
  }

  get isActive(): boolean {
    return this.state !== "owned";
  }

  /** The end of the whole log. No follower has been sent more. */
  get end(): number {
    return this.isActive ? this.shared.fields[END]! : this.parts.log.end;
  }

  get isOverdue(): boolean {
    return this.shared.fields[COMMITS]! >= OVERDUE_COMMITS;
  }

  /**
   * Lets other threads commit, unless the file or a follower's socket cannot be lent to them.
   * `losses` is `LeaseCheck.settledLosses`.
   */
  open(file: AppendFile | null, losses: number, nowMs: number): void {
    const { host, shared } = this;
    const { log, merge, reader } = this.parts;
    const { fields } = shared;
    assert(this.state === "owned" && reader.isAllCommitted, "a delegation with open commits");
    if (!host.mayLend) return;
    fields[FILE] = file === null ? -1 : file.lend(this.recall);
    if ((file !== null && fields[FILE] < 0) || !this.lendSockets(file)) return;
    shared.restart(log.end);
    fields[BACKLOG] = host.hasBacklog() ? log.backlogBytes : -1;
    fields[SKIPS_ASIDES] = Number(file !== null && !log.isFiledWhole);
    fields[MAY_SYNC] = Number(host.maySyncSlowly || file?.syncsFast === true);
    fields[LOSSES] = losses;
    fields[DATABASE] = merge.pieces.database;
    fields[IS_WITHIN] = Number(merge.pieces.isWithin);
    fields[SYNCED] = file?.isDirty ? -1 : log.end;
    fields[OPENED_AT_MS] = nowMs;
    fields[SYNCED_AT_MS] = nowMs;
    this.openedAt = log.end;
    this.state = "open";
    this.reopen();
  }

  /**
   * Lends the sockets of the followers that commits wait for. Returns false if one is behind or
   * cannot be lent, since commits would then have to wait for the owner anyway.
   */
  private lendSockets(file: AppendFile | null): boolean {
    const { followers } = this;
    const { log } = this.parts;
    const { fields } = this.shared;
    let count = 0;
    for (const reader of log.readers) {
      const { socket } = reader;
      if (reader === file || reader.isAwaited === false) continue;
      if (socket === undefined || reader.offset !== log.end || count === SOCKETS_MAX) return false;
      const descriptor = socket.lend(this.recall);
      if (descriptor < 0) return false;
      const row = socketRow(count);
      fields[row + DESCRIPTOR] = descriptor;
      fields[row + SENT] = log.end;
      fields[row + ACK_APPLIED] = NO_ACK;
      fields[row + CLIENT_ROW] = socket.row;
      fields[row + CLIENT_ID] = socket.id;
      if (followers[count] !== reader)
        fields[row + INODE] = this.host.descriptors!.inode(descriptor);
      followers[count++] = reader;
    }
    if (followers.length > count) followers.length = count;
    fields[SOCKETS] = count;
    return true;
  }

  private reopen(): void {
    this.shared.isOpen = true;
    this.host.wakeAll(this.shared.takeWanting());
  }

  /**
   * Stops the other threads from committing. Returns false if a thread is still committing after
   * `waitMs`; that thread wakes the owner when it is done.
   */
  close(waitMs: number): boolean {
    const { host, lock, shared } = this;
    if (this.state !== "open") return true;
    shared.isOpen = false;
    if (lock.isFree || this.awaitLock(waitMs)) {
      this.state = "recalled";
      return true;
    }
    this.reopen();
    shared.want(host.context.thread);
    if (lock.isFree) this.parts.wake();
    return false;
  }

  private awaitLock(waitMs: number): boolean {
    const { waiting } = this.host;
    const endMs = waiting.now() + waitMs;
    while (!this.lock.isFree) {
      if (waiting.now() >= endMs) return false;
      this.lock.sleep(waiting, SLEEP_MS);
    }
    return true;
  }

  private readonly recall = (): void => {
    if (this.state !== "open") return;
    try {
      this.close(FOREVER);
      this.parts.wake();
    } catch {
      // A wait throws only if the store is broken, and then the descriptors must still be closed.
      const { waiting } = this.host;
      const endMs = waiting.now() + BROKEN_MS;
      while (!this.lock.isFree && waiting.now() < endMs);
      this.state = "recalled";
    }
  };

  /** Adopts the other threads' commits. Returns the number of their turns; 0 if nothing is new. */
  adopt(file: AppendFile | null): number {
    const { log, merge, reader } = this.parts;
    const { fields } = this.shared;
    assert(this.state === "recalled" && log.end === this.openedAt, "the log has two ends");
    this.state = "owned";
    this.adoptAcks();
    if (fields[END] === this.openedAt && fields[IN_DOUBT]! < 0) return 0;
    reader.rejoin();
    merge.pieces.database = fields[DATABASE]! | 0;
    merge.pieces.isWithin = fields[IS_WITHIN] !== 0;
    merge.hasLogged = !reader.isAllCommitted;
    if (file !== null) this.adoptFile(file);
    this.adoptBytes();
    this.host.context.keepingRows(() => this.adoptSockets());
    return Math.max(1, fields[COMMITS]!);
  }

  private adoptAcks(): void {
    const { followers } = this;
    const { fields } = this.shared;
    for (let index = 0; index < followers.length; index++) {
      const row = socketRow(index);
      if (fields[row + ACK_APPLIED] !== NO_ACK)
        this.hear(followers[index]!, fields[row + ACK_APPLIED]!, fields[row + ACK_SYNCED]!);
    }
  }

  private hear({ socket }: LogReader, applied: number, synced: number): void {
    const { context, soon } = this.host;
    if (socket === undefined) return;
    if (applied === UNREADABLE) soon(() => socket.destroy());
    else soon(() => context.services.replication.acknowledged(socket.id, applied, synced));
  }

  private adoptFile(file: AppendFile): void {
    const { fields } = this.shared;
    file.adoptWrites(fields[FILED]!, fields[FILED_BYTES]!);
    if (fields[SYNC_FAILED] !== 0) file.failSync(this.shared.error ?? "a sync has failed");
    else if (fields[IN_DOUBT] === fields[FILE]) file.repair(this.shared.error);
    else if (fields[SYNCED] === fields[FILED]) file.adoptSync(fields[SYNC_TOOK_MS]!);
  }

  private adoptBytes(): void {
    const { log } = this.parts;
    const { bytes, fields, length, view } = this.shared;
    const base = fields[BASE]!;
    if (base > log.end) log.skipTo(base);
    for (let aside = 0; aside < fields[ASIDES]!; aside++) {
      const end = fields[asideRow(aside) + 1]!;
      log.append(bytes, view, (log.end - base) | 0, (end - base) | 0);
      log.setAside(end - fields[asideRow(aside)]!);
    }
    log.append(bytes, view, (log.end - base) | 0, length | 0);
  }

  private adoptSockets(): void {
    const { followers } = this;
    const { fields } = this.shared;
    let inDoubt: LogReader | null = null;
    for (let socket = 0; socket < followers.length; socket++) {
      const row = socketRow(socket);
      const follower = followers[socket]!;
      assert(follower.offset === this.openedAt, "two threads have written to a follower");
      follower.offset = fields[row + SENT]!;
      follower.socket!.countStreamed(follower.offset - this.openedAt);
      if (fields[row + DESCRIPTOR] === fields[IN_DOUBT]) inDoubt = follower;
    }
    // A send was interrupted, so it is unknown how much this replica received. Disconnect the
    // replica, which reports its offset when it reconnects.
    inDoubt?.socket?.destroy();
  }
}
