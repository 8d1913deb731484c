/**
 * Finds handles whose thread ended without closing them, and releases their resources.
 *
 * A thread that was terminated between calls leaves only its row. One that was in a call may have
 * held a lock. The data under that lock may be half changed, so the store is broken for good. A
 * lock's owner is recorded just after the acquire and cleared just before the release, so a lock
 * that stays held without an owner is attributed to the dead thread.
 */

import { JournalLock } from "../journal/log/journal-lock.ts";
import { HANDLES_MAX } from "../limits.ts";
import { H_ATTENTION, H_BROKEN, H_LEASE } from "../memory/layout.ts";
import { NOT_STARVING, STARVING } from "../memory/lock.ts";
import type { StoreLocks } from "./locks.ts";
import type { Members } from "./members.ts";

/** How long a lock may be held without an owner before it is attributed to a dead thread. */
const OWNERLESS_MS = 100;
const POLL_AGAIN_MS = 1;

export const BROKEN_BY_END = 1;
export const BROKEN_BY_FAULT = 2;

export type Reaper = {
  control: Int32Array;
  locks: StoreLocks;
  members: Members;
  /** The reaping thread, and Node's number of it. */
  thread: number;
  nodeThread: number;
  hasEnded(thread: number): boolean;
  monotonicMs(): number;
  /** Blocks this thread. */
  sleep(ms: number): void;
  /** Releases a handle's other resources. False if that must be retried. */
  giveBack(row: number): boolean;
};

/** Marks the store as broken; the first reason stays. */
export function breakStore(control: Int32Array, reason: number): void {
  if (Atomics.compareExchange(control, H_BROKEN, 0, reason) !== 0) return;
  Atomics.add(control, H_ATTENTION, 1);
}

/** Reaps all handles of threads that have ended. Returns how many. */
export function reapEnded(world: Reaper): number {
  const { members } = world;
  let reaped = 0;
  for (let row = 0; row < HANDLES_MAX; row++) {
    const thread = members.threadOf(row);
    if (thread === 0 || !hasEnded(world, row, thread)) continue;
    if (!members.takeOver(row, thread, world.thread, world.nodeThread)) continue;
    reap(world, row);
    reaped++;
  }
  return reaped;
}

function hasEnded(world: Reaper, row: number, thread: number): boolean {
  const { members } = world;
  if (members.isMarkedEnded(row)) return true;
  // The system may have given an ended thread's number to this one.
  if (thread === world.thread) return members.nodeThreadOf(row) !== world.nodeThread;
  return world.hasEnded(thread);
}

/** The row belongs to this thread now. */
function reap(world: Reaper, row: number): void {
  const { control, members } = world;
  if (!wasHarmless(world, row)) {
    breakStore(control, BROKEN_BY_END);
    return;
  }
  Atomics.compareExchange(control, H_LEASE, row + 1, 0);
  for (let tries = OWNERLESS_MS; tries > 0 && !world.giveBack(row); tries--) {
    world.sleep(POLL_AGAIN_MS);
  }
  members.free(row);
}

/** True if the thread held no lock, whether it ended in a call, in open() or in housekeeping. */
function wasHarmless(world: Reaper, row: number): boolean {
  const { locks, members } = world;
  if (!new JournalLock(world.control, row).recover()) return false;
  if (locks.isHeldBy(row)) return false;
  // The journal would wait forever at a place that the thread reserved and never filled.
  if (members.isUnflushed(row)) return false;
  const starving = members.starvingState(row);
  if (starving === STARVING) locks.forgetStarving(members.starvingAt(row));
  else if (starving !== NOT_STARVING) return false;
  return locks.ownerless().every((lock) => getsOwner(world, lock));
}

/** False if the lock stays held without a recorded owner. */
function getsOwner(world: Reaper, lock: number): boolean {
  const began = world.monotonicMs();
  while (world.locks.isOwnerless(lock)) {
    if (world.monotonicMs() - began > OWNERLESS_MS) return false;
    world.sleep(POLL_AGAIN_MS);
  }
  return true;
}
