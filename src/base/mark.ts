/**
 * Coverage marks. A mark names a branch that repairs a fault, and the story of that fault fails
 * unless the branch has run (`sim/stories/expect-mark.ts`).
 *
 * Write a mark as a statement of its own, after an `if` where it has a condition. The build removes
 * both (`scripts/marks.ts`), so the condition must have no side effect.
 */

const counts = new Map<string, number>();

export function mark(name: string): void {
  counts.set(name, timesMarked(name) + 1);
}

/** How often this thread has reached the mark. */
export function timesMarked(name: string): number {
  return counts.get(name) ?? 0;
}
