/**
 * WAIT and WAITAOF. The thread of the client asks the one that keeps the journal for the offset
 * behind all that was changed until then, and then to be told when enough replicas have that.
 */

import type { ReplicaWait } from "../commands/server/replication-host.ts";
import { REPLICAS_MAX } from "../observe/replication-facts.ts";
import type { ThreadContext } from "../server/context.ts";
import type { Answerer, Asker, Topic } from "../server/threads/asks.ts";

/**
 * What is waited for: so many replicas, and so many files here, that have the log up to an offset.
 */
type Wanted = {
  readonly number: number;
  readonly offset: number;
  readonly replicas: number;
  readonly files: number;
  /** Replicas count once it is on their disk. */
  readonly ofFiles: boolean;
};

/** The offset behind all that was changed until now. */
export const OFFSET: Topic<null, number> = { name: "wait-offset" };
/** Answered once that is so, or the wait is over. */
const REACHED: Topic<Wanted, null> = { name: "wait-reached" };
const OVER: Topic<number, null> = { name: "wait-over" };

type Waiter = Wanted & { readonly thread: number; readonly reached: () => void };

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

function isReached(context: ThreadContext, wanted: Wanted): boolean {
  const { files, offset, ofFiles, replicas } = wanted;
  if (files > countFiles(context, offset)) return false;
  return countReplicas(context, offset, ofFiles) >= replicas;
}

/** A client's end. */
export class Waits {
  private readonly context: ThreadContext;
  private readonly journal: Asker;
  private started = 0;

  constructor(context: ThreadContext, journal: Asker) {
    this.context = context;
    this.journal = journal;
  }

  begin(replicas: number, files: number, ofFiles: boolean, reached: () => void): ReplicaWait {
    const { context, journal } = this;
    const number = ++this.started;
    let offset = -1;
    let isOver = false;
    journal.ask(OFFSET, null, (found) => {
      offset = found;
      if (isOver) return;
      journal.ask(REACHED, { number, offset, replicas, files, ofFiles }, () => {
        if (!isOver) reached();
      });
    });
    return {
      count: () => (offset < 0 ? 0 : countReplicas(context, offset, ofFiles)),
      local: () => (offset < 0 ? 0 : countFiles(context, offset)),
      end: () => {
        isOver = true;
        journal.ask(OVER, number, () => {});
      },
    };
  }
}

/** The end of the thread that keeps the journal. */
export class Waiters {
  private readonly context: ThreadContext;
  private readonly askAll: () => void;
  private waiters: Waiter[] = [];

  /** `offset` calls back with the one behind all that was changed until now. */
  constructor(
    context: ThreadContext,
    answerer: Answerer,
    host: { offset(found: (offset: number) => void): void; askAll(): void },
  ) {
    this.context = context;
    this.askAll = host.askAll;
    answerer.on(OFFSET, (_, answer) => host.offset(answer));
    answerer.on(REACHED, (wanted, answer, thread) => {
      this.waiters.push({ ...wanted, thread, reached: () => answer(null) });
      this.look();
      if (this.waiters.length > 0) host.askAll();
    });
    answerer.on(OVER, (number, answer, thread) => {
      const over = this.waiters.find((one) => one.number === number && one.thread === thread);
      this.waiters = this.waiters.filter((one) => one !== over);
      over?.reached();
      answer(null);
    });
  }

  /** A wait of this thread's own. The returned function ends it early; `done` runs once. */
  waitHere(offset: number, replicas: number, done: () => void): () => void {
    const waiter = {
      number: 0,
      thread: -1,
      offset,
      replicas,
      files: 0,
      ofFiles: false,
      reached: done,
    };
    this.waiters.push(waiter);
    this.askAll();
    this.look();
    return () => {
      waiter.replicas = 0;
      this.look();
    };
  }

  /** Ends all waits of `waitHere`. */
  endOwn(): void {
    this.waiters = this.waiters.map((one) => (one.thread < 0 ? { ...one, replicas: 0 } : one));
    this.look();
  }

  /** Some replica, or the file here, has come further. */
  look(): void {
    const reached = this.waiters.filter((one) => isReached(this.context, one));
    if (reached.length === 0) return;
    this.waiters = this.waiters.filter((one) => !reached.includes(one));
    for (const one of reached) one.reached();
  }
}
