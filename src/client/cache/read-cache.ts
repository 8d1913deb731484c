/**
 * The option `clientSideCache`. An entry is served only if an uncached read would go to the
 * connection that has read it, and that connection has answered a request that vouches for it and
 * was sent within `maxStaleMs`.
 *
 * At first that request is the read itself, which needs no trust in the server. Once an entry is
 * wanted again, the cache asks when its data expires. If all of that data exists, the renewals of
 * `lease.ts` vouch for the entry too, until then.
 */
import type { LRUCache } from "lru-cache";
import type { Reading } from "../../api/reply-decoder.ts";
import { fromBinary } from "../../base/bytes.ts";
import { kitChannel } from "../../env/kit-channel.ts";
import { warnOnce } from "../../env/warn-once.ts";
import { type CommandInfo, keysOf } from "../command-info.ts";
import type { Connection, Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import type { Errand, Follower, Target } from "../routing/call.ts";
import type { ClientSettings } from "../routing/client-settings.ts";
import type { CacheStats } from "../routing/client-types.ts";
import { type Directory, slotOf } from "../routing/directory.ts";
import type { CacheSettings } from "./cache-settings.ts";
import { CACHED_READS, expiryQuestions } from "./cached-reads.ts";
import { Entry } from "./entry.ts";
import { idOf, KeyTable, nameOf } from "./key-table.ts";
import { Lease, type LeaseHost } from "./lease.ts";
import { Moment } from "./moment.ts";
import { checksFor } from "./node-checks.ts";

/** What the cache needs of the `Router`. */
type Router = {
  readonly settings: ClientSettings;
  readonly directory: Directory;
  readonly peers: { readonly isClosed: boolean };
  primaryFor(errand: Pick<Errand, "key" | "slot">, hasFailed: boolean): Target;
  connectionTo(address: string): Connection | null;
};

type Sending = Pick<Errand, "follower" | "oversight"> & { readonly isWhole?: boolean };

/** What it needs of the `Sender`. */
type SendHost = {
  send(commands: readonly Request[], reading: Reading, how: Sending): Promise<unknown>;
  isWatching(keys: readonly Word[]): boolean;
};

export class ReadCache {
  readonly #router: Router;
  readonly #commands: CommandInfo;
  readonly #settings: CacheSettings;
  readonly #table: KeyTable;
  readonly #leases = new WeakMap<Connection, Lease>();
  readonly #leaseHost: LeaseHost;
  readonly #counts = { hits: 0, misses: 0, invalidations: 0 };
  /** The client's writes with unknown keys, such as scripts, that have yet to end. */
  #wideWrites = 0;
  /** When the last of those has ended. No earlier request vouches for anything. */
  #wideWriteEnd: Moment = new Moment();

  private constructor(router: Router, commands: CommandInfo, Lru: typeof LRUCache) {
    const settings = (this.#settings = router.settings.clientSideCache!);
    this.#router = router;
    this.#commands = commands;
    const table = (this.#table = new KeyTable(Lru, settings.maxBytes));
    this.#leaseHost = {
      patienceMs: router.settings.timeoutMs,
      renewalMs: settings.maxStaleMs / 2,
      optsIn: settings.prefixes !== null,
      checks: (user) => checksFor(router.directory, user),
      invalidate: (keys, lease) => {
        if (keys === null) this.#counts.invalidations += table.dropAll(lease);
        else this.#dropKeys(keys);
      },
    };
    kitChannel.subscribe(this.#clear);
  }

  /** Null if the option is off, or the server does not say where the keys of its commands are. */
  static async open(router: Router, commands: CommandInfo): Promise<ReadCache | null> {
    if (router.settings.clientSideCache === null) return null;
    if (!commands.of(["GET"]).isRead) {
      warnOnce("zerohop/client caches no reads of a server that refuses COMMAND");
      return null;
    }
    const { LRUCache } = await import("lru-cache");
    return router.peers.isClosed ? null : new ReadCache(router, commands, LRUCache);
  }

  get stats(): CacheStats {
    return { ...this.#counts, keys: this.#table.keys, bytes: this.#table.bytes };
  }

  /** Null for a call that the cache leaves alone. */
  read(host: SendHost, words: Request, reading: Reading, how?: Sending): Promise<unknown> | null {
    const key = words[1];
    // Any word may be a key, and a read that passes the cache is never wrong.
    if (!CACHED_READS.has(words[0]!) || key === undefined || host.isWatching(words)) return null;
    if (this.#wideWrites > 0) return null;
    const id = idOf(words);
    const old = this.#table.find(typeof key === "string" ? key : nameOf(key), id, reading);
    const now = old === undefined ? Moment.ofTurn() : new Moment();
    if (!old?.hasResult || !this.isRouted(old, key) || !this.isFresh(old, now))
      return this.#miss(host, words, new Entry(id, reading, now), how, old);
    this.#counts.hits++;
    how?.oversight?.noteCache("hit");
    this.#prolong(old, words, now);
    return Promise.resolve(old.result());
  }

  #miss(
    host: SendHost,
    words: Request,
    entry: Entry,
    how: Sending | undefined,
    old: Entry | undefined,
  ): Promise<unknown> | null {
    const result =
      old?.request && this.vouches(old.sent, entry.sent)
        ? old.join(how?.oversight)
        : this.#send(host, words, entry, how, old !== undefined);
    if (result === null) return null;
    this.#counts.misses++;
    how?.oversight?.noteCache("miss");
    return result;
  }

  #covers(name: string): boolean {
    return this.#settings.prefixes?.some((prefix) => name.startsWith(prefix)) ?? true;
  }

  /** Whether an uncached read would go to the entry's connection. */
  isRouted({ lease }: Entry, key: Word): boolean {
    const router = this.#router;
    const slot = router.directory.isCluster ? slotOf(key) : 0;
    const { address } = router.primaryFor({ key, slot }, false);
    return router.connectionTo(address) === lease?.connection;
  }

  isFresh({ expiry, lease, sent }: Entry, now: Moment): boolean {
    if (typeof expiry === "string") return this.vouches(sent, now);
    if (now.msSince(expiry.since) >= expiry.ms) return false;
    const { renewed } = lease!;
    return this.vouches(renewed?.isAfter(sent) ? renewed : sent, now);
  }

  /** Whether a request that was sent then still counts. */
  vouches(sent: Moment, now: Moment): boolean {
    return now.msSince(sent) < this.#settings.maxStaleMs && sent.isAfter(this.#wideWriteEnd);
  }

  /** Asks, in the background, what a later read of this entry will need to know. */
  #prolong(entry: Entry, words: Request, now: Moment): void {
    const { lease } = entry;
    if (lease?.state !== "renewable" || entry.expiry === "unknown") return;
    if (entry.expiry === "unasked") this.#askExpiry(entry, words);
    if (lease.isDue(now)) lease.renew(words[1]!, now);
  }

  #askExpiry(entry: Entry, words: Request): void {
    entry.expiry = "unknown";
    const questions = expiryQuestions(this.#commands, words, entry);
    if (questions === null) return;
    void entry.lease!.expiryOf(questions).then((expiry) => (entry.expiry = expiry ?? "unknown"));
  }

  #send(
    host: SendHost,
    words: Request,
    entry: Entry,
    how: Sending | undefined,
    isRepeated: boolean,
  ): Promise<unknown> | null {
    const names = keysOf(this.#commands.of(words), words).map(nameOf);
    if (names.length === 0 || !names.every((name) => this.#covers(name))) return null;
    const countResult = this.#table.add(names, entry);
    const reading: Reading = (decoder) => {
      const value = entry.take(decoder);
      countResult();
      return value;
    };
    const follower: Follower = {
      sending: (connection) => {
        entry.lease = connection && this.#leaseOf(connection, words[1]!);
        entry.lease?.track();
      },
      ended: () => {
        if (!entry.hasResult || entry.lease?.state === "useless") this.#table.drop(names[0]!);
        else if (isRepeated) this.#prolong(entry, words, new Moment());
      },
    };
    const isWhole = how?.isWhole === true;
    const request = entry.start(how?.oversight, (oversight) =>
      host.send([words], reading, { follower, isWhole, oversight }),
    );
    // Keys of several slots may be refused before there is a call to follow.
    if (names.length > 1) request.catch(() => (entry.request = null));
    return request;
  }

  #leaseOf(connection: Connection, key: Word): Lease {
    const known = this.#leases.get(connection);
    return (
      known ?? this.#leases.getOrInsert(connection, new Lease(connection, this.#leaseHost, key))
    );
  }

  /** Takes binary strings. */
  #dropKeys(keys: readonly string[]): void {
    for (const key of keys) if (this.#table.drop(fromBinary(key))) this.#counts.invalidations++;
  }

  /** Later reads of the keys miss, and so queue behind the write. Null stands for any key. */
  writeBegins(keys: readonly string[] | null): void {
    if (keys === null) this.#wideWrites++;
    else this.#dropKeys(keys);
  }

  /** A read may have passed the write: on another connection, or before its retry. */
  writeEnds(keys: readonly string[] | null): void {
    if (keys === null) {
      this.#wideWrites--;
      this.#wideWriteEnd = new Moment();
    } else this.#dropKeys(keys);
  }

  readonly #clear = (): void => {
    this.#counts.invalidations += this.#table.dropAll();
  };

  close(): void {
    kitChannel.unsubscribe(this.#clear);
    this.#table.dropAll();
  }
}
