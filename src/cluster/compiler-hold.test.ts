import assert from "node:assert/strict";
import { test } from "node:test";
import { CompilerHold } from "./compiler-hold.ts";

/** The seconds of the first five minutes in which the compiler is held. */
function heldSecondsFor(moveMs: number): number {
  let [nowMs, isHeld, heldSeconds] = [0, false, 0];
  const due = new Map<number, () => void>();
  const hold = new CompilerHold({
    clock: { monotonicMs: () => nowMs },
    timers: {
      after(ms, run) {
        due.set(nowMs + ms, run);
        return () => {};
      },
    },
    holdCompiler: (isOn) => (isHeld = isOn),
  });
  for (; nowMs < 300_000; nowMs += 1000) {
    due.get(nowMs)?.();
    if (nowMs < moveMs) hold.slotsMove();
    heldSeconds += Number(isHeld);
  }
  return heldSeconds;
}

test("the compiler is held until 5 s after a move, and for at most every other minute", () => {
  assert.deepEqual([0, 1000, 20_000, 240_000].map(heldSecondsFor), [0, 5, 24, 120]);
});
