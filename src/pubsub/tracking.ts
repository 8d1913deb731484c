/**
 * Client-side caches: a client that tracks is told when a key that it has read changes.
 *
 * A read is remembered under the lock of its key, and the writer sends the invalidation under the
 * same lock. The client's row says where the invalidation goes, also if it is redirected.
 *
 * Clients that track prefixes are known to their own thread alone. As in Redis, they hear of
 * changes in batches: a writer sends the keys to their threads once a turn, before its replies.
 */
import type { Args } from "../base/args.ts";
import type { ViewedRange } from "../base/byte-range.ts";
import { latin1, latin1Bytes } from "../base/bytes.ts";
import type { TrackingClient, TrackingHost } from "../commands/core/hosts/connection.ts";
import type { SessionUser } from "../commands/core/hosts/server.ts";
import type { KeyList } from "../commands/core/key-specs.ts";
import type { StoreContext } from "../keyspace/context.ts";
import type { ChangeTracker } from "../keyspace/hooks.ts";
import { H_BROADCAST_THREADS, S_TRACKED, shardRow } from "../memory/layout.ts";
import type { ClientTable } from "../observe/client-table.ts";
import { type Stats, statIndex } from "../observe/counters.ts";
import {
  type ClientEvents,
  EVENT_CHANGES,
  EVENT_INVALIDATION,
  EVENT_REDIRECTED,
} from "./client-events.ts";
import { KeyReaders } from "./key-readers.ts";
import { invalidationOf, pushOf } from "./messages.ts";
import { type Change, TrackedPrefixes } from "./tracked-prefixes.ts";

const PREFIXES = statIndex("tracking_prefixes");
/** Changes in one event. */
const BATCH_MAX = 1024;
const BATCH_KEY_BYTES_MAX = 16 * 1024 * 1024;
/** Keys that are evicted under one lock. */
const SLICE_KEYS = 64;
const EVICTION_MS = 2;

export type TrackingParts = {
  readonly thread: number;
  readonly threads: number;
  readonly store: StoreContext;
  readonly clients: ClientTable;
  readonly events: ClientEvents;
  /** The side shard's lock, which guards where invalidations go. */
  readonly side: { lock(): void; unlock(): void };
  /** The thread's own row. */
  readonly stats: Stats;
  /** Most keys that are remembered; 0 for any number. */
  keysMax(): number;
  /** Runs something under a shard's lock, unless that is taken. */
  tryShard(shard: number, run: () => void): void;
  soon(run: () => void): void;
};

export class Tracking implements TrackingHost, ChangeTracker {
  writer = 0;
  private readonly parts: TrackingParts;
  private readonly clients: Set<TrackingClient> = new Set();
  private readonly readers: KeyReaders;
  private readonly prefixes: TrackedPrefixes = new TrackedPrefixes();
  private readonly changes: Change[] = [];
  /** The client whose change is being announced, or 0. */
  private changer = 0;
  /** The last invalidation of all keys. */
  private flushed: Uint8Array | null = null;
  private evictionShard = 0;

  constructor(parts: TrackingParts) {
    this.parts = parts;
    this.readers = new KeyReaders(parts.store, {
      isTracking: (id, row) => parts.clients.trackingOf(row, id) !== null,
      invalidate: (key, p) => this.tellReaders(key, p),
    });
  }

  begin(client: TrackingClient): void {
    // Earlier changes are not for it.
    this.flush();
    this.parts.events.take();
    if (this.clients.size === 0) this.markShards(true);
    this.clients.add(client);
    this.publish(client);
  }

  end(client: TrackingClient): void {
    if (!this.clients.delete(client)) return;
    this.publish(client);
    if (this.clients.size > 0) return;
    this.markShards(false);
    this.parts.soon(() => this.evictExcess());
  }

  private publish(client: TrackingClient): void {
    const { clients, side, stats } = this.parts;
    const options = this.clients.has(client) ? client.tracking : null;
    side.lock();
    clients.setTracking(client.row, options);
    side.unlock();
    this.prefixes.set(client, options?.prefixes ?? []);
    stats.set(PREFIXES, this.prefixes.count);
    this.mark(H_BROADCAST_THREADS, this.prefixes.count > 0);
  }

  private markShards(isOn: boolean): void {
    const { shards } = this.parts.store;
    for (let shard = 0; shard < shards; shard++) this.mark(shardRow(shard) + S_TRACKED, isOn);
  }

  /** Sets or clears this thread's bit. Beyond 32 threads, several share a bit and it stays set. */
  private mark(word: number, isOn: boolean): void {
    const { store, thread, threads } = this.parts;
    if (isOn) Atomics.or(store.control, word, 1 << (thread & 31));
    else if (thread + 32 >= threads && thread < 32)
      Atomics.and(store.control, word, ~(1 << thread));
  }

  wants({ caching, tracking }: TrackingClient): boolean {
    const { mode } = tracking!;
    return (
      mode === "all" ||
      (mode === "optin" && caching === true) ||
      (mode === "optout" && caching !== false)
    );
  }

  remember(client: TrackingClient, args: Args, keys: KeyList): void {
    if (!this.wants(client)) return;
    for (let k = 0; k < keys.count; k++) this.rememberKey(client.id, client.row, args, keys.at[k]!);
  }

  rememberKey(id: number, row: number, args: Args, i: number): void {
    const { readers } = this;
    const { keysMax, store } = this.parts;
    const shard = store.shardOf(args.slot[i]!);
    const before = readers.count;
    if (!readers.add(shard, args.range(i), id, row)) this.invalidateKey(id, row, args, i);
    else if (readers.count > before && before >= (keysMax() || Number.POSITIVE_INFINITY))
      readers.evict(shard);
  }

