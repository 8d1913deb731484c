/**
 * Client-side caches: a client that tracks is told when a key that it has read changes. Only its
 * own thread knows what it has read. S_TRACKED of a shard names the threads that have such clients,
 * and a thread that changes keys mails their names to those, once a turn and before its replies.
 *
 * A read is remembered before it runs, and mail is taken between turns. So the message about a
 * change that came in between goes out after the reply, and no client keeps an old value.
 */
import type { Args } from "../base/args.ts";
import { latin1, latin1Bytes } from "../base/bytes.ts";
import type { TrackingClient, TrackingHost, TrackingOptions } from "../commands/connection/host.ts";
import type { KeyList } from "../commands/key-specs.ts";
import type { ChangeTracker } from "../keyspace/context.ts";
import { S_TRACKED, shardRow } from "../memory/layout.ts";
import { type Stats, statIndex } from "../observe/counters.ts";
import { invalidationOf, pushOf } from "./messages.ts";

const KEYS = statIndex("tracking_keys");
const ITEMS = statIndex("tracking_items");
const PREFIXES = statIndex("tracking_prefixes");
/** Changes in one piece of mail. */
const BATCH_MAX = 1024;
const MAILED_KEY_BYTES_MAX = 16 * 1024 * 1024;

/** A key, null for all, and the id of the client that changed it if that one tracks. */
type Change = readonly [key: string | null, writer: number];

export type TrackingParts = {
  readonly thread: number;
  readonly threads: number;
  readonly shards: number;
  readonly control: Int32Array;
  /** The thread's own row. */
  readonly stats: Stats;
  /** Most keys that are remembered. */
  keysMax(): number;
  soon(run: () => void): void;
  /** Sends mail to another thread. */
  post(thread: number, bytes: Uint8Array): void;
  /** Sends a client of any thread what its protocol takes; false if it is gone. */
  push(
    client: NonNullable<TrackingOptions["redirect"]>,
    resp3: Uint8Array,
    resp2: Uint8Array,
  ): boolean;
};

export class Tracking implements TrackingHost, ChangeTracker {
  writer = 0;
  private readonly parts: TrackingParts;
  /** The keys that each client has read. */
  private readonly clients: Map<TrackingClient, Set<string>> = new Map();
  private readonly broadcastClients: Set<TrackingClient> = new Set();
  /** The clients that have read a key since it last changed, oldest key first. */
  private readonly readers: Map<string, Set<TrackingClient>> = new Map();
  private readonly changes: Change[] = [];
  /** Mask of the threads that `changes` go to. */
  private receivers = 0;

  constructor(parts: TrackingParts) {
    this.parts = parts;
  }

  begin(client: TrackingClient): void {
    const { control, shards, thread } = this.parts;
    this.flush();
    if (!this.clients.has(client)) this.clients.set(client, new Set());
    if (client.tracking!.mode === "broadcast") this.broadcastClients.add(client);
    this.countPrefixes();
    for (let shard = 0; shard < shards; shard++) {
      Atomics.or(control, shardRow(shard) + S_TRACKED, 1 << (thread & 31));
    }
  }

  end(client: TrackingClient): void {
    const keys = this.clients.get(client);
    if (keys === undefined) return;
    for (const key of keys) this.forget(key, client);
    this.clients.delete(client);
    if (this.broadcastClients.delete(client)) this.countPrefixes();
    const { control, shards, thread, threads } = this.parts;
    // Beyond 32 threads, several share a bit.
    if (this.clients.size > 0 || threads > 32) return;
    for (let shard = 0; shard < shards; shard++) {
      Atomics.and(control, shardRow(shard) + S_TRACKED, ~(1 << thread));
    }
  }

  private countPrefixes(): void {
    this.parts.stats.set(PREFIXES, new Set([...this.broadcastClients].flatMap(prefixesOf)).size);
  }

  remember(client: TrackingClient, args: Args, keys: KeyList): void {
    const { mode } = client.tracking!;
    const isMeant =
      mode === "all" ||
      (mode === "optin" && client.caching === true) ||
      (mode === "optout" && client.caching !== false);
    const own = this.clients.get(client);
    if (!isMeant || own === undefined) return;
    for (let k = 0; k < keys.count; k++) {
      const key = args.text(keys.at[k]!);
      if (own.has(key)) continue;
      own.add(key);
      this.readers.set(key, (this.readers.get(key) ?? new Set()).add(client));
      this.parts.stats.add(ITEMS, 1);
    }
    this.parts.stats.set(KEYS, this.readers.size);
  }

