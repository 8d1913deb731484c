/**
 * One group that this member follows. It joins its owner's stream at the position of its keys. If
 * the owner's log does not reach back so far, it first takes a copy over a link of its own, so that
 * the other groups go on meanwhile.
 */

import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { Backoff } from "../backoff.ts";
import type { Position, PrefixFilter } from "./filter.ts";
import type { FilteredReplica, FollowPlan } from "./filtered-replica.ts";
import type { FrameQueue } from "./frame-queue.ts";
import type { SourceConnection } from "./source-connection.ts";

export type ScopePlan = Omit<FollowPlan, "copied"> & {
  readonly filter: PrefixFilter;
  readonly group: number;
  /** The offset at which the owner's generation begins. */
  readonly start: number;
  /** The keys have changed, or have reached `start`. Called before that is acknowledged. */
  advanced(): void;
  /**
   * Called after `advanced` if a FLUSHALL has run or a copy is complete. The group acknowledges
   * nothing until `saved` is called.
   */
  replaced(saved: () => void): void;
  /** The group has everything that the owner had at its join. `min-sync-replicas` only. */
  caughtUp(): void;
};

export type ScopeCarrier = {
  readonly connection: SourceConnection;
  readonly queue: FrameQueue;
  copy(plan: FollowPlan): FilteredReplica;
  /** The group wants to join, or may acknowledge more or less than before. */
  changed(): void;
  /** Calls back once the stream applies nothing more to the group. */
  leave(scope: FollowedScope, done: () => void): void;
};

export class FollowedScope {
  readonly plan: ScopePlan;
  /** The position in the owner's log that the local keys match; null without a complete copy. */
  position: Position | null;
  /** "waiting": it will ask to join. "joined": it has asked, and was not turned away. */
  phase: "copying" | "waiting" | "joined" | "stopped" = "waiting";
  /** The flushes and copies that no snapshot has yet. */
  unsaved = 0;
  /** The stream has brought it into the owner's generation, and has said so by `advanced`. */
  hasEntered = false;
  private readonly parts: JournalDeps;
  private readonly carrier: ScopeCarrier;
  /** The last copy. */
  private replica: FilteredReplica | null = null;
  private readonly backoff: Backoff;
  private refusedMs = 0;

  constructor(parts: JournalDeps, plan: ScopePlan, carrier: ScopeCarrier) {
    this.parts = parts;
    this.plan = plan;
    this.carrier = carrier;
    this.position = plan.from;
    this.backoff = new Backoff(parts.context.config);
    if (plan.from === null || plan.from.offset < 0) this.copy();
  }

  /** Keys and bytes of the last copy, so far. */
  get copied(): { readonly keys: number; readonly bytes: number } {
    return this.replica ?? { keys: 0, bytes: 0 };
  }

  private get source(): Pick<ScopeCarrier, "connection" | "queue"> {
    return this.phase === "copying" ? this.replica! : this.carrier;
  }

  get isHeldUp(): boolean {
    return this.carrier.queue.isHeldUp || this.replica?.queue.isHeldUp === true;
  }

  whenRead(done: () => void): void {
    this.source.connection.whenRead(done);
  }

  whenApplied(done: () => void): void {
    this.source.queue.whenApplied(done);
  }

  get wantsToJoin(): boolean {
    const waitedMs = this.parts.context.store.clock.monotonicMs() - this.refusedMs;
    return this.phase === "waiting" && waitedMs >= this.backoff.waitMs;
  }

  /** The stream has the group's changes, so the link of its copy need not keep the log. */
  admitted(): void {
    this.backoff.reset();
    if (this.replica?.state === "copied") this.replica.stop();
  }

  refused(): void {
    if (this.phase !== "joined") return;
    const { log, store } = this.parts.context;
    if (this.backoff.waitMs === 0)
      log("notice", `Filtered replica ${this.plan.name}: the source does not own the scope`);
    this.phase = "waiting";
    this.backoff.failed();
    this.refusedMs = store.clock.monotonicMs();
  }

  copy(): void {
    if (this.phase === "stopped") return;
    const { carrier, plan } = this;
    this.replica?.stop();
    const replica = carrier.copy({
      ...plan,
      from: this.position,
      advanced: () => {
        this.position = replica.position;
        plan.advanced();
      },
      copied: () => {
        if (this.phase === "copying") this.phase = "waiting";
        this.replaced();
      },
    });
    this.replica = replica;
    this.phase = "copying";
  }

  replaced(): void {
    this.unsaved++;
    this.carrier.changed();
    this.plan.replaced(() => {
      this.unsaved--;
      this.carrier.changed();
    });
  }

  /** Only some commands of a frame have run on the keys. */
  tear(): void {
    this.position = null;
    this.plan.advanced();
    this.plan.changed?.();
    this.copy();
  }

  /** Keeps the keys. Calls `done` once all received frames are applied and `position` is final. */
  stop(done: () => void): void {
    const { carrier, replica } = this;
    this.phase = "stopped";
    carrier.changed();
    if (replica === null) carrier.leave(this, done);
    else replica.stop(() => carrier.leave(this, done));
  }
}
