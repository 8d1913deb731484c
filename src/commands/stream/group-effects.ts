/**
 * Propagates deliveries to consumers as XCLAIM and XGROUP, like Redis. They carry explicit IDs and
 * absolute times, so that replay is deterministic.
 */

import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import type { CommandWriter } from "../../keyspace/effects.ts";
import { ID_CHARS_MAX, ID_WORDS, StreamId } from "../../structures/stream-id.ts";
import { entriesRead, V_DELIVERED } from "./groups.ts";
import { DELIVERIES_MAX } from "./pending-entries.ts";
import { readId } from "./value.ts";

/** List capacity retained between commands. */
const KEPT_IDS = 1024;

const id = new StreamId();
const idText = new Uint8Array(ID_CHARS_MAX);

export class IdList {
  count = 0;
  private words: Int32Array = new Int32Array(KEPT_IDS * ID_WORDS);

  clear(): void {
    this.count = 0;
    if (this.words.length > KEPT_IDS * ID_WORDS) this.words = new Int32Array(KEPT_IDS * ID_WORDS);
  }

  add(id: StreamId): void {
    if (this.count * ID_WORDS === this.words.length) {
      const more = new Int32Array(2 * this.words.length);
      more.set(this.words);
      this.words = more;
    }
    id.write(this.words, this.count++ * ID_WORDS);
  }

  read(index: number, id: StreamId): void {
    id.read(this.words, index * ID_WORDS);
  }
}

/** The arguments that name key, group and consumer. */
export type Names = { key: number; group: number; consumer: number };

function propagateArgument(words: CommandWriter, args: Args, i: number): void {
  words.word(args.source(i), args.start[i]!, args.end[i]!);
}

function propagateId(words: CommandWriter): void {
  words.word(idText, 0, id.format(idText, 0));
}

/**
 * Propagates entries that were delivered or found deleted. `deliveries` is their new delivery
 * count; -1 increments it if `isCounted`, and otherwise keeps it.
 */
export function propagateClaim(
  db: Database,
  args: Args,
  names: Names,
  ids: IdList,
  unixMs: number,
  deliveries: number,
  isCounted: boolean,
): void {
  const { effects } = db.store;
  if (effects === null || ids.count === 0) return;
  const isQuiet = deliveries >= 0 || !isCounted;
  const extra = (deliveries >= 0 ? 2 : 0) + (isQuiet ? 1 : 0);
  const words = effects.command("XCLAIM", 8 + ids.count + extra);
  propagateArgument(words, args, names.key);
  propagateArgument(words, args, names.group);
  propagateArgument(words, args, names.consumer);
  words.integer(0);
  for (let i = 0; i < ids.count; i++) {
    ids.read(i, id);
    propagateId(words);
  }
  words.text("TIME");
  words.integer(unixMs);
  if (deliveries >= 0) {
    words.text("RETRYCOUNT");
    if (Number.isSafeInteger(deliveries)) words.integer(deliveries);
    else words.text(String(BigInt(deliveries) - (deliveries >= DELIVERIES_MAX ? 1n : 0n)));
  }
  words.text("FORCE");
  if (isQuiet) words.text("JUSTID");
}

export function propagateAck(db: Database, args: Args, names: Names, ids: IdList): void {
  const words = db.store.effects?.command("XACK", 3 + ids.count);
  if (words === undefined) return;
  propagateArgument(words, args, names.key);
  propagateArgument(words, args, names.group);
  for (let i = 0; i < ids.count; i++) {
    ids.read(i, id);
    propagateId(words);
  }
}

/** Propagates a group's last delivered ID and entries-read counter. */
export function propagateProgress(db: Database, args: Args, names: Names, group: number): void {
  const { effects, heap } = db.store;
  if (effects === null) return;
  const words = effects.command("XGROUP", 7);
  words.text("SETID");
  propagateArgument(words, args, names.key);
  propagateArgument(words, args, names.group);
  readId(heap, group, V_DELIVERED, id);
  propagateId(words);
  words.text("ENTRIESREAD");
  words.integer(entriesRead(heap, group));
}

/** Propagates the creation of a consumer. */
export function propagateConsumer(db: Database, args: Args, names: Names): void {
  const { effects } = db.store;
  if (effects === null) return;
  const words = effects.command("XGROUP", 5);
  words.text("CREATECONSUMER");
  propagateArgument(words, args, names.key);
  propagateArgument(words, args, names.group);
  propagateArgument(words, args, names.consumer);
}
