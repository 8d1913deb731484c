/**
 * The order in which other threads see a thread's accesses to shared memory.
 *
 * x64 keeps all of them in order, except that a read may pass an earlier plain write. Arm
 * guarantees only this:
 *
 *   - Atomic operations keep their order among themselves.
 *   - No access passes an earlier atomic read, and an atomic write passes no earlier access. So
 *     data that is written before `Atomics.store` is visible after an `Atomics.load` that sees it.
 *   - A read whose address comes from an earlier read stays behind that one.
 *
 * So a later plain access may pass an atomic write, also that of `Atomics.add`; an earlier plain
 * read may be delayed past `Atomics.load`; and a branch orders no read.
 *
 * A shared word may be read plainly under the lock that guards it, after the message that announced
 * it, by its only writer, or as a hint for which any older value will do. Any other read is atomic,
 * or is set apart by `fence` or a sequence lock.
 */

/** For a hot path, which may then leave out what only Arm needs. */
export const KEEPS_ORDER: boolean = process.arch === "x64";

const own = new Int32Array(1);

/** Keeps every access before the call ahead of every access after it. */
export function fence(): void {
  Atomics.store(own, 0, 0);
  Atomics.load(own, 0);
}

/*
 * A sequence lock lets one writer change several words, and readers detect that they have read
 * during a change. Its word is odd while the writer is at work.
 */

export function beginWrite(words: Int32Array, at: number): void {
  Atomics.add(words, at, 1);
  fence();
}

export function endWrite(words: Int32Array, at: number): void {
  Atomics.add(words, at, 1);
}

/** Returns the version to pass to `isIntact`. */
export function beginRead(words: Int32Array, at: number): number {
  return Atomics.load(words, at);
}

/** Whether all reads since `beginRead` have seen one version. */
export function isIntact(words: Int32Array, at: number, version: number): boolean {
  return (version & 1) === 0 && isStill(words, at, version);
}

/** Whether a word has this value after all earlier reads. For a word that is no counter. */
export function isStill(words: Int32Array, at: number, value: number): boolean {
  fence();
  return Atomics.load(words, at) === value;
}
