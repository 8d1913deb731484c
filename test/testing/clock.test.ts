/** The kit's clock is exact in both directions. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startServer } from "../../src/entries/testing.ts";

test("keys expire on time after any step of the clock", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1_800_000_000_000 });
  const server = await startServer();
  t.after(() => server.stop());
  const { store } = server;
  const expiresOnTime = (what: string): void => {
    store.set("k", "v", { PX: 50 });
    store.call("EVAL", "redis.call('set', KEYS[1], 'v', 'px', 50)", 1, "scripted");
    assert.equal(store.pttl("k"), 50, what);
    t.mock.timers.tick(50);
    assert.deepEqual(store.mget("k", "scripted"), ["v", "v"], what);
    t.mock.timers.tick(1);
    assert.deepEqual([store.get("k"), store.get("scripted")], [null, null], what);
  };
  for (const ms of [1, 55, 999, 1000, 1001, 86_400_000]) {
    store.flushall();
    t.mock.timers.setTime(Date.now() - ms);
    expiresOnTime(`Date went back by ${ms} ms`);
    await server.advance(ms);
    await server.restore();
    expiresOnTime(`restore() undid ${ms} ms`);
  }
});
