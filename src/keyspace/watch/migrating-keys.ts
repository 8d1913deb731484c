/**
 * Keys that MIGRATE is sending to another server. Until that server answers, the keys are
 * read-only, and word I_HELD of their rows (watched-keys.ts) is 1.
 *
 * H_HELD counts these keys, so a write looks up its row only while the count is above 0. FLUSHALL
 * and expiry ignore the hold, but they increment the row's version, which MIGRATE compares.
 *
 * Two bits of H_HELD say that a snapshot may make writes wait too: see kept-values.ts.
 */
import type { Args } from "../../base/args.ts";
import { H_HELD, H_HELD_WAITING } from "../../memory/layout.ts";
import type { StoreContext } from "../context.ts";
import type { Database } from "../database.ts";
import type { KeyWrite } from "../hooks.ts";
import { I_HELD } from "./watched-keys.ts";

/** Writes wait for memory for their copies. */
const BY_SNAPSHOT: number = 1 << 30;
/** Writes wait while long copies are made in steps. */
const FOR_COPIES: number = 1 << 29;
const SNAPSHOT_BITS: number = BY_SNAPSHOT | FOR_COPIES;
const SHORT_WRITE: KeyWrite = { replacesKeys: false, copiedShare: () => 0 };

/** Sets whether a snapshot runs, which writes must ask before they proceed. */
export function holdForCopies({ control }: StoreContext, isOn: boolean): void {
  if (isOn) Atomics.or(control, H_HELD, FOR_COPIES);
  else Atomics.and(control, H_HELD, ~SNAPSHOT_BITS);
}

/** Sets whether the running snapshot makes writes wait for memory. */
export function holdForSnapshot({ control }: StoreContext, isOn: boolean): void {
  if (isOn) Atomics.or(control, H_HELD, BY_SNAPSHOT);
  else Atomics.and(control, H_HELD, ~BY_SNAPSHOT);
}

export function isHeldForSnapshot({ control }: StoreContext): boolean {
  return (control[H_HELD]! & BY_SNAPSHOT) !== 0;
}

/** Results of `holdKey`, beside a version. */
export const NO_MEMORY = -1;
export const HELD_ALREADY = -2;

/** Makes key `i` read-only, under its shard's lock, and returns its version. */
export function holdKey(db: Database, args: Args, i: number): number {
  const { control, interest } = db.store;
  const row = interest.need(db.store.shardOf(args.slot[i]!), db.index, args.range(i));
  if (row === 0) return NO_MEMORY;
  if (interest.word(row, I_HELD) !== 0) return HELD_ALREADY;
  interest.setWord(row, I_HELD, 1);
  Atomics.add(control, H_HELD, 1);
  return interest.versionOf(row);
}

function hasHolds(control: Int32Array): boolean {
  return (control[H_HELD]! & ~SNAPSHOT_BITS) !== 0;
}

/** Whether MIGRATE is sending any key. If so, parked sessions retry when one ends. */
export function isAnyMigrating({ control }: StoreContext): boolean {
  if (!hasHolds(control)) return false;
  Atomics.store(control, H_HELD_WAITING, 1);
  // The last key may have been freed before that, and nobody would wake the caller.
  return (Atomics.load(control, H_HELD) & ~SNAPSHOT_BITS) !== 0;
}

/** Likewise for the key in argument `i`, whose shard the caller has locked. */
export function isKeyMigrating(db: Database, args: Args, i: number): boolean {
  const { control, interest } = db.store;
  if (!hasHolds(control)) return false;
  const row = interest.find(db.store.shardOf(args.slot[i]!), db.index, args.range(i));
  if (row === 0 || interest.word(row, I_HELD) === 0) return false;
  Atomics.store(control, H_HELD_WAITING, 1);
  return true;
}

/** After `freeKey`: whether the caller must resume the parked sessions. */
export function takeWaiting({ control }: StoreContext): boolean {
  return Atomics.exchange(control, H_HELD_WAITING, 0) !== 0;
}

/**
 * Whether a write to the key in argument `i` must wait. Its session is resumed when it may retry.
 */
export function isKeyHeld(
  db: Database,
  args: Args,
  i: number,
  write: KeyWrite = SHORT_WRITE,
): boolean {
  if (isKeyMigrating(db, args, i)) return true;
  const { control, kept } = db.store;
  return (control[H_HELD]! & SNAPSHOT_BITS) !== 0 && kept.mustWait(db.index, args, i, write);
}

/** The version of a key that the caller holds. */
export function heldVersion(db: Database, args: Args, i: number): number {
  const { interest } = db.store;
  const row = interest.find(db.store.shardOf(args.slot[i]!), db.index, args.range(i));
  return interest.versionOf(row);
}

/** Releases a key and returns its version. */
export function freeKey(db: Database, args: Args, i: number): number {
  const { control, interest } = db.store;
  const shard = db.store.shardOf(args.slot[i]!);
  const row = interest.find(shard, db.index, args.range(i));
  const version = interest.versionOf(row);
  interest.setWord(row, I_HELD, 0);
  Atomics.sub(control, H_HELD, 1);
  interest.dropIfUnused(shard, row);
  return version;
}