  trim(): void {
    const most = this.readers.size === 0 ? 0 : this.parts.keysMax();
    if (most === 0) return;
    for (const key of this.readers.keys()) {
      if (this.readers.size <= most) return;
      this.tellReaders([key, 0]);
    }
  }

  private forget(key: string, client: TrackingClient): void {
    const readers = this.readers.get(key)!;
    readers.delete(client);
    if (readers.size === 0) this.readers.delete(key);
    this.clients.get(client)!.delete(key);
    this.parts.stats.add(ITEMS, -1);
    this.parts.stats.set(KEYS, this.readers.size);
  }

  changed(
    threads: number,
    source: Uint8Array,
    start: number,
    end: number,
    isByCommand: boolean,
  ): void {
    this.note(threads, [latin1(source, start, end), isByCommand ? this.writer : 0]);
  }

  changedAll(threads: number): void {
    // FLUSHALL comes here for each database.
    if (this.changes.at(-1)?.[0] === null && this.readers.size === 0) return;
    this.note(threads, [null, 0]);
  }

  private note(threads: number, change: Change): void {
    this.tellReaders(change);
    this.receivers |= threads;
    const count = this.changes.push(change);
    if (count === 1) this.parts.soon(() => this.flush());
    else if (count === BATCH_MAX) this.flush();
  }

  flush(): void {
    if (this.changes.length === 0) return;
    const { post, thread, threads } = this.parts;
    const changes = this.changes.splice(0);
    let mail: Uint8Array | undefined;
    for (let other = 0; other < threads; other++) {
      if (other === thread || (this.receivers & (1 << (other & 31))) === 0) continue;
      mail ??= mailOf(changes);
      post(other, mail);
    }
    this.receivers = 0;
    this.broadcast(changes);
  }

  receive(mail: Uint8Array): void {
    const changes = JSON.parse(latin1(mail, 0, mail.length)) as Change[];
    for (const change of changes) this.tellReaders(change);
    this.broadcast(changes);
  }

  /** Whatever clients hold may be old. */
  lost(): void {
    for (const [client, keys] of this.clients) {
      for (const key of keys) this.forget(key, client);
      this.tell(client, null);
    }
  }

  private tellReaders([key, writer]: Change): void {
    if (key === null) {
      this.lost();
      return;
    }
    for (const client of this.readers.get(key) ?? []) {
      this.forget(key, client);
      if (wantsToHear(client, writer)) this.tell(client, [key]);
    }
  }

  /** Redis: one message for each prefix, with its keys in order. */
  private broadcast(changes: readonly Change[]): void {
    for (const client of this.broadcastClients) {
      for (const prefix of prefixesOf(client)) {
        const keys = new Set<string>();
        for (const [key, writer] of changes) {
          if (key?.startsWith(prefix) && wantsToHear(client, writer)) keys.add(key);
        }
        if (keys.size > 0) this.tell(client, [...keys].sort());
      }
    }
  }

  private tell(client: TrackingClient, keys: readonly string[] | null): void {
    const { redirect } = client.tracking!;
    let bytes = invalidationOf(keys, 3);
    if (redirect !== null) {
      if (this.parts.push(redirect, bytes, invalidationOf(keys, 2))) return;
      bytes = pushOf(["tracking-redir-broken", redirect.id], 3);
    }
    if (client.proto === 3) client.queuePush(bytes);
  }
}

/** Keys that are too long to be sent as JSON invalidate everything instead. */
function mailOf(changes: readonly Change[]): Uint8Array {
  const bytes = changes.reduce((sum, [key]) => sum + (key?.length ?? 0), 0);
  return latin1Bytes(JSON.stringify(bytes > MAILED_KEY_BYTES_MAX ? [[null, 0]] : changes));
}

function wantsToHear({ id, tracking }: TrackingClient, writer: number): boolean {
  return id !== writer || !tracking!.isSilentOnOwn;
}

function prefixesOf({ tracking }: TrackingClient): readonly string[] {
  return tracking!.prefixes;
}
