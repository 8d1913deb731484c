import assert from "node:assert/strict";
import { test } from "node:test";
import { CHECK_EVERY_MS, KEPT_MS, SpareReader } from "./spare-reader.ts";

function setUp() {
  const state = { running: 0, version: 1 };
  const timers = new Set<() => void>();
  const readers = new SpareReader({
    start() {
      state.running++;
      return { isReady: true, ask() {}, end: () => void state.running-- };
    },
    chunkVersion: () => state.version,
    freeBytes: () => Infinity,
    after(_, run) {
      timers.add(run);
      return () => timers.delete(run);
    },
  });
  const pass = (ms: number) => {
    for (let left = ms; left > 0; left -= CHECK_EVERY_MS)
      for (const run of [...timers]) if (timers.delete(run)) run();
  };
  return { pass, readers, state };
}

test("one thread serves the next snapshot, and ends when none comes", () => {
  const { pass, readers, state } = setUp();
  const threads = [readers.take()!, readers.take()!];
  for (const thread of threads) thread.release!();
  pass(KEPT_MS - CHECK_EVERY_MS);
  assert.equal(readers.take(), threads[0]);
  pass(2 * KEPT_MS);
  assert.equal(state.running, 1);
  threads[0]!.release!();
  pass(KEPT_MS);
  assert.equal(state.running, 0);
  assert.notEqual(readers.take(), threads[0]);
});

test("a kept thread ends when the heap drops a chunk", () => {
  const { pass, readers, state } = setUp();
  readers.take()!.release!();
  state.version++;
  pass(CHECK_EVERY_MS);
  assert.equal(state.running, 0);
});
