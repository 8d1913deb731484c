/**
 * A command's working memory: the buffers and objects outside the heap whose size depends on the
 * data. Code claims such memory before it allocates it, and before it changes a key. In a container
 * that has no room, the claim throws a `Refusal` with the OOM error.
 *
 * Claims go to the budget of the node whose command is running. The first mebibyte is free, and so
 * is everything outside of `using`, such as a load or a replicated write.
 */
import { LARGE_BYTES, type MemoryBudget } from "./memory-budget.ts";
import { refuse } from "./refuse.ts";

/** Higher layers know it as `OOM`. */
export const NO_ROOM = "OOM command not allowed when used memory > 'maxmemory'.";

/** Arrays and maps grow by copying, and V8 needs room to collect. This is kept free for both. */
const OBJECT_SPARE_SHARE: number = 1 / 16;
const OBJECT_SPARE_MAX: number = 16 << 20;

/** For each item: the arrays of a sort with a comparator, and an entry of a growing Set or Map. */
export const SORTED_ITEM_BYTES = 16;
export const MAP_ENTRY_BYTES = 96;

export class WorkingMemory {
  /** Code that catches a `Refusal` may have hidden a failed claim. */
  hasFailed = false;
  private claimed = 0;
  private budget: MemoryBudget;

  constructor(budget: MemoryBudget) {
    this.budget = budget;
  }

  /** Begins another command. */
  reset(budget: MemoryBudget): void {
    this.budget = budget;
    this.claimed = 0;
    this.hasFailed = false;
  }

  tryClaim(bytes: number, areObjects = false): boolean {
    this.claimed += bytes;
    if (this.claimed < LARGE_BYTES) return true;
    const spare = areObjects ? Math.min(this.claimed * OBJECT_SPARE_SHARE, OBJECT_SPARE_MAX) : 0;
    if (this.budget.reserve(bytes, spare, areObjects)) return true;
    if (!this.hasFailed && this.claimed - bytes >= LARGE_BYTES) this.budget.abandoned();
    this.hasFailed = true;
    return false;
  }
}

let current: WorkingMemory | null = null;

/** Directs claims to `memory`, or nowhere for null. Returns the previous one, to be restored. */
export function switchTo(memory: WorkingMemory | null): WorkingMemory | null {
  const previous = current;
  current = memory;
  return previous;
}

/** Runs `work` with its claims on `memory`. Null is for work that must not fail. */
export function using<T>(memory: WorkingMemory | null, work: () => T): T {
  const previous = switchTo(memory);
  try {
    return work();
  } finally {
    current = previous;
  }
}

/** Like `claim`, for a caller that must clean up. */
export function tryClaim(bytes: number): boolean {
  return current === null || current.tryClaim(bytes);
}

/** Buffers take RAM only once they are written, so claim those that fill together in one call. */
export function claim(bytes: number): void {
  if (!tryClaim(bytes)) refuse(NO_ROOM);
}

/** For memory in V8's heap. */
export function claimObjects(bytes: number): void {
  if (current !== null && !current.tryClaim(bytes, true)) refuse(NO_ROOM);
}
