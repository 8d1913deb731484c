import assert from "node:assert/strict";
import { test } from "node:test";
import { CompilerHold } from "./compiler-hold.ts";

test("an endless reshard holds the compiler for five seconds in a minute", () => {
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
  for (; nowMs < 180_000; nowMs += 1000) {
    due.get(nowMs)?.();
    hold.slotsMove();
    heldSeconds += Number(isHeld);
  }
  assert.deepEqual([heldSeconds, isHeld], [15, false]);
});
