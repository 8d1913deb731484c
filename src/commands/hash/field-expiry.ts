/**
 * Expired fields count as absent. A command that finds one deletes it, unless the store only hides
 * expired data.
 */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { nameField } from "./changes.ts";
import { KEY } from "./packed-hash.ts";
import {
  eachField,
  earliestField,
  fieldTime,
  findArgument,
  findPast,
  hashLength,
  nameText,
  removeField,
  removeFields,
} from "./value.ts";

/**
 * The results of `liveField`. The hash is 0 if its last field was deleted. The field is set even if
 * it has expired and is hidden.
 */
export const met: { hash: number; field: number } = { hash: 0, field: 0 };

/** The field that argument `i` names, 0 if there is none or `p` is 0. */
export function liveField(db: Database, args: Args, p: number, i: number): number {
  const field = findArgument(db, args, p, i);
  met.hash = p;
  met.field = field;
  if (field === 0 || !isPast(db, fieldTime(db, p, field))) return field;
  if (!db.keepsExpired(p, args.slot[KEY]!)) {
    db.store.kept.keepRecord(db.index, args.slot[KEY]!, p);
    propagateExpired(db, args, i);
    // Saving the pre-image moved the cursor, so look the field up again.
    met.hash = removeField(db, args, p, findArgument(db, args, p, i));
    met.field = 0;
    nameField(db, args, i);
    db.elementsExpired("hexpired", args, KEY, met.hash === 0 ? "del" : "", 1);
  }
  return 0;
}

function propagateExpired(db: Database, args: Args, i: number): void {
  const { effects } = db.store;
  if (effects === null) return;
  const words = effects.expired(db.index, args.slot[KEY]!, "HDEL", 3);
  words.word(args.source(KEY), args.start[KEY]!, args.end[KEY]!);
  words.word(args.source(i), args.start[i]!, args.end[i]!);
}

export function isPast(db: Database, ms: number): boolean {
  return ms !== 0 && db.store.hasPassed(ms);
}

/** Number of unexpired fields. */
export function liveLength(db: Database, p: number): number {
  const length = hashLength(db, p);
  if (!isPast(db, earliestField(db, p))) return length;
  let past = 0;
  eachField(db, p, (field) => {
    if (isPast(db, fieldTime(db, p, field))) past++;
  });
  return length - past;
}

/** One batch of expired fields. */
const found = new Int32Array(512);

/**
 * Deletes up to `limit` expired fields, and the key if none remain. Leaves the hash in `met.hash`.
 * Returns the number deleted.
 */
export function expireFields(db: Database, args: Args, p: number, limit: number): number {
  met.hash = p;
  if (!isPast(db, earliestField(db, p)) || db.keepsExpired(p, args.slot[KEY]!)) return 0;
  db.store.kept.keepRecord(db.index, args.slot[KEY]!, p);
  const count = findPast(db, p, found.subarray(0, Math.min(limit, found.length)));
  if (count === 0) return 0;
  propagateNames(db, args, p, count);
  if (count === hashLength(db, p)) {
    db.remove(args, KEY, p);
    met.hash = 0;
  } else {
    met.hash = removeFields(db, args, p, found, count);
  }
  db.elementsExpired("hexpired", args, KEY, met.hash === 0 ? "del" : "", count);
  return count;
}

function propagateNames(db: Database, args: Args, p: number, count: number): void {
  const { effects, listener } = db.store;
  if (effects === null && listener === null) return;
  const words = effects?.expired(db.index, args.slot[KEY]!, "HDEL", 2 + count);
  words?.word(args.source(KEY), args.start[KEY]!, args.end[KEY]!);
  for (let k = 0; k < count; k++) {
    const { source, start, end } = nameText(db, p, found[k]!);
    words?.word(source, start, end);
    listener?.field?.(source, start, end);
  }
}
