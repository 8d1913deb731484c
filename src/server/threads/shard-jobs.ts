/**
 * Runs slot jobs for the main thread, which never waits for a shard's lock. Jobs run in order,
 * shard by shard, on one thread; a locked shard is retried shortly. Deleting keys can be slow, so a
 * deletion delays only later jobs for the same slots.
 */

import { rangesOf, type SlotRange } from "../../base/slot-ranges.ts";
import { dropClusterIndexes } from "../../commands/search/spanning/definition-upkeep.ts";
import { type KeyChoice, keysOfSlots } from "../../keyspace/key-choice.ts";
import { isAnyMigrating } from "../../keyspace/watch/migrating-keys.ts";
import { rowNode, rowState, SLOT_IMPORTING } from "../../topology/slot-map.ts";
import type { ThreadContext } from "../context.ts";
import type { Barrier } from "../dispatch/barrier.ts";
import { LOADING } from "../dispatch/gate.ts";
import { type DropHost, dropKeys } from "../drop-keys.ts";
import { forgetLostIndexes } from "./lost-indexes.ts";

/** A range of slots with the same entry (`row`) in the slot table. `end` is exclusive. */
export type RowRun = { readonly first: number; end: number; readonly row: number };

export type ShardJob =
  /** Updates entries of the slot table: see `topology/slot-map.ts`. */
  | { readonly kind: "rows"; readonly rows: readonly RowRun[] }
  /** Deletes the keys of these slots. */
  | { readonly kind: "empty"; readonly slots: readonly number[] }
  /** Drops the search indexes, on a node that has left its cluster. */
  | { readonly kind: "drop-indexes" }
  /** Replaces the snapshot of a node that has dropped all its keys, if it has save points. */
  | { readonly kind: "save-emptied" }
  /** Counts the keys of a run of slots, except those of a running import. */
  | { readonly kind: "count"; readonly first: number; readonly end: number }
  /** Adds up the bytes of these slots' keys, at once and without a lock. */
  | { readonly kind: "measure"; readonly ranges: readonly SlotRange[] }
  /** Waits for the commands and scripts that have started, MIGRATE included. */
  | { readonly kind: "visit" };

type QueuedJob = Exclude<ShardJob, { kind: "measure" | "drop-indexes" | "save-emptied" }>;
type Run = Pick<RowRun, "first" | "end">;
type Step = { readonly shard: number; readonly run: () => void };
type Task = { readonly job: QueuedJob; readonly done: (keys: number) => void };

type JobHost = DropHost & Barrier;

const RETRY_MS = 1;
const LOADING_MS = 10;
/** The clients that have waited for a hand-over get their redirects before keys are deleted. */
const DROP_DELAY_MS = 10;

export class ShardJobs {
  private readonly context: ThreadContext;
  private readonly host: JobHost;
  private readonly emptying: Set<KeyChoice> = new Set();
  private readonly tasks: Task[] = [];
  /** The first task's remaining steps. */
  private steps: Step[] = [];
  private keys = 0;

  constructor(context: ThreadContext, host: JobHost) {
    this.context = context;
    this.host = host;
  }

  run(job: ShardJob, done: (keys: number) => void): void {
    if (job.kind === "measure") {
      done(this.bytesOf(job.ranges));
    } else if (job.kind === "drop-indexes") {
      this.host.locked(
        () => dropClusterIndexes(this.context),
        () => done(0),
      );
    } else if (job.kind === "save-emptied") {
      this.host.locked(
        () => this.context.services.persistence.flushed(),
        () => done(0),
      );
    } else if (this.tasks.push({ job, done }) === 1) this.begin();
  }

  private begin(): void {
    const [task] = this.tasks;
    if (task === undefined) return;
    const { job, done } = task;
    if (this.mustWait(job)) {
      this.host.after(RETRY_MS, () => this.begin());
    } else if (job.kind === "empty" || job.kind === "visit") {
      if (job.kind === "empty") this.empty(rangesOf(job.slots), done);
      else this.visit(done);
      this.tasks.shift();
      this.begin();
    } else {
      this.keys = 0;
      this.steps = this.stepsOf(job);
      this.goOn();
    }
  }

