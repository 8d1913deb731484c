import assert from "node:assert/strict";
import { test } from "node:test";
import { DELAY_MS_MAX, longDelay } from "./long-delay.ts";

test("a long delay is a chain of timers that can be cancelled at any link", () => {
  const timers: { ms: number; run: () => void; isCancelled: boolean }[] = [];
  let runs = 0;
  const cancel = longDelay(
    2 * DELAY_MS_MAX + 5,
    () => runs++,
    (ms, run) => {
      const timer = { ms, run, isCancelled: false };
      timers.push(timer);
      return () => {
        timer.isCancelled = true;
      };
    },
  );
  timers[0]!.run();
  timers[1]!.run();
  assert.deepEqual([runs, timers.map(({ ms }) => ms)], [0, [DELAY_MS_MAX, DELAY_MS_MAX, 5]]);
  cancel();
  assert.deepEqual(
    timers.map(({ isCancelled }) => isCancelled),
    [false, false, true],
  );
  timers[2]!.run();
  assert.equal(runs, 1);
});
