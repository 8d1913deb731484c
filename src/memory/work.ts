/**
 * Counts a thread's work under locks: bytes copied, table entries moved, elements visited. The
 * recorded maxima show whether the work per lock acquisition stays within 64 KiB, 512 entries and
 * 4,096 elements. Commands whose documented cost grows with their input are exempt.
 *
 * The code that does the work counts it, except for a few short copies. The code that releases the
 * locks calls `settle`.
 */

/** Limits on table entries moved: under one lock, and by the removal of one key. */
const MOVED_MAX = 512;
const REMOVAL_MOVED_MAX = 409;

export class Work {
  /** Something was counted since the last `settle`. */
  isUsed = false;
  bytesCopied = 0;
  entriesMoved = 0;
  elementsVisited = 0;
  /** Elements ever visited, as an int32 that wraps: only differences count. */
  visitedTotal = 0;
  /** Set when expiry has done work that was due a while ago. Housekeeping clears it. */
  wasOverdue = false;
  /** The highest counts seen during a single hold of a lock. */
  bytesCopiedMax = 0;
  entriesMovedMax = 0;
  elementsVisitedMax = 0;

  /** False if removing another key could exceed MOVED_MAX under the current lock. */
  get mayRemove(): boolean {
    return this.entriesMoved <= MOVED_MAX - REMOVAL_MOVED_MAX;
  }

  copied(bytes: number): void {
    this.bytesCopied += bytes;
    this.isUsed = true;
  }

  moved(entries: number): void {
    this.entriesMoved += entries;
    this.isUsed = true;
  }

  visited(elements: number): void {
    this.elementsVisited += elements;
    this.visitedTotal = (this.visitedTotal + elements) | 0;
    this.isUsed = true;
  }

  /** Resets the counts when the locks are released. If `isBounded`, first updates the maxima. */
  settle(isBounded: boolean): void {
    if (isBounded) {
      this.bytesCopiedMax = Math.max(this.bytesCopiedMax, this.bytesCopied);
      this.entriesMovedMax = Math.max(this.entriesMovedMax, this.entriesMoved);
      this.elementsVisitedMax = Math.max(this.elementsVisitedMax, this.elementsVisited);
    }
    this.isUsed = false;
    this.bytesCopied = 0;
    this.entriesMoved = 0;
    this.elementsVisited = 0;
  }

  /** Resets the maxima. */
  clear(): void {
    this.bytesCopiedMax = 0;
    this.entriesMovedMax = 0;
    this.elementsVisitedMax = 0;
  }
}
