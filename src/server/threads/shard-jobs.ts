/**
 * Work on slots that the main thread asks for, since it never takes a shard's lock: one job after
 * another, shard by shard, on one thread. A shard that is taken is tried again a moment later.
 * Deleting keys can take long, so only later jobs about the same slots wait for that.
 */

import { type KeyChoice, keysOfSlots } from "../../keyspace/key-choice.ts";
import { keysOfSlot } from "../../keyspace/walk.ts";
import { rowNode, rowState, SLOT_IMPORTING } from "../../topology/slot-map.ts";
import type { ThreadContext } from "../context.ts";
import { LOADING } from "../dispatch/gate.ts";
import { type DropHost, dropKeys } from "../drop-keys.ts";

export type ShardJob =
  /** Gives slots new rows: see `topology/slot-map.ts`. */
  | { readonly kind: "rows"; readonly rows: readonly (readonly [slot: number, row: number])[] }
  /** Deletes the keys of these slots. */
  | { readonly kind: "empty"; readonly slots: readonly number[] }
  /** Counts the keys of these slots. */
  | { readonly kind: "count"; readonly slots: readonly number[] }
  /** Every command that began before has ended when this has. */
  | { readonly kind: "visit" };

type Task = { readonly job: ShardJob; readonly done: (keys: number) => void };

const RETRY_MS = 1;
const LOADING_MS = 10;

export class ShardJobs {
  private readonly context: ThreadContext;
  private readonly host: DropHost;
  private readonly emptying: Set<KeyChoice> = new Set();
  private readonly tasks: Task[] = [];
  /** Steps of the first task that are left, by shard. */
  private steps: Map<number, () => void> = new Map();
  private keys = 0;

  constructor(context: ThreadContext, host: DropHost) {
    this.context = context;
    this.host = host;
  }

  run(job: ShardJob, done: (keys: number) => void): void {
    this.tasks.push({ job, done });
    if (this.tasks.length === 1) this.begin();
  }

  private begin(): void {
    const [task] = this.tasks;
    if (task === undefined) return;
    const { job, done } = task;
    if (this.mustWait(job)) {
      this.host.after(RETRY_MS, () => this.begin());
    } else if (job.kind === "empty") {
      this.empty(keysOfSlots(job.slots), done);
      this.tasks.shift();
      this.begin();
    } else {
      this.keys = 0;
      this.steps = this.stepsOf(job);
      this.goOn();
    }
  }

  /** A slot must be empty before this node serves it again. */
  private mustWait(job: ShardJob): boolean {
    if (job.kind === "visit" || this.emptying.size === 0) return false;
    const isServed = (row: number): boolean =>
      rowNode(row) === 0 || rowState(row) === SLOT_IMPORTING;
    const slots =
      job.kind === "rows"
        ? job.rows.filter(([, row]) => isServed(row)).map(([slot]) => slot)
        : job.slots;
    return [...this.emptying].some(({ hasSlot }) => slots.some(hasSlot));
  }

  private empty(choice: KeyChoice, done: (keys: number) => void): void {
    const { context, host } = this;
    this.emptying.add(choice);
    if ((context.gate.reasons & LOADING) !== 0) {
      host.after(LOADING_MS, () => this.empty(choice, done));
      return;
    }
    // A replica has the keys that its primary sends, whatever it has lost before.
    const hasSlot = (slot: number): boolean =>
      context.replication.primary === null && choice.hasSlot(slot);
    dropKeys(context.store, { ...choice, hasSlot }, host, () => {
      this.emptying.delete(choice);
      done(0);
    });
  }

  private goOn(): void {
    this.context.countFor(-1);
    for (const [shard, step] of this.steps) {
      if (!this.host.locks.tryShard(shard, step)) continue;
      this.steps.delete(shard);
    }
    if (this.steps.size > 0) {
      this.host.after(RETRY_MS, () => this.goOn());
      return;
    }
    this.tasks.shift()!.done(this.keys);
    this.begin();
  }

  private stepsOf(job: Exclude<ShardJob, { kind: "empty" }>): Map<number, () => void> {
    const { slots } = this.context.router!;
    switch (job.kind) {
      case "rows": {
        const rows = new Map(job.rows);
        return this.eachSlot([...rows.keys()], (slot) =>
          Atomics.store(slots, slot, rows.get(slot)!),
        );
      }
      case "count": {
        const db = this.context.store.databases[0]!;
        return this.eachSlot(job.slots, (slot) => {
          this.keys += keysOfSlot(db, slot);
        });
      }
      case "visit":
        return new Map(
          Array.from({ length: this.context.shards }, (_, shard) => [shard, () => {}]),
        );
    }
  }

  private eachSlot(slots: readonly number[], run: (slot: number) => void): Map<number, () => void> {
    const byShard = new Map<number, number[]>();
    for (const slot of slots) {
      const shard = this.context.store.shardOf(slot);
      const there = byShard.get(shard);
      if (there === undefined) byShard.set(shard, [slot]);
      else there.push(slot);
    }
    return new Map(
      [...byShard].map(([shard, own]) => [shard, () => own.forEach((slot) => run(slot))]),
    );
  }
}
