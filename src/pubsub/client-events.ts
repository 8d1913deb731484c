/**
 * One order for everything that clients receive because of other clients' commands: messages, key
 * events, invalidations, replies to blocked commands and MONITOR lines.
 *
 * A command collects its events. Before it releases a shard, it commits them to the queues of the
 * receiving threads, all under the side shard's lock. So a command's events stay together, follow
 * those of every command whose changes it saw, and reach all threads in the same order.
 *
 * A listening client takes its thread's events once its own command has its locks, and again after
 * the reply. So the reply has its place in that order too.
 */
import { clear } from "../base/arrays.ts";
import { assert } from "../base/assert.ts";
import type { ClientEvent, EventQueues } from "./event-queues.ts";

/** A message of a channel, or a key event. */
export const EVENT_MESSAGE = 0;
export const EVENT_MONITOR = 1;
/** An invalidation for the client that tracks, and for the one that it redirects to. */
export const EVENT_INVALIDATION = 2;
export const EVENT_REDIRECTED = 3;
/** Changed keys, for clients that track prefixes. */
export const EVENT_CHANGES = 4;
/** The finished reply to a blocked command, from another thread or from the client's own. */
export const EVENT_SERVED = 5;
export const EVENT_SERVED_HERE = 6;
/** The place of a forwarded call's reply, which comes by mail. */
export const EVENT_CALL_RUNS = 7;
const KINDS = 8;

/** A command that has collected this much commits it, so that it cannot fill the thread's heap. */
const PENDING_BYTES_MAX = 4 << 20;
/** About what an event takes beside its bytes. */
const EVENT_OVERHEAD_BYTES = 200;

/** Its calls may come while shards are locked and another client runs, so they only queue. */
export type EventReceiver = {
  /** The bytes must not be changed. */
  receive(bytes: Uint8Array, client: number): void;
} & (
  | {
      /** Some events for this thread found no room. */
      lost(): void;
    }
  | {
      /** Called in the sender with an event that found no room and must not be lost. */
      sendOtherwise(event: ClientEvent): void;
    }
);

export type ClientEventsParts = {
  readonly thread: number;
  readonly queues: EventQueues;
  /** The side shard's lock. */
  readonly side: { lock(): void; unlock(): void };
  /** Makes a thread call `take` and resume its parked sessions. */
  wake(thread: number): void;
  soon(run: () => void): void;
};

export class ClientEvents {
  /** Events of the command under way. */
  readonly pending: ClientEvent[] = [];
  /** `commit` has something to do. */
  hasPending = false;
  private readonly parts: ClientEventsParts;
  private readonly receivers: EventReceiver[] = [];
  private pendingBytes = 0;
  private isPublishing = false;
  /** Committed events for this thread, of which `delivered` have reached their receivers. */
  private readonly inbox: ClientEvent[] = [];
  private delivered = 0;
  private lostKinds = 0;
  private isScheduled = false;

  constructor(parts: ClientEventsParts) {
    this.parts = parts;
  }

  register(kind: number, receiver: EventReceiver): void {
    assert(this.receivers[kind] === undefined, "a kind of event has two receivers");
    this.receivers[kind] = receiver;
  }

  /** Adds an event, by default after the pending ones. The bytes must stay as they are. */
  add(thread: number, kind: number, client: number, bytes: Uint8Array, position = -1): void {
    const event = { thread, kind, client, bytes };
    if (position < 0 || position === this.pending.length) this.pending.push(event);
    else this.pending.splice(position, 0, event);
    this.pendingBytes += bytes.length + EVENT_OVERHEAD_BYTES;
    this.hasPending = true;
    this.schedule();
    if (this.pendingBytes > PENDING_BYTES_MAX) this.commit();
  }

  /** Tells a thread that it has missed an event. */
  lose(thread: number, kind: number): void {
    const { queues, wake, side } = this.parts;
    side.lock();
    queues.noteLoss(thread, kind);
    if (queues.markFilled(thread)) wake(thread);
    side.unlock();
  }

  /**
   * Keeps all subscriptions as they are until the next commit, so that each receiver that a
   * transaction or script counts gets the message. The caller holds the side shard's lock.
   */
  beginPublishing(): void {
    this.parts.queues.beginPublishing(this.parts.thread);
    this.isPublishing = true;
    this.hasPending = true;
    this.schedule();
  }

  /** Takes the side shard's lock unless another thread is publishing, which then wakes this one. */
  tryLockSubscriptions(): boolean {
    const { queues, side, thread } = this.parts;
    this.take();
    side.lock();
    if (!queues.mustWait(thread)) return true;
    side.unlock();
    return false;
  }

  unlockSubscriptions(): void {
    this.parts.side.unlock();
  }

  /** Forgets a thread that was terminated. */
  forget(thread: number): void {
    const { queues, wake, side } = this.parts;
    side.lock();
    queues.drain(thread, []);
    queues.endPublishing(thread, wake);
    side.unlock();
  }

  /** Gives the pending events their place in the order. */
  commit(): void {
    if (!this.hasPending) return;
    const { queues, wake, side, thread } = this.parts;
    side.lock();
    for (const event of this.pending) {
      if (event.thread === thread) {
        this.fetch();
        this.inbox.push(event);
        continue;
      }
      if (!queues.append(event)) this.overflow(event);
      if (queues.markFilled(event.thread)) wake(event.thread);
    }
    if (this.isPublishing) queues.endPublishing(thread, wake);
    side.unlock();
    clear(this.pending);
    this.pendingBytes = 0;
    this.isPublishing = false;
    this.hasPending = false;
  }

  private overflow(event: ClientEvent): void {
    const receiver = this.receivers[event.kind]!;
    if ("lost" in receiver) this.parts.queues.noteLoss(event.thread, event.kind);
    else receiver.sendOtherwise(event);
  }

  private fetch(): void {
    const { queues, side, thread } = this.parts;
    if (!queues.isFilled(thread)) return;
    side.lock();
    this.lostKinds |= queues.drain(thread, this.inbox);
    side.unlock();
  }

  /** Commits, and passes every event for this thread to its receiver. */
  take(): void {
    this.commit();
    this.fetch();
    if (this.lostKinds !== 0) this.reportLosses();
    const { inbox, receivers } = this;
    if (inbox.length === 0) return;
    while (this.delivered < inbox.length) {
      const { kind, client, bytes } = inbox[this.delivered++]!;
      receivers[kind]!.receive(bytes, client);
    }
    clear(inbox);
    this.delivered = 0;
  }

  private reportLosses(): void {
    const { lostKinds } = this;
    this.lostKinds = 0;
    for (let kind = 0; kind < KINDS; kind++) {
      const receiver = this.receivers[kind]!;
      if ((lostKinds & (1 << kind)) !== 0 && "lost" in receiver) receiver.lost();
    }
  }

  /** For events that arise outside a client's turn. */
  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.parts.soon(this.takeScheduled);
  }

  private readonly takeScheduled = (): void => {
    this.isScheduled = false;
    this.take();
  };
}
