/** The cache's entries: found by request or by key, and bounded in bytes. */
import type { LRUCache } from "lru-cache";
import { latin1 } from "../../base/bytes.ts";
import type { Request } from "../peers.ts";
import type { KeptReply } from "./kept-reply.ts";
import type { Expiry, Lease } from "./lease.ts";
import type { Moment } from "./moment.ts";
import type { SharedRead } from "./shared-read.ts";

export type Entry = {
  readonly id: string;
  /** Binary strings. */
  readonly keys: readonly string[];
  /** No later than its request was sent. */
  readonly sent: Moment;
  /** That of the connection that has read it. */
  lease: Lease | null;
  /** Null while the request is in flight. */
  reply: KeptReply | null;
  /** "unknown" from the question on, and for good if the answer does not tell. */
  expiry: Expiry | "unasked" | "unknown";
};

/** What V8 takes for an entry and for each of its keys, beside their text, with room to grow. */
const ENTRY_BYTES = 600;
const KEY_BYTES = 350;
/** One reply takes at most this share, so that it cannot displace all others. */
const ENTRY_SHARE = 1 / 8;

/** Equal only for requests with equal bytes. */
export function idOf(words: Request): string {
  let id = words[0] as string;
  for (let i = 1; i < words.length; i++) {
    const word = words[i]!;
    if (typeof word === "string") id += ` ${word.length}:${word}`;
    else if (typeof word === "object") id += ` ${word.length}=${latin1(word, 0, word.length)}`;
    else id += ` ${word}`;
  }
  return id;
}

function bytesOf({ id, keys, reply }: Entry): number {
  const ofKeys = keys.reduce((sum, key) => sum + KEY_BYTES + key.length, 0);
  return ENTRY_BYTES + 2 * id.length + ofKeys + reply!.length;
}

export class Entries {
  readonly #kept: LRUCache<string, Entry>;
  /** An invalidation removes these too, and their replies are then not kept. */
  readonly #inFlight = new Map<string, { readonly entry: Entry; readonly read: SharedRead }>();
  readonly #byKey = new Map<string, Set<Entry>>();

  constructor(Lru: typeof LRUCache, maxBytes: number) {
    this.#kept = new Lru({ maxSize: maxBytes, dispose: (entry) => this.#unlist(entry) });
  }

  get count(): number {
    return this.#kept.size;
  }

  get bytes(): number {
    return this.#kept.calculatedSize;
  }

  kept(id: string): Entry | undefined {
    return this.#kept.get(id);
  }

  inFlight(id: string): { readonly entry: Entry; readonly read: SharedRead } | undefined {
    return this.#inFlight.get(id);
  }

  /** The entry replaces any other of its request. */
  begin(entry: Entry, read: SharedRead): void {
    const other = this.#inFlight.get(entry.id)?.entry ?? this.#kept.peek(entry.id);
    if (other !== undefined) this.drop(other);
    this.#inFlight.set(entry.id, { entry, read });
    for (const key of entry.keys) this.#byKey.getOrInsertComputed(key, newSet).add(entry);
  }

  /** False if the entry was dropped meanwhile, or is too large. */
  keep(entry: Entry, reply: KeptReply): boolean {
    if (this.#inFlight.get(entry.id)?.entry !== entry) return false;
    this.#inFlight.delete(entry.id);
    entry.reply = reply;
    const size = bytesOf(entry);
    const fits = size <= this.#kept.maxSize * ENTRY_SHARE;
    if (fits) this.#kept.set(entry.id, entry, { size });
    else this.#unlist(entry);
    return fits;
  }

  drop(entry: Entry): void {
    if (this.#kept.peek(entry.id) === entry) this.#kept.delete(entry.id);
    else if (this.#inFlight.get(entry.id)?.entry === entry) {
      this.#inFlight.delete(entry.id);
      this.#unlist(entry);
    }
  }

  /** Returns how many entries it has dropped. */
  dropKey(key: string): number {
    const entries = this.#byKey.get(key);
    return entries === undefined ? 0 : this.#dropEach([...entries]);
  }

  /** Like `dropKey`, for those of one lease, or all. */
  dropAll(lease?: Lease): number {
    const all = [...this.#kept.values(), ...this.#inFlight.values().map(({ entry }) => entry)];
    return this.#dropEach(all.filter((entry) => lease === undefined || entry.lease === lease));
  }

  #dropEach(entries: readonly Entry[]): number {
    for (const entry of entries) this.drop(entry);
    return entries.length;
  }

  #unlist(entry: Entry): void {
    for (const key of entry.keys) {
      const entries = this.#byKey.get(key);
      if (entries?.delete(entry) && entries.size === 0) this.#byKey.delete(key);
    }
  }
}

function newSet(): Set<Entry> {
  return new Set();
}
