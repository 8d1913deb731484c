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
import { toBinary } from "../../base/bytes.ts";
import { kitChannel } from "../../env/kit-channel.ts";
import { warnOnce } from "../../env/warn-once.ts";
import { type CommandInfo, keysOf } from "../command-info.ts";
import type { Connection, Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import type { Errand, Target } from "../routing/call.ts";
import type { ClientSettings } from "../routing/client-settings.ts";
import type { CacheStats } from "../routing/client-types.ts";
import { type Directory, slotOf } from "../routing/directory.ts";
import type { CacheSettings } from "./cache-settings.ts";
import { CACHED_READS, expiryQuestions } from "./cached-reads.ts";
import { Entries, type Entry, idOf } from "./entries.ts";
import { AS_KEPT, decode, type KeptReply } from "./kept-reply.ts";
import { Lease, type LeaseHost } from "./lease.ts";
import { Moment } from "./moment.ts";
import { checksFor } from "./node-checks.ts";
import { SharedRead } from "./shared-read.ts";

/** What the cache needs of the `Router`. */
type Router = {
  readonly settings: ClientSettings;
  readonly directory: Directory;
  readonly peers: { readonly isClosed: boolean };
  primaryFor(errand: Pick<Errand, "key" | "slot">, hasFailed: boolean): Target;
  connectionTo(address: string): Connection | null;
};

type Sending = Pick<Errand, "onSend" | "oversight"> & { readonly isWhole?: boolean };

/** What it needs of the `Sender`. */
type SendHost = {
  send(commands: readonly Request[], reading: Reading, how: Sending): Promise<unknown>;
  isWatching(keys: readonly Word[]): boolean;
};

/** One typed read. */
type Read = {
  readonly id: string;
  readonly words: Request;
  readonly keys: readonly Word[];
  readonly reading: Reading;
  readonly how: Sending | undefined;
  readonly now: Moment;
};

function binaryOf(key: Word): string {
  if (typeof key === "object") return toBinary(key);
  const text = String(key);
  return Buffer.byteLength(text) === text.length ? text : toBinary(text);
}

export class ReadCache {
  readonly #router: Router;
  readonly #commands: CommandInfo;
  readonly #settings: CacheSettings;
  readonly #entries: Entries;
  readonly #leases = new WeakMap<Connection, Lease>();
  readonly #leaseHost: LeaseHost;
  readonly #counts = { hits: 0, misses: 0, invalidations: 0 };
  /** The client's writes with unknown keys, such as scripts, that have yet to end. */
  #wideWrites = 0;
  /** When the last of those has ended. No earlier request vouches for anything. */
  #wideWriteEnd: Moment = new Moment();

  private constructor(router: Router, commands: CommandInfo, Lru: typeof LRUCache) {
    const { clientSideCache, login } = router.settings;
    const settings = (this.#settings = clientSideCache!);
    this.#router = router;
    this.#commands = commands;
    const entries = (this.#entries = new Entries(Lru, settings.maxBytes));
    this.#leaseHost = {
      patienceMs: router.settings.timeoutMs,
      renewalMs: settings.maxStaleMs / 2,
      optsIn: settings.prefixes !== null,
      checks: () => checksFor(router.directory, login.current().username ?? "default"),
      invalidate: (keys, lease) => {
        if (keys === null) this.#counts.invalidations += entries.dropAll(lease);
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
    return { ...this.#counts, entries: this.#entries.count, bytes: this.#entries.bytes };
  }

  /** Null for a call that the cache leaves alone. */
  read(host: SendHost, words: Request, reading: Reading, how?: Sending): Promise<unknown> | null {
    if (!CACHED_READS.has(words[0]!) || this.#wideWrites > 0) return null;
    const keys = keysOf(this.#commands.of(words), words);
    if (keys.length === 0 || host.isWatching(keys)) return null;
    const read: Read = { id: idOf(words), words, keys, reading, how, now: new Moment() };
    const entry = this.#entries.kept(read.id);
    if (entry === undefined || !this.isRouted(entry, keys[0]!) || !this.isFresh(entry, read.now))
      return this.#miss(host, read, entry !== undefined);
    this.#counts.hits++;
    how?.oversight?.noteCache("hit");
    this.#prolong(entry, read);
    return Promise.resolve(decode(entry.reply!, reading));
  }

  /** Whether an uncached read would go to the entry's connection. */
  isRouted({ lease }: Entry, key: Word): boolean {
    const router = this.#router;
    const slot = router.directory.isCluster ? slotOf(key) : 0;
    const { address } = router.primaryFor({ key, slot }, false);
    return router.connectionTo(address) === lease!.connection;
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
  #prolong(entry: Entry, { keys, now, words }: Read): void {
    const lease = entry.lease!;
    if (lease.state !== "renewable" || entry.expiry === "unknown") return;
    if (entry.expiry === "unasked") {
      entry.expiry = "unknown";
      const questions = expiryQuestions(this.#commands, words, keys, entry.reply!);
      if (questions === null) return;
      void lease.expiryOf(questions).then((expiry) => (entry.expiry = expiry ?? "unknown"));
    }
    lease.renew(keys[0]!, now);
  }

  #miss(host: SendHost, read: Read, wasKept: boolean): Promise<unknown> | null {
    const { how, id, now, reading } = read;
    const { prefixes } = this.#settings;
    const keys = read.keys.map(binaryOf);
    if (prefixes !== null && !keys.every((key) => prefixes.some((one) => key.startsWith(one))))
      return null;
    this.#counts.misses++;
    how?.oversight?.noteCache("miss");
    const other = this.#entries.inFlight(id);
    if (other !== undefined && !other.read.isAborted && this.vouches(other.entry.sent, now)) {
      other.read.join(how?.oversight);
      return other.read.reply.then((reply) => decode(reply, reading));
    }
    const entry: Entry = { id, keys, sent: now, lease: null, reply: null, expiry: "unasked" };
    const onSend = (connection: Connection | null): void => {
      entry.lease = connection && this.#leaseOf(connection, read.keys[0]!);
      entry.lease?.track();
    };
    const shared = new SharedRead(how?.oversight, (oversight) =>
      host.send([read.words], AS_KEPT, { isWhole: how?.isWhole === true, oversight, onSend }),
    );
    this.#entries.begin(entry, shared);
    const answered = (reply: KeptReply): unknown => {
      const { lease } = entry;
      if (!lease?.connection.isOpen || lease.state === "useless") this.#entries.drop(entry);
      else if (this.#entries.keep(entry, reply) && wasKept)
        this.#prolong(entry, { ...read, now: new Moment() });
      return decode(reply, reading);
    };
    return shared.reply.then(answered, (error: unknown) => {
      this.#entries.drop(entry);
      throw error;
    });
  }

  #leaseOf(connection: Connection, key: Word): Lease {
    const known = this.#leases.get(connection);
    return (
      known ?? this.#leases.getOrInsert(connection, new Lease(connection, this.#leaseHost, key))
    );
  }

  #dropKeys(keys: readonly string[]): void {
    for (const key of keys) this.#counts.invalidations += this.#entries.dropKey(key);
  }

  /** Later reads of the keys miss, and so queue behind the write. Null stands for any key. */
  writeBegins(keys: readonly string[] | null): void {
    if (keys === null) this.#wideWrites++;
    else this.#dropKeys(keys);
  }

  /** A write that `isApart` runs on a connection of its own, where later reads may pass it. */
  writeEnds(keys: readonly string[] | null, isApart: boolean): void {
    if (keys === null) {
      this.#wideWrites--;
      this.#wideWriteEnd = new Moment();
    } else if (isApart) this.#dropKeys(keys);
  }

  readonly #clear = (): void => {
    this.#counts.invalidations += this.#entries.dropAll();
  };

  close(): void {
    kitChannel.unsubscribe(this.#clear);
    this.#entries.dropAll();
  }
}
