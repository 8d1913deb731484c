/**
 * Follows some keys of another server. It runs the source's commands as a client would, so this
 * server's own file and replicas get them too. After a lost link it first applies the frames that
 * have arrived, then asks for the rest. A copy that replaces an older one is held in memory until
 * it is whole, so that the loss of the source cannot leave this server with neither copy.
 */

import type { Done } from "../../env/files/disk.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { LogApplier } from "../../journal/replay/apply.ts";
import { ApplySession } from "../../journal/replay/apply-session.ts";
import { LOADING } from "../../server/dispatch/gate.ts";
import { dropKeys } from "../../server/drop-keys.ts";
import { PeerDialer } from "../../topology/peer-dialer.ts";
import { Backoff } from "../backoff.ts";
import { loginWords } from "../handshake.ts";
import { isOtherHistory, NOT_ELECTED, type PrimaryEndpoint } from "../primary-endpoint.ts";
import { SocketDrain } from "../socket-drain.ts";
import {
  choiceOf,
  EVERYWHERE_NOTE,
  FLUSHED_NOTE,
  namesOf,
  type Position,
  type Subscription,
} from "./filter.ts";
import { Rendezvous } from "./rendezvous.ts";
import type { ScopeMessages } from "./scope-messages.ts";
import { type Frame, SourceLink } from "./source-link.ts";

const TURN_MS = 1;
const RETRY_MS = 1;
const HEARTBEAT_MS = 1000;
/** Reading from the source pauses while more than this many bytes of frames are queued. */
const WAITING_BYTES_MAX: number = 4 << 20;

/** The commands that build all keys as of a position. */
export type WholeCopy = { readonly position: Position; readonly pieces: readonly Uint8Array[] };

export type FollowPlan = Subscription & {
  readonly endpoint: PrimaryEndpoint;
  /** Takes what the source's clients publish. Shared by all streams from that source. */
  readonly messages?: ScopeMessages;
  /** `state` or `problem` has changed. */
  changed?(): void;
  /** True if a new copy would replace keys that are worth keeping. */
  hasOldCopy?(): boolean;
  /** Stores a complete staged copy. On error the old keys stay, and the replica asks again. */
  keepCopy?(copy: WholeCopy, done: Done): void;
  /** Called before the old keys are deleted to make room for a copy. */
  beforeDrop?(goOn: () => void): void;
  /**
   * Called when `position` has changed, before it is acknowledged. `hasChanged` is true if the keys
   * have changed too.
   */
  advanced?(hasChanged: boolean): void;
  /**
   * Called after `advanced` if a FLUSHALL has run or a copy is complete. The replica acknowledges
   * the change only after `saved` is called.
   */
  replaced?(saved: () => void): void;
  /** The replica has everything the source had when the link opened. `min-sync-replicas` only. */
  caughtUp?(): void;
  /** Calls back once the changes so far may be acknowledged, or with the error that prevents it. */
  whenKept?(done: Done): void;
};

function bytesOf(frame: Frame): number {
  return frame.commands.length + (frame.kind === "at" ? (frame.messages?.length ?? 0) : 0);
}

export class FilteredReplica {
  state: "connecting" | "copying" | "streaming" | "stopped" = "connecting";
  /** The position in the source's log that the local keys match; null without a complete copy. */
  position: Position | null;
  /** Why the last connection ended; "" once another one works. */
  problem = "";
  /** Keys and bytes of the last copy, so far. */
  keys = 0;
  bytes = 0;
  private readonly parts: JournalDeps;
  private readonly plan: FollowPlan;
  private readonly socketDrain: SocketDrain;
  private readonly acknowledgeSoon: () => void;
  private readonly rendezvous: Rendezvous;
  private applier: LogApplier;
  private link: SourceLink | null = null;
  private readonly dialer: PeerDialer;
  private stopConnecting: (() => void) | null = null;
  private readonly frames: Frame[] = [];
  /** The frames of an incomplete copy that is held in memory; null if there is no such copy. */
  private staged: Frame[] | null = null;
  /** The complete copies that were held in memory, keyed by their first frame. */
  private readonly wholeCopies: WeakMap<Frame, WholeCopy> = new WeakMap();
  private waitingBytes = 0;
  /** Bytes of the first frame that have run. */
  private ranBytes = 0;
  /** Tracks the last FLUSHALL until it has been reported through `plan.replaced`. */
  private flush: "none" | "in this frame" | "before position" = "none";
  /**
   * For each flush or copy that is not saved yet, the highest offset that may be acknowledged: the
   * offset before the flush, or -1 for a copy.
   */
  private readonly unsaved: number[] = [];
  /** The last turn had to stop for a lock or a rendezvous. */
  private isStuck = false;
  /** Retries the stuck turn. Only the first call has an effect. */
  private retry: (() => void) | null = null;
  private waiters: { readonly offset: number; readonly done: () => void }[] = [];
  /** The total number of frames queued so far. */
  private queued = 0;
  /** Pending `whenRun` callbacks, each with the value of `queued` at the time of the call. */
  private readonly runWaits: { readonly queued: number; readonly done: () => void }[] = [];
  private heardMs = Number.NEGATIVE_INFINITY;
  private saidMs = 0;
  private readonly backoff: Backoff;