  invalidateKey(id: number, row: number, args: Args, i: number): void {
    this.tell(id, row, invalidationOf([args.text(i)]));
  }

  evictExcess(): void {
    const { store, tryShard } = this.parts;
    const began = store.clock.monotonicMs();
    let idle = 0;
    while (idle < store.shards && this.readers.count > 0 && (this.isUnused || this.isOverLimit)) {
      const shard = (this.evictionShard = (this.evictionShard + 1) % store.shards);
      idle++;
      if (!this.readers.hasKeys(shard)) continue;
      tryShard(shard, () => {
        // Whoever begins to track from now on has read none of this locked shard's keys.
        const isUnused = this.isUnused;
        for (let n = 0; n < SLICE_KEYS && (isUnused || this.isOverLimit); n++) {
          if (!this.readers.evict(shard, isUnused)) return;
          idle = 0;
        }
      });
      if (store.clock.monotonicMs() - began > EVICTION_MS) return;
    }
  }

  /** No client of any thread tracks. */
  private get isUnused(): boolean {
    return this.parts.store.control[shardRow(0) + S_TRACKED] === 0;
  }

  private get isOverLimit(): boolean {
    return this.readers.count > (this.parts.keysMax() || Number.POSITIVE_INFINITY);
  }

  forgetViews(): void {
    this.readers.forgetViews();
  }

  changed(shard: number, key: ViewedRange, isByCommand: boolean): void {
    const writer = isByCommand ? this.writer : 0;
    this.changer = writer;
    this.readers.invalidate(shard, key);
    this.changer = 0;
    if (this.parts.store.control[H_BROADCAST_THREADS] === 0) return;
    const count = this.changes.push([latin1(key.source, key.start, key.end), writer]);
    if (count === 1) this.parts.soon(() => this.flush());
    else if (count === BATCH_MAX) this.flush();
  }

  changedAll(firstShard: number, lastShard: number): void {
    for (let shard = firstShard; shard <= lastShard; shard++) this.readers.clear(shard);
    // FLUSHALL comes here for each database.
    if (this.parts.events.pending.at(-1)?.bytes !== this.flushed) this.invalidateAll();
  }

  /** Tells the clients of all threads that whatever they hold may be old. */
  invalidateAll(): void {
    const { clients, side } = this.parts;
    const bytes = invalidationOf(null);
    this.flushed = bytes;
    side.lock();
    clients.eachTracking((id, row) => this.tell(id, row, bytes));
    side.unlock();
  }

  private tellReaders({ source, start, end }: ViewedRange, p: number): void {
    const { side } = this.parts;
    const bytes = invalidationOf([latin1(source, start, end)]);
    side.lock();
    this.readers.eachReader(p, (id, row) => {
      const tracking = this.parts.clients.trackingOf(row, id);
      const isSilent = tracking === "prefixes" || (tracking === "noloop" && id === this.changer);
      if (!isSilent) this.tell(id, row, bytes);
    });
    side.unlock();
  }

  /** Sends an invalidation where the client wants it, if it still tracks. */
  private tell(id: number, row: number, bytes: Uint8Array): void {
    const { clients, events } = this.parts;
    const thread = clients.threadOf(row);
    if (thread < 0 || clients.trackingOf(row, id) === null) return;
    const redirect = clients.redirectOf(row);
    if (redirect === null) events.add(thread, EVENT_INVALIDATION, id, bytes);
    else if (redirect.thread >= 0)
      events.add(redirect.thread, EVENT_REDIRECTED, redirect.id, bytes);
    else
      events.add(thread, EVENT_INVALIDATION, id, pushOf(["tracking-redir-broken", redirect.id], 3));
  }

  flush(): void {
    if (this.changes.length === 0) return;
    const { events, store, threads } = this.parts;
    const changes = this.changes.splice(0);
    const mask = store.control[H_BROADCAST_THREADS]!;
    if (changes.reduce((sum, [key]) => sum + key.length, 0) > BATCH_KEY_BYTES_MAX) {
      this.invalidateAll();
    } else {
      const bytes = latin1Bytes(JSON.stringify(changes));
      for (let thread = 0; thread < threads; thread++)
        if ((mask & (1 << (thread & 31))) !== 0) events.add(thread, EVENT_CHANGES, 0, bytes);
    }
  }

  /** Redis: one message for each prefix, with those keys in order that the user may read. */
  receiveChanges(bytes: Uint8Array): void {
    const changes = JSON.parse(latin1(bytes, 0, bytes.length)) as Change[];
    this.prefixes.match(changes, (clients, matching) => {
      const byUser = new Map<SessionUser, Readable>();
      for (const client of clients) {
        const { isSilentOnOwn, redirect } = client.tracking!;
        const readable = byUser.getOrInsertComputed(client.user, (user) =>
          readableBy(user, matching),
        );
        const push = isSilentOnOwn
          ? invalidationOfChanges(readable.changes.filter(([, writer]) => writer !== client.id))
          : readable.push;
        if (push === null) continue;
        if (redirect !== null) this.tell(client.id, client.row, push);
        else if (client.proto === 3) client.queuePush(push);
      }
    });
  }
}

type Readable = { readonly changes: readonly Change[]; readonly push: Uint8Array | null };

function readableBy(user: SessionUser, all: readonly Change[]): Readable {
  const changes = user.isFree ? all : all.filter(([key]) => user.mayKnowKey?.(key));
  return { changes, push: invalidationOfChanges(changes) };
}

function invalidationOfChanges(changes: readonly Change[]): Uint8Array | null {
  if (changes.length === 0) return null;
  return invalidationOf([...new Set(changes.map(([key]) => key))].sort());
}
