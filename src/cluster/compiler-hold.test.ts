import assert from "node:assert/strict";
import { test } from "node:test";
import { CompilerHold } from "./compiler-hold.ts";

/** For how long the compiler is held in five minutes, if a move begins every 100 ms at first. */
function heldMsFor(moveMs: number, bytesAt = (_ms: number): number | null => null): number {
  let [nowMs, isHeld, heldMs] = [0, false, 0];
  const due = new Map<number, () => void>();
  const hold = new CompilerHold(
    {
      clock: { monotonicMs: () => nowMs },
      timers: {
        after(ms, run) {
          due.set(nowMs + ms, run);
          return () => {};
        },
      },
      holdCompiler: (isOn) => (isHeld = isOn),
    },
    () => bytesAt(nowMs),
  );
  for (; nowMs < 300_000; nowMs += 100) {
    due.get(nowMs)?.();
    if (nowMs < moveMs) hold.moveBegins();
    heldMs += isHeld ? 100 : 0;
  }
  return heldMs;
}

test("the compiler is held until 400 ms after a move began, and for at most every other minute", () => {
  assert.deepEqual(
    [0, 100, 20_000, 240_000].map((ms) => heldMsFor(ms)),
    [0, 400, 20_300, 120_000],
  );
});

test("a small atomic move is held until it ends, and a large one is not", () => {
  const heldFor = (bytes: number) => heldMsFor(100, (ms) => (ms > 0 && ms < 1000 ? bytes : null));
  assert.deepEqual([1e6, 1e9].map(heldFor), [1300, 100]);
});
