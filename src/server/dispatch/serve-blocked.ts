/**
 * Serves blocked clients right after their key changes, under the same locks, so no other client
 * sees the data in between. The longest-waiting client goes first, whichever thread it is on.
 * As in Redis, its whole command runs again, on all its keys.
 */

import { Args } from "../../base/args.ts";
import { clear } from "../../base/arrays.ts";
import { replaceReply } from "../../commands/core/counted-handler.ts";
import { FLAG_WRITE } from "../../commands/core/flags.ts";
import type { ClientPlace, Popped } from "../../commands/core/hosts/connection.ts";
import { WAITING, type WaitingSpec } from "../../commands/core/waiting.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_COMMAND } from "../../keyspace/effects.ts";
import type { ReadyKey } from "../../keyspace/watch/waiters.ts";
import { I_FIRST } from "../../keyspace/watch/watched-keys.ts";
import { DEMOTED } from "../../protocol/errors.ts";
import { Reply } from "../../protocol/reply.ts";
import type { ClientEvents } from "../../pubsub/client-events.ts";
import type { ThreadContext } from "../context.ts";
import { EqualReplies } from "./equal-replies.ts";
import { READONLY } from "./gate.ts";
import type { DispatchLocks } from "./shard-locks.ts";
import type { PauseGate } from "./slow-path.ts";
import { WaiterKeys } from "./waiter-keys.ts";

/** The outcomes of serving one waiter. */
type Served = number & { readonly tag: "Served" };
const SERVED = 0 as Served;
const PASSED_OVER = 1 as Served;
/** A needed shard is locked, or another thread has claimed the client. */
const LATER = 2 as Served;

/** Used in place of a slot when serving a waiter may change several slots. */
const NO_SLOT = -1;
const NO_REPLY = new Uint8Array(0);

export class Serving {
  private readonly context: ThreadContext;
  private readonly keys: WaiterKeys;
  private readonly pause: PauseGate;
  private readonly events: ClientEvents;
  private readonly args: Args = new Args();
  private readonly reply: Reply;
  private readonly equalReplies: EqualReplies;
  /** The position of the first key in `args`, and how many keys from there on are locked. */
  private first = 0;
  private count = 0;

  constructor(
    context: ThreadContext,
    locks: DispatchLocks,
    pause: PauseGate,
    events: ClientEvents,
  ) {
    this.events = events;
    this.pause = pause;
    this.context = context;
    this.reply = new Reply(context.store.budget);
    this.equalReplies = new EqualReplies(context, events);
    this.keys = new WaiterKeys(context, locks);
    context.store.onVanished = (key) => this.later(key, context.store.shardOf(key.args.slot[1]!));
  }

  /**
   * Serves the clients blocked on changed keys. `held` is the one shard that the caller has locked,
   * or -1 if the caller used `locks.acquire`.
   */
  run(held: number): void {
    const { blockCopy, ready } = this.context.store;
    const wasOff = blockCopy.isOff;
    blockCopy.isOff = true;
    this.keys.begin(held);
    // Serving may make more keys ready, which are appended to the list.
    for (let n = 0; n < ready.length; n++) this.serveKey(ready[n]!);
    clear(ready);
    blockCopy.isOff = wasOff;
  }

  private serveKey(key: ReadyKey): void {
    const { keys } = this;
    const shard = this.context.store.shardOf(key.args.slot[1]!);
    if (keys.lock(shard)) this.serveLocked(key, shard);
    else this.later(key, shard);
    keys.releaseFrom(0);
  }

  /** Serves the key on a later tick, once its shard can be locked. */
  private later(key: ReadyKey, shard: number): void {
    const slot = key.args.slot[1]!;
    const run = (): void => {
      const { cluster } = this.context;
      if (this.isPaused(slot)) this.later(key, shard);
      else if (cluster === null || cluster.isOfShard(slot) || cluster.isOpen(slot)) {
        this.keys.begin(shard);
        this.serveLocked(key, shard);
        this.run(shard);
      }
    };
    this.context.leftOvers.push({ shard, run });
  }

  /**
   * Whether serving must wait for a pause or a slot hand-over. Serving may write, and outside a
   * command nothing else checks for those.
   */
  isPaused(slot: number): boolean {
    return this.pause.holds(FLAG_WRITE) || this.context.cluster?.isHeld?.(slot) === true;
  }

  private serveLocked(key: ReadyKey, shard: number): void {
    const { store } = this.context;
    const { isHiding } = store;
    // Delete expired keys instead of hiding them, since the blocked command may write to one.
    store.isHiding = false;
    store.isServing = true;
    this.serveQueue(key, shard);
    this.equalReplies.send(this.events.pending.length);
    store.isServing = false;
    store.isHiding = isHiding;
  }

  private serveQueue(key: ReadyKey, shard: number): void {
    const { interest, waiters } = this.context.store;
    const row = interest.find(shard, key.database, key.args.range(1));
    if (row === 0) return;
    const db = this.context.store.databases[key.database]!;
    let before = 0;
    let p = interest.word(row, I_FIRST);
    while (p !== 0) {
      const next = waiters.next(p);
      const { mark } = this.keys;
      const outcome = this.serve(db, key, p);
      this.keys.releaseFrom(mark);
      if (outcome === LATER) {
        this.later(key, shard);
        return;
      }
      if (outcome === SERVED) waiters.remove(shard, row, before, p);
      else before = p;
      p = next;
    }
    // The clients' own threads remove the row, once the clients have left their other queues.
  }

