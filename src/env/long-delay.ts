/** Node fires a timer after 1 ms if its delay is longer than this. */
export const DELAY_MS_MAX = 0x7fffffff;

type StartTimer = (ms: number, run: () => void) => () => void;

/** Waits for any time, as a chain of timers. Returns the function that cancels it. */
export function longDelay(ms: number, run: () => void, start: StartTimer): () => void {
  if (ms <= DELAY_MS_MAX) return start(ms, run);
  let cancel = start(DELAY_MS_MAX, () => {
    cancel = longDelay(ms - DELAY_MS_MAX, run, start);
  });
  return () => cancel();
}
