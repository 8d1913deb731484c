/** The keys that a MIGRATE holds and has yet to send, and the commands that recreate them. */

import type { Args } from "../../base/args.ts";
import { tryClaim } from "../../base/working-memory.ts";
import type { Database } from "../../keyspace/database.ts";
import { freeKey, HELD_ALREADY, holdKey, NO_MEMORY } from "../../keyspace/watch/migrating-keys.ts";
import { RequestText } from "../../protocol/request-text.ts";
import type { Server } from "../core/session.ts";
import { found, isString, readString } from "../string/value.ts";
import { lendPayload } from "./dump.ts";
import { goesInPieces } from "./migrate-pieces.ts";

/** The text is cut once it has this many bytes, so that its growth never copies long payloads. */
const PART_BYTES = 1 << 15;
/** More than a command takes beside its key and payload. */
const FRAMING_BYTES = 256;
/** The limits of a RESTORE-STRINGS, beside PART_BYTES: its keys, and each key with its value. */
const JOINED_KEYS_MAX = 256;
const SHORT_BYTES_MAX = 1024;

/** A held key's index in `Batch.keys`, and the version that is sent. */
export type Held = { readonly i: number; readonly version: number };

/** What one reply is about: the key of a RESTORE, or the keys of a RESTORE-STRINGS. */
export type Sent = Held | Held[];

/** Both are empty between two calls into a batch. */
const strings = new RequestText();
const text = new RequestText();

export class Batch {
  readonly db: Database;
  readonly keys: Args;
  /** The keys that go in pieces. */
  readonly inPieces: Held[] = [];
  private readonly cluster: Server["cluster"];
  private readonly isCopy: boolean;
  /** The other keys. Their commands are in `parts`, followed by `text`. */
  private readonly whole: Sent[] = [];
  private readonly parts: Uint8Array[] = [];
  /** The keys whose words are in `strings`. */
  private joined: Held[] = [];

  constructor(db: Database, keys: Args, cluster: Server["cluster"], isCopy: boolean) {
    this.db = db;
    this.keys = keys;
    this.cluster = cluster;
    this.isCopy = isCopy;
  }

  get isEmpty(): boolean {
    return this.whole.length === 0 && this.inPieces.length === 0;
  }

  /** Holds the keys that exist. If memory runs out, it releases them and returns false. */
  fill(isReplacing: boolean, joinsStrings: boolean): boolean {
    let hasRoom = false;
    try {
      hasRoom = this.holdAll(isReplacing, joinsStrings);
    } finally {
      this.cut();
      if (!hasRoom) this.release();
    }
    return hasRoom;
  }

  private holdAll(isReplacing: boolean, joinsStrings: boolean): boolean {
    const { db, keys } = this;
    for (let i = 0; i < keys.count; i++) {
      const p = db.findRead(keys, i);
      if (p === 0) continue;
      const version = holdKey(db, keys, i);
      // Other MIGRATEs have released these keys, so this is a duplicate.
      if (version === HELD_ALREADY) continue;
      if (version === NO_MEMORY) return false;
      const isJoined =
        joinsStrings && isString(db, p) && keys.length(i) + db.valueLength(p) <= SHORT_BYTES_MAX;
      if (isJoined) this.join({ i, version }, p);
      else if (!this.take({ i, version }, p, isReplacing, true)) return false;
      const isFull = this.joined.length === JOINED_KEYS_MAX || strings.length >= PART_BYTES;
      if (isFull && !this.endJoined(isReplacing)) return false;
    }
    return this.endJoined(isReplacing);
  }

  private release(): void {
    const held = [...this.takeWhole().sent.flat(), ...this.joined, ...this.inPieces.splice(0)];
    for (const { i } of held) freeKey(this.db, this.keys, i);
    strings.clear();
  }

  /** Holds key `i` again, whose record is `p`. False if out of memory. */
  add(i: number, p: number, isReplacing: boolean, mayGoInPieces: boolean): boolean {
    const version = holdKey(this.db, this.keys, i);
    const isAdded = version >= 0 && this.take({ i, version }, p, isReplacing, mayGoInPieces);
    this.cut();
    return isAdded;
  }

  /** Takes a key that has just been held. If memory runs out, it frees the key and returns false. */
  private take(held: Held, p: number, isReplacing: boolean, mayGoInPieces: boolean): boolean {
    const { cluster, db, keys } = this;
    const slot = keys.slot[held.i]!;
    const isMigrating = cluster?.isOpen(slot) === true && cluster.isOfShard(slot);
    if (mayGoInPieces && isMigrating && !this.isCopy && goesInPieces(db, p)) {
      this.inPieces.push(held);
      return true;
    }
    // It is listed first, so that `release` frees it even if the payload is refused by a throw.
    this.whole.push(held);
    if (this.putWhole(held.i, p, isReplacing)) return true;
    this.whole.pop();
    freeKey(db, keys, held.i);
    return false;
  }

  private putWhole(i: number, p: number, isReplacing: boolean): boolean {
    const { db, keys } = this;
    const payload = lendPayload(db, p);
    // The claim adds up the short payloads of many keys.
    if (payload === null || !tryClaim(payload.length)) return false;
    text.reserve(keys.length(i) + payload.length + FRAMING_BYTES);
    text.begin(isReplacing ? 5 : 4);
    text.text(this.cluster === null ? "RESTORE" : "RESTORE-ASKING");
    this.putKey(text, i, p);
    text.word(payload, 0, payload.length);
    if (isReplacing) text.text("REPLACE");
    if (text.length >= PART_BYTES) this.cut();
    return true;
  }

  private join(held: Held, p: number): void {
    const { i } = held;
    this.joined.push(held);
    this.putKey(strings, i, p);
    readString(this.db, p);
    if (found.source === this.db.bytesOf(p))
      strings.put(found.source, this.db.viewOf(p), found.start, found.end);
    else strings.word(found.source, found.start, found.end);
  }

  /** Writes the name and the TTL of a key. */
  private putKey(to: RequestText, i: number, p: number): void {
    const { db, keys } = this;
    const expiry = db.expiryOf(p);
    to.put(keys.buffer, keys.view, keys.start[i]!, keys.end[i]!);
    to.integer(expiry === 0 ? 0 : Math.max(1, expiry - db.store.now));
  }

  /** False if the command takes more memory than there is. */
  private endJoined(isReplacing: boolean): boolean {
    const { joined } = this;
    const { length } = strings;
    if (joined.length === 0) return true;
    this.whole.push(joined);
    this.joined = [];
    text.begin(2 + 3 * joined.length);
    text.text("RESTORE-STRINGS");
    text.text(isReplacing ? "REPLACE" : "NX");
    text.rest(strings.bytes, strings.view, 0, length);
    strings.clear();
    if (text.length >= PART_BYTES) this.cut();
    return tryClaim(length);
  }

  private cut(): void {
    if (text.length > 0) for (const part of text.take()) this.parts.push(part);
  }

  /** Hands over the keys that go whole, which stay held, and their commands in the same order. */
  takeWhole(): { readonly sent: readonly Sent[]; readonly commands: readonly Uint8Array[] } {
    return { sent: this.whole.splice(0), commands: this.parts.splice(0) };
  }
}
