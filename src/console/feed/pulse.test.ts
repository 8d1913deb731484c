import assert from "node:assert/strict";
import { test } from "node:test";
import { realTime } from "../../env/real-time.ts";
import { PULSE_MS, Pulse } from "./pulse.ts";

test("a node is silent after 1.5 s of pulses, and not because the console has stalled", (t) => {
  let nowMs = 0;
  t.mock.method(realTime, "nowMs", () => nowMs);
  const pulse = new Pulse({ ask: () => new Promise(() => {}) } as never);
  const isSilentAfter = (ms: number): boolean => {
    nowMs += ms;
    pulse.tick(["a:1"]);
    return pulse.silentSince("a:1") !== null;
  };
  const gaps = [0, 10_000, PULSE_MS, PULSE_MS, PULSE_MS, PULSE_MS, PULSE_MS];
  assert.deepEqual(gaps.map(isSilentAfter), [false, false, false, false, false, false, true]);
});