  /** Why a waiter must not change the key in argument `i`, or null. */
  private refusal(i: number): string | null {
    const { args } = this;
    const { gate, groups, syncGuard } = this.context;
    if ((gate.reasons & READONLY) !== 0) return DEMOTED;
    if (groups === null) return null;
    const group = groups.groupOf(args.source(i), args.start[i]!, args.end[i]!);
    return groups.mayWrite(group) ? syncGuard.scopeRefusal(group) : groups.refusal(group);
  }

  private serve(db: Database, key: ReadyKey, p: number): Served {
    const { args, context, keys, reply } = this;
    const { clients, services, store } = context;
    const { waiters } = store;
    const spec = WAITING[waiters.commandOf(p)]!;
    const { destination, isWrite, putBack } = spec;
    const record = db.find(key.args, 1);
    if (!spec.isReady(db, record)) return PASSED_OVER;
    waiters.load(p, args);
    // Its other keys can have something new only if they are ready too.
    const isLastReady = key === store.ready.at(-1) && waiters.keysOf(p) > 1;
    if (isLastReady && spec.mayTake?.(db, record, args, reply) === false) return PASSED_OVER;
    this.first = waiters.firstKeyOf(p);
    this.count = keys.lockAll(key, args, this.first, waiters.keysOf(p), spec.hasIds === true);
    const id = waiters.idOf(p);
    const thread = waiters.threadOf(p);
    // Skip a client of this thread that has disconnected. We cannot tell for clients of other
    // threads, so their threads put the popped data back if needed.
    // That takes a system call, so only a client that would get something is checked.
    const isChecked = isWrite && thread === context.thread && this.mayTake(spec, db);
    if (isChecked && services.clients.hasLeft(id)) return PASSED_OVER;
    if (destination !== undefined && !keys.lock(keys.place(args, destination))) return LATER;
    const row = waiters.rowOf(p);
    const ticket = waiters.ticketOf(p);
    const claim = clients.claimBlocked(row, id, ticket);
    if (claim !== "claimed") return claim === "contested" ? LATER : SERVED;
    reply.discard();
    reply.proto = waiters.protoOf(p);
    const refusal = isWrite ? this.prepareWrites(db, destination) : null;
    if (refusal !== null) reply.error(refusal);
    // Redis: the client gets its reply before the messages that its command causes.
    const position = this.events.pending.length;
    const isServed = refusal !== null || this.take(spec, db, id);
    if (waiters.tracks(p)) this.track(id, row, waiters.keysOf(p));
    clients.settleClaim(row, ticket, isServed);
    if (!isServed) return reply.missedBytes > 0 ? LATER : PASSED_OVER;
    const popped = putBack && { database: db.index, putBack: putBack(args, reply) };
    this.answer({ thread, id }, popped, position);
    return SERVED;
  }

  private mayTake({ mayTake }: WaitingSpec, db: Database): boolean {
    const { args, count, first, reply } = this;
    if (mayTake === undefined) return true;
    for (let i = first; i < first + count; i++)
      if (mayTake(db, db.find(args, i), args, reply)) return true;
    return false;
  }

  /** Preserves a waiter's keys for the running snapshot. Returns why it must not write, or null. */
  private prepareWrites(db: Database, destination: number | undefined): string | null {
    const { args, count, first } = this;
    const { kept } = db.store;
    for (let i = first; i < first + count; i++) {
      const refusal = this.refusal(i);
      if (refusal !== null) return refusal;
      kept.keep(db.index, args, i);
    }
    if (destination === undefined) return null;
    kept.keep(db.index, args, destination);
    return this.refusal(destination);
  }

  /** A pop whose reply does not fit waits while other clients give up memory, or else fails. */
  private take({ destination, take }: WaitingSpec, db: Database, id: number): boolean {
    const { args, context, count, first, reply } = this;
    const { tracking } = context.services;
    const { writer } = tracking;
    let slot = destination === undefined ? args.slot[first]! : NO_SLOT;
    for (let i = first + 1; i < first + count; i++) if (args.slot[i] !== slot) slot = NO_SLOT;
    reply.missedBytes = 0;
    tracking.writer = id;
    try {
      return take(db, args, first, count, reply);
    } catch (thrown) {
      replaceReply(reply, 0, thrown);
      return reply.missedBytes === 0 || !context.services.clients.expectsRoom(reply.missedBytes);
    } finally {
      tracking.writer = writer;
      // A call that finds nothing may still change the key: XREADGROUP creates its consumer.
      context.store.effects?.commit(NO_COMMAND, db.index, slot, args);
    }
  }

  /** Tracks the `keys` keys of a waiter's read again, since a change has invalidated some. */
  private track(id: number, row: number, keys: number): void {
    const { args, count, first } = this;
    const { tracking } = this.context.services;
    for (let k = 0; k < keys; k++) {
      if (k < count) tracking.rememberKey(id, row, args, first + k);
      else tracking.invalidateKey(id, row, args, first + k);
    }
  }

  private answer(client: ClientPlace, popped: Popped | undefined, position: number): void {
    const { context, equalReplies, events, reply } = this;
    const mayWait = popped === undefined && events.pending.length === position;
    if (mayWait && equalReplies.add(client, reply)) return;
    const bytes = reply.isOverflown ? NO_REPLY : reply.copy();
    context.services.clients.serve(client, bytes, popped, equalReplies.send(position));
  }
}