  constructor(parts: JournalDeps, plan: FollowPlan, replicas: () => readonly FilteredReplica[]) {
    this.parts = parts;
    this.backoff = new Backoff(parts.context.config);
    this.dialer = new PeerDialer(parts);
    this.plan = plan;
    this.socketDrain = new SocketDrain(parts);
    this.acknowledgeSoon = this.socketDrain.deferring(() => this.acknowledge());
    this.position = plan.from;
    this.rendezvous = new Rendezvous({
      filter: plan.filter,
      all: () => replicas().map(({ rendezvous }) => rendezvous),
      position: () => (this.link === null && this.frames.length === 0 ? null : this.position),
      nowMs: () => this.nowMs,
      wake: () => parts.soon(() => this.retry?.()),
    });
    this.applier = this.newApplier();
    this.tick();
  }

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  /** Frames are waiting for a lock, or are left over from a closed link. */
  get isHeldUp(): boolean {
    return this.frames.length > 0 && (this.isStuck || this.link === null);
  }

  /** Its offset in the log with this ID, if it can be expected to advance there; else Infinity. */
  offsetIn(id: string): number {
    const { position, problem, staged, state } = this;
    const isFollowing = state !== "stopped" && problem === "" && staged === null;
    return isFollowing && position?.id === id ? position.offset : Number.POSITIVE_INFINITY;
  }

  private newApplier(): LogApplier {
    const { context, dispatcher } = this.parts;
    const session = new ApplySession(context, dispatcher);
    const { rendezvous } = this;
    session.followed = rendezvous;
    const noted = (line: string): void => {
      if (line === FLUSHED_NOTE) this.flush = "in this frame";
      if (line.startsWith(EVERYWHERE_NOTE))
        rendezvous.arrive(Number(line.slice(EVERYWHERE_NOTE.length)));
    };
    // Errors are not logged here: a failed command ends the link, which logs the reason.
    return new LogApplier({
      ...{ dispatcher, session, mayDiffer: () => false, failed: () => {}, noted },
      mustWait: () => rendezvous.mustWait(),
      ran: (hasFailed) => (hasFailed ? rendezvous.reset() : rendezvous.ran()),
    });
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
    this.disconnect();
    this.whenRun(done);
  }

  /** Calls back once all data that has reached this machine is applied. */
  whenApplied(done: () => void): void {
    // Empty the queue first, since a long queue pauses the link.
    this.whenRun(() => this.whenRead(() => this.whenRun(done)));
  }

  /** Calls back once the socket has been read; at once if there is none. */
  whenRead(done: () => void): void {
    if (this.link === null) done();
    else this.socketDrain.whenRead(done);
  }

  private whenRun(done: () => void): void {
    if (this.frames.length === 0) done();
    else this.runWaits.push({ queued: this.queued, done });
  }

  tick(): void {
    if (this.state === "stopped") return;
    const { gate } = this.parts.context;
    const { nowMs } = this;
    if (nowMs - this.saidMs >= HEARTBEAT_MS) this.acknowledgeSoon();
    if (this.frames.length > 0) {
      this.heardMs = nowMs;
    } else if (this.link === null && this.stopConnecting === null) {
      if (nowMs - this.heardMs >= this.backoff.waitMs && (gate.reasons & LOADING) === 0)
        this.connect();
    } else if (this.isSilent) {
      this.whenRead(() => this.isSilent && this.lost("the source is silent"));
    }
  }

  private get isSilent(): boolean {
    return this.nowMs - this.heardMs > this.parts.context.config.number("repl-timeout") * 1000;
  }

