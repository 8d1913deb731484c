/**
 * Doorbells: one word for each thread, which is 1 from a wake-up until the thread starts to look
 * for work. Waking a thread is expensive, so senders that find the word set do nothing.
 *
 * The sender writes its data, then sets the word. The receiver clears the word, then reads, and
 * only then waits for the word again. So no message is missed.
 */

/** Int32 words between two doorbells, so that each has its own cache line. */
export const BELL_WORDS = 32;

export function wakeThread(bells: Int32Array, thread: number): void {
  const at = thread * BELL_WORDS;
  if (Atomics.exchange(bells, at, 1) === 0) Atomics.notify(bells, at);
}

/** Wakes the threads of a mask, which has a bit per thread modulo 32. */
export function wakeEach(mask: number, threads: number, wake: (thread: number) => void): void {
  if (mask === 0) return;
  for (let thread = 0; thread < threads; thread++)
    if ((mask & (1 << (thread & 31))) !== 0) wake(thread);
}

/** Clears the doorbell. Call before looking for work, so that any later sender wakes the thread. */
export function takeBellBack(bells: Int32Array, thread: number): void {
  // Later plain reads could pass a store. They cannot pass the read of an exchange.
  Atomics.exchange(bells, thread * BELL_WORDS, 0);
}
