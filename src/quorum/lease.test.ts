import assert from "node:assert/strict";
import { test } from "node:test";
import { Lease } from "./lease.ts";

test("a heartbeat sent at the very moment before a sleep gives no lease after it", () => {
  let [monotonicMs, wallMs] = [1000, 1e12];
  const clock = {
    unixMs: 0,
    refresh() {},
    monotonicMs: () => monotonicMs,
    unixUsec: () => wallMs * 1000,
  };
  const lease = new Lease(clock, { heartbeatMs: 200, downAfterMs: 5000 }, 1);
  wallMs += 60_000;
  lease.answer("b", monotonicMs);
  assert.equal(lease.holds(), false);
  lease.answer("b", ++monotonicMs);
  assert.equal(lease.holds(), true);
  assert.equal(lease.end.monotonicMs, monotonicMs + 4350);
});