  private connect(): void {
    const { context } = this.parts;
    const { filter, name, endpoint } = this.plan;
    const filterOptions =
      filter.kind === "prefixes"
        ? { runsFlushes: true, takesMessages: this.plan.messages !== undefined }
        : { takenNames: context.services.functions.libraries().flatMap(namesOf) };
    const hasIndexes = context.services.indexes.catalog.all.length > 0;
    const subscription: Subscription = {
      filter,
      name,
      from: this.position,
      ...filterOptions,
      ...(hasIndexes && { hasIndexes }),
    };
    const login = loginWords(context.config);
    const requests = [
      ...(login.length === 0 ? [] : [["AUTH", ...login]]),
      ["REPLCONF", "zerohop-filter", JSON.stringify(subscription)],
      ["PSYNC", "?", "-1"],
    ];
    this.heardMs = this.nowMs;
    const lastSeen = (): string | undefined => context.groups?.lastSeenAt(endpoint.member);
    this.stopConnecting = this.dialer.connect(endpoint, lastSeen, (link) => {
      this.stopConnecting = null;
      if (link === null) {
        this.lost(`${endpoint.host}:${endpoint.port} cannot be reached`);
        return null;
      }
      this.link = new SourceLink(link, requests, {
        heard: (bytes) => {
          this.heardMs = this.nowMs;
          this.socketDrain.received(bytes);
        },
        frame: (frame) => this.received(frame),
        lost: (reason) => this.lost(reason),
      });
      return this.link;
    });
  }

  private disconnect(): void {
    this.stopConnecting?.();
    this.stopConnecting = null;
    this.link?.close();
    this.link = null;
    this.staged = null;
  }

  private lost(reason: string): void {
    const { log } = this.parts.context;
    this.disconnect();
    if (this.state === "stopped") return;
    if (reason !== this.problem) log("notice", `Filtered replica ${this.plan.name}: ${reason}`);
    this.backoff.failed();
    this.heardMs = this.nowMs;
    this.state = "connecting";
    this.problem = reason;
    this.plan.changed?.();
  }

  private acknowledge(): void {
    this.saidMs = this.nowMs;
    const { link, plan } = this;
    if (link === null) return;
    const offset = Math.min(
      this.position?.offset ?? -1,
      this.unsaved[0] ?? Number.POSITIVE_INFINITY,
    );
    const send: Done = (error) => {
      if (link === this.link) link.acknowledge(error === null ? offset : -1);
    };
    if (plan.whenKept === undefined) send(null);
    else plan.whenKept(send);
  }

  /**
   * True if a new copy would replace keys worth keeping. That includes an earlier copy that is
   * still being applied, since it will be complete before the new one begins.
   */
  private get hasOldCopy(): boolean {
    const { frames, plan } = this;
    if (plan.hasOldCopy === undefined) return false;
    return plan.hasOldCopy() || frames.some(({ kind }) => kind === "at");
  }

  private received(frame: Frame): void {
    if (frame.kind === "at") {
      // A copy carries its replication ID only in its last frame. Checking the ID that late is
      // safe, since the old keys are not replaced until then.
      if (isOtherHistory(this.plan.endpoint, frame.position.id)) {
        this.lost(NOT_ELECTED);
        return;
      }
      this.dialer.confirm();
    }
    if (frame.kind === "copy" && this.hasOldCopy) {
      [this.staged, this.keys, this.bytes] = [[], 0, 0];
    }
    const { staged } = this;
    if (staged === null) {
      this.enqueue(frame);
      return;
    }
    staged.push(frame);
    if (frame.kind === "part") this.count(frame);
    if (frame.kind !== "at") return;
    this.staged = null;
    const pieces = staged.map(({ commands }) => commands);
    this.wholeCopies.set(staged[0]!, { position: frame.position, pieces });
    for (const one of staged) this.enqueue(one);
  }

  private count({ commands, keys }: Frame & { kind: "part" }): void {
    this.keys = keys;
    this.bytes += commands.length;
  }

  /** Queues a frame. If the queue was not empty, a turn is already scheduled. */
  private enqueue(frame: Frame): void {
    this.waitingBytes += bytesOf(frame);
    this.link?.pause(this.waitingBytes > WAITING_BYTES_MAX);
    this.queued++;
    if (this.frames.push(frame) === 1) this.parts.soon(() => this.turn());
  }

