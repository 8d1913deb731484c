/** The keys that a MIGRATE holds and has yet to send, and the commands that recreate them. */

import type { Args } from "../../base/args.ts";
import { tryClaim } from "../../base/working-memory.ts";
import type { Database } from "../../keyspace/database.ts";
import { freeKey, holdKey } from "../../keyspace/watch/migrating-keys.ts";
import { RequestText } from "../../protocol/request-text.ts";
import type { Server } from "../core/session.ts";
import { lendPayload } from "./dump.ts";
import { goesInPieces } from "./migrate-pieces.ts";

/** The text is cut once it has this many bytes, so that its growth never copies long payloads. */
const PART_BYTES = 1 << 15;
/** More than a command takes beside its key and payload. */
const FRAMING_BYTES = 256;

/** A held key's index in `Batch.keys`, and the version that is sent. */
export type Held = { readonly i: number; readonly version: number };

export class Batch {
  readonly db: Database;
  readonly keys: Args;
  /** The keys that go in pieces. */
  readonly inPieces: Held[] = [];
  private readonly cluster: Server["cluster"];
  private readonly isCopy: boolean;
  /** The other keys. Their commands are in `parts`, followed by `text`. */
  private readonly whole: Held[] = [];
  private readonly parts: Uint8Array[] = [];
  private readonly text: RequestText = new RequestText();

  constructor(db: Database, keys: Args, cluster: Server["cluster"], isCopy: boolean) {
    this.db = db;
    this.keys = keys;
    this.cluster = cluster;
    this.isCopy = isCopy;
  }

  get isEmpty(): boolean {
    return this.whole.length === 0 && this.inPieces.length === 0;
  }

  /** Holds key `i`, whose record is `p`, to be sent whole or in pieces. False if out of memory. */
  add(i: number, p: number, isReplacing: boolean): boolean {
    const { cluster, db, keys } = this;
    const slot = keys.slot[i]!;
    const isMigrating = cluster?.isOpen(slot) === true && cluster.isOfShard(slot);
    if (!isMigrating || this.isCopy || !goesInPieces(db, p))
      return this.addWhole(i, p, isReplacing);
    const version = holdKey(db, keys, i);
    if (version >= 0) this.inPieces.push({ i, version });
    return version >= 0;
  }

  /** Like `add`, for a key that goes in one command. */
  addWhole(i: number, p: number, isReplacing: boolean): boolean {
    const { db, keys, text } = this;
    const payload = lendPayload(db, p);
    // The claim adds up the short payloads of many keys.
    if (payload === null || !tryClaim(payload.length)) return false;
    const expiry = db.expiryOf(p);
    const version = holdKey(db, keys, i);
    if (version < 0) return false;
    this.whole.push({ i, version });
    text.reserve(keys.length(i) + payload.length + FRAMING_BYTES);
    text.begin(isReplacing ? 5 : 4);
    text.text(this.cluster === null ? "RESTORE" : "RESTORE-ASKING");
    text.put(keys.buffer, keys.view, keys.start[i]!, keys.end[i]!);
    text.integer(expiry === 0 ? 0 : Math.max(1, expiry - db.store.now));
    text.word(payload, 0, payload.length);
    if (isReplacing) text.text("REPLACE");
    if (text.length >= PART_BYTES) this.cut();
    return true;
  }

  private cut(): void {
    for (const part of this.text.take()) this.parts.push(part);
  }

  /** Hands over the keys that go whole, which stay held, and their commands in the same order. */
  takeWhole(): { readonly held: readonly Held[]; readonly commands: readonly Uint8Array[] } {
    if (this.text.length > 0) this.cut();
    return { held: this.whole.splice(0), commands: this.parts.splice(0) };
  }

  /** Releases all keys. Their shards are locked. */
  release(): void {
    for (const { i } of [...this.takeWhole().held, ...this.inPieces.splice(0)])
      freeKey(this.db, this.keys, i);
  }
}
