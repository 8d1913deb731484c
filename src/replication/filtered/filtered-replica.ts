/**
 * Copies some keys of another server and, if they are slots, follows their changes. After a lost
 * link it first applies the frames that have arrived, then asks for the rest. A copy that replaces
 * an older one is held in memory until it is whole, so that the loss of the source cannot leave
 * this server with neither copy.
 */

import type { Done } from "../../env/files/disk.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { dropKeys } from "../../server/drop-keys.ts";
import type { PrimaryEndpoint } from "../primary-endpoint.ts";
import { HEARTBEAT_MS } from "./feed.ts";
import { choiceOf, namesOf, type Position, type Subscription } from "./filter.ts";
import { FrameQueue } from "./frame-queue.ts";
import { SourceConnection } from "./source-connection.ts";
import type { Frame } from "./source-link.ts";

/** The commands that build all keys as of a position. */
export type WholeCopy = { readonly position: Position; readonly pieces: readonly Uint8Array[] };

export type FollowPlan = Pick<Subscription, "filter" | "from" | "name"> & {
  readonly endpoint: PrimaryEndpoint;
  /** The link is lost, or a copy has begun or ended. */
  changed?(): void;
  /** True if a new copy would replace keys that are worth keeping. */
  hasOldCopy?(): boolean;
  /** Stores a complete staged copy. On error the old keys stay, and the replica asks again. */
  keepCopy?(copy: WholeCopy, done: Done): void;
  /** Called before the old keys are deleted to make room for a copy. */
  beforeDrop?(goOn: () => void): void;
  /** `position` has changed. */
  advanced?(): void;
  /** Called after `advanced` if a copy is complete. */
  copied?(): void;
};

export class FilteredReplica {
  /** "copied": a scope has its copy. The link stays open, so that the source keeps its log. */
  state: "following" | "copied" | "stopped" = "following";
  /** The position in the source's log that the local keys match; null without a complete copy. */
  position: Position | null;
  /** Keys and bytes of the last copy, so far. */
  keys = 0;
  bytes = 0;
  readonly connection: SourceConnection;
  readonly queue: FrameQueue;
  private readonly parts: JournalDeps;
  private readonly plan: FollowPlan;
  private readonly acknowledgeSoon: () => void;
  /** The frames of an incomplete copy that is held in memory; null if there is no such copy. */
  private staged: Frame[] | null = null;
  /** The complete copies that were held in memory, keyed by their first frame. */
  private readonly wholeCopies: WeakMap<Frame, WholeCopy> = new WeakMap();
  /** The position that the plan was last told of. */
  private reported: Position | null;
  private waiters: { readonly offset: number; readonly done: () => void }[] = [];
  private saidMs = 0;

  constructor(parts: JournalDeps, plan: FollowPlan) {
    this.parts = parts;
    this.plan = plan;
    this.position = plan.from;
    this.reported = plan.from;
    this.connection = new SourceConnection(parts, {
      name: plan.name,
      endpoint: plan.endpoint,
      subscribe: () => this.subscribe(),
      frame: (frame) => this.received(frame),
      read: () => this.queue.run(),
      lost: () => this.state === "following" && plan.changed?.(),
    });
    this.queue = new FrameQueue(parts, this.connection, {
      followed: { choice: choiceOf(plan.filter) },
      beginCopy: (frame, done) => this.beginCopy(this.wholeCopies.get(frame), done),
      applied: (frame) => this.applied(frame),
      failed: (_, problem) => {
        this.position = null;
        this.connection.lost(problem);
      },
      turned: () => this.report(),
    });
    this.acknowledgeSoon = this.connection.socketDrain.deferring(() => this.acknowledge());
    this.tick();
  }

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  /** Why the last connection ended; "" once another one works. */
  get problem(): string {
    return this.connection.problem;
  }

  /** Calls `done` once the keys have reached this offset of the source's log. */
  whenAt(offset: number, done: () => void): void {
    if (this.position !== null && this.position.offset >= offset) done();
    else this.waiters.push({ offset, done });
  }

  /**
   * Closes the link and keeps the keys. Calls `done` once all received frames are applied and
   * `position` is final.
   */
  stop(done: () => void = () => {}): void {
    this.state = "stopped";
    this.waiters = [];
    this.staged = null;
    this.connection.disconnect();
    this.queue.whenRun(done);
  }

  tick(): void {
    if (this.state === "stopped") return;
    if (this.nowMs - this.saidMs >= HEARTBEAT_MS) this.acknowledgeSoon();
    if (this.connection.link === null) this.staged = null;
    if (this.state === "following") this.connection.tick(!this.queue.isEmpty);
  }

  private subscribe(): Subscription {
    const { functions, indexes } = this.parts.context.services;
    const { filter, name } = this.plan;
    return {
      filter,
      name,
      from: this.position,
      ...(filter.kind === "slots" && { takenNames: functions.libraries().flatMap(namesOf) }),
      ...(indexes.catalog.all.length > 0 && { hasIndexes: true }),
    };
  }

  private acknowledge(): void {
    this.saidMs = this.nowMs;
    this.connection.link?.tell("ACK", String(this.position?.offset ?? -1));
  }

  private received(frame: Frame): void {
    if (frame.kind === "copy" && this.plan.hasOldCopy?.()) {
      [this.staged, this.keys, this.bytes] = [[], 0, 0];
    }
    const { queue, staged } = this;
    if (staged === null) {
      queue.push(frame);
      return;
    }
    staged.push(frame);
    if (frame.kind === "part") this.count(frame);
    if (frame.kind !== "at") return;
    this.staged = null;
    const pieces = staged.map(({ commands }) => commands);
    this.wholeCopies.set(staged[0]!, { position: frame.position, pieces });
    for (const one of staged) queue.push(one);
  }

  private count({ commands, keys }: Frame & { kind: "part" }): void {
    this.keys = keys;
    this.bytes += commands.length;
  }

  private beginCopy(copy: WholeCopy | undefined, done: () => void): void {
    const { connection, plan } = this;
    const kept: Done = (error) => {
      if (error !== null) {
        this.queue.clear();
        connection.backoff.failedCopy();
        connection.lost(`the copy cannot be stored: ${error}`);
        done();
      } else if (plan.beforeDrop === undefined) this.drop(done);
      else plan.beforeDrop(() => this.drop(done));
    };
    if (copy === undefined || plan.keepCopy === undefined) kept(null);
    else plan.keepCopy(copy, kept);
  }

  private drop(done: () => void): void {
    const { connection, parts, plan } = this;
    [this.position, this.reported, this.keys, this.bytes] = [null, null, 0, 0];
    if (connection.link !== null) connection.problem = "";
    plan.advanced?.();
    plan.changed?.();
    dropKeys(parts.context.store, choiceOf(plan.filter), parts, done);
  }

  private applied(frame: Frame): void {
    if (frame.kind === "part") this.count(frame);
    if (frame.kind !== "at") return;
    this.position = frame.position;
    if (this.connection.link !== null) this.connection.worked();
    if (this.plan.filter.kind === "prefixes" && this.state === "following") this.state = "copied";
  }

  private report(): void {
    const { plan, position, reported } = this;
    if (position === reported) return;
    this.reported = position;
    plan.advanced?.();
    if (position === null) return;
    if (reported === null) plan.copied?.();
    for (const { offset, done } of this.waiters.splice(0)) this.whenAt(offset, done);
  }
}