  private turn(): void {
    const { frames, plan, position, waitingBytes } = this;
    if (frames[0]!.kind === "copy") {
      this.beginCopy(this.wholeCopies.get(frames[0]!));
      return;
    }
    const isStuck = !this.runFrames();
    plan.messages?.publish();
    const { problem } = this.applier;
    if (problem !== "") {
      // A frame was only partly applied, so the replica needs a new copy.
      this.applier.release();
      this.applier = this.newApplier();
      [this.position, this.ranBytes, this.waitingBytes, frames.length] = [null, 0, 0, 0];
      this.lost(problem);
    }
    if (this.position !== position) {
      plan.advanced?.(this.waitingBytes !== waitingBytes || position === null);
      // Report the complete copy here, since `showState` does so only while there is a link.
      if (position === null && this.link === null) plan.changed?.();
    }
    const isFlushed = this.flush === "before position";
    if (isFlushed) this.flush = "none";
    if (this.position !== null && (isFlushed || position === null)) this.replaced(position);
    this.endTurn(isStuck);
  }

  private replaced(before: Position | null): void {
    if (this.plan.replaced === undefined) return;
    this.unsaved.push(before?.offset ?? -1);
    this.plan.replaced(() => {
      this.unsaved.shift();
      this.acknowledgeSoon();
    });
  }

  private beginCopy(copy: WholeCopy | undefined): void {
    const { plan } = this;
    const kept: Done = (error) => {
      if (error !== null) this.giveUpCopy(error);
      else if (plan.beforeDrop === undefined) this.drop();
      else plan.beforeDrop(() => this.drop());
    };
    if (copy === undefined || plan.keepCopy === undefined) kept(null);
    else plan.keepCopy(copy, kept);
  }

  private giveUpCopy(error: string): void {
    this.frames.length = 0;
    this.waitingBytes = 0;
    this.backoff.failedCopy();
    this.lost(`the copy cannot be stored: ${error}`);
    this.endTurn();
  }

  private drop(): void {
    const { frames, parts, plan } = this;
    [this.position, this.keys, this.bytes] = [null, 0, 0];
    this.rendezvous.reset();
    plan.advanced?.(true);
    if (this.link === null) plan.changed?.();
    this.showState();
    dropKeys(parts.context.store, choiceOf(plan.filter), parts, () => {
      frames.shift();
      this.endTurn();
    });
  }

  /** Applies queued frames for one turn. Returns false if a command could not run. */
  private runFrames(): boolean {
    const { applier, frames } = this;
    const endMs = this.nowMs + TURN_MS;
    for (let frame = frames[0]; frame !== undefined && frame.kind !== "copy"; frame = frames[0]) {
      const { commands } = frame;
      const view = applier.viewOf(commands);
      this.ranBytes = applier.takeLive(commands, view, this.ranBytes, commands.length);
      if (this.ranBytes < commands.length || applier.isStuck) return false;
      frames.shift();
      this.ranBytes = 0;
      this.waitingBytes -= bytesOf(frame);
      if (this.flush === "in this frame") this.flush = "before position";
      if (frame.kind === "at" && frame.messages !== undefined)
        this.plan.messages?.take(frame.position.id, frame.messages);
      if (frame.kind === "at") this.position = frame.position;
      else if (frame.kind === "part") this.count(frame);
      else if (frame.kind === "current") this.plan.caughtUp?.();
      this.link?.recycle(frame);
      if (this.nowMs >= endMs) break;
    }
    return true;
  }

  private turnLater(): void {
    const retry = (): void => {
      if (this.retry !== retry) return;
      this.retry = null;
      this.turn();
    };
    this.retry = retry;
    this.parts.after(RETRY_MS, retry);
  }

  private endTurn(isStuck = false): void {
    const { soon } = this.parts;
    const { frames, runWaits } = this;
    this.isStuck = isStuck;
    if (frames.length > 0 && isStuck) this.turnLater();
    else if (frames.length > 0) soon(() => this.turn());
    this.link?.pause(this.waitingBytes > WAITING_BYTES_MAX);
    const ran = this.queued - frames.length;
    while (runWaits.length > 0 && runWaits[0]!.queued <= ran) runWaits.shift()!.done();
    if (this.position !== null) this.acknowledgeSoon();
    this.showState();
    for (const { offset, done } of this.waiters.splice(0)) this.whenAt(offset, done);
  }

  private showState(): void {
    const state = this.position === null ? "copying" : "streaming";
    if (this.link === null || this.state === state) return;
    if (state === "streaming") this.backoff.reset();
    this.state = state;
    this.problem = "";
    this.plan.changed?.();
  }
}
