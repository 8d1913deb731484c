/**
 * Keys that MIGRATE is sending to another server: until it has answered they can be read and not
 * changed. Word I_HELD of a key's row of interest says so:
 *
 *   0 free    1 held    2 held, and somebody waits to change it
 *
 * H_HELD counts them all, so that a write looks for the row only while there are some. Whoever
 * changes a key without looking (FLUSHALL, expiry) raises its version, which MIGRATE compares.
 */
import type { Args } from "../base/args.ts";
import { H_HELD } from "../memory/layout.ts";
import type { Database } from "./database.ts";
import { I_HELD, I_VERSION } from "./interest.ts";

const HELD = 1;
const AWAITED = 2;

/** Holds the key in argument `i`, whose shard is locked. Returns its version, -1 without memory. */
export function holdKey(db: Database, args: Args, i: number): number {
  const { control, interest } = db.store;
  const row = interest.need(db.store.shardOf(args.slot[i]!), db.index, args.range(i));
  if (row === 0) return -1;
  interest.setWord(row, I_HELD, HELD);
  Atomics.add(control, H_HELD, 1);
  return interest.word(row, I_VERSION) & 0x7fffffff;
}

/** Whether the key in argument `i` is held. Whoever asks waits then. */
export function isKeyHeld(db: Database, args: Args, i: number): boolean {
  const { interest } = db.store;
  const row = interest.find(db.store.shardOf(args.slot[i]!), db.index, args.range(i));
  if (row === 0 || interest.word(row, I_HELD) === 0) return false;
  interest.setWord(row, I_HELD, AWAITED);
  return true;
}

/** The version of a key that the caller holds. */
export function heldVersion(db: Database, args: Args, i: number): number {
  const { interest } = db.store;
  const row = interest.find(db.store.shardOf(args.slot[i]!), db.index, args.range(i));
  return interest.word(row, I_VERSION) & 0x7fffffff;
}

/** Lets go of a key. Returns its version, and whether somebody waits for it. */
export function freeKey(
  db: Database,
  args: Args,
  i: number,
): { version: number; isAwaited: boolean } {
  const { control, interest } = db.store;
  const shard = db.store.shardOf(args.slot[i]!);
  const row = interest.find(shard, db.index, args.range(i));
  const version = interest.word(row, I_VERSION) & 0x7fffffff;
  const isAwaited = interest.word(row, I_HELD) === AWAITED;
  interest.setWord(row, I_HELD, 0);
  Atomics.sub(control, H_HELD, 1);
  interest.dropIfUnused(shard, row);
  return { version, isAwaited };
}
