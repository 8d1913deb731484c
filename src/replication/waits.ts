/**
 * WAIT and WAITAOF. The thread that keeps the journal finds the offset after all changes so far and
 * asks the replicas. Each thread compares their answers with the waits of its own clients.
 */

import type { ReplicaWait } from "../commands/core/hosts/replication.ts";
import { wakeEach } from "../memory/doorbell.ts";
import { REPLICAS_MAX } from "../observe/replication-status.ts";
import type { ThreadContext } from "../server/context.ts";
import type { RpcServer, Topic } from "../server/threads/control/rpc.ts";
import { NO_LIMIT, type Progress } from "./progress.ts";

/** The numbers of replicas and of local files that a client waits for. */
export type Demand = {
  readonly replicas: number;
  readonly files: number;
  /** A replica counts only once the write is on its disk. */
  readonly ofFiles: boolean;
};

/** The offset after all changes so far. */
export const OFFSET: Topic<null, number> = { name: "wait-offset" };

type Waiter = {
  readonly demand: Demand;
  /** The log offset to wait for; -1 until it is known. */
  offset: number;
  /** The sequence number of the request for `offset`. Unused on the journal's thread. */
  request: number;
  readonly reached: () => void;
};

/** Counts the online replicas that have the log up to an offset. */
export function countReplicas(context: ThreadContext, offset: number, ofFiles: boolean): number {
  const { replication, replicationStatus: status } = context;
  let count = 0;
  for (const { row, state } of replication.replicas) {
    const has = ofFiles ? status.syncedBy(row) : status.appliedBy(row);
    if (state === "online" && has >= offset) count++;
  }
  if (ofFiles || !context.groups?.isDivided) return count;
  const members = context.groups.roster.members.length;
  for (let i = 0; i < members; i++) if (status.appliedBy(REPLICAS_MAX + i) >= offset) count++;
  return count;
}

/** 1 if the append-only file is synced up to this offset, otherwise 0. */
export function countFiles({ config, replicationStatus }: ThreadContext, offset: number): number {
  const synced = replicationStatus.get("log_synced");
  if (!config.appendOnly || synced < 0) return 0;
  return Math.max(synced, replicationStatus.get("log_synced_ahead")) >= offset ? 1 : 0;
}

function isAnyBehind(context: ThreadContext, offset: number): boolean {
  const { groups, replication } = context;
  const members = groups?.isDivided ? groups.roster.members.length - 1 : 0;
  return countReplicas(context, offset, false) < replication.replicas.length + members;
}

function isReached(context: ThreadContext, { demand, offset }: Waiter): boolean {
  if (offset < 0 || demand.files > countFiles(context, offset)) return false;
  return countReplicas(context, offset, demand.ofFiles) >= demand.replicas;
}

/** The waits of one thread's clients. */
export class Waits {
  private readonly context: ThreadContext;
  private readonly wakeJournal: () => void;
  /** Null unless this thread keeps the journal. */
  private readonly waiters: Waiters | null;
  /** This thread's pending waits. Unused on the journal's thread. */
  private readonly asking: Set<Waiter> = new Set();

  constructor(context: ThreadContext, wakeJournal: () => void, waiters: Waiters | null) {
    this.context = context;
    this.wakeJournal = wakeJournal;
    this.waiters = waiters;
  }

  /** Starts a wait. Calls `reached` once the demand is met, but never before this returns. */
  begin(demand: Demand, reached: () => void): ReplicaWait {
    const { context, waiters } = this;
    const waiter: Waiter = { demand, offset: -1, request: 0, reached };
    const end = waiters === null ? this.ask(waiter) : waiters.add(waiter);
    return {
      count: () =>
        this.hasOffset(waiter) ? countReplicas(context, waiter.offset, demand.ofFiles) : 0,
      local: () => (this.hasOffset(waiter) ? countFiles(context, waiter.offset) : 0),
      end,
    };
  }

  private ask(waiter: Waiter): () => void {
    const { replicationStatus, thread } = this.context;
    // Ask to be woken first, since the request may be answered immediately.
    replicationStatus.waitRequests.wantRing(thread);
    waiter.request = replicationStatus.waitRequests.ask();
    this.asking.add(waiter);
    this.wakeJournal();
    return () => void this.asking.delete(waiter);
  }

  private hasOffset(waiter: Waiter): boolean {
    if (waiter.offset < 0 && this.waiters === null)
      waiter.offset = this.context.replicationStatus.waitRequests.offsetFor(waiter.request);
    return waiter.offset >= 0;
  }

  /**
   * Ends the waits that are met. On the journal's thread, answers other threads' requests instead.
   */
  woken(): void {
    const { asking, context } = this;
    this.waiters?.answerRequests();
    if (asking.size === 0) return;
    context.replicationStatus.waitRequests.wantRing(context.thread);
    for (const waiter of asking) {
      if (!this.hasOffset(waiter) || !isReached(context, waiter)) continue;
      asking.delete(waiter);
      waiter.reached();
    }
  }
}

export type WaitersHost = {
  /** Calls back with the offset after all changes so far. */
  offset(found: (offset: number) => void): void;
  /**
   * Valid within the callback of `offset`: the same offset, less the PINGs and GETACKs that follow
   * the last change.
   */
  changedEnd(): number;
  askAll(): void;
  readonly progress: Progress;
  readonly wake: (thread: number) => void;
};

/** The part of WAIT and WAITAOF that runs on the journal's thread. */
export class Waiters {
  private readonly context: ThreadContext;
  private readonly host: WaitersHost;
  /** The last request seen from another thread. */
  private request: number;

  constructor(context: ThreadContext, rpcServer: RpcServer, host: WaitersHost) {
    this.context = context;
    this.host = host;
    this.request = context.replicationStatus.waitRequests.lastAnswered;
    rpcServer.on(OFFSET, (_, answer) => host.offset(answer));
  }

  answerRequests(): void {
    const { context, host } = this;
    const { waitRequests } = context.replicationStatus;
    const request = waitRequests.lastAsked;
    if (request === this.request) return;
    this.request = request;
    host.offset(() => {
      const offset = host.changedEnd();
      waitRequests.answer(request, offset);
      const replicas = countReplicas(context, offset, false);
      if (isAnyBehind(context, offset)) host.askAll();
      if (replicas + countFiles(context, offset) > 0) this.wakeWaiting();
    });
  }

  /** A replica or the file has advanced: wakes the other threads whose clients wait. */
  wakeWaiting(): void {
    const { replicationStatus, threads } = this.context;
    wakeEach(replicationStatus.waitRequests.takeWaiting(), threads, this.host.wake);
  }

  /** Waits for all changes so far. The returned function cancels the wait. */
  add(waiter: Waiter): () => void {
    const { context, host } = this;
    const cancel = host.progress.when(() => isReached(context, waiter), NO_LIMIT, waiter.reached);
    host.offset(() => {
      waiter.offset = host.changedEnd();
      if (isReached(context, waiter)) host.progress.pollSoon();
      else host.askAll();
    });
    return cancel;
  }
}
