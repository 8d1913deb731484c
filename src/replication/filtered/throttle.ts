/** Returns a function that calls `run` at once, or at the end of the pause after its last call. */
export function throttle(
  timers: { after(ms: number, run: () => void): void },
  pauseMs: number,
  run: () => void,
): () => void {
  let state: "ready" | "pausing" | "due" = "ready";
  const fire = (): void => {
    state = "pausing";
    timers.after(pauseMs, () => {
      if (state === "due") fire();
      else state = "ready";
    });
    run();
  };
  return () => {
    if (state === "ready") fire();
    else state = "due";
  };
}