  private visit(done: (keys: number) => void): void {
    const { context, host } = this;
    host.afterInFlightWrites(() => {
      if (isAnyMigrating(context.store)) host.after(RETRY_MS, () => this.visit(done));
      // Wait once more: a thread may have released the last migrating key and still be deleting it.
      else host.afterInFlightWrites(() => done(0));
    });
  }

  /**
   * Whether a job must wait until the keys of its slots are deleted. A slot must be empty before
   * this node serves it again.
   */
  private mustWait(job: QueuedJob): boolean {
    if (job.kind === "visit" || this.emptying.size === 0) return false;
    const isServed = (row: number): boolean =>
      rowNode(row) === 0 || rowState(row) === SLOT_IMPORTING;
    const slotsOf = ({ first, end }: Run): number[] =>
      Array.from({ length: end - first }, (_, i) => first + i);
    let slots: readonly number[];
    if (job.kind === "rows") slots = job.rows.filter(({ row }) => isServed(row)).flatMap(slotsOf);
    else slots = job.kind === "count" ? slotsOf(job) : job.slots;
    return [...this.emptying].some(({ hasSlot }) => slots.some(hasSlot));
  }

  private bytesOf(ranges: readonly SlotRange[]): number {
    const { tables } = this.context.store.databases[0]!;
    return ranges.reduce((sum, [first, last]) => sum + tables.slotRangeBytes(first, last), 0);
  }

  private empty(ranges: readonly SlotRange[], done: (keys: number) => void): void {
    const choice = keysOfSlots(ranges);
    this.emptying.add(choice);
    if (this.bytesOf(ranges) === 0) this.drop(choice, done);
    else this.host.after(DROP_DELAY_MS, () => this.drop(choice, done));
  }

  private drop(choice: KeyChoice, done: (keys: number) => void): void {
    const { context, host } = this;
    if ((context.gate.reasons & LOADING) !== 0) {
      host.after(LOADING_MS, () => this.drop(choice, done));
      return;
    }
    // Stop deleting if this node becomes a replica: its primary may send keys for these same slots.
    const hasSlot = (slot: number): boolean =>
      context.replication.primary === null && choice.hasSlot(slot);
    dropKeys(context.store, { ...choice, hasSlot }, host, () => {
      this.emptying.delete(choice);
      forgetLostIndexes(context, host);
      done(0);
    });
  }

  private goOn(): void {
    this.context.countFor(-1);
    this.steps = this.steps.filter(({ shard, run }) => !this.host.locks.tryShard(shard, run));
    if (this.steps.length > 0) {
      this.host.after(RETRY_MS, () => this.goOn());
      return;
    }
    forgetLostIndexes(this.context, this.host);
    this.tasks.shift()!.done(this.keys);
    this.begin();
  }

  private stepsOf(job: Exclude<QueuedJob, { kind: "empty" | "visit" }>): Step[] {
    const { cluster, store } = this.context;
    switch (job.kind) {
      case "rows":
        return job.rows.flatMap((run) =>
          this.byShard(run, (first, end) => cluster!.setRows(first, end, run.row)),
        );
      case "count":
        return this.byShard(job, (first, end) => {
          const { tables } = store.databases[0]!;
          for (let slot = first; slot < end; slot++)
            if (!store.isArriving?.(slot)) this.keys += store.table.count(tables.rootOf(slot));
        });
    }
  }

  private byShard({ first, end }: Run, work: (first: number, end: number) => void): Step[] {
    const { store } = this.context;
    const steps: Step[] = [];
    for (let shard = store.shardOf(first); shard <= store.shardOf(end - 1); shard++) {
      const from = Math.max(first, store.firstSlot(shard));
      const to = Math.min(end, store.firstSlot(shard + 1));
      steps.push({ shard, run: () => work(from, to) });
    }
    return steps;
  }
}
