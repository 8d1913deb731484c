/**
 * All locks of a store, across its buffers, so that their owners can be checked when a thread has
 * ended. Each lock has a number, with which a handle's row records the lock that it is starving on.
 */
import {
  H_CONTROL_LOCK,
  H_GARBAGE_LOCK,
  H_POOL_LOCK,
  H_SCRIPT_LOCK,
  H_SHARDS,
  LOCK_OWNER,
  LOCK_WORD,
  scriptRow,
  shardRow,
} from "../memory/layout.ts";
import { FREE, forgetStarving, GRANTED } from "../memory/lock.ts";
import { threadRows } from "../observe/rows.ts";
import type { SharedState } from "../server/threads/shared-state.ts";

export type LockPlace = { readonly words: Int32Array; readonly line: number };

type LockedBuffers = Pick<
  SharedState,
  | "control"
  | "slowLog"
  | "largeRequests"
  | "largeReplies"
  | "latencyEvents"
  | "mailboxes"
  | "threads"
>;

export class StoreLocks {
  readonly places: readonly LockPlace[];

  constructor(shared: LockedBuffers) {
    this.places = [
      ...controlLocks(new Int32Array(shared.control), shared.threads),
      { words: new Int32Array(shared.slowLog), line: 0 },
      { words: new Int32Array(shared.largeRequests), line: 0 },
      { words: new Int32Array(shared.largeReplies), line: 0 },
      { words: new Int32Array(shared.latencyEvents), line: 0 },
      ...mailboxLocks(new Int32Array(shared.mailboxes), shared.threads),
    ];
  }

  /** Number of a lock. */
  numberOf(words: Int32Array, line: number): number {
    return this.places.findIndex(
      (place) => place.line === line && place.words.buffer === words.buffer,
    );
  }

  /** True if a handle has taken a lock and not released it. */
  isHeldBy(row: number): boolean {
    return this.places.some(
      ({ words, line }) => Atomics.load(words, line + LOCK_OWNER) === row + 1,
    );
  }

  /** The numbers of the locks that are held but have no recorded owner. */
  ownerless(): number[] {
    const found: number[] = [];
    for (let number = 0; number < this.places.length; number++) {
      if (this.isOwnerless(number)) found.push(number);
    }
    return found;
  }

  /** True briefly during each acquire and release, and forever if the owner ended at that point. */
  isOwnerless(number: number): boolean {
    const { words, line } = this.places[number]!;
    const word = Atomics.load(words, line + LOCK_WORD);
    return word !== FREE && word !== GRANTED && Atomics.load(words, line + LOCK_OWNER) === 0;
  }

  /** Removes an ended thread from a lock's count of starving waiters. */
  forgetStarving(number: number): void {
    const { words, line } = this.places[number]!;
    forgetStarving(words, line);
  }
}

function controlLocks(words: Int32Array, threads: number): LockPlace[] {
  const lines = [H_POOL_LOCK, H_CONTROL_LOCK, H_GARBAGE_LOCK, H_SCRIPT_LOCK];
  const shards = words[H_SHARDS]!;
  for (let shard = 0; shard <= shards; shard++) lines.push(shardRow(shard));
  for (let thread = 0; thread < threads; thread++) lines.push(scriptRow(thread));
  return lines.map((line) => ({ words, line }));
}

function mailboxLocks(words: Int32Array, threads: number): LockPlace[] {
  const boxes = threadRows(threads);
  const boxWords = words.length / boxes;
  return Array.from({ length: boxes }, (_, thread) => ({ words, line: thread * boxWords }));
}
