/**
 * The handles of a store. Each has a row of shared memory, claimed and freed atomically. The row's
 * number is the handle's thread number, as an owner of locks and in the statistics. Its words:
 *
 *   0      the owning thread (env/thread-life), or 0 if the row is free
 *   1      Node's ID of that thread, plus 1
 *   2      nonzero during a call
 *   3      the same as word 1, once the thread is known to have ended
 *   4      the state of its count as a starving waiter
 *   5      the number of the lock that it is starving on (locks.ts)
 *   6      the units of memory that its request has reserved
 *   7      1 while it has unfilled places in the journal's ring
 *   8..31  the blocks of big strings that it has pinned. Any that do not fit here would stay
 *          pinned, and never be freed, if the thread ended.
 *
 * A thread may end at any instruction. A reaper first takes over the row, so that no two threads
 * reap the same handle. If the reaper ends too, the next one takes the row from it.
 */
import { HANDLES_MAX } from "../limits.ts";

/** Each row is one cache line of 128 bytes. */
const ROW_WORDS = 32;
const THREAD = 0;
const NODE_THREAD = 1;
const BUSY = 2;
const ENDED = 3;
const STARVING_STATE = 4;
const STARVING_AT = 5;
const RESERVED = 6;
const UNFLUSHED = 7;
const PINNED = 8;

/** Values of BUSY. */
const IN_CALL = 1;
const SWITCHING_LOG = 2;

/** Follows the rows: the state of the handle that created the store, since row 0 may be reused. */
const CREATOR: number = HANDLES_MAX * ROW_WORDS;
/** 1 once the current owner of row 0 has started a journal. */
const RING_READER: number = CREATOR + 1;
const CREATOR_STATES: readonly CreatorState[] = ["open", "closing", "gone"];

export type CreatorState = "open" | "closing" | "gone";

export function membersBytes(): number {
  return (RING_READER + 1) * 4;
}

/** Index of the word that is not 0 while a call of this handle runs. */
export function busyWord(row: number): number {
  return row * ROW_WORDS + BUSY;
}

export class Members {
  readonly words: Int32Array;

  constructor(buffer: SharedArrayBuffer) {
    this.words = new Int32Array(buffer);
  }

  /** Claims a row for a handle of this thread. Returns -1 if all are taken. */
  claim(thread: number, nodeThread: number): number {
    for (let row = 0; row < HANDLES_MAX; row++) {
      const at = row * ROW_WORDS;
      if (Atomics.compareExchange(this.words, at + THREAD, 0, thread) !== 0) continue;
      Atomics.store(this.words, at + NODE_THREAD, nodeThread + 1);
      return row;
    }
    return -1;
  }

  get creator(): CreatorState {
    return CREATOR_STATES[Atomics.load(this.words, CREATOR)]!;
  }

  set creator(state: CreatorState) {
    Atomics.store(this.words, CREATOR, CREATOR_STATES.indexOf(state));
  }

  get hasRingReader(): boolean {
    return Atomics.load(this.words, RING_READER) !== 0;
  }

  set hasRingReader(isSo: boolean) {
    Atomics.store(this.words, RING_READER, Number(isSo));
  }

  /** The running call may switch `appendonly` on. The mark ends with the call. */
  markSwitchingLog(row: number): void {
    Atomics.compareExchange(this.words, busyWord(row), IN_CALL, SWITCHING_LOG);
  }

  get isAnySwitchingLog(): boolean {
    for (let row = 0; row < HANDLES_MAX; row++)
      if (Atomics.load(this.words, busyWord(row)) === SWITCHING_LOG) return true;
    return false;
  }

  free(row: number): void {
    if (row === 0) {
      this.hasRingReader = false;
      this.creator = "gone";
    }
    const at = row * ROW_WORDS;
    for (let word = NODE_THREAD; word < ROW_WORDS; word++) this.words[at + word] = 0;
    Atomics.store(this.words, at + THREAD, 0);
  }

  /** The thread that has a row, 0 if it is free. */
  threadOf(row: number): number {
    return Atomics.load(this.words, row * ROW_WORDS + THREAD);
  }

  /** Node's ID of that thread; -1 just after the claim, until the ID is written. */
  nodeThreadOf(row: number): number {
    return Atomics.load(this.words, row * ROW_WORDS + NODE_THREAD) - 1;
  }

  count(): number {
    let count = 0;
    for (let row = 0; row < HANDLES_MAX; row++) if (this.threadOf(row) !== 0) count++;
    return count;
  }

  /** Marks the handles of a worker that has ended. */
  markEnded(nodeThread: number): void {
    for (let row = 0; row < HANDLES_MAX; row++) {
      const at = row * ROW_WORDS;
      if (Atomics.load(this.words, at + NODE_THREAD) !== nodeThread + 1) continue;
      Atomics.store(this.words, at + ENDED, nodeThread + 1);
    }
  }

  isMarkedEnded(row: number): boolean {
    const at = row * ROW_WORDS;
    const ended = Atomics.load(this.words, at + ENDED);
    // The row may have got another owner before the mark arrived.
    return ended !== 0 && ended === Atomics.load(this.words, at + NODE_THREAD);
  }

  /** Transfers an ended thread's row to another thread. False if `from` does not own it. */
  takeOver(row: number, from: number, thread: number, nodeThread: number): boolean {
    const at = row * ROW_WORDS;
    if (Atomics.compareExchange(this.words, at + THREAD, from, thread) !== from) return false;
    Atomics.store(this.words, at + NODE_THREAD, nodeThread + 1);
    return true;
  }

  reservation(row: number): Int32Array {
    const at = row * ROW_WORDS + RESERVED;
    return this.words.subarray(at, at + 1);
  }

  /** Clears the row's reservation and returns its units, which the caller must release. */
  takeReserved(row: number): number {
    return Atomics.exchange(this.words, row * ROW_WORDS + RESERVED, 0);
  }

  setUnflushed(row: number, isOn: boolean): void {
    Atomics.store(this.words, row * ROW_WORDS + UNFLUSHED, isOn ? 1 : 0);
  }

  isUnflushed(row: number): boolean {
    return Atomics.load(this.words, row * ROW_WORDS + UNFLUSHED) !== 0;
  }

  /** The words for blocks that are pinned; see keyspace/values/big-string. */
  pinned(row: number): Int32Array {
    return this.words.subarray(row * ROW_WORDS + PINNED, (row + 1) * ROW_WORDS);
  }

  setStarving(row: number, lock: number, state: number): void {
    const at = row * ROW_WORDS;
    this.words[at + STARVING_AT] = lock;
    Atomics.store(this.words, at + STARVING_STATE, state);
  }

  starvingState(row: number): number {
    return Atomics.load(this.words, row * ROW_WORDS + STARVING_STATE);
  }

  starvingAt(row: number): number {
    return Atomics.load(this.words, row * ROW_WORDS + STARVING_AT);
  }
}
