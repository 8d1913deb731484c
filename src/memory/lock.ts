/**
 * The lock of a shard, of the span pool and of the control log: a line of 128 bytes in the control
 * buffer. States of its word:
 *
 *   0 free    1 held    2 held, with sleepers    3 granted to a starving thread
 *
 * A release does not hand the lock over, since that would cost a wake-up; any running thread may
 * take it. A sleeper could then wait forever. So after STARVING_MS the sleeper increments the
 * starving count, and the next release grants the lock, which means that only starving threads may
 * take it.
 *
 * A starving thread that gives up decrements the count, then checks for a grant. A releasing thread
 * grants, then checks the count. So one of them always revokes a grant that no thread wants.
 */
import { KEEPS_ORDER } from "../env/memory-order.ts";
import { LOCK_OWNER, LOCK_PARKED, LOCK_STARVING, LOCK_WORD } from "./layout.ts";

export const FREE = 0;
export const HELD = 1;
export const HELD_SLEEPERS = 2;
export const GRANTED = 3;

const SPIN_LOADS = 200;
const STARVING_MS = 0.3;

/** How a thread waits for a lock. Simulated threads supply their own implementation. */
export type Waiting = {
  /** Returns after a wake-up, after `timeoutMs`, or at once if the word is not `value`. */
  wait(words: Int32Array, index: number, value: number, timeoutMs: number): void;
  /** Monotonic milliseconds with a fraction. */
  now(): number;
  /** How many times to poll a lock before sleeping on it. The default is SPIN_LOADS. */
  readonly spins?: number;
  /**
   * Called around each change of a starving count. Where threads can be terminated, this hook
   * records the state, so that another thread can remove a dead thread from the count.
   */
  countStarving?(words: Int32Array, line: number, state: number): void;
};

/** States of `countStarving`: not in the count, about to change it, in the count. */
export const NOT_STARVING = 0;
export const STARVING_CHANGES = 1;
export const STARVING = 2;

/** The counters of one thread. Only that thread writes them. */
export type LockCounters = { acquisitions: number; contended: number; waitMs: number };

/**
 * Takes a lock in a store with one thread, which needs no atomic operation. The lock is still
 * marked, for the watchdog and the crash report.
 */
export function acquireAlone(words: Int32Array, line: number): void {
  words[line + LOCK_WORD] = HELD;
  words[line + LOCK_OWNER] = 1;
}

export function releaseAlone(words: Int32Array, line: number): void {
  words[line + LOCK_OWNER] = 0;
  words[line + LOCK_WORD] = FREE;
}

/** Takes the lock if it is free. */
export function tryAcquire(words: Int32Array, line: number, thread: number): boolean {
  if (Atomics.compareExchange(words, line + LOCK_WORD, FREE, HELD) !== FREE) return false;
  words[line + LOCK_OWNER] = thread + 1;
  return true;
}

/** Takes the lock, or returns false once `patienceMs` has passed. */
export function acquire(
  words: Int32Array,
  line: number,
  thread: number,
  waiting: Waiting,
  patienceMs: number,
  counters: LockCounters,
): boolean {
  if (Atomics.compareExchange(words, line + LOCK_WORD, FREE, HELD) !== FREE) {
    if (!acquireSlowly(words, line, waiting, patienceMs, counters)) return false;
  }
  words[line + LOCK_OWNER] = thread + 1;
  return true;
}

function acquireSlowly(
  words: Int32Array,
  line: number,
  waiting: Waiting,
  patienceMs: number,
  counters: LockCounters,
): boolean {
  const at = line + LOCK_WORD;
  counters.contended++;
  const spins = waiting.spins ?? SPIN_LOADS;
  for (let i = 0; i < spins; i++) {
    if (Atomics.load(words, at) !== FREE) continue;
    if (Atomics.compareExchange(words, at, FREE, HELD) === FREE) return true;
  }
  const began = waiting.now();
  let starving = false;
  let got = false;
  for (;;) {
    const state = Atomics.load(words, at);
    if (state === FREE) {
      got = Atomics.compareExchange(words, at, FREE, HELD_SLEEPERS) === FREE;
    } else if (state === GRANTED && starving) {
      got = Atomics.compareExchange(words, at, GRANTED, HELD_SLEEPERS) === GRANTED;
    } else if (state === HELD) {
      Atomics.compareExchange(words, at, HELD, HELD_SLEEPERS);
      continue;
    } else {
      const waited = waiting.now() - began;
      if (waited >= patienceMs) break;
      if (!starving && waited >= STARVING_MS) {
        starving = true;
        waiting.countStarving?.(words, line, STARVING_CHANGES);
        Atomics.add(words, line + LOCK_STARVING, 1);
        waiting.countStarving?.(words, line, STARVING);
        continue;
      }
      waiting.wait(words, at, state, starving ? patienceMs - waited : STARVING_MS);
    }
    if (got) break;
  }
  if (starving) {
    waiting.countStarving?.(words, line, STARVING_CHANGES);
    Atomics.sub(words, line + LOCK_STARVING, 1);
    waiting.countStarving?.(words, line, NOT_STARVING);
    if (!got) takeBackGrant(words, line);
  }
  counters.waitMs += waiting.now() - began;
  return got;
}

/** Removes a thread that died while starving from the count. */
export function forgetStarving(words: Int32Array, line: number): void {
  Atomics.sub(words, line + LOCK_STARVING, 1);
  takeBackGrant(words, line);
}

/** Revokes a grant if no starving thread is left. */
function takeBackGrant(words: Int32Array, line: number): void {
  if (Atomics.load(words, line + LOCK_STARVING) !== 0) return;
  if (Atomics.compareExchange(words, line + LOCK_WORD, GRANTED, FREE) === GRANTED) {
    Atomics.notify(words, line + LOCK_WORD);
  }
}

/**
 * Releases the lock. Returns the threads with parked sessions, which the caller must wake.
 *
 * Two reads are plain, since an atomic read is a call that costs 8 ns. A stale starving count is
 * harmless, because the next release sees the new count. The parked mask is safe to read on x64,
 * where the read cannot move ahead of the atomic write before it.
 */
export function release(words: Int32Array, line: number): number {
  words[line + LOCK_OWNER] = 0;
  if (words[line + LOCK_STARVING] === 0) {
    if (Atomics.exchange(words, line + LOCK_WORD, FREE) === HELD_SLEEPERS) {
      Atomics.notify(words, line + LOCK_WORD, 1);
    }
  } else {
    Atomics.store(words, line + LOCK_WORD, GRANTED);
    Atomics.notify(words, line + LOCK_WORD);
    takeBackGrant(words, line);
  }
  const parked = KEEPS_ORDER ? words[line + LOCK_PARKED] : Atomics.load(words, line + LOCK_PARKED);
  if (parked === 0) return 0;
  return Atomics.exchange(words, line + LOCK_PARKED, 0);
}

/** Tells the lock's holder whether another thread, or a parked session, waits for the lock. */
export function isAwaited(words: Int32Array, line: number): boolean {
  return words[line + LOCK_WORD] === HELD_SLEEPERS || words[line + LOCK_PARKED] !== 0;
}

/**
 * Marks `thread` as having a session parked here. The thread must try the lock once more
 * afterwards.
 */
export function park(words: Int32Array, line: number, thread: number): void {
  Atomics.or(words, line + LOCK_PARKED, 1 << (thread & 31));
}
