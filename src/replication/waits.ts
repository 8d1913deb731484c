/**
 * WAIT and WAITAOF. The thread that keeps the journal finds the offset after all changes so far,
 * and tells the client's thread when enough replicas have it. Its own clients skip the mailbox.
 */

import type { ReplicaWait } from "../commands/server/replication-host.ts";
import { REPLICAS_MAX } from "../observe/replication-facts.ts";
import type { ThreadContext } from "../server/context.ts";
import type { RpcClient, RpcServer, Topic } from "../server/threads/rpc.ts";

/** What a client waits for: so many replicas, and so many files here. */
export type Demand = {
  readonly replicas: number;
  readonly files: number;
  /** Replicas count once it is on their disk. */
  readonly ofFiles: boolean;
};

/** The offset behind all that was changed until now. */
export const OFFSET: Topic<null, number> = { name: "wait-offset" };
/** Answered once the demand is met, or the wait is cancelled. */
const REACHED: Topic<Demand & { readonly number: number }, null> = { name: "wait-reached" };
const CANCEL: Topic<number, null> = { name: "wait-cancel" };

type Waiter = {
  readonly demand: Demand;
  /** -1 until it is known. */
  offset: number;
  readonly reached: () => void;
};

/** Replicas that have the log up to an offset. */
export function countReplicas(context: ThreadContext, offset: number, ofFiles: boolean): number {
  const { replication, replicationFacts: facts } = context;
  let count = 0;
  for (const { row, state } of replication.replicas) {
    const has = ofFiles ? facts.syncedBy(row) : facts.appliedBy(row);
    if (state === "online" && has >= offset) count++;
  }
  const members = context.seats?.isDivided && !ofFiles ? context.seats.roster.members.length : 0;
  for (let i = 0; i < members; i++) if (facts.appliedBy(REPLICAS_MAX + i) >= offset) count++;
  return count;
}

/** 1 if the append-only file has the log up to an offset on the disk. */
export function countFiles({ config, replicationFacts }: ThreadContext, offset: number): number {
  return config.flag("appendonly") && replicationFacts.get("log_synced") >= offset ? 1 : 0;
}

function isReached(context: ThreadContext, { demand, offset }: Waiter): boolean {
  if (offset < 0 || demand.files > countFiles(context, offset)) return false;
  return countReplicas(context, offset, demand.ofFiles) >= demand.replicas;
}

/** A client's end. */
export class Waits {
  private readonly context: ThreadContext;
  private readonly journal: RpcClient;
  /** Null unless this thread keeps the journal. */
  private readonly waiters: Waiters | null;
  private started = 0;

  constructor(context: ThreadContext, journal: RpcClient, waiters: Waiters | null) {
    this.context = context;
    this.journal = journal;
    this.waiters = waiters;
  }

  /** `reached` is not called before this returns. */
  begin(demand: Demand, reached: () => void): ReplicaWait {
    const { context, waiters } = this;
    const waiter: Waiter = { demand, offset: -1, reached };
    const end = waiters === null ? this.ask(waiter) : waiters.add(waiter);
    return {
      count: () => (waiter.offset < 0 ? 0 : countReplicas(context, waiter.offset, demand.ofFiles)),
      local: () => (waiter.offset < 0 ? 0 : countFiles(context, waiter.offset)),
      end,
    };
  }

  private ask(waiter: Waiter): () => void {
    const { journal } = this;
    const number = ++this.started;
    let isOver = false;
    // A wait that times out counts the replicas at this offset.
    journal.ask(OFFSET, null, (offset) => (waiter.offset = offset));
    journal.ask(REACHED, { ...waiter.demand, number }, () => {
      if (isOver) return;
      isOver = true;
      waiter.reached();
    });
    return () => {
      if (!isOver) journal.ask(CANCEL, number, () => {});
      isOver = true;
    };
  }
}

export type WaitersHost = {
  /** Calls back with the offset after all changes so far. */
  offset(found: (offset: number) => void): void;
  askAll(): void;
  soon(run: () => void): void;
};

/** The end of the thread that keeps the journal. */
export class Waiters {
  private readonly context: ThreadContext;
  private readonly host: WaitersHost;
  private readonly waiters: Set<Waiter> = new Set();
  /** How to cancel the waits of other threads, by thread and number. */
  private readonly asked: Map<string, () => void> = new Map();
  /** How to end the waits of `waitHere` early. */
  private readonly own: Set<() => void> = new Set();

  constructor(context: ThreadContext, rpcServer: RpcServer, host: WaitersHost) {
    this.context = context;
    this.host = host;
    rpcServer.on(OFFSET, (_, answer) => host.offset(answer));
    rpcServer.on(REACHED, (demand, answer, thread) => {
      const key = `${thread} ${demand.number}`;
      const end = (): void => {
        remove();
        this.asked.delete(key);
        answer(null);
      };
      const remove = this.add({ demand, offset: -1, reached: end });
      this.asked.set(key, end);
    });
    rpcServer.on(CANCEL, (number, answer, thread) => {
      this.asked.get(`${thread} ${number}`)?.();
      answer(null);
    });
  }

  /** Waits for all changes so far. The returned function cancels the wait. */
  add(waiter: Waiter): () => void {
    const { context, host, waiters } = this;
    waiters.add(waiter);
    host.offset((offset) => {
      waiter.offset = offset;
      if (isReached(context, waiter)) host.soon(() => this.look());
      else host.askAll();
    });
    return () => void waiters.delete(waiter);
  }

  /** A wait of the server's own. The returned function ends it early; `done` runs once. */
  waitHere(replicas: number, done: () => void): () => void {
    const end = (): void => {
      remove();
      if (this.own.delete(end)) done();
    };
    const demand = { replicas, files: 0, ofFiles: false };
    const remove = this.add({ demand, offset: -1, reached: end });
    this.own.add(end);
    return end;
  }

  /** Ends all waits of `waitHere`. */
  endOwn(): void {
    for (const end of this.own) end();
  }

  /** Some replica, or the file here, has come further. */
  look(): void {
    for (const waiter of this.waiters) {
      if (!isReached(this.context, waiter)) continue;
      this.waiters.delete(waiter);
      waiter.reached();
    }
  }
}
